// SPDX-License-Identifier: Apache-2.0
#include "router/dns/upstream.h"

#include "world.h"

namespace upstream_test {

using namespace weft;
using namespace weft::dns;
using namespace std::chrono_literals;

namespace {

constexpr Ipv4Addr kClient{0x0a200005}, kAnswer{0xc0a80001};

struct World {
  explicit World(const std::vector<MockServer::Answer>& answers) {
    for (const auto& answer : answers)
      servers.push_back(std::make_unique<MockServer>(loop, answer));
  }

  Upstream::Servers places() const {
    Upstream::Servers out;
    for (const auto& server : servers)
      out.emplace_back(server->at());
    return out;
  }

  // The answer to one query; empty: nobody gave one.
  Bytes ask(bool stream = false) {
    std::optional<Bytes> got;
    REQUIRE(upstream.ask(kClient, stream, question(kExample), [&](std::optional<Bytes> answer) {
      got = answer ? std::move(*answer) : Bytes();
    }));
    REQUIRE(io::run_until(loop, [&] { return got.has_value(); }));
    CHECK(upstream.open() == 0);
    return *got;
  }

  io::EventLoop loop;
  SeededRng rng{1};
  std::vector<std::unique_ptr<MockServer>> servers;
  Upstream upstream{
      {.loop = loop, .rng = rng, .servers = [this] { return places(); }, .patience = 3s}};
};

}  // namespace

TEST_CASE("upstream: an answer comes back as it was given, with the client's id") {
  for (const bool stream : {false, true}) {
    World world({addresses({kAnswer})});
    CAPTURE(stream);
    CHECK(world.ask(stream) == addresses({kAnswer})(question(kExample)));
  }
}

TEST_CASE("upstream: a silent server is followed by the next after a second") {
  World world({silence, addresses({kAnswer})});
  const TimePoint start = world.loop.now();
  CHECK_FALSE(world.ask().empty());
  CHECK(world.loop.now() - start >= 1s);
  CHECK(world.servers.front()->asked == 1);
}

TEST_CASE("upstream: who cannot answer is followed at once, over UDP and TCP") {
  for (const bool stream : {false, true}) {
    World world(
        {failure(dns::Rcode::server_failure), failure(dns::Rcode::refused), addresses({kAnswer})});
    const TimePoint start = world.loop.now();
    CAPTURE(stream);
    CHECK_FALSE(world.ask(stream).empty());
    CHECK(world.loop.now() - start < 900ms);
  }
}

TEST_CASE("upstream: a port where nobody listens is followed at once, and by nobody's answer") {
  World world({addresses({kAnswer})});
  const Endpoint gone = MockServer(world.loop, silence).at();
  for (const bool stream : {false, true}) {
    Upstream upstream({.loop = world.loop,
                       .rng = world.rng,
                       .servers = [&] { return Upstream::Servers{gone}; },
                       .patience = 20s});
    bool done = false;
    REQUIRE(upstream.ask(kClient, stream, question(kExample), [&](std::optional<Bytes> answer) {
      CHECK_FALSE(answer.has_value());
      done = true;
    }));
    const TimePoint start = world.loop.now();
    CHECK(io::run_until(world.loop, [&] { return done; }));
    CHECK(world.loop.now() - start < 10s);
  }
}

TEST_CASE("upstream: an answer to another question does not count") {
  World world({[](ByteView message) {
                 Bytes out = addresses({kAnswer})(message);
                 out[0] ^= Byte{1};
                 return out;
               },
               addresses({kAnswer})});
  const TimePoint start = world.loop.now();
  CHECK_FALSE(world.ask().empty());
  CHECK(world.loop.now() - start >= 1s);
}

TEST_CASE("upstream: limits: a query beyond a client's places and queue is refused at once") {
  World world({silence});
  const auto ignore = [](const std::optional<Bytes>&) {
  };
  for (std::size_t i = 0; i < dns::kOpenOfOneClientMax + dns::kQueuedOfOneClientMax; ++i)
    CHECK(world.upstream.ask(kClient, false, question(kExample), ignore));
  CHECK_FALSE(world.upstream.ask(kClient, false, question(kExample), ignore));
  CHECK(world.upstream.ask(kClient + 1, false, question(kExample), ignore));
  world.servers.clear();
  CHECK_FALSE(world.upstream.ask(kClient + 2, false, question(kExample), ignore));
}

}  // namespace upstream_test
