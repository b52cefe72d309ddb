// SPDX-License-Identifier: Apache-2.0
// Explains a name that a container's DNS server has not resolved, by what weaver knows of it.
#pragma once

#include <string>

#include "router/cli/context.h"
#include "router/trace/core/verdict.h"

namespace weft::cli {

// Returns true if the name's host is offline, which needs no other explanation. Otherwise it only
// adds hints.
bool explain_by_hosts(const Context& context, const std::string& name, trace::Finding& finding);

// For a name outside the mesh, on which weaver's working DNS server has given no answer, or failed.
// Leaves the finding unchanged if weaver has no upstream server for that client.
void blame_upstream(const Context& context, const std::string& name, const IpAddr& client,
                    const std::string& host, trace::Finding& finding);

}  // namespace weft::cli
