// SPDX-License-Identifier: Apache-2.0
// How two hosts behind relays seek a direct path: what one of them says and sends, state by state.
// Both together, behind routers, are in tests/unit/router/dataplane/direct_test.cc.
#include "router/dataplane/swift/core/nat/hole_punch.h"

#include <map>

#include <doctest/doctest.h>

#include "router/dataplane/swift/core/wire.h"

using namespace weft;
using namespace weft::swift;
using namespace std::chrono_literals;

namespace {

constexpr std::uint16_t kPort = 45000;

Endpoint at(std::string_view text) {
  return *Endpoint::parse(text);
}

Candidates named(const std::vector<std::string_view>& seen,
                 const std::vector<std::string_view>& local = {}) {
  Candidates out;
  for (const auto text : seen)
    out.add(at(text), true);
  for (const auto text : local)
    out.add(at(text), false);
  return out;
}

// One host, whose neighbours see it at 192.0.2.1.
struct Host {
  explicit Host(bool asks) : hole_punch(asks, {.port = kPort, .stream_ports = {1, 2}}) {}

  void tell_addresses() {
    own.on_asked(now, 1, {*Ipv4Addr::parse("192.168.1.2")});
    own.on_seen(at("192.0.2.1:45000"));
    REQUIRE(own.take_complete(now));
    hole_punch.on_own_addresses(now, own, out);
  }
  void hear(Candidates theirs, bool answer, std::uint64_t number) {
    theirs.answer = answer;
    theirs.number = number;
    hole_punch.on_candidates(now, theirs, own, out);
  }
  // Time passes; what was to be sent on the way.
  HolePunchEffects pass(Duration d) {
    HolePunchEffects all;
    const auto take = [&] {
      for (const ProbeOut& punch : out.punches)
        all.punches.push_back(punch);
      if (out.candidates) all.candidates = out.candidates;
      all.look |= out.look;
      all.made += out.made;
      all.failed += out.failed;
      all.lost += out.lost;
      out = {};
    };
    take();
    const TimePoint end = now + d;
    while (const auto due = hole_punch.next_deadline()) {
      if (*due > end) break;
      now = std::max(now, *due);
      hole_punch.on_deadline(now, out);
      take();
    }
    now = end;
    return all;
  }

  void echo(Endpoint from, const Probe& probe) {
    const bool sized = probe.kind == ProbeKind::mtu_probe;
    hole_punch.on_probe(now, 0, from,
                        {.kind = sized ? ProbeKind::mtu_echo : ProbeKind::echo,
                         .main_port = true,
                         .number = probe.number,
                         .packet_size = probe.packet_size,
                         .seen = at("192.0.2.1:45000")},
                        out);
  }
  // Time passes, and the other host answers each probe after `delay`.
  void answer_from(Endpoint far, Duration d, Duration delay = 0s) {
    for (const TimePoint end = now + d; now < end; now += 50ms) {
      hole_punch.on_deadline(now, out);
      for (const ProbeOut& probe : std::exchange(out.probes, {})) {
        CHECK(probe.way.to == far);
        if (probe.probe.kind != ProbeKind::echo) under_way.emplace(now + delay, probe.probe);
      }
      while (!under_way.empty() && under_way.begin()->first <= now)
        echo(far, under_way.extract(under_way.begin()).mapped());
    }
  }

  std::multimap<TimePoint, Probe> under_way;
  TimePoint now{1h};
  OwnAddresses own{kPort, {*IpNet::parse("10.32.0.0/12")}};
  HolePunch hole_punch;
  HolePunchEffects out;
};

}  // namespace

TEST_CASE("candidates: wire: come back as they were; so does IPv6, other things refused") {
  Candidates all = named({"192.0.2.1:45000", "192.0.2.1:45001"}, {"192.168.1.2:45000"});
  all.answer = true;
  all.number = 7;
  Bytes text = all.text();
  CHECK(text.size() == 4 + 10 + 3 * 18);
  CHECK(Candidates::parse(text) == all);
  CHECK_FALSE(Probe::parse(text));
  for (std::size_t size = 0; size < text.size(); ++size)
    CHECK_FALSE(Candidates::parse(ByteView(text).first(size)));
  Bytes six = text;
  six[14] = Byte{0x20};  // the first address
  REQUIRE(Candidates::parse(six));
  CHECK(Candidates::parse(six)->outside().front() == at("[2000::ffff:c000:201]:45000"));
  CHECK(Candidates::parse(six)->text() == six);
  text[12] = Byte{6};
  CHECK_FALSE(Candidates::parse(text));
}

TEST_CASE("hole punching: addresses: nothing is sent to where no host of the mesh is") {
  Host host(true);
  host.hole_punch.set_in_use(true, host.out);
  CHECK(host.out.look);
  host.tell_addresses();
  REQUIRE(host.out.candidates);
  CHECK(host.out.candidates->outside().front() == at("192.0.2.1:45000"));
  CHECK(host.out.candidates->local().front() == at("192.168.1.2:45000"));
  const std::uint64_t number = host.out.candidates->number;
  host.out = {};
  SUBCASE("never") {
    host.hear(named({"127.0.0.1:45000", "169.254.1.1:45000", "224.0.0.5:45000", "10.32.0.9:45000",
                     "198.51.100.1:53", "192.168.1.2:45000"}),
              true, number);
    CHECK(host.out.punches.empty());
    CHECK(host.hole_punch.retry() == host.now + 2min);
  }
  SUBCASE("private ones only behind the same router") {
    host.hear(named({"198.51.100.1:45000"}, {"192.168.1.3:45000"}), true, number);
    REQUIRE(host.out.punches.size() == 1);
    CHECK(host.out.punches.front().way.to == at("198.51.100.1:45000"));
  }
  SUBCASE("and there they are") {
    host.hear(named({"192.0.2.1:45001"}, {"192.168.1.3:45000"}), true, number);
    REQUIRE(host.out.punches.size() == 2);
    CHECK(host.out.punches.back().way.to == at("192.168.1.3:45000"));
  }
}

TEST_CASE(
    "hole punching: asks: three times, then after 2, 4, … minutes; 120 datagrams an attempt") {
  Host host(true);
  host.hole_punch.set_in_use(true, host.out);
  host.tell_addresses();
  int asked = host.out.candidates ? 1 : 0;
  for (int second = 0; second < 5; ++second)
    asked += host.pass(1s).candidates ? 1 : 0;
  CHECK(asked == 3);
  CHECK(host.hole_punch.trouble().find("does not answer") != std::string::npos);
  for (const auto minutes : {2min, 4min, 8min}) {
    CHECK_FALSE(host.pass(minutes - 10s).look);
    REQUIRE(host.pass(20s).look);
    host.tell_addresses();
    host.hear(named({"198.51.100.1:45000", "198.51.100.2:45000", "198.51.100.3:45000",
                     "198.51.100.4:45000", "198.51.100.5:45000", "198.51.100.6:45000"}),
              true, host.out.candidates->number);
    const auto sent = host.pass(3s);
    CHECK(sent.failed == 1);
    CHECK(sent.punches.size() == 120);
    for (const ProbeOut& punch : sent.punches)
      CHECK(punch.way.time_to_live == 0);
    host.pass(5s);
  }
}

TEST_CASE(
    "hole punching: the asked one: opens its router first, and repeats an answer that was lost") {
  Host host(false);
  host.hear(named({"198.51.100.1:45000"}), false, 1);
  CHECK(host.out.look);
  host.tell_addresses();
  REQUIRE(host.out.punches.size() == 1);
  CHECK(host.out.punches.front().way.time_to_live == 5);
  CHECK(host.out.punches.front().stream == kNamingStream);
  REQUIRE(host.out.candidates);
  CHECK(host.out.candidates->answer);
  CHECK(host.pass(900ms).punches.size() == 1);
  host.hear(named({"198.51.100.1:45000"}), false, 1);
  CHECK(host.out.candidates);
  // A member that goes on asking gets no more out of it.
  host.pass(5s);
  for (std::uint64_t number = 2; number < 50; ++number) {
    host.hear(named({"198.51.100.2:45000"}), false, number);
    CHECK_FALSE(host.out.look);
    CHECK(host.pass(1s).punches.empty());
  }
}

TEST_CASE("hole punching: the asked one: tries another time to live after each failure") {
  Host host(false);
  std::uint64_t number = 0;
  for (const int expected : {5, 2, 3, 5}) {
    host.hear(named({"198.51.100.1:45000"}), false, ++number);
    host.tell_addresses();
    REQUIRE(host.out.punches.size() == 1);
    CHECK(host.out.punches.front().way.time_to_live == expected);
    CHECK(host.pass(2min).failed == 1);
  }
}

TEST_CASE(
    "hole punching: the asked one: stops its first probe short of a router on the same segment") {
  Host host(false);
  std::uint64_t number = 0;
  for (const bool first_attempt : {true, false}) {
    host.hear(named({"192.0.2.77:45000", "198.51.100.1:45000"}), false, ++number);
    host.tell_addresses();
    REQUIRE(host.out.punches.size() == 2);
    CHECK(host.out.punches.front().way.first_hop_only == first_attempt);
    CHECK_FALSE(host.out.punches.back().way.first_hop_only);
    const auto sent = host.pass(2min);
    CHECK_FALSE(sent.punches.at(sent.punches.size() - 2).way.first_hop_only);
  }
}

TEST_CASE(
    "hole punching: the asked one: answers the early attempts that follow the loss of a path") {
  Host host(false);
  const Endpoint far = at("198.51.100.1:45000");
  host.hear(named({"198.51.100.1:45000"}), false, 1);
  host.tell_addresses();
  host.hole_punch.on_probe(host.now, 0, far, {.main_port = true, .number = 1}, host.out);
  host.answer_from(far, 1s);
  REQUIRE(host.hole_punch.up());
  host.pass(3s);
  std::uint64_t number = 1;
  for (const auto pause : {20s, 40s, 80s, 120s, 120s}) {
    host.hear(named({"198.51.100.1:45000"}), false, ++number);
    REQUIRE(host.out.look);
    host.tell_addresses();
    host.pass(pause - 1s);
    host.hear(named({"198.51.100.1:45000"}), false, ++number);
    CHECK_FALSE(host.out.look);
    host.pass(1s);
  }
}

TEST_CASE(
    "hole punching: a path: is followed, lost, sought again at once, and ends with the frames") {
  Host host(true);
  host.hole_punch.set_in_use(true, host.out);
  host.tell_addresses();
  host.hear(named({"198.51.100.1:45000"}), true, host.out.candidates->number);
  const Probe first = host.out.punches.front().probe;
  host.out = {};
  const Endpoint far = at("198.51.100.1:46000");  // its NAT gave it another port
  host.echo(far, first);
  host.answer_from(far, 1s);
  REQUIRE(host.hole_punch.up());
  CHECK(host.hole_punch.remote() == far);
  CHECK(host.out.made == 1);
  SUBCASE("lost") {
    const auto sent = host.pass(3s);
    CHECK(sent.lost == 1);
    CHECK(sent.look);
    CHECK_FALSE(host.hole_punch.up());
    for (const auto pause : {20s, 40s, 80s}) {
      host.tell_addresses();
      CHECK_FALSE(host.pass(pause).look);
      CHECK(host.pass(3s).look);
    }
  }
  SUBCASE("an uplink whose queue grows to four seconds") {
    for (Duration delay = 0s; delay <= 4s; delay += 250ms) {
      host.answer_from(far, 500ms, delay);
      CHECK(host.hole_punch.up());
    }
    host.answer_from(far, 30s, 4s);
    CHECK(host.hole_punch.up());
    CHECK(host.out.made == 1);
  }
  SUBCASE("unused") {
    host.hole_punch.set_in_use(false, host.out);
    CHECK_FALSE(host.hole_punch.up());
    CHECK(host.out.spec_changed);
    CHECK(host.pass(1h).punches.empty());
  }
}

TEST_CASE("own addresses: IPv6: those of hosts are tried, and only by sockets that have IPv6") {
  const Candidates theirs = named({"[::1]:45000", "[64:ff9b::7f00:1]:45000"},
                                  {"[2001:db8:2::2]:45000", "[2001:db8:32::a20:1]:45000",
                                   "[fd99::2]:45000", "[fe80::2]:45000"});
  const std::vector<IpNet> pods{*IpNet::parse("2001:db8:32::a20:0/108")};
  CHECK(OwnAddresses(kPort, pods, {.ipv6 = true}).worth_trying(theirs) ==
        std::vector{at("[2001:db8:2::2]:45000")});
  CHECK(OwnAddresses(kPort, pods).worth_trying(theirs).empty());
}

TEST_CASE("hole punch: overload: a late answer or echo resumes the attempt, for 20 s") {
  for (const Duration delay : {10s, 30s}) {
    Host host(true);
    host.hole_punch.set_in_use(true, host.out);
    host.tell_addresses();
    CHECK(host.pass(delay).failed == 1);
    host.hear(named({"198.51.100.1:45000"}), true, 1);
    CHECK(host.hole_punch.under_way() == (delay == 10s));
    host.pass(delay);
    CHECK_FALSE(host.hole_punch.under_way());
    host.echo(at("198.51.100.1:45000"), {.number = 1});
    CHECK(host.hole_punch.under_way() == (delay == 10s));
  }
}

TEST_CASE("hole punch: overload: a late heartbeat opens the path, unless there is no room") {
  for (const bool room : {true, false}) {
    Host host(false);
    host.hear(named({"198.51.100.1:45000"}), false, 1);
    host.tell_addresses();
    CHECK(host.pass(10s).failed == 1);
    if (!room) host.hole_punch.refuse(host.now, "no room", host.out);
    host.hole_punch.on_probe(host.now, 0, at("198.51.100.1:45000"),
                             {.main_port = true, .number = 1}, host.out);
    CHECK(host.hole_punch.under_way() == room);
  }
}

TEST_CASE("hole punching: addresses: late neighbors are asked twice more, until one has replied") {
  Host host(true);
  const auto times_out = [&host] {
    host.own.on_asked(host.now, 1, {});
    CHECK_FALSE(host.own.take_retry(host.now));
    host.now += OwnAddresses::kPatience;
    const bool again = host.own.take_retry(host.now);
    CHECK(host.own.take_complete(host.now) != again);
    return !again;
  };
  CHECK_FALSE(times_out());
  SUBCASE("one replies") {
    host.tell_addresses();
  }
  SUBCASE("none does") {
    CHECK_FALSE(times_out());
  }
  CHECK(times_out());
}

TEST_CASE("hole punching: on one segment, the initiator probes with or without a second answer") {
  Host host(true);
  host.hole_punch.set_in_use(true, host.out);
  host.tell_addresses();
  host.hear(named({"192.0.2.77:45000"}), true, 1);
  CHECK(host.pass(0s).punches.at(0).way.first_hop_only);
  SUBCASE("with") {
    host.hear(named({"192.0.2.77:45000"}), true, 1);
    CHECK(host.pass(0s).punches.at(0).way.time_to_live == 0);
  }
  SUBCASE("without") {
    CHECK(host.pass(1s).punches.at(0).way.time_to_live == 0);
  }
}

TEST_CASE("hole punch: a private address in our own subnet is tried first, whatever its NAT") {
  Host host(true);
  host.own.set_subnets({*IpNet::parse("192.168.1.2/24")});
  host.tell_addresses();
  const auto theirs = named({"198.51.100.1:45000"}, {"192.168.2.3:45000", "192.168.1.3:45000"});
  CHECK(host.own.worth_trying(theirs) ==
        std::vector{at("192.168.1.3:45000"), at("198.51.100.1:45000")});
}

TEST_CASE("hole punch: a host that only its own LAN has seen is said to know no public address") {
  Host host(true);
  host.hole_punch.set_in_use(true, host.out);
  host.tell_addresses();
  host.hear(named({"192.168.7.3:45000"}), true, 1);
  host.pass(10s);
  CHECK(host.hole_punch.trouble() == "it knows no public address of its own");
}
