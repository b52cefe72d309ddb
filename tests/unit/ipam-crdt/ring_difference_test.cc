// SPDX-License-Identifier: Apache-2.0
// Rings told as differences: the values, the bytes of docs/wire/ipam.md, and two allocators that
// compare theirs.
#include "ipam-crdt/ring_difference.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "base/rng.h"
#include "ipam-crdt/ring_message_wire.h"
#include "tests/unit/ipam-crdt/solo.h"

using namespace weft;
using namespace weft::ipam;
using namespace weft::ipam::test;

namespace {

constexpr IpRange kRange{{0x0a200000}, {0x0a210000}};

PeerName name(std::uint64_t n) {
  return PeerName::from_u48(0x7a0000000000 + n);
}

RingData some_ring(Rng& rng, std::size_t size) {
  std::map<Ipv4Addr, RingEntry> entries;
  while (entries.size() < size) {
    const Ipv4Addr token = kRange.start + static_cast<std::uint32_t>(rng.below(0x10000));
    entries[token] = {.token = token,
                      .peer = name(rng.below(9)),
                      .version = static_cast<std::uint32_t>(rng.below(3))};
  }
  RingData ring{.universe = kRange, .seeds = {name(1), name(2)}};
  for (const auto& [token, entry] : entries)
    ring.entries.push_back(entry);
  return ring;
}

// The same ring but for a few entries that are gone, new or changed.
RingData varied(Rng& rng, const RingData& ring) {
  RingData out = some_ring(rng, 2);
  for (const RingEntry& entry : ring.entries) {
    const auto fate = rng.below(40);
    if (fate == 0 || entry.token == out.entries[0].token || entry.token == out.entries[1].token)
      continue;
    out.entries.push_back(entry);
    if (fate == 1) ++out.entries.back().version;
  }
  std::ranges::sort(out.entries, {}, &RingEntry::token);
  return out;
}

std::vector<RingMessage> one_of_each() {
  RingDifference difference{.hash = 5, .bits = 4, .complete = std::vector<bool>(16)};
  difference.complete[1] = difference.complete[15] = true;
  difference.entries = {{.token = kRange.start, .peer = name(1), .version = 2, .free = 3},
                        {.token = kRange.start + 7, .peer = name(2)}};
  difference.nicknames = {{name(1), "one"}, {name(2), ""}};
  return {{.content = RingQuestion{}},
          {.origin = name(3), .content = RingQuestion{RingSums{.bits = 1, .buckets = {6, 7}}}},
          {.origin = name(3), .content = RingAnswer{difference}},
          {.content = RingNews{difference}}};
}

// A peer of a ring that was first divided among 300.
Solo member(PeerName self) {
  std::string seeds;
  for (std::uint64_t i = 1; i <= 300; ++i)
    seeds += (i == 1 ? "seed=" : ",") + name(i).text();
  return Solo({.universe = "10.32.0.0/16", .init = seeds, .name = self});
}

struct Talk {
  std::size_t messages = 0;
  std::size_t bytes = 0;
};

// Hands over what the two say to one another, until they are silent.
Talk let_talk(Solo& a, Solo& b) {
  Talk talk;
  for (bool more = true; more;) {
    more = false;
    for (auto [from, to] : {std::pair(&a, &b), std::pair(&b, &a)}) {
      for (const Bytes& message : from->take_told()) {
        ++talk.messages;
        talk.bytes += message.size();
        more = true;
        CHECK(to->hear(message, from->config.name).empty());
      }
    }
  }
  return talk;
}

}  // namespace

TEST_CASE("ring difference: from sums: gives the other's ring, whatever ours is") {
  SeededRng rng(1);
  for (std::size_t size : {0U, 1U, 5U, 60U, 700U}) {
    for (int round = 0; round < 20; ++round) {
      const RingData theirs = some_ring(rng, size);
      const RingData ours = varied(rng, theirs);
      const auto answer = difference(theirs, sums_of(ours));
      const auto result = apply(ours, answer);
      REQUIRE(result.has_value());
      CHECK(*result == theirs);
      if (size == 700) CHECK(answer.entries.size() < 300);
    }
  }
}

TEST_CASE("ring difference: from entries: has only what they lack") {
  SeededRng rng(2);
  const RingData before = some_ring(rng, 50);
  RingData after = before;
  ++after.entries[7].version;
  after.entries[9].free = 0;
  after.entries[9].version = 9;
  const auto change = difference(after, before.entries);
  CHECK(change.entries == std::vector<RingEntry>{after.entries[7], after.entries[9]});
  CHECK(apply(before, change) == after);
}

TEST_CASE("ring difference: another ring than it was made for: gives nothing") {
  SeededRng rng(3);
  const RingData before = some_ring(rng, 50);
  RingData after = before;
  ++after.entries[7].version;
  const auto change = difference(after, before.entries);
  for (std::size_t i = 0; i < before.entries.size(); ++i) {
    if (i == 7) continue;
    RingData other = before;
    other.entries[i].free ^= 1U;
    CHECK_FALSE(apply(other, change).has_value());
    other = before;
    other.entries.erase(other.entries.begin() + static_cast<std::ptrdiff_t>(i));
    CHECK_FALSE(apply(other, change).has_value());
  }
  RingData other = before;
  other.seeds.clear();
  CHECK_FALSE(apply(other, change).has_value());
  other = before;
  other.universe.end = other.universe.end + 1;
  CHECK_FALSE(apply(other, change).has_value());
}

TEST_CASE("ring message: layout: a question and an answer are these bytes") {
  const auto all = one_of_each();
  CHECK(to_hex(write_ring_message(all[0])) == "01000000000000");
  CHECK(to_hex(write_ring_message(all[1])) == "017a0000000003010000000600000007");
  CHECK(to_hex(write_ring_message(all[2])) ==
        "027a0000000003"
        "0000000000000005040280"
        "00000002"
        "0a2000007a00000000010000000200000003"
        "0a2000077a00000000020000000000000000"
        "7a0000000001036f6e65"
        "7a000000000200");
}

TEST_CASE("ring message: round trip: every message is read as it was written") {
  for (const auto& message : one_of_each()) {
    const auto read = parse_ring_message(write_ring_message(message));
    REQUIRE(read.has_value());
    CHECK(*read == message);
  }
}

TEST_CASE("ring message: limits: what is cut off, out of order or too much is refused") {
  auto refused = [](std::string_view hex) {
    return !parse_ring_message(*from_hex(hex)).has_value();
  };
  CHECK(refused(""));
  CHECK(refused("00000000000000"));
  CHECK(refused("04000000000000"));
  CHECK(refused("0100000000000001"));                // no sums
  CHECK(refused("010000000000000f"));                // 2^15 buckets
  CHECK(refused("010000000000000000000000010000"));  // more than one sum
  CHECK(
      refused("030000000000000000000000000000"
              "00"
              "00"
              "ffffffff"));
  auto unsorted = one_of_each()[2];
  auto& entries = std::get<RingAnswer>(unsorted.content).difference.entries;
  std::swap(entries[0], entries[1]);
  CHECK_FALSE(parse_ring_message(write_ring_message(unsorted)).has_value());
  entries[0] = entries[1];
  CHECK_FALSE(parse_ring_message(write_ring_message(unsorted)).has_value());
}

TEST_CASE("allocator: comparison: both rings become one in three messages of what differs") {
  Solo a = member(name(1));
  Solo b = member(name(2));
  a.allocate("a");
  b.allocate("b");
  REQUIRE(a.ring().entries != b.ring().entries);
  a.compare(name(2));
  const Talk talk = let_talk(a, b);
  CHECK(a.ring().entries == b.ring().entries);
  CHECK(talk.messages == 3);
  CHECK(talk.bytes < 1'500);
  CHECK(a->state(TimePoint()).size() > 5'000);
}

TEST_CASE("allocator: comparison: if our ring changes meanwhile, we ask again") {
  Solo a = member(name(1));
  Solo b = member(name(2));
  b.allocate("b");
  a.compare(name(2));
  a.allocate("a");
  b.quiet();
  CHECK(let_talk(a, b).messages == 5);
  CHECK(a.ring().entries == b.ring().entries);
  CHECK_FALSE(b.said("update"));
}

TEST_CASE("allocator: comparison: if no difference fits, the whole ring comes, and says why") {
  Solo a = member(name(1));
  Solo other({.universe = "10.32.0.0/16", .init = "seed=" + name(2).text(), .name = name(2)});
  a.compare(name(2));
  let_talk(a, other);
  REQUIRE(other.said("update"));
  CHECK(a.hear(other.ring(), name(2)).find("was seeded by") != std::string::npos);
}

TEST_CASE("allocator: comparison: who has no ring gets the whole one") {
  Solo a = member(name(1));
  Solo newcomer({.universe = "10.32.0.0/16", .init = "observer", .name = name(900)});
  a.compare(name(900));
  let_talk(a, newcomer);
  CHECK(a.said("update"));
  a.quiet();
  newcomer.compare(name(1));
  let_talk(a, newcomer);
  CHECK(a.said("update"));
}

TEST_CASE("allocator: broadcast of a change: passed on at once, or when the rest was asked for") {
  Solo a = member(name(1));
  Solo b = member(name(2));
  CHECK_FALSE(a->last_change(name(1)).has_value());  // all of it is new
  a.allocate("a");
  const auto first = a->last_change(name(1));
  REQUIRE(first.has_value());
  CHECK(first->size() < 100);
  CHECK(b.hear(*first, name(1)).empty());
  CHECK(b.said("relay " + name(1).text()));
  CHECK(b.ring().entries == a.ring().entries);
  CHECK(b->last_change(name(1))->size() < 100);

  // What a third one has changed has not come to b.
  Solo c = member(name(3));
  c.allocate("c");
  CHECK(a.hear(c.ring(), name(3)).empty());
  a.allocate("another");
  b.quiet();
  CHECK(b.hear(*a->last_change(name(1)), name(1)).empty());
  CHECK_FALSE(b.said("relay"));
  let_talk(a, b);
  CHECK(b.said("relay " + name(1).text()));
  CHECK(b.ring().entries == a.ring().entries);
}

TEST_CASE("allocator: broadcast of a change: who leaves tells all, for nobody can ask it later") {
  Solo a = member(name(1));
  a.allocate("a");
  REQUIRE(a->last_change(name(1)).has_value());
  a.reachable = {name(2)};
  CHECK(a.ask(GiveAllAway{}) == "done");
  CHECK_FALSE(a.ring().entries == member(name(1)).ring().entries);
  CHECK_FALSE(a->last_change(name(1)).has_value());
}

TEST_CASE("allocator: differences: an address in use is yielded to news, and claimed back") {
  Solo a = member(name(1));
  const Ipv4Addr taken = Cidr::parse(a.allocate("a"))->addr();
  RingData theirs = a.ring();
  auto& entry = theirs.entries.at(0);
  REQUIRE(entry.peer == name(1));
  entry.peer = name(2);
  entry.version += 5;
  const RingMessage news{.content = RingNews{difference(theirs, a.ring().entries)}};
  CHECK(a.hear(write_ring_message(news), name(2)).empty());
  CHECK(a->range_owner(taken) == name(2));
  CHECK(a->status().pending_claims.size() == 1);
}
