// SPDX-License-Identifier: Apache-2.0
// A host that is away for good has its nickname still, though all others have restarted since.
#include <doctest/doctest.h>

#include "router/peer/peer.h"

namespace nicknames_test {

using namespace weft;
using namespace weft::peer;

namespace {

const PeerName kUs = PeerName::from_u48(2), kGone = PeerName::from_u48(4);
constexpr TimePoint kNow{std::chrono::hours(1)};

// One of two hosts that own a half each; the other one is away.
struct Left {
  explicit Left(ipam::Nicknames stored, gossip::PeerAddresses addresses = {})
      : nicknames(std::move(stored)), book(std::move(addresses)) {
    peer.start(kNow, {}, {}, out);
    out.clear();
    peer.keep_nicknames(out);
  }

  std::string nickname() const {
    for (const ipam::RingEntryStatus& entry : peer.allocator()->status().entries) {
      if (entry.peer == kGone) return entry.nickname;
    }
    return "no such owner";
  }
  std::vector<ipam::Nicknames> stored() const {
    std::vector<ipam::Nicknames> all;
    for (const StoreOp& op : out.store) {
      if (const auto* names = std::get_if<StoreNicknames>(&op)) all.push_back(names->nicknames);
    }
    return all;
  }

  std::vector<gossip::PeerAddresses> stored_books() const {
    std::vector<gossip::PeerAddresses> all;
    for (const StoreOp& op : out.store) {
      if (const auto* one = std::get_if<StoreAddressBook>(&op)) all.push_back(one->addresses);
    }
    return all;
  }

  ipam::Nicknames nicknames;
  gossip::PeerAddresses book;
  SeededRng rng{1};
  Cidr range = *Cidr::parse("10.32.0.0/24");
  Peer peer{{.node = {.name = kUs, .nickname = "h2", .uid = {3}},
             .allocator = ipam::AllocatorConfig{.name = kUs,
                                                .uid = {3},
                                                .nickname = "h2",
                                                .universe = range,
                                                .default_subnet = range,
                                                .init = ipam::InitSeed{{kUs, kGone}},
                                                .wall = {}},
             .nicknames = nicknames,
             .address_book = book},
            rng};
  PeerEffects out;
};

}  // namespace

TEST_CASE("nicknames: restart: an owner that is away is still known by the one that was stored") {
  Left host({{kGone, "h4"}});
  CHECK(host.nickname() == "h4");
  CHECK(host.stored().empty());
  host.peer.on_request(kNow, {1}, ipam::TakeOver{.peer = "h4"}, host.out);
  REQUIRE(host.out.replies.size() == 1);
  CHECK(std::get<ipam::effect::TakenOver>(host.out.replies[0].outcome).addresses == 128);
  host.peer.keep_nicknames(host.out);
  CHECK(host.stored() == std::vector{ipam::Nicknames()});
}

TEST_CASE("nicknames: storing: those of hosts that own nothing any more are forgotten") {
  const Left nameless({});
  CHECK(nameless.nickname().empty());
  CHECK(nameless.stored().empty());
  const Left host({{kGone, "h4"}, {PeerName::from_u48(6), "h6"}});
  CHECK(host.nickname() == "h4");
  CHECK(host.stored() == std::vector{ipam::Nicknames{{kGone, "h4"}}});
}

TEST_CASE(
    "address book: rmpeer: the removed peer is forgotten, whether it owned addresses or not") {
  const PeerName observer = PeerName::from_u48(6);
  const Endpoint there{Ipv4Addr{0x0a630006}, 6783};
  Left host({{kGone, "h4"}}, {{kGone, {Ipv4Addr{0x0a630004}, 6783}}, {observer, there}});
  CHECK(host.stored_books().empty());
  host.peer.on_request(kNow, {1}, ipam::TakeOver{.peer = "h4"}, host.out);
  host.peer.on_request(kNow, {2}, ipam::TakeOver{.peer = observer.text()}, host.out);
  CHECK(host.stored_books() == std::vector<gossip::PeerAddresses>{{{observer, there}}, {}});
}

}  // namespace nicknames_test
