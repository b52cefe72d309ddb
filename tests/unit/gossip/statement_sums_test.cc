// SPDX-License-Identifier: Apache-2.0
// Statements compared by their sums: who lacks one is sent little else.
#include <algorithm>

#include <doctest/doctest.h>

#include "gossip/trust/members.h"
#include "tests/unit/result_text.h"

namespace statement_sums_test {

using namespace weft;
using namespace weft::trust;

namespace {

constexpr unsigned kHosts = 300;

PeerName name_of(unsigned host) {
  return PeerName::from_u48(std::uint64_t{0x7a} << 40 | host);
}

bool all(PeerName) {
  return true;
}

const Statements& statements() {
  static const auto kAll = [] {
    SeededRng rng(1);
    Statements made;
    for (unsigned i = 1; i <= kHosts; ++i) {
      made.all.push_back({.name = name_of(i), .version = 1});
      sign(made.all.back(), crypto::HostKeyPair::generate(rng));
    }
    return made;
  }();
  return kAll;
}

Members host_with(const Statements& known) {
  Members members({.name = name_of(kHosts + 1), .given = {crypto::Password("a")}});
  (void)members.offer(known, all);
  return members;
}

}  // namespace

TEST_CASE("statement sums: equal ones are answered with nothing") {
  const Members full = host_with(statements());
  CHECK(full.lacking(full.sums(all), all).all.empty());
  const Members empty = host_with({});
  CHECK(empty.lacking(empty.sums(all), all).all.empty());
  CHECK(full.lacking(empty.sums(all), all).all.size() == kHosts);
}

TEST_CASE("statement sums: what one host lacks or has an older version of comes, and little else") {
  const Members full = host_with(statements());
  Statements some = statements();
  some.all.erase(some.all.begin() + 7);
  Members behind = host_with(some);
  CHECK(behind.state(all) != full.state(all));
  const Statements answer = full.lacking(behind.sums(all), all);
  CHECK(answer.all.size() < 20);
  CHECK(behind.offer(answer, all) == std::vector{name_of(8)});
  CHECK(behind.state(all) == full.state(all));

  SeededRng rng(2);
  Statement newer{.name = name_of(20), .version = 2};
  sign(newer, crypto::HostKeyPair::generate(rng));
  REQUIRE(behind.offer(Statements{.all = {newer}}, all).size() == 1);
  const Statements back = behind.lacking(full.sums(all), all);
  CHECK(std::ranges::find(back.all, newer) != back.all.end());
  CHECK(back.all.size() < 20);
}

TEST_CASE("statement sums: hosts that one of the two does not know do not count") {
  const Members full = host_with(statements());
  const auto but_one = [](PeerName name) {
    return name != name_of(3);
  };
  Statements some = statements();
  some.all.erase(some.all.begin() + 2);
  CHECK(full.lacking(host_with(some).sums(all), but_one).all.empty());
}

TEST_CASE("statement sums: on the wire they are as many as they say, and not too many") {
  const Sums sums{.bits = 1, .buckets = {1, 0x01020304}};
  const Bytes bytes = write_message(sums);
  CHECK(to_hex(bytes) == "0a010000000101020304");
  const auto read = parse_message(bytes);
  REQUIRE(read);
  CHECK(std::get<Sums>(*read).buckets == sums.buckets);
  CHECK_FALSE(parse_message(ByteView(bytes).first(bytes.size() - 1)));
  Bytes many(2 + (std::size_t{4} << (Sums::kBitsMax + 1)));
  many[0] = Byte{10};
  many[1] = Byte{Sums::kBitsMax + 1};
  CHECK_FALSE(parse_message(many));
}

}  // namespace statement_sums_test
