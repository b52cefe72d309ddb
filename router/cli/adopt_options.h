// SPDX-License-Identifier: Apache-2.0
// Gives a joining host the mesh's options: writes them to its configuration file and restarts
// weaver.
#pragma once

#include <map>
#include <string>

#include "router/cli/context.h"

namespace weft::cli {

// The one option without which no connection lasts.
inline constexpr const char* kRangeOption = "ipalloc-range";

// On failure this host cannot join; its file and its weaver are restored.
Result<void, Failure> adopt_options(const Context& context,
                                    const std::map<std::string, std::string>& options);

// For options that weaver has taken from a token already. An older version finds them only in the
// configuration file.
void record_options(const Context& context, const std::map<std::string, std::string>& options);

}  // namespace weft::cli
