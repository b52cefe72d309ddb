// SPDX-License-Identifier: Apache-2.0
// The default route of a container on several networks: its first interface has it, and when that
// goes another one takes over.
#pragma once

#include <string>

#include "plugin/cni/verbs.h"

namespace weft::cni {

// Whether an interface other than `ifname` has a default route, no matter which plugin made it.
bool has_default_route_beside(const std::string& netns, const std::string& ifname, Family family);
// For DEL, once our interface is gone. If a family has no default route left, one of the
// container's other attachments sets the route that it would have set as the only one.
void pass_on_default_route(const Call& call);

}  // namespace weft::cni
