// SPDX-License-Identifier: Apache-2.0
// When news leaves on a link, and what happens if its peer does not read.
#include "gossip/outbox.h"

#include <doctest/doctest.h>

#include "gossip/envelope_wire.h"
#include "tests/unit/gossip/trust/hosts.h"

namespace outbox_test {

using namespace weft;
using namespace weft::gossip;
using weft::trust::testing::name_of;

namespace {

constexpr std::string_view kChannel = "somebody's";

class Ring final : public ChannelStates {
 public:
  bool owns(Channel channel) const override { return channel == Channel::ipam; }
  std::optional<Bytes> state(TimePoint, Channel) const override { return ring; }

  Bytes ring;
};

// Host 1, and a link to a peer that speaks as Weave does.
class Host {
 public:
  Host() {
    auto& link = links_.add({.theirs = Introduction{.name = name_of(2)}});
    Bytes header;
    link.stream.emplace(now, LinkOptions{}, header);
    links_.connect(link, now);
    outbox.on_event(now, sent);
  }
  PeerLink& link() { return *links_.neighbour(name_of(2)); }

  TimePoint now{std::chrono::hours(1)};
  Effects sent;
  Ring channels;

 private:
  SeededRng rng_{1};
  Topology topology_{{.name = name_of(1)}};
  Routes routes_{name_of(1)};
  TrustExchange trust_{{.name = name_of(1), .given = {}}, rng_, topology_, routes_};
  RecordSigning signing_{{}, trust_, topology_};
  TopologyExchange exchange_{topology_, signing_, routes_, rng_};
  Links links_;

 public:
  Outbox outbox{name_of(1), channels, exchange_};
};

Datum datum_of(std::size_t size) {
  Datum datum;
  datum.messages.emplace_back(size);
  return datum;
}

}  // namespace

TEST_CASE("outbox: news waits for the stream, and merges meanwhile") {
  Host host;
  host.outbox.gossip(host.link(), kChannel, datum_of(1));
  CHECK(host.sent.size() == 1);
  host.outbox.gossip(host.link(), kChannel, datum_of(2));
  host.outbox.broadcast(host.link(), kChannel, name_of(3), datum_of(3));
  CHECK(host.sent.size() == 1);
  CHECK(host.link().sender.pending_kinds() == 2);
  host.outbox.on_drained(host.link());
  CHECK(host.sent.size() == 3);
  CHECK(host.link().sender.empty());
}

TEST_CASE("outbox: a large batch ends early: the rest goes when the stream has drained") {
  Host host;
  host.outbox.gossip(host.link(), kChannel, datum_of(1));
  for (const std::uint64_t origin : {3U, 4U, 5U}) {
    host.outbox.broadcast(host.link(), kChannel, PeerName::from_u48(origin), datum_of(200 * 1024));
  }
  host.outbox.on_drained(host.link());
  CHECK(host.sent.size() == 3);
  host.outbox.on_drained(host.link());
  CHECK(host.sent.size() == 4);
}

TEST_CASE("outbox: a peer that does not read is named once, to be cut off") {
  Host host;
  const Bytes much(8 * 1024 * 1024);
  for (int i = 0; i < 4; ++i) {
    CHECK_FALSE(host.outbox.take_overfull());
    REQUIRE(host.outbox.send(host.link(), Tag::gossip, much));
  }
  CHECK(host.outbox.take_overfull() == host.link().id);
  CHECK_FALSE(host.outbox.take_overfull());
}

TEST_CASE("outbox: what is larger than a peer accepts is not sent") {
  Host host;
  host.channels.ring.resize(kMessageMax);
  host.outbox.gossip(host.link(), to_string(Channel::ipam), {.everything = true});
  REQUIRE(host.sent.size() == 1);
  CHECK(std::get<LogLine>(host.sent[0]).text == "gossip on IPallocation is too large: not sent");
}

}  // namespace outbox_test
