// SPDX-License-Identifier: Apache-2.0
// `weave-kube --uninstall`: removes the files of weaver and weave-kube from the node, once weaver
// has ended. Run it from a DaemonSet that is applied when Weft's own is gone.
#pragma once

#include <string>

#include "plugin/kube/agent/log.h"
#include "plugin/kube/host/leftovers.h"

namespace weft::kube {

struct UninstallOptions {
  HostPaths places;
  std::string weave;   // the program
  std::string daemon;  // weaver's API
  bool stay = false;   // then wait for SIGTERM: a DaemonSet's container that ends is restarted
};

// Returns the exit code. Repeating it does no harm.
int uninstall(const UninstallOptions& options, const Log& log);

}  // namespace weft::kube
