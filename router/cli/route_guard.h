// SPDX-License-Identifier: Apache-2.0
// `weave route guard`: the guard against leaks, while weaver does not run.
#pragma once

#include "router/cli/context.h"

namespace weft::cli {

// Does nothing if weaver has stored no guard, or the kernel has one.
Result<void, Failure> load_route_guard(const Context& context);
// Also removes the mesh's routes, which lead nowhere without weaver.
Result<void, Failure> remove_route_guard(const Context& context);

}  // namespace weft::cli
