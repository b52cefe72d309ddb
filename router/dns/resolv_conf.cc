// SPDX-License-Identifier: Apache-2.0
#include "router/dns/resolv_conf.h"

#include <cerrno>

#include <sys/stat.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"

namespace weft::dns {
namespace {

constexpr std::uint16_t kPort = 53;
constexpr Duration kLookEvery = std::chrono::seconds(2);
constexpr std::size_t kFileMax = 64UL * 1024;

}  // namespace

std::vector<io::StreamAddress> parse_resolv_conf(std::string_view text) {
  std::vector<io::StreamAddress> out;
  for (const std::string_view address : name_servers_in(text)) {
    const auto server = io::StreamAddress::literal(address, kPort);
    if (server && out.size() < kServersMax) out.push_back(*server);
  }
  return out;
}

const std::vector<io::StreamAddress>& ResolvConf::servers(TimePoint now) {
  if (now < look_at_) return servers_;
  look_at_ = now + kLookEvery;
  const auto info = os::stat_file(path_);
  if (!info) {
    trouble_ = errno;
    return servers_;  // it is just being replaced, or gone: the servers may be there all the same
  }
  const std::int64_t changed = info->st_mtim.tv_sec * 1'000'000'000L + info->st_mtim.tv_nsec;
  if (changed == changed_) {
    trouble_ = 0;
    return servers_;
  }
  const auto read = os::read_file(path_, kFileMax);
  trouble_ = read ? 0 : read.error().code == Errc::too_large ? EFBIG : read.error().sys_errno;
  if (!read) return servers_;
  const std::string& text = *read;
  servers_ = parse_resolv_conf(text);
  search_ = search_rules_in(text);
  // In UTF-16 no keyword is recognized.
  names_servers_ = !name_servers_in(text).empty() || text.contains('\0');
  changed_ = changed;
  return servers_;
}

}  // namespace weft::dns
