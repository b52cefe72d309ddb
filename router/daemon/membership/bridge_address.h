// SPDX-License-Identifier: Apache-2.0
// An ephemeral host that returns may find its bridge's address in use, and so may a node whose
// state was deleted. Without containers, whose gateway it would be, the bridge can take another
// address.
#pragma once

#include <vector>

#include "base/address_mapping.h"
#include "router/daemon/control/control.h"
#include "router/daemon/state/store.h"

namespace weft::peer {
class Peer;
}

namespace weft::daemon {

// Finds the new address, because a holder is allocated only one in each subnet.
inline constexpr const char* kNextExposeIdent = "weave:expose-next";

// Call it every few seconds. The old address is released last, and each step follows from the
// stored state, so a crash loses neither the address nor its DNS names. `control` and `peer`
// outlive the requests.
void replace_denied_bridge_address(TimePoint now, Control& control, const peer::Peer& peer,
                                   const std::vector<Exposed>& exposed,
                                   const AddressMapping& mapping);

}  // namespace weft::daemon
