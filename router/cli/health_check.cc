// SPDX-License-Identifier: Apache-2.0
#include "router/cli/health_check.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include <CLI/CLI.hpp>

namespace weft::cli {
namespace {

// Longer than weaver gives its peers after a start.
constexpr std::chrono::seconds kStartAwaited{12};
// The pause begins short, because a healthy weaver has its verdict within milliseconds.
constexpr std::chrono::milliseconds kCheckPauseMin{20}, kCheckPauseMax{250};
// Not `starting`, for which a check waits even without --wait, as do older versions of weave.
constexpr std::string_view kSelfTestPending = "self-test-pending";

}  // namespace

bool CheckOptions::ignores(const Condition& condition) const {
  return std::ranges::any_of(ignored, [&](const std::string& code) {
    // Earlier releases reported a duplicate MAC address under the general code.
    return code == condition.code ||
           (code == "host-setup-wrong" && condition.code == "mac-duplicate");
  });
}

void add_check_options(CLI::App& app, CheckOptions& options) {
  CLI::Option* check = app.add_flag(
      "--check", options.check, "List problems on stderr and exit with status 3 if there are any");
  const auto is_code = [](const std::string& text) -> std::string {
    return is_condition_code(text) ? "" : "expected a condition's code, such as ip-forward-off";
  };
  app.add_option("--ignore", options.ignored, "With --check, skip the conditions with these codes")
      ->option_text("CODE[,CODE...]")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(is_code)
      ->needs(check);
  add_duration_option(app, "--wait", options.wait_seconds,
                      "With --check, wait up to this long for problems to end, such as 30s")
      ->needs(check);
}

void Verdict::add(const CheckOptions& options, const Conditions& conditions,
                  const std::string& prefix) {
  for (const Condition& condition : conditions) {
    if (options.ignores(condition)) continue;
    const bool starts = condition.code == kStartingCode.text;
    starting = starting || starts;
    const bool untested = condition.code == kSelfTestPending && options.wait_seconds &&
                          !options.ignores({.code = "path-broken"});
    if (starts || untested || condition.severity == Severity::problem) {
      problems.push_back(prefix + condition.text);
    }
  }
}

Result<Verdict, Failure> await_health(const CheckOptions& options,
                                      const std::function<Result<Verdict, Failure>()>& look) {
  const auto begin = std::chrono::steady_clock::now();
  for (auto pause = kCheckPauseMin;; pause = std::min(2 * pause, kCheckPauseMax)) {
    auto verdict = look();
    const bool starting = verdict && verdict->starting;
    if (verdict && verdict->problems.empty() && !starting) return verdict;
    const std::chrono::duration<double> waited = std::chrono::steady_clock::now() - begin;
    const bool goes_on = options.wait_seconds
                             ? waited.count() < static_cast<double>(*options.wait_seconds)
                             : starting && waited < kStartAwaited;
    if (!goes_on) return verdict;
    std::this_thread::sleep_for(pause);
  }
}

ExitCode report_verdict(const Context& context, const Verdict& verdict) {
  for (const std::string& sentence : verdict.problems)
    context.err << "degraded: " << sentence << "\n";
  return verdict.problems.empty() ? ExitCode::done : ExitCode::degraded;
}

}  // namespace weft::cli
