// SPDX-License-Identifier: Apache-2.0
// Has the kernel load br_netfilter, by which iptables and nftables see frames that a bridge
// forwards.
#pragma once

#include "base/result.h"

namespace weft::netfilter {

// For containers, which may not load modules: the kernel itself loads it for the first iptables
// rule that matches a bridge's port (xt_physdev). The rule is made in a network namespace of its
// own and disappears with it. Needs CAP_SYS_ADMIN. Success means that the kernel accepted the rule,
// not that the module exists.
Result<void, Failure> request_bridge_module();

}  // namespace weft::netfilter
