// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/bridge_module.h"

#include <cerrno>
#include <thread>

#include <sched.h>

#include "router/host/netfilter/iptables.h"

namespace weft::netfilter {
namespace {

constexpr const char* kRule = "*filter\n-A INPUT -m physdev --physdev-in weave -j ACCEPT\nCOMMIT\n";

Result<> make_rule() {
  if (::unshare(CLONE_NEWNET) != 0) {
    return Error{Errc::system, errno, "cannot make a network namespace"};
  }
  Result<> result = Error{Errc::not_found, 0, "iptables is not installed"};
  for (const Iptables& iptables : Iptables::present(Family::ipv4)) {
    result = iptables.restore(kRule);
    if (result) break;
  }
  return result;
}

}  // namespace

Result<> request_bridge_module() {
  Result<> result;
  // The namespace belongs to the thread, and ends with it.
  std::thread([&] { result = make_rule(); }).join();
  return result;
}

}  // namespace weft::netfilter
