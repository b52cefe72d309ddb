// SPDX-License-Identifier: Apache-2.0
// Checks that the host forwards IP packets. Without that pods reach one another, for frames need no
// route, but neither Services nor anything outside.
#pragma once

#include <string>

namespace weft::kube {

// Returns what is wrong, and how to fix it; empty: nothing. It does not change the setting, since
// the host's owner decides whether it is a router. `proc_sys` is /proc/sys.
std::string check_ip_forward(const std::string& proc_sys);

}  // namespace weft::kube
