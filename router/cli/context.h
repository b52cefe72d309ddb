// SPDX-License-Identifier: Apache-2.0
// The environment of every command: where to print, in which format, and the daemon's address.
// Values, so that tests run whole commands in process.
#pragma once

#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <string_view>

#include "base/ensure.h"
#include "base/result.h"
#include "base/time_point.h"

namespace weft::cli {

// Documented in docs/reference/cli.md; scripts depend on them.
enum class ExitCode { done = 0, failed = 1, usage = 2, degraded = 3 };

// Boost calls this when the value of a failed Result is read. Every error type needs one.
[[noreturn]] inline void throw_exception_from_error(ExitCode /*code*/,
                                                    const boost::source_location& where) {
  ensure_failed("a failed command's result was used", where.file_name(),
                static_cast<int>(where.line()));
}

// The daemon's default address.
inline constexpr std::string_view kDefaultDaemon = "127.0.0.1:6784";

using Variables = std::function<std::optional<std::string>(std::string_view name)>;

struct Context {
  std::ostream& out;
  std::ostream& err;
  Variables variable;  // of the environment
  std::string http_addr;
  std::string status_addr;           // empty: none; for reading, if http_addr does not answer
  bool json = false;                 // -o json, or yaml, which is converted from it
  std::istream* terminal = nullptr;  // where a person answers questions; none in scripts

  // Prints "weave: …" and returns `failed`.
  ExitCode fail(const std::string& why) const;
  ExitCode fail(const Failure& failure) const { return fail(failure.text); }
  // Says what a command did, on stderr because scripts read stdout, and returns `done`.
  ExitCode report(const std::string& what) const {
    err << what << ".\n";
    return ExitCode::done;
  }
  ExitCode finish(const Result<void, Failure>& result, const std::string& what = "") const {
    if (!result) return fail(result.error());
    return what.empty() ? ExitCode::done : report(what);
  }
  std::string variable_or(std::string_view name, std::string_view otherwise) const;
};

}  // namespace weft::cli
