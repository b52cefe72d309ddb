// SPDX-License-Identifier: Apache-2.0
// The preflight check: whether this pod could serve the node if another gave it up now. It uses
// only what is on the node, so an outage of the API server does not change the answer.
#pragma once

#include <string>
#include <vector>

#include "plugin/kube/agent/log.h"
#include "plugin/kube/agent/options.h"
#include "router/io/event_loop.h"

namespace weft::kube {

// Returns 0, or logs the obstacle and returns an exit status. `environment` is weaver's.
int preflight(const AgentOptions& options, std::vector<std::string> environment, const Log& log);

// For the standby's postStart hook: returns once StandbyGate lets this pod become Ready.
void await_primary(const AgentOptions& options, const Log& log);

// For a standby that has failed its check, before it exits. Its postStart hook has the same
// environment, so it normally fails too, and the kubelet stops the container. One that exits by
// itself during the hook can still be reported as running. Its pod is then briefly Ready, and the
// rollout deletes the working standby.
void await_failed_hook();

// Removes weaver's metrics or status address if it cannot be bound, because a standby must keep the
// traffic flowing. The preflight check cannot tell: another weaver holds the ports at that time.
void drop_unusable_listeners(io::EventLoop& loop, std::vector<std::string>& arguments,
                             const Log& log);

}  // namespace weft::kube
