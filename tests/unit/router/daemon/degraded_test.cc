// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/degraded.h"

#include <doctest/doctest.h>

#include "gossip/handshake.h"
#include "router/daemon/dns/name_audit.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/mesh_conditions.h"
#include "router/daemon/status/rules_format.h"
#include "tests/unit/router/daemon/fake_control.h"
#include "tests/unit/router/daemon/recorded.h"

namespace weft::daemon::degraded_test {
namespace {

std::vector<std::string> degraded(const Snapshot& snapshot) {
  return texts_of(diagnose(snapshot), Severity::problem);
}

// weaver has missed the hosts for this long.
void add_offline(Snapshot& snapshot, std::initializer_list<PeerName> names,
                 Duration time = kGoneAfter) {
  snapshot.hosts.clear();
  for (const PeerName name : names)
    snapshot.hosts.push_back(
        {.name = name, .address = "10.0.0.2", .missed_since = snapshot.now - time, .owner = true});
}

bool any_has(const std::vector<std::string>& sentences, std::string_view words) {
  for (const std::string& sentence : sentences) {
    if (sentence.find(words) != std::string::npos) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("degraded: a healthy mesh has nothing to say") {
  const auto report = recorded::report("encrypted/02-after-ipam-host1");
  if (report) CHECK(degraded(recorded::snapshot_of(*report)).empty());
}

TEST_CASE("degraded: a host that stopped is named twice: as target and as owner of addresses") {
  const auto report = recorded::report("plain/03-host3-stopped-host1");
  if (!report) return;
  Snapshot snapshot = recorded::snapshot_of(*report);
  add_offline(snapshot, {PeerName::from_u48(0x7a0000000003)});
  const auto sentences = degraded(snapshot);
  REQUIRE(sentences.size() == 2);
  CHECK(
      sentences[0].starts_with("direct peer 192.168.77.13 (192.168.77.13:6783) is not connected"));
  CHECK(sentences[0].find("TCP 6783") != std::string::npos);
  CHECK(sentences[1] ==
        "7a:00:00:00:00:03(host3) is unreachable and owns 131072 addresses (12.5% of the range); "
        "if it is gone for good, run: weave rmpeer 7a:00:00:00:00:03");
}

TEST_CASE("degraded: addresses of a peer that lives are never to be reclaimed") {
  fake::FakeControl control;
  Snapshot& s = control.seen;
  const PeerName refusing = PeerName::from_u48(2);
  const PeerName behind = PeerName::from_u48(3);
  add_offline(s, {refusing, behind});
  s.ipam.emplace();
  s.ipam->universe_size = 8;
  s.ipam->entries = {{.token = {1}, .size = 4, .peer = refusing},
                     {.token = {5}, .size = 4, .peer = behind}};
  s.mesh.links = {{.outbound = true,
                   .address = *Endpoint::parse("10.0.0.2:6783"),
                   .state = gossip::LinkState::failed,
                   .peer = refusing,
                   .error = "ring refused: we hold 10.32.0.0",
                   .answered = true}};
  CHECK(any_has(degraded(s),
                "00:00:00:00:00:02 is unreachable and owns 4 addresses (50.0% of the range); it "
                "answered on its last connection with this host: check why"));
  CHECK(any_has(degraded(s), "it may well be alive"));  // we are cut off from all
  CHECK_FALSE(any_has(degraded(s), "rmpeer"));
  s.mesh.links.push_back({.link = gossip::LinkId{1},
                          .address = *Endpoint::parse("10.0.0.4:6783"),
                          .state = gossip::LinkState::established,
                          .peer = PeerName::from_u48(4)});
  CHECK(any_has(degraded(s), "run: weave rmpeer 00:00:00:00:00:03"));
  CHECK_FALSE(any_has(degraded(s), "rmpeer 00:00:00:00:00:02"));
}

TEST_CASE(
    "degraded: known peers get time after a start, and rmpeer is advised only after minutes") {
  fake::FakeControl control;
  Snapshot& s = control.seen;
  s.ipam.emplace();
  s.ipam->universe_size = 8;
  s.ipam->entries = {{.token = {1}, .size = 4, .peer = PeerName::from_u48(2), .free = 4}};
  s.mesh.links = {{.outbound = true,
                   .address = *Endpoint::parse("10.0.0.2:6783"),
                   .state = gossip::LinkState::failed,
                   .error = "Connection refused",
                   .target = "10.0.0.2"}};
  add_offline(s, {PeerName::from_u48(2)}, kGoneAfter - std::chrono::seconds(1));
  using Codes = std::vector<std::string>;
  s.uptime = kStartGrace - std::chrono::seconds(1);
  CHECK(codes_of(diagnose(s)) == Codes{"starting"});
  CHECK(degraded(s).empty());
  s.uptime = kStartGrace;
  CHECK(codes_of(diagnose(s)) == Codes{"target-unreachable", "peer-unreachable"});
  for (const Condition& condition : diagnose(s))
    CHECK(condition.secondhand);
  CHECK_FALSE(any_has(degraded(s), "rmpeer"));
  // Waiting does not cure a rejection.
  s.uptime = {};
  s.mesh.links[0].greeted = true;
  CHECK(codes_of(diagnose(s)) == Codes{"target-unreachable", "starting"});
}

TEST_CASE("degraded: the advice for an absent owner of addresses fits its kind") {
  Snapshot s;
  s.uptime = kStartGrace;
  s.ipam.emplace().universe_size = 8;
  s.ipam->entries = {{.token = {1}, .size = 4, .peer = PeerName::from_u48(2), .free = 4}};
  s.mesh.peers.resize(1);
  s.mesh.needlessly_admits_weave = true;
  add_offline(s, {PeerName::from_u48(2)});
  const auto advises_policy = [&s] {
    return std::ranges::count(codes_of(diagnose(s)), "join-policy-weave") != 0;
  };
  CHECK_FALSE(advises_policy());
  CHECK(any_has(degraded(s), "its own firewall"));
  health::Host& host = s.hosts.front();
  host.version = "0.3.0";
  host.replaceable = true;
  CHECK(advises_policy());
  CHECK(any_has(degraded(s), "--replace 00:00:00:00:00:02, or run: weave rmpeer"));
  host.lease = kGoneAfter;
  CHECK_FALSE(may_be_gone(s, host));
  host.lease = std::chrono::minutes(1);
  CHECK(may_be_gone(s, host));
}

TEST_CASE("degraded: a rolled-back host's problem with the rules is shown on its own line") {
  Snapshot s;
  const PeerName peer = PeerName::from_u48(2);
  s.hosts = {{.name = peer,
              .presence = health::Presence::online,
              .health = std::make_shared<health::HostHealth>(),
              .stale_since = s.now}};
  s.access_rules.hosts = {{.name = peer, .reports = true, .problem = "line 1 is wrong"}};
  mark_older_hosts(s);
  CHECK(host_state(s.hosts.front()) == "degraded");
}

TEST_CASE("degraded: another owner's filter that could not be changed is told") {
  fake::FakeControl control;
  control.seen.forwarding_problems = {"iptables-nft FORWARD: denied"};
  CHECK(any_has(degraded(control.seen), "iptables-nft FORWARD: denied"));
}

TEST_CASE("degraded: names: hosts of another domain are named once each") {
  fake::FakeControl control;
  DnsStatus& dns = control.seen.dns.emplace();
  dns.domain = "weave.local.";
  dns.serves = true;
  dns.conditions = {Condition::problem("dns-server-down"_code, "dnsmasq is using that port")};
  dns::Table table(PeerName::from_u48(2));
  for (const char* name : {"web.example.", "db.example.", "Web.Weave.Local."})
    REQUIRE(table.add("c1", *IpAddr::parse("10.32.0.1"), name).has_value());
  NameAudit audit;
  audit.refresh(control.seen.now, table, dns.domain);
  dns.other_domains = audit.other_domains();
  const auto sentences = degraded(control.seen);
  REQUIRE(sentences.size() == 2);
  CHECK(sentences[0] == dns.conditions[0].text);
  CHECK(any_has(sentences, "00:00:00:00:00:02"));
  CHECK(any_has(sentences, "--dns-domain"));
  for (const char* name : {"web.example.", "db.example."})
    table.remove(1, {.container = {}, .address = {}, .name = name});
  audit.refresh(control.seen.now + std::chrono::seconds(1), table, dns.domain);
  CHECK(audit.other_domains().empty());
}

TEST_CASE("degraded: a host whose bridge is exposed and that does not forward is told the cure") {
  fake::FakeControl control;
  control.seen.forwarding_off = true;
  const auto sentences = degraded(control.seen);
  REQUIRE(sentences.size() == 1);
  CHECK(sentences[0].find("sysctl -w net.ipv4.ip_forward=1") != std::string::npos);
}

TEST_CASE("degraded: a disk that takes nothing is named, with what goes on") {
  fake::FakeControl control;
  control.seen.state_problem = "/var/lib/weave/weaveweft.db: No space left on device";
  const auto sentences = degraded(control.seen);
  REQUIRE(sentences.size() == 1);
  CHECK(sentences[0].find("No space left on device") != std::string::npos);
  CHECK(sentences[0].find("no new address") != std::string::npos);
}

TEST_CASE("degraded: every kind of fault has its sentence") {
  fake::FakeControl control;
  Snapshot& s = control.seen;
  s.mesh.name_collision = "peer names collision: two hosts";
  s.mesh.links = {{.link = gossip::LinkId{1},
                   .address = *Endpoint::parse("10.0.0.2:6783"),
                   .state = gossip::LinkState::pending,
                   .peer = PeerName::from_u48(2),
                   .nickname = "host2"}};
  s.overlays[gossip::LinkId{1}].waiting_for = "no answer on UDP 6783";
  s.ipam.emplace();
  s.ipam->shut_down = true;
  s.ipam->paxos = {.elector = true, .known_nodes = 1, .quorum = 2};
  s.ipam->pending_allocates = {{.ident = "c1", .what = "10.32.0.0/12", .reason = "all taken"}};
  s.ipam->pending_claims = {{.ident = "c2", .what = "10.32.0.9/12"}};
  s.ipam->seed_conflicts = {{.holder = PeerName::from_u48(2),
                             .nicknames = {{PeerName::from_u48(2), "host2"}},
                             .theirs = {PeerName::from_u48(2), PeerName::from_u48(3)},
                             .ours = {PeerName::from_u48(4)},
                             .heard = s.now}};
  s.capture.lost = "vethwe-tap: Bad file descriptor";
  const auto sentences = degraded(s);
  CHECK(sentences.size() == 8);
  CHECK(any_has(sentences,
                "that of 00:00:00:00:00:02(host2) was seeded by "
                "00:00:00:00:00:02(host2),00:00:00:00:00:03, ours by 00:00:00:00:00:04; "));
  CHECK(any_has(sentences, "on every host of one side run: weave reset"));
  CHECK(any_has(sentences, "peer names collision: "));
  CHECK(any_has(sentences, "carries no data yet: no answer on UDP 6783"));
  CHECK(any_has(sentences, "weave reset"));
  CHECK(any_has(sentences, "awaiting consensus (quorum: 2, known: 1)"));
  CHECK(any_has(sentences, "c1 waits for an address in 10.32.0.0/12; waiting for: all taken"));
  CHECK(any_has(sentences, "c2 waits to claim 10.32.0.9/12"));
  CHECK(any_has(sentences, "can no longer be read from vethwe-tap: Bad file descriptor; restart"));
}

TEST_CASE("degraded: two rings: told while they are heard of, and not long after") {
  fake::FakeControl control;
  Snapshot& s = control.seen;
  s.ipam.emplace();
  s.ipam->seed_conflicts = {{.holder = PeerName::from_u48(2), .heard = s.now}};
  s.now += std::chrono::minutes(17);
  CHECK(degraded(s).size() == 1);
  s.now += std::chrono::minutes(2);
  CHECK(degraded(s).empty());
}

TEST_CASE("degraded: a host that was refused is named with the reason, but not our own dial") {
  fake::FakeControl control;
  gossip::LinkStatus refused{.address = *Endpoint::parse("10.0.0.2:40000"),
                             .state = gossip::LinkState::failed,
                             .error = "the password differs from ours"};
  gossip::LinkStatus ourselves = refused;
  ourselves.peer = control.seen.mesh.name;
  ourselves.error = "cannot connect to ourself";
  control.seen.mesh.links = {refused, ourselves};
  CHECK(degraded(control.seen) ==
        std::vector<std::string>{
            "a connection from 10.0.0.2 was refused: the password differs from ours"});
}

TEST_CASE("degraded: a name collision is told in its own words, of whichever hosts it is") {
  fake::FakeControl control;
  gossip::MeshStatus& mesh = control.seen.mesh;
  gossip::LinkStatus ourselves{.address = *Endpoint::parse("10.0.0.1:40000"),
                               .state = gossip::LinkState::failed,
                               .peer = mesh.name,
                               .error = "cannot connect to ourself"};
  mesh.links = {ourselves};
  mesh.name_collision =
      "peer names collision: 00:00:00:00:00:02 is used by both 'host2' at 10.0.0.2:6783 and "
      "'host3' at 10.0.0.3:6783; give one of them another --name (or wait, if the host has moved)";
  mesh.colliding_name = PeerName::from_u48(2);
  // Two others share a name: ours is not theirs, and our own dial is no fault.
  CHECK(degraded(control.seen) == std::vector<std::string>{*mesh.name_collision});
  // One sentence is enough when it is refused, too.
  mesh.colliding_name = mesh.name;
  mesh.links[0].error = *mesh.name_collision;
  mesh.links[0].cause = gossip::LinkCause::name_collision;
  CHECK(degraded(control.seen) == std::vector<std::string>{*mesh.name_collision});
}

TEST_CASE("degraded: a target whose host has dialed us is connected") {
  fake::FakeControl control;
  auto& links = control.seen.mesh.links;
  links = {{.address = *Endpoint::parse("10.0.0.2:40000"),
            .state = gossip::LinkState::established,
            .peer = PeerName::from_u48(2)},
           {.outbound = true,
            .address = *Endpoint::parse("10.0.0.2:6783"),
            .state = gossip::LinkState::failed,
            .peer = PeerName::from_u48(2),
            .error = "Multiple connections"}};
  links[0].link = gossip::LinkId{1};
  links[1].target = "10.0.0.2";
  links[1].answered = true;
  CHECK(degraded(control.seen).empty());
  links[1].peer = PeerName::from_u48(3);  // another host behind the same router
  CHECK(degraded(control.seen).size() == 1);
}

TEST_CASE("degraded: a refused password: what this host can tell of it, in one sentence a host") {
  fake::FakeControl control;
  auto& links = control.seen.mesh.links;
  gossip::LinkStatus refused{.address = *Endpoint::parse("10.0.0.2:40000"),
                             .state = gossip::LinkState::failed,
                             .error = gossip::kNoCommonSecret};
  gossip::LinkStatus target = refused;
  target.outbound = true;
  target.address = *Endpoint::parse("10.0.0.2:6783");
  target.target = "10.0.0.2";
  for (const auto& [secret, words] :
       {std::pair(gossip::RefusedSecret::unsure, "weave secret show prints it on a connected host"),
        std::pair(gossip::RefusedSecret::earlier, "an earlier password of this mesh"),
        std::pair(gossip::RefusedSecret::foreign, "this mesh has never had the password")}) {
    refused.refused_secret = target.refused_secret = secret;
    links = {refused};
    REQUIRE(degraded(control.seen).size() == 1);
    CHECK(any_has(degraded(control.seen), words));
    links = {target, refused};
    REQUIRE(degraded(control.seen).size() == 1);
    CHECK(any_has(degraded(control.seen), words));
  }
}

TEST_CASE("degraded: who forgot the password is not told to take living hosts' addresses") {
  fake::FakeControl control;
  Snapshot& s = control.seen;
  s.ipam.emplace();
  s.ipam->universe_size = 8;
  s.ipam->entries = {{.token = {1}, .size = 4, .peer = PeerName::from_u48(2)}};
  s.mesh.links = {{.outbound = true,
                   .address = *Endpoint::parse("10.0.0.2:6783"),
                   .state = gossip::LinkState::failed,
                   .error = "we have no password, but the peer requires one",
                   .target = "10.0.0.2"}};
  add_offline(s, {PeerName::from_u48(2)});
  CHECK(any_has(degraded(s), "rmpeer"));
  s.mesh.links[0].greeted = true;
  CHECK_FALSE(any_has(degraded(s), "rmpeer"));
  CHECK(any_has(degraded(s), "it may well be alive"));
}

TEST_CASE("degraded: a revoked host is told once, with the cure") {
  fake::FakeControl control;
  gossip::MeshStatus& mesh = control.seen.mesh;
  mesh.revoked = true;
  for (const char* at : {"10.0.0.2:6783", "10.0.0.3:6783"}) {
    mesh.links.push_back({.outbound = true,
                          .address = *Endpoint::parse(at),
                          .state = gossip::LinkState::failed,
                          .error = gossip::kRevoked,
                          .cause = gossip::LinkCause::revoked,
                          .target = at});
  }
  REQUIRE(degraded(control.seen).size() == 1);
  CHECK(any_has(degraded(control.seen), "run weave reset --force, and join with a token"));
}

TEST_CASE("degraded: a change that another one undid is told on the host where it was signed") {
  fake::FakeControl control;
  control.seen.mesh.undone = true;
  REQUIRE(degraded(control.seen).size() == 1);
  CHECK(any_has(degraded(control.seen), "check weave secret, and repeat the change"));
}

TEST_CASE("degraded: a target whose name does not resolve is named as given") {
  fake::FakeControl control;
  control.seen.mesh.links = {{.outbound = true,
                              .address = {.port = 6783},
                              .state = gossip::LinkState::failed,
                              .error = "Host not found",
                              .target = "no.such.host"}};
  CHECK(degraded(control.seen) ==
        std::vector<std::string>{"direct peer no.such.host is not connected: Host not found"});
}

TEST_CASE("degraded: an address whose range was lost is named with its holder and the owner") {
  fake::FakeControl control;
  control.seen.ipam.emplace();
  control.seen.ipam->strays = {
      {.ident = "c1", .address = *Cidr::parse("10.32.0.5/12"), .owner = PeerName::from_u48(2)}};
  const auto sentences = degraded(control.seen);
  REQUIRE(sentences.size() == 1);
  CHECK(sentences[0].starts_with("c1 holds 10.32.0.5/12, which 00:00:00:00:00:02 owns"));
}

TEST_CASE("degraded: a target that is ourselves is no fault") {
  fake::FakeControl control;
  control.seen.mesh.links = {{.outbound = true,
                              .state = gossip::LinkState::failed,
                              .error = "cannot connect to ourself",
                              .target = "10.0.0.1",
                              .retry_never = true}};
  CHECK(degraded(control.seen).empty());
}

TEST_CASE("degraded: a thousand lost peers make a short list that counts the rest") {
  fake::FakeControl control;
  control.seen.ipam.emplace();
  for (std::uint64_t i = 100; i < 1100; ++i) {
    control.seen.ipam->entries.push_back({.size = 4, .peer = PeerName::from_u48(i)});
    control.seen.ipam->entries.back().free = 4;
  }
  const auto sentences = degraded(control.seen);
  REQUIRE(sentences.size() == 9);
  CHECK(sentences.back() == "and 992 more peers that own addresses are unreachable");
}

TEST_CASE("degraded: a range without a free address") {
  const auto report = recorded::report("encrypted/02-after-ipam-host1");
  if (!report) return;
  Snapshot snapshot = recorded::snapshot_of(*report);
  for (ipam::RingEntryStatus& entry : snapshot.ipam->entries)
    entry.free = 0;
  snapshot.ipam->entries.back().free = 2;  // the range's first and last address
  const auto sentences = degraded(snapshot);
  REQUIRE(sentences.size() == 1);
  CHECK(sentences[0].starts_with("no free address is left in 10.32.0.0/12"));
  snapshot.ipam->entries.back().free = 3;
  CHECK(degraded(snapshot).empty());
}

TEST_CASE("degraded: a subnet without a free address, for ten minutes after a refusal") {
  const auto report = recorded::report("encrypted/02-after-ipam-host1");
  if (!report) return;
  Snapshot snapshot = recorded::snapshot_of(*report);
  snapshot.ipam->shortages = {{.subnet = *Cidr::parse("10.40.0.0/24"), .refused = snapshot.now}};
  snapshot.now += std::chrono::minutes(10);
  const auto sentences = degraded(snapshot);
  REQUIRE(sentences.size() == 1);
  CHECK(sentences[0].starts_with("no free address was found in 10.40.0.0/24"));
  snapshot.now += std::chrono::seconds(1);
  CHECK(degraded(snapshot).empty());
}

}  // namespace weft::daemon::degraded_test
