// SPDX-License-Identifier: Apache-2.0
// libc ignores /etc/hosts and /etc/resolv.conf if only root may read them. These functions then
// read them through the root helper, which must not resolve names itself, since that parses network
// input.
#pragma once

#include <string>
#include <vector>

#include "base/ip_addr.h"

namespace weft::io {

// Empty if libc can read the file.
std::vector<IpAddr> look_up_in_private_hosts(const std::string& name);

// Gives the calling thread's resolver the file's IPv4 servers, and its search domains. Returns
// false if libc can read the file.
bool use_private_resolv_conf();

}  // namespace weft::io
