// SPDX-License-Identifier: Apache-2.0
// The rules of a weave-npc that does not run any more. They outlive it on purpose, so that a
// restart opens no pod; where NetworkPolicy has been turned off, nobody would maintain them.
#pragma once

#include <string>

#include "base/result.h"

namespace weft::kube {

// Removes them, unless a weave-npc has locked `directory`. True: there were some.
Result<bool> remove_stale_policies(const std::string& directory);

}  // namespace weft::kube
