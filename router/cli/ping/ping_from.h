// SPDX-License-Identifier: Apache-2.0
// `weave ping --from`: tests a container's path, and prints where its packets are lost.
#pragma once

#include <string>

#include "router/cli/context.h"

namespace weft::cli {

struct PingFromOptions {
  std::string source, target;
  int count = 0;
};

ExitCode ping_from(const Context& context, const PingFromOptions& options);

}  // namespace weft::cli
