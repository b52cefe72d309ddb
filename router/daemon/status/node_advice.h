// SPDX-License-Identifier: Apache-2.0
// Replaces advice that works only on a standalone host with what works on a Kubernetes node.
#pragma once

#include <string_view>

#include "base/condition.h"

namespace weft::daemon {

inline constexpr std::string_view kResetNode =
    "drain the node, delete /var/lib/weave on it, reboot it, and uncordon it";

void adapt_to_node(Conditions& conditions);

}  // namespace weft::daemon
