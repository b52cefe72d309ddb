// SPDX-License-Identifier: Apache-2.0
// Privilege separation at startup: forks the root helper, then continues as an unprivileged user
// with at most CAP_NET_ADMIN, CAP_NET_RAW and CAP_NET_BIND_SERVICE.
#pragma once

#include <string>

#include "router/host/privsep/root_service.h"

namespace weft::privsep {

// Names the user for both weaver and weave-npc.
inline constexpr const char* kUserVariable = "WEFT_USER";

struct DropOptions {
  std::string user;  // a name or number; empty: the default user, if the change is possible
  // A root process with our capabilities has to signal the user's processes.
  bool needs_kill = false;
};

struct Dropped {
  std::string obstacle;  // why this is still root, although nobody asked for that
};

// There must be no other thread. Also disables core dumps, which would hold the keys. After a
// failure the process must exit.
Result<Dropped, Failure> drop_root(const DropOptions& options, const RootService& service);

}  // namespace weft::privsep
