// SPDX-License-Identifier: Apache-2.0
// What a command line yields in place of options: help, a version, or a usage error.
#pragma once

#include <string>

#include <boost/assert/source_location.hpp>

#include "base/ensure.h"

namespace weft {

struct EarlyExit {
  int code = 0;
  std::string text;  // for stdout if the code is 0, else for stderr
};

// Boost calls this when the value of a failed Result is read. Every error type needs one.
[[noreturn]] inline void throw_exception_from_error(const EarlyExit& early,
                                                    const boost::source_location& where) {
  ensure_failed(early.text.c_str(), where.file_name(), static_cast<int>(where.line()));
}

}  // namespace weft
