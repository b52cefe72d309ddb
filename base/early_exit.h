// SPDX-License-Identifier: Apache-2.0
// What a command line yields in place of options: help, a version, or a usage error.
#pragma once

#include <string>

namespace weft {

struct EarlyExit {
  int code = 0;
  std::string text;  // for stdout if the code is 0, else for stderr
};

}  // namespace weft
