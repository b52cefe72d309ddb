// SPDX-License-Identifier: Apache-2.0
// Both sides of the root helper's requests for host_firewall.h. The helper does each job whole, so
// that no text from the daemon reaches iptables.
#pragma once

#include "base/os/root_wire.h"
#include "router/host/netfilter/host_firewall.h"

namespace weft::netfilter {

WeaveRemoved ask_remove_weave(WeavePart part);
os::RootMessage serve_remove_weave(std::string_view bridge, const os::RootMessage& request);

Forwarding ask_accept_forwarding(DockerUser docker_user);
os::RootMessage serve_accept_forwarding(std::string_view bridge, const os::RootMessage& request);

}  // namespace weft::netfilter
