// SPDX-License-Identifier: Apache-2.0
// The agent's own HTTP pages: liveness, readiness, status for people, metrics. Read-only.
#pragma once

#include <string>

#include "plugin/kube/agent/status_port.h"

namespace weft::kube {

class Agent;

HttpResponse page_of(const Agent& agent, Page page);
std::string status_text(const Agent& agent);
std::string metrics_text(const Agent& agent);

}  // namespace weft::kube
