// SPDX-License-Identifier: Apache-2.0
// Write coalescing. A busy host handles many events in one iteration of its loop, and then pays
// once for each link instead of once for each message.
#pragma once

#include "gossip/effects.h"

namespace weft::gossip {

// Appends the bytes of a link's later Sends to its first, and keeps only the last RoutesChanged.
// All other effects keep their order.
void coalesce(Effects& effects);

}  // namespace weft::gossip
