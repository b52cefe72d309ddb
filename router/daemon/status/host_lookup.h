// SPDX-License-Identifier: Apache-2.0
// Finds the host behind an address of the mesh. The result is unknown if none is.
#pragma once

#include <string>

#include "base/ip_addr.h"
#include "base/mac.h"

namespace weft::daemon {

struct Snapshot;

PeerName host_with_address(const Snapshot& snapshot, const IpAddr& address);
PeerName host_with_mac(const Snapshot& snapshot, MacAddr mac);

// Its nickname, or its peer name if that would not tell it apart from other hosts.
std::string host_display_name(const Snapshot& snapshot, PeerName host);

}  // namespace weft::daemon
