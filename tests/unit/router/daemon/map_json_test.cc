// SPDX-License-Identifier: Apache-2.0
// The map: hosts and how they are reached, relays and their reasons, and who is told what.
#include "router/daemon/map/map_json.h"

#include <doctest/doctest.h>

#include "base/json/json.h"
#include "router/daemon/api/api.h"
#include "tests/unit/router/daemon/fake_control.h"

namespace map_json_test {

using namespace weft;
using namespace weft::daemon;

namespace {

using Json = nlohmann::json;
using gossip::LinkState;

constexpr PeerName peer(std::uint64_t number) {
  return PeerName::from_u48(0x7a0000000000 + number);
}

gossip::ConnectionRecord connection(std::uint64_t to, const char* address,
                                    bool established = true) {
  return {.peer = peer(to), .remote_address = address, .established = established};
}

// Hosts 1 to 4: 1 is connected with 2 and 3, and reaches 4 through 2; 5 owns addresses and is away.
struct Mesh {
  fake::FakeControl control;

  Mesh() {
    Snapshot& seen = control.seen;
    seen.mesh.discovery = true;
    seen.mesh.peers = {
        {.name = peer(1),
         .nickname = "h1",
         .connections = {connection(2, "10.99.0.2:6783"), connection(3, "10.99.0.3:6783")}},
        {.name = peer(2),
         .nickname = "h2",
         .connections = {connection(1, "10.99.0.1:49000"), connection(4, "10.99.0.4:6783")}},
        {.name = peer(3), .nickname = "h3", .connections = {connection(1, "10.99.0.1:49001")}},
        {.name = peer(4), .nickname = "<b>", .connections = {connection(2, "10.99.0.2:49002")}}};
    seen.mesh.links = {{.link = gossip::LinkId{1},
                        .address = *Endpoint::parse("10.99.0.2:6783"),
                        .state = LinkState::established,
                        .peer = peer(2)},
                       {.link = gossip::LinkId{2},
                        .address = *Endpoint::parse("10.99.0.3:6783"),
                        .state = LinkState::established,
                        .peer = peer(3)},
                       {.outbound = true,
                        .address = *Endpoint::parse("10.99.0.4:6783"),
                        .state = LinkState::failed,
                        .error = "connection timed out",
                        .cause = gossip::LinkCause::timed_out}};
    dataplane::LinkOverlayStatus swift{
        .overlay = "swift", .established = true, .encrypted = true, .mtu = 1410};
    swift.swift.emplace();
    swift.swift->round_trip = std::chrono::microseconds(214);
    swift.swift->lost_percent = 3;
    seen.overlays = {{gossip::LinkId{1}, swift},
                     {gossip::LinkId{2}, {.overlay = "sleeve", .established = true}}};
    seen.unicast_routes = {
        {peer(1), PeerName{}}, {peer(2), peer(2)}, {peer(3), peer(3)}, {peer(4), peer(2)}};
    seen.relayed = {{.peer = peer(4), .readable = false}};
    seen.ipam.emplace();
    seen.ipam->universe_size = 1024;
    seen.ipam->entries = {ring_entry("10.32.0.0", 1, true), ring_entry("10.32.1.0", 2, true),
                          ring_entry("10.32.2.0", 5, false), ring_entry("10.32.3.0", 4, true)};
    control.addresses = {{"weave:expose", {*Cidr::parse("10.32.0.1/22")}},
                         {std::string(64, 'a'), {*Cidr::parse("10.32.0.5/22")}}};
  }

  static ipam::RingEntryStatus ring_entry(const char* token, std::uint64_t owner, bool known) {
    return {
        .token = *Ipv4Addr::parse(token), .size = 256, .peer = peer(owner), .known_peer = known};
  }

  Json map(const Traffic* traffic = nullptr) const {
    return Json::parse(
        map_json(control.seen, {.containers = &control.addresses, .traffic = traffic}));
  }
};

const Json& with(const Json& list, const char* key, const std::string& value) {
  for (const Json& one : list)
    if (one.at(key) == value) return one;
  FAIL("nothing has " << key << " " << value);
  return list;  // NOLINT(bugprone-return-const-ref-from-parameter): FAIL does not return
}

Traffic some_traffic() {
  return {.conversations = {{.from = *Ipv4Addr::parse("10.32.0.5"),
                             .to = *Endpoint::parse("10.32.1.7:5432"),
                             .bits_per_second = 12'000'000,
                             .sent = 200,
                             .sent_again = 4}},
          .names = {{*Ipv4Addr::parse("10.32.1.7"), "shop/db"}}};
}

}  // namespace

TEST_CASE("map: hosts: those of the mesh, and those that own addresses and are away") {
  const Json map = Mesh().map();
  CHECK(map.at("version") == 1);
  CHECK(map.at("self") == peer(1).text());
  REQUIRE(map.at("hosts").size() == 5);
  const Json& second = with(map.at("hosts"), "name", peer(2).text());
  CHECK(second.at("address") == "10.99.0.2");
  CHECK(second.at("reachable") == true);
  CHECK(second.at("share") == 25.0);
  CHECK(second.at("connections") == 2);
  CHECK(second.at("containers").is_null());
  CHECK(with(map.at("hosts"), "name", peer(5).text()).at("reachable") == false);
  const Json& self = with(map.at("hosts"), "name", peer(1).text());
  CHECK(self.at("address") == "10.99.0.1");
  REQUIRE(self.at("containers").size() == 1);
  CHECK(self.at("containers")[0].at("addresses")[0] == "10.32.0.5");
}

TEST_CASE("map: links: overlay, round trip and loss as far as they are measured") {
  const Json map = Mesh().map();
  const Json& swift = with(map.at("links"), "to", peer(2).text());
  CHECK(swift.at("overlay") == "swift");
  CHECK(swift.at("encrypted") == true);
  CHECK(swift.at("roundTripMs") == 0.21);
  CHECK(swift.at("lostPercent") == 3);
  CHECK(swift.at("bitsPerSecond").is_null());
  const Json& sleeve = with(map.at("links"), "to", peer(3).text());
  CHECK(sleeve.at("roundTripMs").is_null());
  CHECK(sleeve.at("lostPercent").is_null());
}

TEST_CASE("map: relays: by whom, whether they can read it, and why there is no direct way") {
  Mesh mesh;
  const Json relay = with(mesh.map().at("relayed"), "to", peer(4).text());
  CHECK(relay.at("by") == peer(2).text());
  CHECK(relay.at("readable") == false);
  CHECK(relay.at("why").get<std::string>().starts_with("connection timed out (no answer"));
  mesh.control.seen.mesh.links.pop_back();
  mesh.control.seen.mesh.discovery = false;
  CHECK(with(mesh.map().at("relayed"), "to", peer(4).text()).at("why") ==
        "this host connects only to its targets (--no-discovery)");
}

TEST_CASE("map: others: pairs without a connection are told, unless the mesh is meant to be so") {
  Mesh mesh;
  const Json links = mesh.map().at("links");
  CHECK(with(links, "from", peer(2).text()).at("state") == "none");  // with 3
  CHECK(with(links, "from", peer(3).text()).at("to") == peer(4).text());
  for (std::uint64_t more = 10; more < 60; ++more)
    mesh.control.seen.mesh.peers.push_back({.name = peer(more)});
  const Json map = mesh.map();
  for (const Json& link : map.at("links"))
    CHECK(link.at("from") == peer(1).text());
}

TEST_CASE("map: targets: one that never answered is a host without a name") {
  Mesh mesh;
  mesh.control.seen.mesh.links.push_back({.outbound = true,
                                          .address = *Endpoint::parse("10.99.0.9:6783"),
                                          .state = LinkState::retrying});
  // A stranger that was refused is none of our hosts.
  mesh.control.seen.mesh.links.push_back(
      {.address = *Endpoint::parse("10.99.0.10:50000"), .state = LinkState::failed});
  const Json map = mesh.map();
  CHECK(map.at("hosts").size() == 6);
  CHECK(with(map.at("hosts"), "name", "10.99.0.9:6783").at("reachable") == false);
  CHECK(with(map.at("links"), "to", "10.99.0.9:6783").at("state") == "retrying");
}

TEST_CASE("map: targets: one at the last address of an offline host is that host") {
  Mesh mesh;
  const Endpoint last = *Endpoint::parse("10.99.0.5:6783");
  mesh.control.seen.last_addresses = {{peer(5), last}};
  mesh.control.seen.mesh.links.push_back(
      {.outbound = true, .address = last, .state = LinkState::retrying});
  const Json map = mesh.map();
  CHECK(map.at("hosts").size() == 5);
  CHECK(with(map.at("links"), "to", peer(5).text()).at("state") == "retrying");
}

TEST_CASE("map: flows: have names where somebody gave some, hosts by the ring, and a speed") {
  const Traffic traffic = some_traffic();
  const Json map = Mesh().map(&traffic);
  const Json& flow = map.at("flows").at(0);
  CHECK(flow.at("from") == std::string(12, 'a'));
  CHECK(flow.at("to") == "shop/db");
  CHECK(flow.at("fromHost") == peer(1).text());
  CHECK(flow.at("toHost") == peer(2).text());
  CHECK(flow.at("bitsPerSecond") == 12'000'000);
  CHECK(flow.at("resentPercent") == 2);
  CHECK(with(map.at("links"), "to", peer(2).text()).at("bitsPerSecond") == 12'000'000);
  CHECK(with(map.at("links"), "to", peer(3).text()).at("bitsPerSecond") == 0);
}

TEST_CASE("map: names: containers of all hosts have those of weaveDNS, which go before others") {
  Mesh mesh;
  mesh.control.seen.dns.emplace();
  mesh.control.seen.dns->domain = "weave.local.";
  const auto entry = [](const char* container, std::uint64_t host, const char* address,
                        const char* name) {
    return dns::Entry{.container = container,
                      .origin = peer(host),
                      .address = *Ipv4Addr::parse(address),
                      .name = name};
  };
  mesh.control.seen.dns->entries = {entry("aa", 1, "10.32.0.5", "Web.weave.local."),
                                    entry("c2", 2, "10.32.1.7", "db.weave.local."),
                                    entry("c2", 2, "10.32.1.7", "sql.other."),
                                    entry("weave:extern", 2, "192.0.2.1", "printer.weave.local."),
                                    entry("gone", 2, "10.32.1.8", "gone.weave.local.")};
  mesh.control.seen.dns->entries.back().tombstone = 1;
  const Traffic traffic = some_traffic();
  const Json map = mesh.map(&traffic);
  const Json& ours = with(map.at("hosts"), "name", peer(1).text()).at("containers");
  REQUIRE(ours.size() == 1);
  CHECK(ours[0].at("id") == std::string(64, 'a'));
  CHECK(ours[0].at("names") == Json{"Web"});
  const Json& others = with(map.at("hosts"), "name", peer(2).text()).at("containers");
  REQUIRE(others.size() == 1);
  CHECK(others[0].at("names") == Json{"db", "sql.other."});
  CHECK(others[0].at("addresses") == Json{"10.32.1.7"});
  CHECK(with(map.at("hosts"), "name", peer(3).text()).at("containers").is_null());
  CHECK(map.at("flows").at(0).at("from") == "Web");
  CHECK(map.at("flows").at(0).at("to") == "db");
}

namespace {

struct MapApi {
  Mesh mesh;
  int asked = 0;
  Api api{mesh.control,
          {.host_name = "h1",
           .map_token = "secret",
           .ask_traffic = [this](const std::function<void(const Traffic&)>& answer) {
             ++asked;
             answer(some_traffic());
           }}};

  HttpResponse ask(const io::HttpHandler& handler, HttpRequest request) const {
    auto exchange = std::make_shared<fake::FakeExchange>(std::move(request));
    handler(exchange);
    REQUIRE(exchange->response().has_value());
    return *exchange->response();
  }
  HttpResponse get(const char* path, std::map<std::string, std::string> headers = {},
                   bool local = true) const {
    HttpRequest request = fake::request("GET", path);
    request.headers = std::move(headers);
    request.local = local;
    return ask(api.control_handler(), std::move(request));
  }
  Json map(std::map<std::string, std::string> headers = {}, bool local = true) const {
    return Json::parse(get("/map.json", std::move(headers), local).body);
  }
};

}  // namespace

TEST_CASE(
    "map: token: without it nobody is told who talks to whom, and no container is looked at") {
  MapApi w;
  const Json open = w.map();
  CHECK(open.at("flows").is_null());
  CHECK(open.at("hosts").size() == 5);
  CHECK(w.map({{"authorization", "Bearer wrong"}}).at("flows").is_null());
  CHECK(w.map({{"authorization", "Bearer secret"}}, false).at("flows").is_null());
  CHECK(w.asked == 0);
  CHECK(w.map({{"authorization", "Bearer secret"}}).at("flows").size() == 1);
  CHECK(w.asked == 1);
}

TEST_CASE("map: distance: containers are for clients of this host") {
  const MapApi w;
  CHECK(with(w.map().at("hosts"), "name", peer(1).text()).at("containers").is_array());
  CHECK(with(w.map({}, false).at("hosts"), "name", peer(1).text()).at("containers").is_null());
}

TEST_CASE("map: page: its files come with a policy that lets nothing in from elsewhere") {
  const MapApi w;
  for (const char* path : {"/map", "/map.css", "/map.js"}) {
    const HttpResponse page = w.get(path);
    CHECK(page.status == 200);
    CHECK(page.body.size() > 1000);
    CHECK(page.headers.at("Content-Security-Policy")
              .starts_with("default-src 'none'; script-src "
                           "'self'"));
    CHECK(page.headers.at("X-Content-Type-Options") == "nosniff");
  }
  HttpRequest elsewhere = fake::request("GET", "/map");
  CHECK(w.ask(w.api.status_handler(), elsewhere).status == 200);
  CHECK(w.ask(w.api.metrics_handler(), elsewhere).status == 404);
}

TEST_CASE("api: host: a name that is not this host's is refused on the control address alone") {
  const MapApi w;
  for (const char* ours : {"127.0.0.1:6784", "10.0.0.1:6784", "localhost:6784", "LocalHost", "h1",
                           "h1:6784", "[::1]:6784", ""}) {
    CAPTURE(ours);
    CHECK(w.get("/status", {{"host", ours}}).status == 200);
  }
  for (const char* foreign : {"evil.example", "evil.example:6784", "127.0.0.1.evil.example",
                              "localhost.evil.example", "h1.evil.example", "127.0.0.1, evil"}) {
    CAPTURE(foreign);
    for (const char* path : {"/map.json", "/status", "/report?format=json", "/ip", "/nosuch"})
      CHECK(w.get(path, {{"host", foreign}}).status == 403);
  }
  HttpRequest request = fake::request("GET", "/status");
  request.headers = {{"host", "node1.example"}};
  CHECK(w.ask(w.api.status_handler(), request).status == 200);
  fake::FakeControl control;
  const Api by_socket(control, {.any_host = true});
  CHECK(w.ask(by_socket.control_handler(), request).status == 200);
}

}  // namespace map_json_test
