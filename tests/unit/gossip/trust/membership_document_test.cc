// SPDX-License-Identifier: Apache-2.0
// The formats of document, revocations and messages: the worked example byte for byte, and what is
// refused.
#include "gossip/trust/membership_document.h"

#include <doctest/doctest.h>

#include "crypto/hash.h"
#include "gossip/trust/secret_text.h"
#include "tests/unit/gossip/trust/hosts.h"

namespace membership_document_test {

using namespace weft;
using namespace weft::trust;
using namespace weft::trust::testing;

namespace {

MembershipDocument example() {
  return document(1, {std::string(kMade), "s3cr3t"},
                  {{name_of(1), dialler().public_key()}, {name_of(2), acceptor().public_key()}});
}

class Elevens final : public Rng {
 public:
  std::uint64_t next() override { return 0x0b0b0b0b0b0b0b0b; }
};

Bytes changed(Bytes bytes, std::size_t at, unsigned value) {
  bytes.at(at) = static_cast<Byte>(value);
  return bytes;
}

}  // namespace

TEST_CASE("charter: the worked example: every byte is right") {
  CHECK(to_hex(admin().public_key().bytes) ==
        "43a72e714401762df66b68c26dfbdf2682aaec9f2474eca4613e424a0fbafd3c");
  const Bytes bytes = write(example());
  CHECK(bytes.size() == 254);
  CHECK(to_hex(crypto::sha256(bytes).reveal()) ==
        "b0156e267b7fbcd6d571cb71007c01ef1baa45b7911532e9a10b4dd739683a97");
  const auto read = parse_document(bytes);
  REQUIRE(read);
  CHECK(is_signed(*read));
  CHECK(write(*read) == bytes);
  CHECK(read->number == 1);
  CHECK(read->secrets.size() == 2);
  CHECK(read->member_list == example().member_list);
}

TEST_CASE("charter: any byte that is changed: the signature does not hold") {
  const Bytes good = write(example());
  for (std::size_t at = 0; at < good.size(); ++at) {
    Bytes bad = good;
    bad[at] ^= Byte{1};
    const auto read = parse_document(bad);
    CHECK_FALSE((read && is_signed(*read)));
  }
}

TEST_CASE("charter: limits and order: what breaks them is refused") {
  const Bytes good = write(example());
  CHECK(parse_document(changed(good, 0, 2)).error().code == Errc::unsupported);
  CHECK_FALSE(parse_document(changed(good, 8, 0)));   // number 0
  CHECK_FALSE(parse_document(changed(good, 9, 3)));   // an unknown join policy
  CHECK_FALSE(parse_document(changed(good, 42, 0)));  // no secret
  CHECK_FALSE(parse_document(changed(good, 42, 4)));
  CHECK_FALSE(parse_document(changed(good, 43, 0)));   // an empty one
  CHECK_FALSE(parse_document(changed(good, 111, 1)));  // far too many hosts
  CHECK_FALSE(parse_document(changed(good, 119, 3)));  // names out of order
  CHECK_FALSE(parse_document(ByteView(good).first(good.size() - 1)));
  Bytes longer = good;
  longer.push_back({});
  CHECK_FALSE(parse_document(longer));
}

TEST_CASE("strikes: the worked example: signature and form are right") {
  const Revocation one = revocation(acceptor().public_key(), admin());
  CHECK(to_hex(one.signature) ==
        "9c6199849fd2850376bd460e13899889c8fce584c99e0ef982dc6452818f28a5"
        "61d55a40a3ce9fcfee5b70c26cae3e9584e43e34bb163daee88f7c2a33a59b00");
  CHECK(is_signed(one, admin().public_key()));
  CHECK_FALSE(is_signed(one, acceptor().public_key()));
  const Bytes bytes = write(std::vector{one});
  CHECK(bytes.size() == 98);
  CHECK(*parse_revocations(bytes) == std::vector{one});
  CHECK_FALSE(parse_revocations(changed(bytes, 1, 2)));
  CHECK(parse_revocations(changed(bytes, 0, 0xff)).error().code == Errc::too_large);
}

TEST_CASE("made secrets: they name the admin key, and others do not") {
  Elevens rng;
  CHECK(make_secret(admin().public_key(), rng) == kMade);
  const auto named = named_admin(as_bytes(kMade));
  REQUIRE(named);
  CHECK(*named == fingerprint(admin().public_key()));
  CHECK_FALSE(named_admin(as_bytes("s3cr3t")));
  std::string other(kMade);
  other[8] = '1';  // no digit of base32
  CHECK_FALSE(named_admin(as_bytes(other)));
  CHECK_FALSE(named_admin(as_bytes(kMade.substr(0, 58))));
}

TEST_CASE("secret ID: the worked example; another name or key has another one") {
  const crypto::Password secret{kMade};
  const auto id = secret_id(secret, name_of(1), dialler().public_key());
  CHECK(to_hex(id) == "8cd885c77b2511b3");
  CHECK(id != secret_id(secret, name_of(2), dialler().public_key()));
  CHECK(id != secret_id(secret, name_of(1), acceptor().public_key()));
}

TEST_CASE("messages: each kind comes back as it was") {
  Statement statement{.name = name_of(1), .version = 7, .secret = {Byte{1}}, .older = 2};
  sign(statement, dialler());
  CHECK(is_signed(statement));
  const Message all[] = {Refused{Verdict::revoked},
                         State{.number = 3, .document = {Byte{1}}, .statements = 9},
                         Wanted{Wanted::What::statements},
                         example(),
                         Revocations{revocation(acceptor().public_key(), admin())},
                         Statements{.all = {statement}}};
  for (const Message& message : all) {
    const Bytes bytes = write_message(message);
    const auto read = parse_message(bytes);
    REQUIRE(read);
    CHECK(read->index() == message.index());
    CHECK(write_message(*read) == bytes);
    CHECK_FALSE(parse_message(ByteView(bytes).first(bytes.size() - 1)));
  }
  ++statement.version;
  CHECK_FALSE(is_signed(statement));
  CHECK(parse_message(Bytes{Byte{9}}).error().code == Errc::unsupported);
  // A reason of a newer version is a refusal all the same.
  CHECK(std::get<Refused>(*parse_message(Bytes{Byte{0}, Byte{77}})).why == Verdict::no_secret);
}

}  // namespace membership_document_test
