// SPDX-License-Identifier: Apache-2.0
// Finds the host behind an address or a DNS name of the mesh. The result is unknown if none is.
#pragma once

#include <set>
#include <string>

#include "base/ip_addr.h"
#include "base/mac.h"

namespace weft::daemon {

struct Snapshot;

PeerName host_with_address(const Snapshot& snapshot, const IpAddr& address);
PeerName host_with_mac(const Snapshot& snapshot, MacAddr mac);

// `text` is an address, or a name with or without the domain. Needs a full snapshot.
std::set<PeerName> hosts_behind(const Snapshot& snapshot, const std::string& text);

}  // namespace weft::daemon
