// SPDX-License-Identifier: Apache-2.0
// DNS for the host itself: `weave setup host`, and the option --named of init, join and setup.
#pragma once

#include <string>

#include "router/cli/api.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace weft::cli {

ExitCode set_up_host(const Context& context, const std::string& domain);
ExitCode remove_host_setup(const Context& context);

// For commands that have started weaver: it may listen elsewhere than the default.
Context with_local_weaver(Context context);

void add_named_option(CLI::App& app, bool& named);
// Gives this host an address and a name, and lets it resolve the names of other hosts.
ExitCode name_host(const Context& context);
// The host keeps its address and its DNS server, which containers may need.
ExitCode end_short_names(const Context& context);
bool is_named_host(const Context& context);
// Says that a mesh address has made this host reachable, and by which name.
std::string reachability_notice(const Context& context);

}  // namespace weft::cli
