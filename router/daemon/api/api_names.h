// SPDX-License-Identifier: Apache-2.0
// DNS routes: Weave's, and those that open and close the DNS server. Inner header of api.cc.
#pragma once

#include "router/daemon/api/api_call.h"

namespace weft::daemon {

std::span<const Route> name_routes();

}  // namespace weft::daemon
