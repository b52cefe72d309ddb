// SPDX-License-Identifier: Apache-2.0
// The data plane's read access to the kernel's maps. It asks for everything else as effects.
#pragma once

#include <chrono>
#include <optional>
#include <vector>

#include "base/mac.h"
#include "base/peer_name.h"
#include "router/dataplane/fastdp/core/one_way.h"
#include "router/dataplane/fastdp/core/tunnel.h"

namespace weft::fastdp {

struct SeenMac {
  MacAddr mac;
  ShortId peer;
  std::chrono::seconds age{};  // since it was stamped: half a minute too much at most
};

class Kernel {
 public:
  Kernel() = default;
  Kernel(const Kernel&) = delete;
  Kernel& operator=(const Kernel&) = delete;
  virtual ~Kernel() = default;

  virtual Beats beats(ShortId neighbour) const = 0;
  virtual Traffic traffic(ShortId peer) const = 0;
  // The peer behind which the programs have seen the address.
  virtual std::optional<ShortId> find(MacAddr mac) const = 0;
  // Whether they have seen the address on our own bridge.
  virtual bool is_local(MacAddr mac) const = 0;
  // All that they have seen, our own pods' too.
  virtual std::vector<SeenMac> macs() const = 0;
};

}  // namespace weft::fastdp
