// SPDX-License-Identifier: Apache-2.0
// Cases for whatever enforces policies: changes of the cluster of letters.h, each followed by a
// probe of everything. One for each way to write a target, a peer, a port, and pairs of these.
#pragma once

#include <string>
#include <vector>

#include "plugin/npc/core/events.h"
#include "plugin/npc/core/objects.h"

namespace weft::npc::test {

struct Change {
  Kind kind = Kind::network_policies;
  std::string key;  // "namespace/name"
  Json object;      // null: it is deleted
};
struct Case {
  std::string name;
  std::vector<std::vector<Change>> steps;
};
std::vector<Case> policy_cases();

}  // namespace weft::npc::test
