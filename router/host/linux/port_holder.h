// SPDX-License-Identifier: Apache-2.0
// Finds the process that has a UDP or TCP port of this network namespace, as `ss -lp` does.
#pragma once

#include <string>

#include "base/endpoint.h"

namespace weft::linux_net {

// "dnsmasq (pid 812)" for whoever keeps others from this address and port; empty: nobody does, or
// it cannot be seen.
std::string port_holder(Endpoint at);

}  // namespace weft::linux_net
