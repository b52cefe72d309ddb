// SPDX-License-Identifier: Apache-2.0
// Privilege separation: all that weaver's root helper does. Paths, names and programs come from the
// options that root gave, and never from a request.
#pragma once

#include "router/daemon/options/options.h"
#include "router/host/privsep/root_service.h"

namespace weft::daemon {

// `database` is the resolved path of the state file.
privsep::RootService weaver_service(const Options& options, const std::string& database);

}  // namespace weft::daemon
