// SPDX-License-Identifier: Apache-2.0
// The limits of the kernel's neighbor (ARP, NDP) and connection tracking tables. On one Ethernet
// segment each container needs a neighbor entry for each partner, and by default all network
// namespaces of a machine share 1,024 entries.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/log.h"
#include "router/daemon/status/kernel_tables.h"
#include "router/host/linux/sysctl.h"

namespace weft::daemon {

struct Sysctls {
  std::function<Result<std::string>(std::string_view)> read = linux_net::read_sysctl;
  std::function<Result<bool>(std::string_view, std::string_view)> write = linux_net::write_sysctl;
};

// Never lowers a limit, and never fails: the lines say what was changed, and what could not be.
std::vector<LogLine> raise_neighbor_limits(const Sysctls& sysctls);

KernelTables read_kernel_tables();

}  // namespace weft::daemon
