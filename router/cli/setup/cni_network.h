// SPDX-License-Identifier: Apache-2.0
// The CNI network that packages ship as an example, compiled in: documents may not be installed.
#pragma once

#include <string>

namespace weft::cli {

// With a field that says who has written it. Runtimes pass over what they do not know.
std::string marked_cni_network();

}  // namespace weft::cli
