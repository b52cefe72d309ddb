// SPDX-License-Identifier: Apache-2.0
#include "router/cli/state_directory.h"

#include "router/cli/launch.h"
#include "router/cli/weaver_options.h"

namespace weft::cli {

std::string state_directory(const Context& context) {
  const auto weaver = find_weaver(context);
  const auto arguments = weaver ? weaver->arguments : std::vector<std::string>();
  auto prefix = flag_value(arguments, "--db-prefix");
  if (!prefix) prefix = WeaverOptions::of_arguments(arguments).value("--db-prefix");
  // On Kubernetes the weaver of a node may run in its other pod, which has the same directory.
  if (!prefix && !weaver) prefix = context.variable("DB_PREFIX");
  const std::string state = prefix.value_or(std::string(kDefaultDbPrefix));
  return state.substr(0, state.find_last_of('/') + 1);
}

}  // namespace weft::cli
