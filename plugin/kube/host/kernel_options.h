// SPDX-License-Identifier: Apache-2.0
// Finds a kernel option that a node lacks, by trying each feature: most nodes have no
// /proc/config.gz, and a module that is built may still be absent.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/result.h"

namespace weft::kube {

struct KernelOption {
  std::string name;               // "CONFIG_VETH"
  std::function<Result<>()> use;  // changes the calling thread's network namespace
};
// Each after those that it depends on.
std::vector<KernelOption> needed_kernel_options(bool anti_spoofing, bool policies);

// Tries them in a network namespace of their own. Returns a sentence on the first that is missing;
// empty: none is. An error: they could not be tried.
Result<std::string> missing_kernel_option(const std::vector<KernelOption>& options);

}  // namespace weft::kube
