// SPDX-License-Identifier: Apache-2.0
#include "router/peer/pod_news.h"

#include <doctest/doctest.h>

namespace pod_news_test {

using namespace weft;
using namespace weft::peer;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint kStart{1h};
const PeerName kA = PeerName::from_u48(1), kB = PeerName::from_u48(2);

PodNews news_of(PeerName name) {
  return {name, WallOffset{1'700'000'000s}};
}

Ipv4Addr address(std::uint32_t number) {
  return {(10U << 24) + number};
}

AnnouncedPod pod(const std::string& name, std::uint32_t number) {
  return {.uid = "uid-" + name, .name_space = "x", .name = name, .addresses = {address(number)}};
}

// 10.0.0.0/24 belongs to the first peer, 10.0.1.0/24 to the second, …
std::optional<PeerName> owner(Ipv4Addr at) {
  return PeerName::from_u48(1 + (at.value >> 8 & 0xff));
}

// What weave-npc beside `news` gets to hear.
std::vector<AnnouncedPod> heard(PodNews& news, TimePoint now, std::uint64_t since = 0) {
  news.confirm(now, owner);
  return news.news(now, since, owner).pods;
}

}  // namespace

TEST_CASE("pod news: broadcast: others hear of a pod, once, and its own host does not") {
  PodNews a = news_of(kA), b = news_of(kB);
  const auto message = a.announce(kStart, pod("web", 5));
  REQUIRE(message.has_value());
  CHECK(b.on_broadcast(kStart, *message));
  CHECK_FALSE(b.on_broadcast(kStart, *message));
  CHECK(b.confirm(kStart, owner));
  CHECK_FALSE(b.confirm(kStart, owner));
  const auto news = b.news(kStart, 0, owner);
  CHECK(news.pods == std::vector{pod("web", 5)});
  CHECK(b.news(kStart, news.next, owner).pods.empty());
  CHECK(heard(a, kStart).empty());
}

TEST_CASE("pod news: broadcast: what gossip brought first is passed on all the same") {
  PodNews a = news_of(kA), b = news_of(kB);
  const auto message = a.announce(kStart, pod("web", 5));
  b.on_gossip(kStart, *a.state(kStart));
  CHECK(b.on_broadcast(kStart, *message));
  CHECK_FALSE(b.on_broadcast(kStart, *message));
}

TEST_CASE(
    "pod news: ring: an announcement counts once and as long as its origin owns the address") {
  PodNews a = news_of(kA), b = news_of(kB);
  const auto message = a.announce(kStart, pod("web", 0x105));  // in the range of another
  b.on_broadcast(kStart, *message);
  CHECK(heard(b, kStart).empty());
  const auto all_is_as = [](Ipv4Addr) {
    return std::optional(kA);
  };
  CHECK(b.confirm(kStart, all_is_as));
  CHECK(b.news(kStart, 0, all_is_as).pods.size() == 1);
  CHECK(b.news(kStart, 0, owner).pods.empty());
}

TEST_CASE(
    "pod news: order: the later announcement of an address or a pod counts, however they come") {
  PodNews a = news_of(kA);
  const auto first = a.announce(kStart, pod("old", 5));
  const auto second = a.announce(kStart, pod("new", 5));
  const auto third = a.announce(kStart, pod("new", 6));
  for (const auto& order : {std::vector{*first, *second, *third}, {*third, *second, *first}}) {
    PodNews b = news_of(kB);
    for (const Bytes& message : order)
      b.on_broadcast(kStart, message);
    CHECK(heard(b, kStart) == std::vector{pod("new", 6)});
    CHECK(b.hash(kStart) == a.hash(kStart));
  }
}

TEST_CASE("pod news: the work for a new pod does not grow with the pods of other hosts") {
  PodNews listener = news_of(kA);
  const auto start_pod = [&](std::uint32_t host) {
    PodNews origin = news_of(PeerName::from_u48(host + 1));
    const auto message = origin.announce(kStart, pod("web", host << 8U));
    REQUIRE(message.has_value());
    listener.on_broadcast(kStart, *message);
    listener.confirm(kStart, owner);
  };
  for (std::uint32_t host = 1; host < 200; ++host)
    start_pod(host);
  const std::uint64_t since = listener.news(kStart, 0, owner).next;
  start_pod(200);
  int lookups = 0;
  const auto news = listener.news(kStart, since, [&](Ipv4Addr at) {
    ++lookups;
    return owner(at);
  });
  CHECK(news.pods == std::vector{pod("web", 200U << 8U)});
  CHECK(lookups == 1);
}

TEST_CASE("pod news: several addresses: they are told together") {
  PodNews a = news_of(kA), b = news_of(kB);
  AnnouncedPod both = pod("web", 5);
  both.addresses.push_back(address(6));
  b.on_broadcast(kStart, *a.announce(kStart, both));
  CHECK(heard(b, kStart) == std::vector{both});
}

TEST_CASE(
    "pod news: restart: announcements of the next run count, even if the clock was put back") {
  PodNews a = news_of(kA), b = news_of(kB);
  b.on_broadcast(kStart, *a.announce(kStart, pod("old", 5)));
  PodNews again{kA, WallOffset{1'600'000'000s}};
  again.on_gossip(kStart + 1s, *b.state(kStart + 1s));
  b.on_broadcast(kStart + 2s, *again.announce(kStart + 2s, pod("new", 5)));
  CHECK(heard(b, kStart + 2s) == std::vector{pod("new", 5)});
  // A reader who remembers an earlier run's number gets everything.
  CHECK(heard(b, kStart + 2s, 1).size() == 1);
  CHECK(heard(b, kStart + 2s, std::uint64_t{1} << 60).size() == 1);
}

TEST_CASE("pod news: age: announcements end after minutes, however often they are passed on") {
  PodNews a = news_of(kA), b = news_of(kB);
  REQUIRE(a.announce(kStart, pod("web", 5)).has_value());
  TimePoint now = kStart;
  for (; a.state(now) || b.state(now); now += 10s) {
    REQUIRE(now <= kStart + kPodNewsTime);
    if (const auto state = a.state(now)) b.on_gossip(now, *state);
    if (const auto state = b.state(now)) a.on_gossip(now, *state);
  }
  CHECK(now > kStart + kPodNewsTime / 2);
  CHECK_FALSE(a.hash(now).has_value());
  a.drop_old(now);
  CHECK(a.size() == 0);
}

TEST_CASE("pod news: limits: the oldest gives way, of one peer and of all") {
  PodNews b = news_of(kB);
  PodNews a = news_of(kA);
  for (std::uint32_t i = 0; i <= kPodNewsOfOnePeerMax; ++i)
    b.on_broadcast(kStart + 1ms * i, *a.announce(kStart + 1ms * i, pod("p", 0x10000 + i)));
  CHECK(b.size() == kPodNewsOfOnePeerMax);
  CHECK(a.size() == kPodNewsOfOnePeerMax);
  for (std::uint64_t peer = 10; peer < 16; ++peer) {
    PodNews other = news_of(PeerName::from_u48(peer));
    for (std::uint32_t i = 0; i < kPodNewsOfOnePeerMax; ++i)
      REQUIRE(other.announce(kStart + 2s, pod("p", i)).has_value());
    b.on_gossip(kStart + 2s, *other.state(kStart + 2s));
  }
  CHECK(b.size() == kPodNewsMax);
  CHECK(b.state(kStart + 2s).has_value());
}

TEST_CASE(
    "pod news: bad input: what names no pod is refused, and unreadable messages change nothing") {
  PodNews a = news_of(kA);
  AnnouncedPod nobody = pod("", 5);
  CHECK_FALSE(a.announce(kStart, nobody).has_value());
  nobody = pod("web", 5);
  nobody.addresses.clear();
  CHECK_FALSE(a.announce(kStart, nobody).has_value());
  CHECK_FALSE(a.on_broadcast(kStart, as_bytes("what is this")));
  CHECK_FALSE(a.state(kStart).has_value());
}

}  // namespace pod_news_test
