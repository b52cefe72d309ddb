// SPDX-License-Identifier: Apache-2.0
// The opening of a version 3 link, byte for byte, and what comes of everything else that may
// arrive.
#include "gossip/handshake.h"

#include <algorithm>
#include <deque>

#include <doctest/doctest.h>

#include "gossip/stranger_limits.h"

namespace handshake_test {

using namespace weft;
using namespace weft::gossip;
using namespace std::chrono_literals;

namespace {

crypto::Secret<32> filled(unsigned value) {
  crypto::Secret<32> out;
  std::ranges::fill(out.fill(), static_cast<Byte>(value));
  return out;
}

// 64 times each of some bytes, then nothing more.
class FewBytes final : public Rng {
 public:
  FewBytes(std::initializer_list<std::uint8_t> bytes) {
    for (std::uint64_t byte : bytes)
      words_.insert(words_.end(), 8, byte * 0x0101010101010101);
  }
  std::uint64_t next() override {
    REQUIRE_FALSE(words_.empty());
    auto word = words_.front();
    words_.pop_front();
    return word;
  }

 private:
  std::deque<std::uint64_t> words_;
};

const crypto::HostKeyPair& dialling_host() {
  static const auto kPair = crypto::HostKeyPair::from_seed(filled(1));
  return kPair;
}
const crypto::HostKeyPair& accepting_host() {
  static const auto kPair = crypto::HostKeyPair::from_seed(filled(2));
  return kPair;
}

struct Ends {
  Ends(std::vector<crypto::Password> ours, std::vector<crypto::Password> theirs, Rng& d, Rng& a,
       RetiredSecrets retired = {})
      : dialler({.outbound = true,
                 .headers = headers,
                 .secrets = std::move(ours),
                 .host = &dialling_host(),
                 .ephemeral = crypto::KeyPair::from_private(filled(3)),
                 .rng = &d,
                 .retired = std::move(retired)},
                to_acceptor),
        acceptor({.outbound = false,
                  .headers = headers,
                  .secrets = std::move(theirs),
                  .host = &accepting_host(),
                  .ephemeral = crypto::KeyPair::from_private(filled(4)),
                  .rng = &a},
                 to_dialler) {}

  // The frame at the front of what was said.
  static Bytes take(Bytes& said) {
    REQUIRE(said.size() >= 4);
    const auto size = static_cast<std::ptrdiff_t>(load_u32(said));
    REQUIRE(said.end() - said.begin() >= 4 + size);
    Bytes frame(said.begin() + 4, said.begin() + 4 + size);
    said.erase(said.begin(), said.begin() + 4 + size);
    return frame;
  }
  // Passes on the next frame, bent if so wished; false: there is none.
  bool pass(std::size_t bend = SIZE_MAX) {
    const bool towards_dialler = !to_dialler.empty();
    Bytes& said = towards_dialler ? to_dialler : to_acceptor;
    if (said.empty()) return false;
    Bytes frame = take(said);
    if (!towards_dialler) append(by_dialler, frame);
    if (bend < frame.size()) frame[bend] ^= Byte{4};
    Handshake& to = towards_dialler ? dialler : acceptor;
    to.on_frame(frame, towards_dialler ? to_acceptor : to_dialler);
    if (acceptor.asked()) acceptor.answer(to_dialler);
    return true;
  }

  Bytes headers = *from_hex("7765617665020377656176650203");
  Bytes to_dialler;
  Bytes to_acceptor;
  Bytes by_dialler;  // all that was passed on
  Handshake dialler;
  Handshake acceptor;
};

std::vector<crypto::Password> words(std::initializer_list<const char*> texts) {
  return {texts.begin(), texts.end()};
}

std::string opened(crypto::StreamBox& box, ByteView frame) {
  auto plain = box.open(frame);
  REQUIRE(plain.has_value());
  return to_hex(*plain);
}

}  // namespace

TEST_CASE("handshake: vector: every frame and the key are those of docs/wire/link.md") {
  FewBytes dialler_random{5, 6};
  FewBytes acceptor_random{7};
  Ends ends(words({"new", "s3cr3t"}), words({"s3cr3t"}), dialler_random, acceptor_random);
  const crypto::SessionKey session([] {
    auto bytes = *from_hex("59f9cc5545cc63261807cb6e514a33be8525f5ff932fcf535a272aea35fb1a3f");
    return crypto::Secret<32>(std::span<const Byte, 32>(bytes.data(), 32));
  }());
  crypto::StreamBox by_acceptor(session, false);
  crypto::StreamBox by_dialler(session, true);

  Bytes frame = Ends::take(ends.to_acceptor);
  CHECK(to_hex(frame) == "5dfedd3b6bd47f6fa28ee15d969d5bb0ea53774d488bdaf9df1c6e0124b3ef22");
  ends.acceptor.on_frame(frame, ends.to_dialler);
  frame = Ends::take(ends.to_dialler);
  CHECK(to_hex(frame) ==
        "ac01b2209e86354fb853237b5de0f4fab13c7fcbf433a61c019369617fecf10b"
        "2b50d35e69fa70ce9882c95bac8beb0c1abe6be2515239e8f2dff8df803e7c1b"
        "2cef51ef88f7e7b54ef7834552b52e0351d0c7b3ade5bd176894d0caba8b786b"
        "76efa3d14d94c8277384e0afc9faa8d2b523d7f3843335c4a047b8f2acf12675");
  ends.dialler.on_frame(frame, ends.to_acceptor);
  frame = Ends::take(ends.to_acceptor);
  CHECK(to_hex(frame) ==
        "67f91e4f41a1f306c0cbc286c5c3992525464b673ac1b98757d36879f2f8f540"
        "92f32d66fb474dca7306e5be808669915b29da907f37f63f1a11156eb1ac1328"
        "6e7a37249ee5b054059249d1b64dc8f8b7ea60f1dcc22b3c774b4aac5f336400");
  ends.acceptor.on_frame(frame, ends.to_dialler);
  frame = Ends::take(ends.to_acceptor);
  CHECK(opened(by_acceptor, frame) ==
        "090102320eb73aacb1aefbe0b31b12c11310478e229c9ecb7b119a240bbd3f464c2c63"
        "c89cee40185c24406f70fabca61cf41dd5bd3e26f44158df5b4a905f47c51164");
  ends.acceptor.on_frame(frame, ends.to_dialler);
  REQUIRE(ends.acceptor.asked());
  CHECK(ends.to_dialler.empty());
  ends.acceptor.answer(ends.to_dialler);
  frame = Ends::take(ends.to_dialler);
  CHECK(opened(by_dialler, frame) ==
        "090201e4ffcd1fcdee250ef78ba7526d0507c2d5ec4fb79f7ad1ab2837b085ec75644b"
        "ed1d504119e5b655367b38f4b2001c5774ca17cbfbd4c0d36933ab63e2e31a12");
  ends.dialler.on_frame(frame, ends.to_acceptor);
  frame = Ends::take(ends.to_acceptor);
  CHECK(opened(by_acceptor, frame) == "090301009efcb266251ee643403de9624e9dd2c0");
  ends.acceptor.on_frame(frame, ends.to_dialler);

  REQUIRE(ends.dialler.agreed());
  REQUIRE(ends.acceptor.agreed());
  CHECK(to_hex(ends.dialler.agreed()->key.reveal()) ==
        "1bd99dea054cf1d2ecd0657d20f354643cfa4738b238443fdf30b2bc19a2e76c");
  CHECK(to_hex(ends.acceptor.agreed()->key.reveal()) ==
        to_hex(ends.dialler.agreed()->key.reveal()));
  CHECK(ends.dialler.agreed()->secret == 1);
  CHECK(ends.dialler.agreed()->peer == accepting_host().public_key());
  CHECK(ends.acceptor.agreed()->peer == dialling_host().public_key());
}

TEST_CASE("handshake: tampering: a bit changed in any frame keeps both ends from agreeing") {
  // m1, m2, m3, share, answer, proof: only who sent the last may believe that all went well.
  for (int spoilt = 0; spoilt < 6; ++spoilt) {
    for (std::size_t at : {std::size_t{0}, std::size_t{17}, std::size_t{31}}) {
      SeededRng rng(static_cast<std::uint64_t>(spoilt));
      Ends ends(words({"x"}), words({"x"}), rng, rng);
      for (int frame = 0; ends.pass(frame == spoilt ? at : SIZE_MAX); ++frame) {
      }
      CHECK_FALSE(ends.acceptor.agreed());
      CHECK((spoilt == 5) == ends.dialler.agreed().has_value());
      CHECK((ends.acceptor.failed() || ends.dialler.failed()));
    }
  }
}

TEST_CASE("handshake: an earlier secret: the dialler knows it, and says nothing else than ever") {
  Bytes said;
  for (const std::string theirs : {"never one", "older", "old"}) {
    CAPTURE(theirs);
    SeededRng d(1);
    SeededRng a(2);
    Ends ends(words({"new"}), words({theirs.c_str()}), d, a,
              [](const std::optional<crypto::HostKey>& peer, std::size_t room) {
                CHECK(peer == accepting_host().public_key());
                CHECK(room == 2);
                return words({"old", "older", "beyond"});
              });
    while (ends.pass()) {
    }
    for (const Handshake* end : {&ends.dialler, &ends.acceptor}) {
      CHECK(end->error() == kNoCommonSecret);
      REQUIRE(end->unproved());
    }
    CHECK(ends.dialler.unproved()->earlier == theirs.starts_with("old"));
    CHECK(ends.dialler.unproved()->tried == 2);
    CHECK(ends.dialler.unproved()->peer == accepting_host().public_key());
    CHECK_FALSE(ends.acceptor.unproved()->earlier);
    if (said.empty()) said = ends.by_dialler;
    CHECK(ends.by_dialler == said);
  }
}

TEST_CASE("handshake: headers: both ends must have seen the same ones") {
  SeededRng rng(1);
  Ends ends(words({"x"}), words({"x"}), rng, rng);
  Bytes headers = ends.headers;
  headers.back() = Byte{4};
  Bytes said;
  Handshake other({.outbound = true,
                   .headers = headers,
                   .secrets = words({"x"}),
                   .host = &dialling_host(),
                   .ephemeral = crypto::KeyPair::from_private(filled(3)),
                   .rng = &rng},
                  said);
  ends.acceptor.on_frame(Ends::take(said), ends.to_dialler);
  other.on_frame(Ends::take(ends.to_dialler), said);
  CHECK(other.error() == "cannot decrypt the handshake: it was modified in transit");
}

TEST_CASE("admission messages: limits: counts, lengths and kinds are checked") {
  const Share share{.points = {crypto::CpacePoint{}, crypto::CpacePoint{}}};
  const Bytes good = write(share);
  CHECK(parse_share(good)->points.size() == 2);
  for (std::size_t n = 0; n < good.size(); ++n)
    CHECK_FALSE(parse_share(ByteView(good).first(n)).has_value());
  CHECK_FALSE(parse_share(write(Share{})).has_value());
  CHECK_FALSE(parse_share(write(Share{std::vector<crypto::CpacePoint>(4)})).has_value());
  CHECK_FALSE(parse_answer(good, 2).has_value());
  const Answer answer{.points = share.points, .tags = std::vector<AdmissionTag>(6)};
  CHECK(parse_answer(write(answer), 3)->tags.size() == 6);
  CHECK_FALSE(parse_answer(write(answer), 2).has_value());
  CHECK_FALSE(parse_proof(*from_hex("09030000")).has_value());
  CHECK_FALSE(parse_proof(*from_hex("0903ffff")).value().has_value());
  const Proof proof{.dialler = 1, .acceptor = 2, .tag = {}};
  CHECK(parse_proof(write(std::optional(proof))).value()->acceptor == 2);
}

TEST_CASE("guess limit: rate: ten unproved answers a second, five to one address") {
  const TimePoint start{Duration(1h)};
  GuessLimit limit;
  const Ipv4Addr one{1};
  std::uint64_t link = 0;
  auto answer = [&](TimePoint now, Ipv4Addr from) {
    if (!limit.allows(now, from)) return false;
    limit.on_answer(now, LinkId{++link}, from);
    return true;
  };
  for (int i = 0; i < 5; ++i)
    CHECK(answer(start, one));
  CHECK_FALSE(answer(start, one));
  for (std::uint32_t other = 2; other < 7; ++other)
    CHECK(answer(start + 500ms, Ipv4Addr{other}));
  CHECK_FALSE(answer(start + 500ms, Ipv4Addr{9}));
  CHECK(limit.next() == start + 1s);
  // A right proof makes room at once.
  CHECK(limit.on_proof(LinkId{3}));
  CHECK_FALSE(limit.on_proof(LinkId{3}));
  CHECK(answer(start + 500ms, one));
  CHECK_FALSE(answer(start + 999ms, Ipv4Addr{9}));
  CHECK(answer(start + 1s, Ipv4Addr{9}));
}

}  // namespace handshake_test
