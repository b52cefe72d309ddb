// SPDX-License-Identifier: Apache-2.0
#include "gossip/link.h"

#include <utility>

#include <doctest/doctest.h>

#include "tests/unit/allocated_bytes.h"

namespace link_test {

using namespace weft;
using namespace weft::gossip;
using namespace std::chrono_literals;

namespace {

const TimePoint kStart{Duration(1h)};

Bytes header(std::string_view text, std::uint8_t min, std::uint8_t max) {
  Bytes bytes;
  Writer(bytes).bytes(as_bytes(text)).u8(min).u8(max);
  return bytes;
}

using Passwords = std::vector<std::string>;

const crypto::HostKeyPair& host_key(bool dialler) {
  SeededRng rng(7);
  static const auto kDialler = crypto::HostKeyPair::generate(rng);
  static const auto kAcceptor = crypto::HostKeyPair::generate(rng);
  return dialler ? kDialler : kAcceptor;
}

LinkOptions options(bool outbound, const Passwords& passwords, Rng& rng) {
  LinkOptions options{
      .outbound = outbound, .security = std::nullopt, .features = {{"Side", outbound ? "a" : "b"}}};
  if (passwords.empty()) return options;
  options.security = LinkSecurity{.secrets = {passwords.begin(), passwords.end()},
                                  .keys = crypto::KeyPair::generate(rng),
                                  .host = &host_key(outbound),
                                  .rng = &rng};
  return options;
}

struct Pair {
  Pair(const Passwords& passwords_a, const Passwords& passwords_b, std::uint64_t seed = 1)
      : rng(seed),
        a(kStart, options(true, passwords_a, rng), to_b),
        b(kStart, options(false, passwords_b, rng), to_a) {}

  // Moves bytes both ways, in pieces, until nothing more is said.
  void exchange(TimePoint now) {
    while (!to_a.empty() || !to_b.empty()) {
      move(now, a, to_a, to_b, heard_by_a);
      move(now, b, to_b, to_a, heard_by_b);
    }
  }
  void move(TimePoint now, Link& link, Bytes& in, Bytes& out, std::vector<Link::Event>& heard) {
    std::size_t n = in.empty() ? 0 : 1 + rng.below(in.size());
    link.feed(ByteView(in).first(n));
    in.erase(in.begin(), in.begin() + static_cast<std::ptrdiff_t>(n));
    while (auto event = link.next(now, out))
      heard.push_back(std::move(*event));
    if (link.asked()) link.answer(out);
  }

  SeededRng rng;
  Bytes to_a;
  Bytes to_b;
  Link a;
  Link b;
  std::vector<Link::Event> heard_by_a;
  std::vector<Link::Event> heard_by_b;
};

std::string error_after(const Bytes& bytes) {
  Bytes out;
  Link link(kStart, {}, out);
  link.feed(bytes);
  CHECK_FALSE(link.next(kStart, out).has_value());
  return link.error();
}

}  // namespace

TEST_CASE("link: introduction: both sides learn the other's features, plain and sealed") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const auto passwords = seed % 2 == 0 ? Passwords{} : Passwords{"secret"};
    Pair pair(passwords, passwords, seed);
    pair.exchange(kStart);
    REQUIRE(pair.heard_by_a.size() == 1);
    REQUIRE(pair.heard_by_b.size() == 1);
    CHECK(std::get<Link::Introduced>(pair.heard_by_a[0]).features.at("Side") == "b");
    CHECK(std::get<Link::Introduced>(pair.heard_by_b[0]).features.at("Side") == "a");
    CHECK(pair.a.key().has_value() == !passwords.empty());
    if (pair.a.key()) {
      CHECK(pair.a.peer() == host_key(false).public_key());
      CHECK(pair.b.peer() == host_key(true).public_key());
      CHECK(to_hex(pair.a.key()->reveal()) == to_hex(pair.b.key()->reveal()));
    }
  }
}

TEST_CASE("link: messages: arrive whole and in order, however the stream is cut") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Pair pair({"x"}, {"x"}, seed);
    pair.exchange(kStart);
    std::vector<Bytes> sent;
    for (int i = 0; i < 50; ++i) {
      Bytes message(1 + pair.rng.below(i % 10 == 0 ? 200'000 : 300));
      pair.rng.fill(message);
      REQUIRE(pair.a.send(message, pair.to_b));
      sent.push_back(std::move(message));
    }
    pair.exchange(kStart);
    REQUIRE(pair.heard_by_b.size() == 51);
    for (std::size_t i = 0; i < sent.size(); ++i) {
      CHECK(std::get<Link::Message>(pair.heard_by_b[i + 1]).body == sent[i]);
    }
  }
}

TEST_CASE("link: messages: the memory of a large message is freed after it was read") {
  Pair pair({}, {});
  pair.exchange(kStart);
  REQUIRE(pair.a.send(Bytes(kMessageMax, Byte{1}), pair.to_b));
  const std::size_t before = allocated_bytes();
  pair.b.feed(pair.to_b);
  REQUIRE(allocated_bytes() > before + kMessageMax / 2);
  CHECK(pair.b.next(kStart, pair.to_a).has_value());
  CHECK_FALSE(pair.b.next(kStart, pair.to_a).has_value());
  CHECK(allocated_bytes() < before + kMessageMax / 100);
}

TEST_CASE("link: seal: nothing of a message is readable on the wire, and no bit may change") {
  Pair pair({"x"}, {"x"});
  pair.exchange(kStart);
  std::string_view canary = "canary canary canary";
  REQUIRE(pair.a.send(as_bytes(canary), pair.to_b));
  CHECK(as_text(pair.to_b).find("canary") == std::string_view::npos);
  pair.to_b.back() ^= Byte{1};
  pair.exchange(kStart);
  CHECK(pair.b.error() == "cannot decrypt a message: corrupted or forged");
}

TEST_CASE("link: password: a different one is recognised as such on both sides") {
  Pair pair({"one"}, {"two"});
  pair.exchange(kStart);
  CHECK(pair.a.error() == "no secret in common: the password differs from ours");
  CHECK(pair.b.error() == pair.a.error());
}

TEST_CASE("link: passwords: whoever shares one is connected, by the newest the dialler has") {
  struct {
    Passwords a;
    Passwords b;
    std::optional<std::pair<std::size_t, std::size_t>> common;
  } const cases[] = {
      {{"old"}, {"new", "old"}, {{0, 1}}},          {{"new", "old"}, {"old"}, {{1, 0}}},
      {{"new"}, {"new", "old"}, {{0, 0}}},          {{"new", "old"}, {"new", "old"}, {{0, 0}}},
      {{"new", "old"}, {"old", "new"}, {{0, 1}}},   {{"new"}, {"old"}, {}},
      {{"a", "b", "c"}, {"d", "e", "c"}, {{2, 2}}}, {{"a", "b"}, {"c", "d"}, {}},
  };
  for (const auto& c : cases) {
    Pair pair(c.a, c.b);
    pair.exchange(kStart);
    CHECK(pair.a.failed() == !c.common);
    CHECK(pair.b.failed() == !c.common);
    if (!c.common) continue;
    CHECK(pair.a.secret() == c.common->first);
    CHECK(pair.b.secret() == c.common->second);
  }
}

namespace {

// A peer of version 2 that writes its feature map as soon as the keys have crossed: Weave, or a
// Weft before this one.
struct OlderPeer {
  OlderPeer(bool dials, std::string_view word) : outbound(dials), password(word) {
    Writer(said).bytes(as_bytes("weave")).u8(1).u8(2).u8(1).bytes(keys.public_key);
  }
  // Whether it could open our feature map.
  bool talk(Link& link, Bytes& written) {
    link.feed(std::exchange(said, {}));
    while (link.next(kStart, written)) {
    }
    CHECK(written.size() == 40);
    crypto::PublicKey theirs;
    std::copy_n(written.begin() + 8, 32, theirs.begin());
    crypto::StreamBox box(crypto::SessionKey::agree(keys, theirs, password).value(), outbound);
    const Bytes sealed = box.seal(write_features({{"Side", "older"}}));
    Writer(said).u32(static_cast<std::uint32_t>(sealed.size())).bytes(sealed);
    link.feed(std::exchange(said, {}));
    auto event = link.next(kStart, written);
    if (!event) return false;
    CHECK(std::get<Link::Introduced>(*event).features.at("Side") == "older");
    return box.open(ByteView(written).subspan(44)).has_value();
  }

  SeededRng rng{5};
  crypto::KeyPair keys = crypto::KeyPair::generate(rng);
  bool outbound;
  crypto::Password password;
  Bytes said;
};

}  // namespace

TEST_CASE("link: version 2: any accepted password of the peer's is answered with the same") {
  for (bool outbound : {false, true}) {
    for (const char* password : {"new", "old", "wrong"}) {
      SeededRng rng(1);
      Bytes written;
      Link link(kStart, options(outbound, {"new", "old"}, rng), written);
      CHECK(OlderPeer(!outbound, password).talk(link, written) == (password[0] != 'w'));
      CHECK_FALSE(link.peer().has_value());
      if (password[0] == 'w') {
        CHECK(link.error() == "the password differs from ours");
        CHECK(written.size() == 40);
      } else {
        CHECK(link.secret() == (password[0] == 'n' ? 0 : 1));
      }
    }
  }
}

TEST_CASE("link: version 2: an earlier password is known, and refused like any other") {
  for (const char* password : {"older", "wrong"}) {
    SeededRng rng(1);
    Bytes written;
    LinkOptions ours = options(false, {"new"}, rng);
    ours.security->retired = [](const std::optional<crypto::HostKey>& peer, std::size_t) {
      CHECK_FALSE(peer);
      return std::vector{crypto::Password("old"), crypto::Password("older")};
    };
    Link link(kStart, std::move(ours), written);
    CHECK_FALSE(OlderPeer(true, password).talk(link, written));
    CHECK(written.size() == 40);
    REQUIRE(link.unproved());
    CHECK(link.unproved()->earlier == (password[0] == 'o'));
    CHECK(link.unproved()->tried == 2);
  }
}

TEST_CASE("link: version 2: who says nothing hears 40 bytes and is let go after a minute") {
  SeededRng rng(1);
  Bytes written;
  Link link(kStart, options(false, {"x"}, rng), written);
  auto bytes = header("weave", 1, 2);
  Writer(bytes).u8(1).bytes(crypto::KeyPair::generate(rng).public_key);
  link.feed(bytes);
  CHECK_FALSE(link.next(kStart, written).has_value());
  link.on_deadline(kStart + 59s, written);
  CHECK_FALSE(link.failed());
  link.on_deadline(kStart + 60s, written);
  CHECK(written.size() == 40);
  CHECK(link.error().find("the peer offered protocol version 2 but sent nothing more") == 0);
}

TEST_CASE("link: downgrade: two peers whose headers are rewritten give nothing away") {
  Pair pair({"x"}, {"x"});
  for (Bytes* way : {&pair.to_a, &pair.to_b}) {
    CHECK(to_hex(*way) == "77656176650203");
    way->back() = Byte{2};
  }
  pair.exchange(kStart);
  CHECK(pair.heard_by_a.empty());
  CHECK(pair.heard_by_b.empty());
  pair.a.on_deadline(kStart + 60s, pair.to_b);
  CHECK(pair.a.error().find("the peer offered protocol version 2 but sent nothing more") == 0);
}

TEST_CASE("link: header: versions of this protocol that we do not speak are refused in words") {
  CHECK(error_after(header("weave", 1, 2)).empty());
  CHECK(error_after(header("weave", 2, 9)).empty());
  CHECK(error_after(header("weave", 1, 1)) ==
        "remote version range [1,1] is incompatible with ours [2,2]");
  CHECK(error_after(header("weave", 3, 4)) ==
        "remote version range [3,4] is incompatible with ours [2,2]");
  CHECK(error_after(header("weave", 2, 1)).find("incompatible") != std::string::npos);
  CHECK(error_after(to_bytes(as_bytes("GET"))).find("not the mesh protocol") == 0);
  CHECK(error_after(to_bytes(as_bytes("wea"))).empty());
}

TEST_CASE("link: flag: a value that means nothing is refused") {
  auto bytes = header("weave", 1, 2);
  Writer(bytes).u8(7);
  CHECK(error_after(bytes) == "invalid encryption flag 07");
}

TEST_CASE("link: limits: a stranger gets little room, a neighbour ten mebibytes") {
  auto bytes = header("weave", 2, 2);
  Writer(bytes).u8(0).u32(kIntroductionMax + 1);
  CHECK(error_after(bytes) == "message of 65537 bytes exceeds the limit of 65536");

  Pair pair({}, {});
  pair.exchange(kStart);
  Bytes out;
  CHECK_FALSE(pair.a.send(Bytes(kMessageMax + 1), out));
  CHECK(out.empty());
  CHECK(pair.a.send(Bytes(kMessageMax), pair.to_b));
  pair.exchange(kStart);
  CHECK(pair.heard_by_b.size() == 2);
  Writer(pair.to_b).u32(kMessageMax + 1);
  pair.exchange(kStart);
  CHECK(pair.b.error() == "message of 10485761 bytes exceeds the limit of 10485760");
}

TEST_CASE("link: limits: who waits for our answer to its secrets has to be silent") {
  SeededRng rng(1);
  Bytes to_acceptor;
  Bytes to_dialler;
  Link dialler(kStart, options(true, {"one"}, rng), to_acceptor);
  Link acceptor(kStart, options(false, {"two"}, rng), to_dialler);
  while (!acceptor.asked()) {
    REQUIRE_FALSE((to_acceptor.empty() && to_dialler.empty()));
    acceptor.feed(std::exchange(to_acceptor, {}));
    CHECK_FALSE(acceptor.next(kStart, to_dialler).has_value());
    dialler.feed(std::exchange(to_dialler, {}));
    CHECK_FALSE(dialler.next(kStart, to_acceptor).has_value());
  }
  CHECK_FALSE(acceptor.next(kStart + 5s, to_dialler).has_value());
  CHECK_FALSE(acceptor.failed());
  acceptor.feed(Bytes(1));
  CHECK_FALSE(acceptor.next(kStart + 5s, to_dialler).has_value());
  CHECK(acceptor.error() == "the peer sent data before our handshake reply");
}

TEST_CASE("link: low-order key: is refused") {
  SeededRng rng(1);
  Bytes out;
  Link link(kStart, options(false, {"x"}, rng), out);
  auto bytes = header("weave", 2, 2);
  Writer(bytes).u8(1).zeros(32);
  link.feed(bytes);
  link.next(kStart, out);
  CHECK(link.error().find("unusable public key") == 0);
}

TEST_CASE("link: time: header in 10 s, introduction in 60 s, silence of 60 s") {
  Bytes out;
  Link mute(kStart, {}, out);
  CHECK(mute.next_deadline() == kStart + 10s);
  mute.on_deadline(kStart + 9s, out);
  CHECK_FALSE(mute.failed());
  mute.on_deadline(kStart + 10s, out);
  CHECK(mute.error() == "no protocol header within 10 s");

  Link slow(kStart, {}, out);
  slow.feed(header("weave", 1, 2));
  slow.next(kStart + 5s, out);
  slow.on_deadline(kStart + 64s, out);
  CHECK_FALSE(slow.failed());
  slow.on_deadline(kStart + 65s, out);
  CHECK(slow.error() == "no introduction within 60 s");

  Pair pair({}, {});
  pair.exchange(kStart);
  pair.a.on_deadline(kStart + 59s, pair.to_b);
  pair.exchange(kStart + 59s);
  pair.b.on_deadline(kStart + 60s, pair.to_a);
  CHECK_FALSE(pair.b.failed());
  pair.a.on_deadline(kStart + 60s, pair.to_b);
  CHECK(pair.a.error() == "no heartbeat for 60 s");
}

TEST_CASE("link: heartbeats: one every 30 s, and an empty message means nothing") {
  Pair pair({"x"}, {"x"});
  pair.exchange(kStart);
  CHECK(pair.a.next_deadline() == kStart + 30s);
  pair.a.on_deadline(kStart + 30s, pair.to_b);
  CHECK(pair.to_b.size() == 4 + 16 + 1);
  pair.a.send({}, pair.to_b);
  pair.exchange(kStart + 30s);
  REQUIRE(pair.heard_by_b.size() == 2);
  CHECK(std::get<Link::Message>(pair.heard_by_b[1]).body == Bytes{Byte{0}});
  CHECK(pair.a.next_deadline() == kStart + 60s);
}

}  // namespace link_test
