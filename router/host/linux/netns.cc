// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/netns.h"

#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/ensure.h"
#include "base/os/root_helper.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {

Result<NetNs> NetNs::open(const std::string& path) {
  UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  // With hidepid, other users' processes seem not to exist, so any error counts.
  if (!fd.valid() && os::has_root_helper()) {
    fd = os::ask_root(os::RootRequest::open_namespace, {.texts = {path}}).take_fd();
  }
  if (!fd.valid()) return sys_error(errno, "cannot open the network namespace");
  if (::ioctl(fd.value(), NS_GET_NSTYPE) != CLONE_NEWNET) {
    return Error{Errc::bad_value, 0, "not a network namespace"};
  }
  return NetNs(std::move(fd));
}

Result<NetNs> NetNs::current() {
  return open("/proc/self/task/" + std::to_string(::syscall(SYS_gettid)) + "/ns/net");
}

Result<NetNs> NetNs::create() {
  const auto home = current();
  if (!home) return home.error();
  return run_in(*home, []() -> Result<NetNs> {
    if (::unshare(CLONE_NEWNET) != 0) return sys_error(errno, "cannot create a network namespace");
    return current();
  });
}

bool NetNs::same_as(const NetNs& other) const {
  struct stat a {};
  struct stat b {};
  return ::fstat(fd(), &a) == 0 && ::fstat(other.fd(), &b) == 0 && a.st_dev == b.st_dev &&
         a.st_ino == b.st_ino;
}

Result<NetNsScope> NetNsScope::enter(const NetNs& ns) {
  const std::string self = "/proc/self/task/" + std::to_string(::syscall(SYS_gettid)) + "/ns/net";
  UniqueFd home(::open(self.c_str(), O_RDONLY | O_CLOEXEC));
  if (!home.valid()) return sys_error(errno, "cannot open our own network namespace");
  if (::setns(ns.fd(), CLONE_NEWNET) != 0) {
    return sys_error(errno, "cannot enter the network namespace");
  }
  return NetNsScope(std::move(home));
}

NetNsScope::~NetNsScope() {
  if (!home_.valid()) return;
  ensure(::setns(home_.value(), CLONE_NEWNET) == 0, "cannot return to our network namespace");
}

}  // namespace weft::linux_net
