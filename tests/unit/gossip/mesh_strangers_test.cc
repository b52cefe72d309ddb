// SPDX-License-Identifier: Apache-2.0
// What connections without the password cost a host and its members.
#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"
#include "tests/unit/result_text.h"

namespace mesh_strangers_test {

using namespace weft;
using namespace weft::gossip;
using weft::gossip::testing::address_of;
using weft::gossip::testing::Mesh;
using namespace std::chrono_literals;

namespace {

// Runs the handshake with that password, as far as host 1 answers.
void guess_from(Mesh& mesh, unsigned address, const char* password = "a guess",
                const FeatureMap& features = {}) {
  const auto id = mesh.punch(1, address_of(address, 5'000));
  if (!id) return;
  const auto host = crypto::HostKeyPair::generate(mesh.rng());
  Bytes bytes;
  Link link(mesh.now(),
            {.outbound = true,
             .security = LinkSecurity{.secrets = {crypto::Password(password)},
                                      .keys = crypto::KeyPair::generate(mesh.rng()),
                                      .host = &host,
                                      .rng = &mesh.rng()},
             .features = features},
            bytes);
  while (!bytes.empty()) {
    mesh.act(1, [&](Node& node, Effects& out) { node.on_bytes(mesh.now(), *id, bytes, out); });
    bytes.clear();
    link.feed(std::exchange(mesh.host(1).to_strangers[*id], {}));
    (void)link.next(mesh.now(), bytes);
  }
}

}  // namespace

TEST_CASE("strangers: a member does not wait behind their guesses, and their number is bounded") {
  Mesh mesh;
  mesh.start(1, {.password = "p", .discovery = false});
  mesh.start(2, {.password = "p", .key = 2}, {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 15s));
  mesh.kill(2);
  std::size_t most = 0;
  for (unsigned i = 0; i < 700; ++i) {
    guess_from(mesh, 100 + i % 2);
    most = std::max(most, mesh.node(1).load().links);
    mesh.run_for(kAcceptInterval);
  }
  CHECK(most == kUnfinishedLinksMax);
  mesh.start(2, {.password = "p", .key = 2}, {"10.99.0.1"});
  CHECK(mesh.run_until([&] { return mesh.linked(1, 2); }, 200ms));
}

TEST_CASE("strangers: few may send newer documents at once, and none a large message") {
  Mesh mesh;
  mesh.start(1, {.password = "p", .discovery = false});
  auto document = mesh.node(1).members().draft().value();
  document.join_policy = trust::JoinPolicy::invited;
  trust::sign(document, crypto::HostKeyPair::from_seed({}));
  mesh.act(
      1, [&](Node& node, Effects& out) { REQUIRE(node.take_document(mesh.now(), document, out)); });
  for (unsigned i = 100; i < 120; ++i) {
    guess_from(mesh, i, "p",
               to_features({.name = gossip::testing::name_of(i),
                            .uid = {i},
                            .overlays = {"sleeve"},
                            .standing = Standing{.members_number = 9}}));
    mesh.run_for(kAcceptInterval);
  }
  CHECK(mesh.node(1).load().links == 8);
  Bytes length;
  Writer(length).u32(kCredentialsMax + 1);
  const LinkId last = mesh.host(1).to_strangers.rbegin()->first;
  mesh.act(1, [&](Node& node, Effects& out) { node.on_bytes(mesh.now(), last, length, out); });
  CHECK(mesh.node(1).load().links == 7);
}

TEST_CASE("strangers: the busiest address or IPv6 subnet loses its oldest connection") {
  const auto from = [](std::uint64_t link, const char* address) {
    return UnfinishedLink{.link = LinkId{link}, .from = IpAddr::parse(address).value()};
  };
  CHECK(link_to_evict({from(1, "10.0.0.1"), from(2, "10.0.0.2"), from(3, "10.0.0.2")}) ==
        LinkId{2});
  CHECK(link_to_evict({from(1, "10.0.0.1"), from(2, "fd00::1"), from(3, "fd00::2")}) == LinkId{2});
  CHECK(link_to_evict({from(1, "10.0.0.1"), from(2, "10.0.0.2")}) == LinkId{1});
}

}  // namespace mesh_strangers_test
