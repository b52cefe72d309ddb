// SPDX-License-Identifier: Apache-2.0
// The program without main(): parses a command line and runs the command.
#pragma once

#include <ostream>
#include <string>
#include <vector>

#include "router/cli/context.h"

namespace weft::cli {

// `given`: the arguments without the program's name.
ExitCode run(const std::vector<std::string>& given, const Variables& variable, std::ostream& out,
             std::ostream& err, std::istream* terminal = nullptr);

}  // namespace weft::cli
