// SPDX-License-Identifier: Apache-2.0
// `weave join`: follows an invitation into an encrypted mesh, and verifies that traffic passes.
#pragma once

#include "router/cli/command.h"

namespace weft::cli {

Command join_command();

}  // namespace weft::cli
