// SPDX-License-Identifier: Apache-2.0
#include "router/io/internal/resolver_files.h"

#include <cerrno>
#include <sstream>

#include <arpa/inet.h>
#include <resolv.h>
#include <strings.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/resolv_conf.h"
#include "base/text.h"

namespace weft::io {
namespace {

std::string read_if_private(const char* path) {
  return ::access(path, R_OK) != 0 && errno == EACCES ? os::text_or_empty(path) : "";
}

}  // namespace

std::vector<IpAddr> look_up_in_private_hosts(const std::string& name) {
  const std::string text = read_if_private("/etc/hosts");
  std::vector<IpAddr> out;
  for (const std::string_view line : split(text, '\n')) {
    std::istringstream words(std::string(line.substr(0, line.find('#'))));
    std::string word;
    words >> word;
    const auto address = IpAddr::parse(word);
    while (address && words >> word) {
      if (::strcasecmp(word.c_str(), name.c_str()) == 0) out.push_back(*address);
    }
  }
  return out;
}

bool use_private_resolv_conf() {
  const std::string text = read_if_private("/etc/resolv.conf");
  if (text.empty() || ::res_init() != 0) return false;
  int count = 0;
  for (const std::string_view server : name_servers_in(text)) {
    sockaddr_in at{.sin_family = AF_INET, .sin_port = htons(NAMESERVER_PORT)};
    if (count == MAXNS || ::inet_pton(AF_INET, std::string(server).c_str(), &at.sin_addr) != 1)
      continue;
    _res.nsaddr_list[count] = at;
    _res.nscount = ++count;
  }
  thread_local std::vector<std::string> domains;  // libc keeps only pointers
  domains = search_rules_in(text).domains;
  for (std::size_t i = 0; i < MAXDNSRCH && !domains.empty(); ++i)
    _res.dnsrch[i] = i < domains.size() ? domains[i].data() : nullptr;
  return true;
}

}  // namespace weft::io
