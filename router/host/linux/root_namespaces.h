// SPDX-License-Identifier: Apache-2.0
// The root helper's side of all_namespaces(), NetNs::open() and Netlink::open(). Finding and
// entering containers' network namespaces needs CAP_SYS_PTRACE and CAP_SYS_ADMIN.
#pragma once

#include "base/os/root_wire.h"

namespace weft::linux_net {

os::RootMessage serve_list_namespaces(const os::RootMessage& request);
// Any path that is no network namespace gives ENOENT.
os::RootMessage serve_open_namespace(const os::RootMessage& request);
// Only rtnetlink and sock_diag.
os::RootMessage serve_open_netlink(const os::RootMessage& request);

}  // namespace weft::linux_net
