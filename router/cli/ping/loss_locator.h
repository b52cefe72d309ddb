// SPDX-License-Identifier: Apache-2.0
// Repeats a failed request under traces: in the container, on this host, and on the far host.
#pragma once

#include "router/cli/ping/ping_source.h"
#include "router/cli/ping/trace_client.h"
#include "router/trace/test_flow.h"

namespace weft::cli {

struct LocatedLoss {
  trace::Finding finding;
  trace::Probe probe{};
  Endpoint client{}, server{};  // as policies see them: the server is a Service's backend
};

Result<LocatedLoss> locate_loss(TraceClient& mesh, const PingSource& source, trace::TestFlow& flow);

// A repeated request may be given to another backend, which hides one whose requests this host
// drops. This traces the first requests of new connections. Nothing: no such backend was found.
std::optional<LocatedLoss> find_dropped_backend(TraceClient& mesh, const PingSource& source,
                                                const trace::FlowSpec& spec, int connections);

}  // namespace weft::cli
