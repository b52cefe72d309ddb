// SPDX-License-Identifier: Apache-2.0
// The options --check, --ignore and --wait of `weave status` and `weave hosts`.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/condition.h"
#include "router/cli/context.h"
#include "router/cli/help.h"

namespace weft::cli {

struct CheckOptions {
  bool check = false;
  std::vector<std::string> ignored;  // codes
  std::optional<std::size_t> wait_seconds;

  bool ignores(const Condition& condition) const;
};

void add_check_options(CLI::App& app, CheckOptions& options);

struct Verdict {
  std::vector<std::string> problems;  // sentences
  bool starting = false;              // a weaver has just started, so the result is not known yet

  // Adds the problems that are not ignored, each with `prefix`. With --wait, a self-test that has
  // no verdict yet counts as one.
  void add(const CheckOptions& options, const Conditions& conditions, const std::string& prefix);
};

// Calls `look` until it finds no problem, or the time of --wait is over. Without --wait, it waits
// only while a weaver is starting. Returns the last result.
Result<Verdict, Failure> await_health(const CheckOptions& options,
                                      const std::function<Result<Verdict, Failure>()>& look);

// Prints the problems to stderr, where scripts that parse the output do not see them.
ExitCode report_verdict(const Context& context, const Verdict& verdict);

}  // namespace weft::cli
