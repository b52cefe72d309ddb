// SPDX-License-Identifier: Apache-2.0
// The options that an invitation passes from a member of the mesh to a new host.
#pragma once

#include "gossip/intro.h"
#include "router/daemon/options/options.h"

namespace weft::daemon {

// Those of this host, as they are written in the configuration file.
gossip::MeshOptions mesh_options(const Options& options);

// Those of `offered` that this host lacks or has otherwise. Unknown ones are left out, and so are
// those of features that this host has turned off.
gossip::MeshOptions options_to_adopt(const Options& options, const gossip::MeshOptions& offered);

}  // namespace weft::daemon
