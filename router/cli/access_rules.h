// SPDX-License-Identifier: Apache-2.0
// `weave policy apply`, `remove` and `show`: the mesh's signed access rules.
#pragma once

#include <string>

#include "router/cli/admin_key.h"
#include "router/cli/context.h"

namespace weft::cli {

struct RulesChange {
  std::string key_file{kAdminKeyFile};
  std::string file;  // "-": standard input
  bool audit = false;
  bool force = false;
};

ExitCode apply_access_rules(const Context& context, const RulesChange& change);
ExitCode remove_access_rules(const Context& context, const RulesChange& change);
// The rules go to standard output as a file that can be applied again.
ExitCode show_access_rules(const Context& context);

}  // namespace weft::cli
