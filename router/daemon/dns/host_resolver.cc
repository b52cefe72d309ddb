// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/host_resolver.h"

#include <vector>

#include "base/text.h"
#include "router/host/process/child.h"

namespace weft::daemon {
namespace {

constexpr Duration kTimeout = std::chrono::seconds(10);

// What resolvectl has printed, or why it has not done it.
struct Said {
  std::string out;
  std::string problem;
};

Said resolvectl(const std::vector<std::string>& arguments) {
  const auto program = process::find_program(process::path_folders(), "resolvectl");
  if (!program) return {.out = {}, .problem = "there is no resolvectl"};
  auto end = process::run_child({.program = *program,
                                 .arguments = arguments,
                                 .environment = {},
                                 .input = {},
                                 .timeout = kTimeout});
  if (!end) return {.out = {}, .problem = "resolvectl: " + to_string(end.error())};
  if (end->exit_code == 0) return {.out = std::move(end->out), .problem = {}};
  return {.out = {}, .problem = "resolvectl: " + std::string(trim(end->err))};
}

}  // namespace

// Without a question by domain the server would be asked for everything; and names of this domain
// are signed by nobody.
std::string keep_host_resolver(const HostResolver& desired) {
  const std::string server = desired.server.text();
  const std::string domain = "~" + desired.domain.substr(0, desired.domain.size() - 1);
  const std::vector<std::vector<std::string>> settings{{"domain", desired.bridge, domain},
                                                       {"dnssec", desired.bridge, "no"},
                                                       {"dns", desired.bridge, server}};
  const Said now = resolvectl({"dns", desired.bridge});
  if (!now.problem.empty()) return now.problem;
  // "Link 5 (weave): 10.32.0.1"; it is set last.
  if (trim(now.out).ends_with(": " + server) &&
      trim(resolvectl({"domain", desired.bridge}).out).ends_with(": " + domain)) {
    return "";
  }
  for (const auto& setting : settings) {
    if (const Said said = resolvectl(setting); !said.problem.empty()) return said.problem;
  }
  return "";
}

void release_host_resolver(const std::string& bridge) {
  (void)resolvectl({"revert", bridge});
}

}  // namespace weft::daemon
