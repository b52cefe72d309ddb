// SPDX-License-Identifier: Apache-2.0
// `weave revoke`: removes a host from an encrypted mesh for good, and changes the password.
#pragma once

#include "router/cli/command.h"

namespace weft::cli {

Command revoke_command();

}  // namespace weft::cli
