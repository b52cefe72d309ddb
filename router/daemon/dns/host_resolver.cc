// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/host_resolver.h"

#include <vector>

#include "base/os/root_helper.h"
#include "base/text.h"
#include "router/dns/core/host_names.h"
#include "router/host/process/child.h"

namespace weft::daemon {
namespace {

constexpr Duration kTimeout = std::chrono::seconds(10);

// Returns its output.
Result<std::string, Failure> resolvectl(const std::vector<std::string>& arguments) {
  const auto program = process::find_program(process::path_folders(), "resolvectl");
  if (!program) return Failure{"resolvectl is not installed"};
  auto end = process::run_child({.program = *program,
                                 .arguments = arguments,
                                 .environment = {},
                                 .input = {},
                                 .timeout = kTimeout});
  if (!end) return Failure::of(end.error(), "resolvectl");
  if (end->exit_code == 0) return std::move(end->out);
  return Failure{"resolvectl: " + std::string(trim(end->err))};
}

}  // namespace

// Without a routing domain the server would be asked for everything; and names of this domain
// are signed by nobody.
Result<void, Failure> keep_host_resolver(const HostResolver& desired) {
  const std::string server = desired.server.text();
  if (os::has_root_helper()) {
    const os::RootMessage reply = os::ask_root(
        os::RootRequest::keep_resolver,
        {.numbers = {desired.short_names ? 1U : 0U}, .texts = {server, desired.domain}});
    if (reply.code == 0) return {};
    return Failure{join(reply.texts, "")};
  }
  const std::string domain = desired.domain.substr(0, desired.domain.size() - 1);
  std::vector<std::vector<std::string>> settings{{"domain", desired.bridge, "~" + domain},
                                                 {"dnssec", desired.bridge, "no"},
                                                 {"dns", desired.bridge, server}};
  if (desired.short_names) settings.front().push_back(std::string(dns::kShortZone) + domain);
  const auto servers = resolvectl({"dns", desired.bridge});
  if (!servers) return servers.error();
  // "Link 5 (weave): 10.32.0.1"; it is set last.
  if (trim(*servers).ends_with(": " + server)) {
    const auto domains = resolvectl({"domain", desired.bridge});
    const auto has = [&domains](const std::string& one) {
      return domains->contains(" " + one);
    };
    if (domains && has("~" + domain) &&
        has(std::string(dns::kShortZone) + domain) == desired.short_names)
      return {};
  }
  for (const auto& setting : settings) {
    if (const auto set = resolvectl(setting); !set) return set.error();
  }
  return {};
}

void release_host_resolver(const std::string& bridge) {
  if (os::has_root_helper()) {
    os::ask_root(os::RootRequest::release_resolver);
  } else {
    (void)resolvectl({"revert", bridge});
  }
}

}  // namespace weft::daemon
