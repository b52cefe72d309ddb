// SPDX-License-Identifier: Apache-2.0
// Chooses this peer's name: the given one, else the stored one, else Weave's from its database or
// its bridge, else a random one. Chosen once and then stored; never derived from the machine-id,
// which cloned machines share.
#pragma once

#include <optional>
#include <string_view>

#include "base/mac.h"
#include "base/peer_name.h"
#include "base/rng.h"

namespace weft::daemon {

enum class NameSource { given, stored, weave, bridge, replaced, random };
std::string_view to_string(NameSource source);

struct Identity {
  PeerName name;
  NameSource source = NameSource::random;
};

struct NameCandidates {
  std::optional<PeerName> given;        // --name
  std::optional<PeerName> stored;       // of an earlier run
  std::optional<PeerName> weave;        // in the database that Weave left
  std::optional<MacAddr> weave_bridge;  // of a bridge that Weave made
};

// Error if the name has the group bit or is all zeros, wherever it comes from.
Result<Identity> choose_identity(const NameCandidates& candidates, Rng& rng);

}  // namespace weft::daemon
