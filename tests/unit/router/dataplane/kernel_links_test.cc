// SPDX-License-Identifier: Apache-2.0
// When the kernel carries a neighbour's frames, beside the packet workers, which must flood to it
// whenever the kernel does not.
#include "router/dataplane/kernel_links.h"

#include <map>
#include <vector>

#include <doctest/doctest.h>

namespace weft::dataplane {
namespace {

using namespace std::chrono_literals;

constexpr TimePoint kNow{1h};
constexpr int kMtu = 1410;
const PeerName kUs = PeerName::from_u48(1);
const PeerName kNeighbour = PeerName::from_u48(2);
constexpr std::uint64_t kNeighbourId = 2;

struct KernelThatSawNothing final : fastdp::Kernel {
  fastdp::Beats beats(ShortId) const override { return {}; }
  fastdp::Traffic traffic(ShortId) const override { return {}; }
  std::optional<ShortId> find(MacAddr) const override { return std::nullopt; }
  bool is_local(MacAddr) const override { return false; }
  std::vector<fastdp::SeenMac> macs() const override { return {}; }
};

// One neighbour, which the kernel carries.
struct Bench {
  Bench() {
    links.on_routes({.unicast = {{kNeighbour, kNeighbour}},
                     .broadcast_hops = {{kUs, {kNeighbour}}, {kNeighbour, {}}},
                     .short_ids = {{kUs, *ShortId::make(1)}, {kNeighbour, *ShortId::make(2)}}});
    links.start(
        kNow,
        {.peer = kNeighbour, .conn_uid = 99, .remote = {.ip = Ipv4Addr{0x0a630002}, .port = 6783}},
        true);
    links.carry(kNeighbour, kMtu);
  }
  // Tells the kernel's programs. Returns true if the workers must be told, too.
  bool settle() {
    std::vector<fastdp::Store> stores;
    const bool changed = links.settle(kNow, stores);
    for (const fastdp::Store& store : stores) {
      if (store.table == fastdp::Table::link) in_kernel[store.key] = store.value;
    }
    return changed;
  }
  bool kernel_has_it() { return in_kernel[kNeighbourId] != 0; }
  bool workers_skip_it() const { return links.flooded() == std::vector{kNeighbour}; }

  KernelThatSawNothing kernel;
  KernelLinks links{kNow, kUs, 6783, {.mtu = kMtu}, kernel};
  std::map<std::uint64_t, std::uint64_t> in_kernel;
};

TEST_CASE("kernel links: failure: the kernel goes on until the workers have the Spec without it") {
  Bench b;
  CHECK(b.settle());
  CHECK(b.kernel_has_it());
  CHECK(b.workers_skip_it());
  const auto failed = [](PeerName) {
    return false;
  };
  b.links.leave(kNeighbour, 5);
  CHECK(b.settle());
  CHECK(b.links.flooded().empty());
  b.links.on_spec_applied(4, failed);
  CHECK_FALSE(b.settle());
  CHECK(b.kernel_has_it());
  b.links.on_spec_applied(5, failed);
  CHECK_FALSE(b.settle());
  CHECK_FALSE(b.kernel_has_it());
}

TEST_CASE("kernel links: failure: one that is over by then leaves the link with the kernel") {
  Bench b;
  b.settle();
  b.links.leave(kNeighbour, 5);
  b.settle();
  b.links.carry(kNeighbour, kMtu);
  CHECK_FALSE(b.settle());
  b.links.on_spec_applied(5, [](PeerName peer) { return peer == kNeighbour; });
  CHECK(b.settle());
  CHECK(b.kernel_has_it());
  CHECK(b.workers_skip_it());
}

}  // namespace
}  // namespace weft::dataplane
