// SPDX-License-Identifier: Apache-2.0
// Which hosts get end-to-end encryption when their records lose the signature.
#include "gossip/pairing_hosts.h"

#include <doctest/doctest.h>

namespace pairing_hosts_test {

using namespace weft;
using namespace weft::gossip;

namespace {

constexpr PeerName kSelf = PeerName::from_u48(1);
constexpr PeerName kRelay = PeerName::from_u48(2);
constexpr PeerName kFar = PeerName::from_u48(3);
constexpr std::uint8_t kCurrent = Signer::kPairs | Signer::kRemembersKeys;

// Three hosts in a line, as the first one sees them.
struct Line {
  Line() {
    hear(kRelay, kCurrent);
    topology.add_connection({.peer = kRelay});
  }

  // A new run of the host. Without abilities, its record is unsigned.
  void hear(PeerName name, std::optional<std::uint8_t> abilities) {
    ++runs;
    PeerRecord record{.name = name, .uid = PeerUid{runs}, .version = runs};
    record.connections.push_back({.peer = name == kFar ? kRelay : kFar});
    if (abilities) {
      record.signer = Signer{.abilities = *abilities};
      record.signature.emplace();
    }
    (void)topology.apply({record});
    pairing.update(topology, members);
  }
  bool encrypts() {
    pairing.update(topology, members);
    return pairing.hosts().contains(kFar);
  }

  std::uint64_t runs = 1;
  Topology topology{{.name = kSelf, .uid = PeerUid{1}}};
  trust::Members members{{.name = kSelf}};
  PairingHosts pairing{std::vector<trust::StoreSigner>()};
};

}  // namespace

TEST_CASE("pairing hosts: only a host's own signature turns encryption on or off") {
  Line line;
  line.hear(kFar, std::nullopt);
  CHECK_FALSE(line.encrypts());
  line.hear(kFar, kCurrent);
  CHECK(line.encrypts());
  line.hear(kFar, std::nullopt);
  CHECK(line.encrypts());
  line.hear(kFar, Signer::kPing);
  CHECK_FALSE(line.encrypts());
  line.hear(kFar, std::nullopt);
  CHECK_FALSE(line.encrypts());
}

TEST_CASE("pairing hosts: a key outlasts a restart, until the operator forgets it") {
  Line before;
  before.hear(kFar, kCurrent);
  Line after;
  after.pairing = PairingHosts(before.pairing.take_changes());
  after.hear(kFar, std::nullopt);
  CHECK(after.encrypts());
  CHECK(after.pairing.take_changes().empty());
  CHECK(after.pairing.forget(kFar));
  CHECK_FALSE(after.encrypts());
  CHECK(after.pairing.take_changes().at(0).abilities == 0);
}

TEST_CASE("pairing hosts: behind Weave, only an older host is exempt") {
  for (const std::uint8_t abilities : {Signer::kPairs, kCurrent}) {
    Line line;
    line.hear(kFar, abilities);
    line.hear(kFar, std::nullopt);
    line.hear(kRelay, std::nullopt);
    CHECK(line.encrypts());  // the relay is known to be no Weave host
    line.pairing.forget(kRelay);
    CHECK(line.encrypts() == (abilities == kCurrent));
  }
}

}  // namespace pairing_hosts_test
