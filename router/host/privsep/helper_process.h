// SPDX-License-Identifier: Apache-2.0
// The root helper's process, and the channels that lead to it.
#pragma once

#include "router/host/privsep/root_service.h"

namespace weft::privsep {

// Forks the helper, and makes it this process's (base/os/root_helper.h). There must be no other
// thread. The helper lives as long as this process. Returns a descriptor for exit_with_helper().
Result<UniqueFd> fork_helper(const RootService& service);

// Starts a thread that ends this process with status 1 if the helper is killed. Without its helper,
// a daemon would take unreadable containers and files for absent ones.
void exit_with_helper(UniqueFd lifeline);

// While this lives, the calling thread waits at most a second for the helper. After that its
// requests fail at once with ETIMEDOUT, until the helper has answered. For the one thread that
// keeps the links alive; the others go on waiting, and so never act on a wrong answer.
class BoundedHelperWait {
 public:
  BoundedHelperWait();
  BoundedHelperWait(const BoundedHelperWait&) = delete;
  BoundedHelperWait& operator=(const BoundedHelperWait&) = delete;
  ~BoundedHelperWait();
};

}  // namespace weft::privsep
