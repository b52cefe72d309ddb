// SPDX-License-Identifier: Apache-2.0
// The step `name` of a path test, which resolves the target as the source's programs would.
#pragma once

#include <string>
#include <vector>

#include "router/cli/ping/path_prober.h"

namespace weft::cli {

struct ResolvedTarget {
  std::vector<IpAddr> addresses;  // to test; none if the step has failed
  std::string note;               // about the name, for a later step that fails
};

ResolvedTarget resolve_target(const PathTest& test, PathProber& path, PathResult& result);

}  // namespace weft::cli
