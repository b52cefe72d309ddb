// SPDX-License-Identifier: Apache-2.0
// /proc/net/{udp,tcp}{,6} have a line for each socket: its address and port in hexadecimal in the
// second column, its state in the fourth, its inode in the tenth. Source: proc(5).
#include "router/host/linux/port_holder.h"

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <vector>

#include <arpa/inet.h>

#include "base/os/root_helper.h"
#include "base/text.h"

namespace weft::linux_net {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kPortDigits = 4;
constexpr std::string_view kListening = "0A";

std::string hexadecimal(std::uint32_t value, std::size_t size) {
  std::string out(size, '0');
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  for (std::size_t i = size; i-- > 0; value >>= 4)
    out[i] = kDigits[value & 15];
  return out;
}

// Sockets of every address are in the way, too: those of IPv6 also, for they take IPv4.
std::set<std::string> inodes(Endpoint at) {
  const std::string port = ":" + hexadecimal(at.port, kPortDigits);
  const std::string own = hexadecimal(htonl(at.ip.last_32_bits().value), 8) + port;
  std::set<std::string> out;
  for (const char* table : {"udp", "udp6", "tcp", "tcp6"}) {
    std::ifstream in(std::string("/proc/net/") + table);
    std::string line;
    std::getline(in, line);  // the headings
    while (std::getline(in, line)) {
      std::istringstream words(line);
      std::vector<std::string> columns;
      for (std::string word; words >> word;)
        columns.push_back(word);
      if (columns.size() < 10) continue;
      const std::string& local = columns[1];
      const std::size_t end = local.size() - std::min(local.size(), port.size());
      const bool any = local.find_first_not_of('0') == end && local.ends_with(port);
      if (!any && local != own) continue;
      if (table[0] == 't' && columns[3] != kListening) continue;
      out.insert("socket:[" + columns[9] + "]");
    }
  }
  return out;
}

bool holds_one(const fs::path& process, const std::set<std::string>& sockets) {
  std::error_code error;
  for (fs::directory_iterator at(process / "fd", error), end; !error && at != end;
       at.increment(error)) {
    std::error_code gone;
    if (sockets.contains(fs::read_symlink(at->path(), gone).string())) return true;
  }
  return false;
}

}  // namespace

std::string port_holder(Endpoint at) {
  if (os::has_root_helper()) {
    return join(os::ask_root(os::RootRequest::find_port_holder, {.texts = {at.text()}}).texts, "");
  }
  const std::set<std::string> sockets = inodes(at);
  if (sockets.empty()) return "";
  std::error_code error;
  for (fs::directory_iterator process("/proc", error), end; !error && process != end;
       process.increment(error)) {
    const std::string pid = process->path().filename();
    if (!parse_u64(pid) || !holds_one(process->path(), sockets)) continue;
    std::ifstream in(process->path() / "comm");
    std::string name;
    std::getline(in, name);
    return name.append(" (pid ").append(pid).append(")");
  }
  return "";
}

}  // namespace weft::linux_net
