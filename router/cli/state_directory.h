// SPDX-License-Identifier: Apache-2.0
// The directory of this host's weaver, where its state and its sockets for root are.
#pragma once

#include <string>

#include "router/cli/context.h"

namespace weft::cli {

// Ends with a slash. From the weaver that runs here, else from its configuration file.
std::string state_directory(const Context& context);

}  // namespace weft::cli
