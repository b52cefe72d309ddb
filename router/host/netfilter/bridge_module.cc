// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/bridge_module.h"

#include <cerrno>
#include <thread>

#include <sched.h>

#include "base/os/root_helper.h"
#include "router/host/netfilter/iptables.h"

namespace weft::netfilter {
namespace {

constexpr const char* kRule = "*filter\n-A INPUT -m physdev --physdev-in weave -j ACCEPT\nCOMMIT\n";

Result<void, Failure> make_rule() {
  if (::unshare(CLONE_NEWNET) != 0) {
    return Failure::of({Errc::system, errno, "cannot make a network namespace"}, "");
  }
  Result<void, Failure> result = Failure{"iptables is not installed"};
  for (const Iptables& iptables : Iptables::present(Family::ipv4)) {
    result = iptables.restore(kRule);
    if (result) break;
  }
  return result;
}

}  // namespace

Result<void, Failure> request_bridge_module() {
  if (os::has_root_helper()) {
    if (os::ask_root(os::RootRequest::load_bridge_module).code == 0) return {};
    return Failure{"the root helper could not request br_netfilter"};
  }
  Result<void, Failure> result;
  // The namespace belongs to the thread, and ends with it.
  std::thread([&] { result = make_rule(); }).join();
  return result;
}

}  // namespace weft::netfilter
