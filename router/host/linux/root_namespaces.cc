// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/root_namespaces.h"

#include <cerrno>

#include <fcntl.h>
#include <linux/magic.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <sys/vfs.h>

#include "router/host/linux/addresses_in_use.h"
#include "router/host/linux/netns.h"

namespace weft::linux_net {
namespace {

// The file system is checked first, because opening a device can have effects.
Result<NetNs> reopen_namespace(const UniqueFd& file) {
  struct statfs system {};
  if (::fstatfs(file.value(), &system) != 0 || system.f_type != NSFS_MAGIC) {
    return Error{.code = Errc::bad_value, .what = "not a namespace"};
  }
  return NetNs::open("/proc/self/fd/" + std::to_string(file.value()));
}

}  // namespace

os::RootMessage serve_list_namespaces(const os::RootMessage& /*request*/) {
  os::RootMessage reply;
  for (const auto& [inode, path] : all_namespaces()) {
    reply.numbers.push_back(inode);
    reply.texts.push_back(path);
  }
  return reply;
}

os::RootMessage serve_open_namespace(const os::RootMessage& request) {
  const auto ns = reopen_namespace(UniqueFd(::open(request.texts[0].c_str(), O_PATH | O_CLOEXEC)));
  if (!ns) return {.code = ENOENT};
  return os::RootMessage::of(UniqueFd(::fcntl(ns->fd(), F_DUPFD_CLOEXEC, 0)));
}

os::RootMessage serve_open_netlink(const os::RootMessage& request) {
  const std::uint64_t protocol = request.numbers[0];
  const auto ns = reopen_namespace(request.fds[0]);
  if (!ns || (protocol != NETLINK_ROUTE && protocol != NETLINK_SOCK_DIAG)) return {.code = EINVAL};
  const auto inside = NetNsScope::enter(*ns);
  if (!inside) return {.code = inside.error().sys_errno};
  return os::RootMessage::of(
      UniqueFd(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, static_cast<int>(protocol))));
}

}  // namespace weft::linux_net
