// SPDX-License-Identifier: Apache-2.0
// Snapshots over a direct path that loses datagrams, their limits, and their signatures.
#include "router/peer/path_sync.h"

#include <utility>

#include <doctest/doctest.h>

#include "base/mix.h"
#include "router/peer/path_snapshot.h"

namespace path_sync_test {

using namespace weft;
using namespace weft::peer;
using namespace std::chrono_literals;

namespace {

// One host fetches from several others, which all have the same state. A round trip is 20 ms.
struct Paths {
  explicit Paths(std::uint64_t count = 1) {
    for (std::uint64_t name = 2; name < count + 2; ++name)
      servers[PeerName::from_u48(name)];
  }

  void change(std::size_t size) {
    PathSync::Snapshot next{.serial = state ? state->serial + 1 : 1, .bytes = Bytes(size)};
    for (std::size_t at = 0; at < size; at += 500)
      next.bytes[at] = static_cast<Byte>(mix(at + next.serial) & 0xff);
    state = std::make_shared<PathSync::Snapshot>(std::move(next));
    history[state->serial] = state;
  }

  void run(Duration time) {
    for (const TimePoint end = now + time; now < end; now += 20ms) {
      for (auto& [name, server] : servers) {
        server.keep(now, self);
        client.keep(now, name);
      }
      client.on_deadline(now, requests);
      for (const PathSync::Message& request : std::exchange(requests, {}))
        answer(request);
    }
  }

  void answer(const PathSync::Message& request) {
    const auto source = [this](TimePoint) {
      return state;
    };
    const auto sink = [this](const PathSync::Snapshot& got) {
      const bool intact = as_text(got.bytes) == as_text(history.at(got.serial)->bytes);
      CHECK(intact);
      taken.push_back(got.serial);
      return accepts;
    };
    PathSync::Messages chunks;
    if (arrives())
      servers.at(request.to).on_message(now, self, request.payload, source, sink, chunks);
    for (const PathSync::Message& chunk : chunks) {
      if (arrives()) client.on_message(now, request.to, chunk.payload, source, sink, requests);
    }
  }

  bool arrives() { return mix(++datagrams) % 100 >= loss_percent; }

  PeerName self = PeerName::from_u48(1);
  TimePoint now{1h};
  PathSync client;
  std::map<PeerName, PathSync> servers;
  PathSync::Messages requests;
  std::shared_ptr<const PathSync::Snapshot> state;
  std::map<std::uint64_t, std::shared_ptr<const PathSync::Snapshot>> history;
  std::vector<std::uint64_t> taken;
  std::uint64_t datagrams = 0, loss_percent = 0;
  bool accepts = true;
};

}  // namespace

TEST_CASE("path sync: a change arrives within a second, and no change costs one datagram") {
  Paths paths;
  for (std::uint64_t serial = 1; serial <= 3; ++serial) {
    paths.change(serial * PathSync::kWindow * PathSync::kChunkSize);
    paths.run(1s);
    CHECK(paths.taken.size() == serial);
  }
  const PeerName server = paths.servers.begin()->first;
  CHECK(paths.client.is_current(server));
  paths.datagrams = 0;
  paths.run(10s);
  CHECK(paths.datagrams == 10);
  CHECK_FALSE(paths.client.is_current(server));  // here it sends no polls of its own
  paths.client.on_deadline(paths.now + PathSync::kKeptFor, paths.requests);
  CHECK(paths.requests.empty());
  CHECK_FALSE(paths.client.next_deadline().has_value());
}

TEST_CASE("path sync: transfers end in spite of loss and constant changes") {
  Paths paths;
  paths.loss_percent = 10;
  for (int second = 0; second < 30; ++second) {
    paths.change(50'000);
    paths.run(1s);
  }
  REQUIRE(paths.taken.size() >= 2);
  paths.run(30s);
  CHECK(paths.taken.back() == 30);
}

TEST_CASE("path sync: the largest snapshots arrive, even if they do not all fit at once") {
  Paths paths(PathSync::kBufferedMax / PathSync::kSnapshotMax + 1);
  paths.change(PathSync::kSnapshotMax);
  paths.run(20s);
  CHECK(paths.taken.size() == paths.servers.size());
  paths.change(PathSync::kSnapshotMax + 1);
  paths.run(20s);
  CHECK(paths.taken.size() == paths.servers.size());
}

TEST_CASE("path sync: a snapshot that is not authentic is fetched again") {
  Paths paths;
  paths.accepts = false;
  paths.change(100);
  paths.run(3s);
  CHECK(paths.taken.size() == 3);
}

TEST_CASE("path sync: a snapshot is bound to its host, run, serial and content") {
  const auto host = crypto::HostKeyPair::from_seed({});
  const PathState state{.config = to_bytes(as_bytes("rules")), .names = to_bytes(as_bytes("web"))};
  PathSync::Snapshot snapshot = sign_snapshot(state, 1, PeerUid{7}, host);
  CHECK(open_snapshot(snapshot, PeerUid{7}, host.public_key()) == state);
  CHECK_FALSE(open_snapshot(snapshot, PeerUid{8}, host.public_key()).has_value());
  CHECK_FALSE(open_snapshot(snapshot, PeerUid{7}, {}).has_value());
  SUBCASE("serial") {
    ++snapshot.serial;
  }
  SUBCASE("content") {
    snapshot.bytes.back() = Byte{0};
  }
  CHECK_FALSE(open_snapshot(snapshot, PeerUid{7}, host.public_key()).has_value());
}

}  // namespace path_sync_test
