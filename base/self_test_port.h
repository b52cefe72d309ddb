// SPDX-License-Identifier: Apache-2.0
// The bridge port and the MAC addresses of weaver's self-test. The data plane, the kernel path and
// the access rules keep its frames on this host.
#pragma once

#include <string_view>

#include "base/mac.h"

namespace weft {

inline constexpr std::string_view kTestPort = "vethwe-test";
inline constexpr MacAddr kTestPortMac{0x027765667402};     // stands for a container
inline constexpr MacAddr kTestOverlayMac{0x027765667403};  // stands for one on another host

constexpr bool is_test_mac(MacAddr mac) {
  return mac == kTestPortMac || mac == kTestOverlayMac;
}

}  // namespace weft
