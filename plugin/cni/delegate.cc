// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/delegate.h"

#include <algorithm>
#include <utility>

#include <unistd.h>

#include "base/json/json.h"
#include "base/text.h"
#include "router/host/process/child.h"

namespace weft::cni {

namespace {

// Our own environment with the parameters of this call. Whoever called us as a CNI plugin has set
// them all; netavark passes them otherwise.
std::vector<std::string> environment_for(const Environment& env, Verb verb) {
  const std::vector<std::pair<std::string_view, std::string>> parameters{
      {"CNI_COMMAND=", std::string(text(verb))},
      {"CNI_CONTAINERID=", env.container_id},
      {"CNI_NETNS=", env.netns},
      {"CNI_IFNAME=", env.ifname},
      {"CNI_PATH=", join(env.path, ":")}};
  std::vector<std::string> out;
  out.reserve(parameters.size());
  for (const auto& [name, value] : parameters)
    out.push_back(std::string(name) + value);
  for (char** at = environ; at != nullptr && *at != nullptr; ++at) {
    const std::string_view own(*at);
    const bool replaced = std::any_of(parameters.begin(), parameters.end(),
                                      [&](const auto& p) { return own.starts_with(p.first); });
    if (!replaced) out.emplace_back(own);
  }
  return out;
}

// Returns the error object that a failed plugin printed, with its code, or else one of ours.
Fault failure_of(const std::string& title, const process::ChildEnd& end) {
  auto json = parse_json_object(end.out, kJsonLimits);
  std::optional<Fault> ignored;
  if (json) {
    Fields fields(*json, "", ignored);
    constexpr int kCodeMax = 1 << 20;
    auto code = fields.number("code", 1, kCodeMax);
    if (code) {
      return {static_cast<FaultCode>(*code), title + ": " + fields.text("msg"),
              fields.text("details")};
    }
  }
  return {FaultCode::delegate, title + " failed with exit code " + std::to_string(end.exit_code),
          std::string(trim(end.out))};
}

}  // namespace

Result<std::string, Fault> Delegate::run(Verb verb, Duration timeout) const {
  auto program = process::find_program(env_.path, plugin_);
  if (!program) {
    return Fault{FaultCode::delegate, title() + " is not in CNI_PATH",
                 "searched: " + join(env_.path, ":") + "; install it there or correct ipam.type"};
  }
  auto end = process::run_child({.program = *program,
                                 .arguments = {},
                                 .environment = environment_for(env_, verb),
                                 .input = std::string(config_text_),
                                 .timeout = timeout,
                                 .output_max = kJsonLimits.size_max,
                                 .capture_stderr = false});
  if (!end) return Fault{FaultCode::try_again, title() + ": " + to_string(end.error()), *program};
  if (end->exit_code != 0) return failure_of(title(), *end);
  return std::move(end->out);
}

Result<CniResult, Fault> Delegate::add(Duration timeout) const {
  auto out = run(Verb::add, timeout);
  if (!out) return out.error();
  auto json = parse_json_object(*out, kJsonLimits);
  auto result = json ? parse_result(*json, "result.") : undecodable("its result", json.error());
  if (result) return result;
  return Fault{FaultCode::delegate, title() + ": " + result.error().msg, ""};
}

Result<void, Fault> Delegate::call(Verb verb, Duration timeout) const {
  if (auto out = run(verb, timeout); !out) return out.error();
  return {};
}

}  // namespace weft::cni
