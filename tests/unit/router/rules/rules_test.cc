// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <set>

#include <doctest/doctest.h>

#include "base/rng.h"
#include "router/rules/answers.h"
#include "router/rules/claims.h"
#include "router/rules/denials.h"

namespace weft::rules {
namespace {

constexpr PeerName kH1 = PeerName::from_u48(2), kH2 = PeerName::from_u48(4);

IpAddr ip(const char* text) {
  return *IpAddr::parse(text);
}

MeshView two_hosts() {
  return {.self = kH1,
          .bridge = "weave",
          .range = {*IpNet::parse("10.32.0.0/12")},
          .hosts = {
              {kH1, "h1", {{ip("10.32.0.1")}, {{{ip("10.32.0.2")}, {"web"}}}}},
              {kH2,
               "h2",
               {{ip("10.40.0.1")}, {{{ip("10.40.0.2")}, {"db"}}, {{ip("10.40.0.3")}, {"web"}}}}}}};
}

RuleSet set_of(const std::string& text) {
  return parse_rule_set(write_rule_set({.hosts = {{"h1", kH1}, {"h2", kH2}}, .text = text}));
}

TEST_CASE("rules: language: line ends, marks, case and spacing change nothing") {
  const RuleFile plain = parse_rules("web,@h1 -> db tcp/80,443 udp/53\n");
  REQUIRE(plain.rules.size() == 1);
  CHECK(plain.rules[0].text() == "web,@h1 -> db tcp/80,443 udp/53");
  for (const char* text :
       {"\xEF\xBB\xBFweb,@h1 -> db tcp/80,443 udp/53\r\n",
        "Web , @h1->DB\tTCP/80, 443,udp/53 # why", "web,@h1\xC2\xA0-> db tcp/80 tcp/443 udp/53\r"})
    CHECK(parse_rules(normalized(text)).rules == plain.rules);
}

TEST_CASE("rules: language: a wrong line is named, and allows nothing") {
  for (const char* line :
       {"web db",           "web ->",         "-> db",           "a b -> c",        "a -> b c",
        "a -> b, tcp",      "a -> b, 80",     "a -> b tcp 80",   "a -> b 80/tcp",   "a -> b tcp/0",
        "a -> b tcp/65536", "a -> b tcp/9-8", "a -> b icmp/8",   "a -> b -> c",     "a <-> b",
        "a --> b",          "a, -> b",        "10.0.0.1/8 -> b", "10.0.0.256 -> b", "a@ -> b",
        "a* -> b",          "a -> 224.0.0.1", "a -> b tcp/80,"}) {
    CAPTURE(line);
    const RuleFile file = parse_rules("x -> y\n" + std::string(line) + "\n");
    CHECK(file.rules.size() == 1);
    REQUIRE(file.wrong.size() == 1);
    CHECK(file.wrong[0].line == 2);
  }
  CHECK(set_of("@h9 -> *\n").file.rules.empty());
}

TEST_CASE("rules: test: names, hosts and the default route") {
  const Directory directory(two_hosts());
  const RuleSet set = set_of("web@h1 -> db tcp/5432\n*@h1 -> 0.0.0.0/0\n");
  const auto allowed = [&](const char* from, const char* to, const char* port) {
    return test_connection(set, directory, {from, to, port})->allowed;
  };
  CHECK(allowed("web@h1", "db", "tcp/5432"));
  CHECK_FALSE(allowed("web@h1", "db", "tcp/5433"));
  CHECK_FALSE(allowed("web@h2", "db", "tcp/5432"));
  CHECK_FALSE(allowed("web", "db", "tcp/5432"));
  CHECK(allowed("@h2", "db", "icmp"));
  CHECK(allowed("web@h1", "203.0.113.7", "udp/53"));
  CHECK_FALSE(allowed("cache", "db", "tcp/5432"));
}

TEST_CASE("rules: test: a gateway's own containers reach its network without a rule") {
  MeshView view = two_hosts();
  view.routes = {{*IpNet::parse("192.168.2.0/24"), {kH1}}};
  const auto allowed = [&](const char* from) {
    return test_connection(set_of("a -> b"), Directory(view), {from, "192.168.2.5", "icmp"})
        ->allowed;
  };
  CHECK(allowed("web@h1"));
  CHECK_FALSE(allowed("web@h2"));
  CHECK_FALSE(allowed("web"));
}

Claims::Context ring_of(PeerName owner) {
  return {.ring_owner = [owner](const IpAddr&) {
    return owner;
  }};
}

// h2 also reports the address of h1's container.
MeshView contested() {
  MeshView view = two_hosts();
  view.hosts[1].inventory.containers.push_back({{ip("10.32.0.2")}, {"x"}});
  return view;
}

PeerName owner_after(Claims& claims, MeshView view, const Claims::Context& context) {
  claims.settle(view, {}, context);
  return Directory(view).at(ip("10.32.0.2")).host;
}

TEST_CASE("rules: claims: an address of a routed network, or of two hosts at once, is nobody's") {
  MeshView view = contested();
  view.routes = {{*IpNet::parse("192.168.2.0/24"), {kH1}}};
  view.hosts[1].inventory.bridge.push_back(ip("192.168.2.5"));
  CHECK(*parse_view(write_view(view)) == view);
  CHECK(Claims().settle(view, {}, ring_of({})) ==
        std::vector<Conflict>{{ip("10.32.0.2"), {}, {kH1, kH2}}});
  CHECK_FALSE(Directory(view).at(ip("10.32.0.2")).host.known());
  CHECK_FALSE(Directory(view).at(ip("192.168.2.5")).host.known());
}

TEST_CASE("rules: claims: with an exit host, a public address outside the range is nobody's") {
  const auto counts = [](const char* address, const char* route) {
    MeshView view = two_hosts();
    view.range.push_back(IpNet::single(ip("2001:db8:1::1")));
    if (const auto prefix = IpNet::parse(route)) view.routes = {{*prefix, {kH1}}};
    view.hosts[1].inventory.bridge.push_back(ip(address));
    Claims().settle(view, {}, ring_of({}));
    return Directory(view).at(ip(address)).host == kH2;
  };
  CHECK_FALSE(counts("198.51.100.6", "0.0.0.0/0"));
  CHECK_FALSE(counts("2001:db8::6", "::/0"));
  CHECK(counts("2001:db8:1::1", "::/0"));
  CHECK(counts("192.168.9.6", "0.0.0.0/0"));
  CHECK(counts("198.51.100.6", "192.168.2.0/24"));
}

TEST_CASE("rules: claims: the ring's owner wins, and elsewhere the first claim") {
  MeshView early = contested();
  early.hosts[0].inventory.containers.clear();
  Claims claims;
  CHECK(owner_after(claims, early, ring_of(kH1)) == kH2);
  CHECK(owner_after(claims, contested(), ring_of({})) == kH2);
  CHECK(owner_after(claims, contested(), ring_of(PeerName::from_u48(6))) == kH2);
  CHECK(owner_after(claims, contested(), ring_of(kH1)) == kH1);

  SUBCASE("a host that has gone yields") {
    Claims::Context context = ring_of(kH1);
    context.gone = {kH1};
    CHECK(owner_after(claims, two_hosts(), context) == kH1);
    CHECK(owner_after(claims, contested(), context) == kH2);
  }
  SUBCASE("the first report after a start is not the first claim") {
    early.settling = true;
    CHECK(owner_after(claims, early, ring_of({})) == kH2);
    CHECK_FALSE(owner_after(claims, contested(), ring_of({})).known());
  }
}

TEST_CASE("rules: claims: a floating address is a conflict except on a listed host's bridge") {
  MeshView view = two_hosts();
  for (Host& host : view.hosts)
    host.inventory.bridge.push_back(ip("10.47.0.1"));
  const RuleSet set = set_of("floating 10.47.0.1 @h1\nfloating 10.32.0.2 @h1\n");
  CHECK(Claims().settle(view, set, ring_of(kH2)) ==
        std::vector<Conflict>{{ip("10.32.0.2"), {}, {kH1}}, {ip("10.47.0.1"), {}, {kH2}}});
  CHECK_FALSE(Directory(view).at(ip("10.47.0.1")).host.known());
}

TEST_CASE("rules: claims: a bound name counts only on its hosts and tags") {
  const auto has_name = [](const std::string& text) {
    MeshView view = two_hosts();
    view.hosts[1].tags = {"prod"};
    const RuleSet set{.hosts = {{"h1", kH1}, {"h2", kH2}}, .domain = "weave.local", .text = text};
    Claims().settle(view, parse_rule_set(write_rule_set(set)), ring_of({}));
    return !Directory(view).at(ip("10.40.0.3")).names.empty();
  };
  for (const char* text :
       {"name db @h1", "name web @h1, @h2", "name web @tag:prod", "name web @h1\nname web @h2"})
    CHECK(has_name(text));
  for (const char* text :
       {"Name WEB @h1", "name web.weave.local @h1", "name web @tag:test", "name web @h9"})
    CHECK_FALSE(has_name(text));
  CHECK_FALSE(test_connection(set_of("name db @h2\n* -> db"), Directory(two_hosts()),
                              {"web", "db@h1", "tcp/80"})
                  .has_value());
}

TEST_CASE("rules: language: name and floating have one subject and hosts, within the limits") {
  for (const char* line : {"name", "name db", "name db h1", "name db,web @h1", "name db @h1 tcp",
                           "name db *@h1", "floating db @h1", "floating 10.0.0.0/8 @h1",
                           "floating 224.0.0.1 @h1", "floating fe80::1 @h1"}) {
    CAPTURE(line);
    CHECK(parse_rules(line).wrong.size() == 1);
    CHECK(parse_rules(line).declaration_count() == 0);
  }
  CHECK(parse_rules("name -> floating\nfloating , db -> name\n").rules.size() == 2);
  std::string many;
  for (std::size_t i = 0; i < kRulesMax; ++i)
    many += "name db @h1\n";
  CHECK(parse_rules(many).wrong.empty());
  CHECK(parse_rules(many + "a -> b\n").wrong.size() == 1);
}

TEST_CASE("rules: header: strict and its exemptions are kept, and older documents have neither") {
  const RuleSet set = parse_rule_set(write_rule_set({.strict = true, .exempt = {kH2}}));
  CHECK(set.strict);
  CHECK(set.exempt == std::set{kH2});
  CHECK_FALSE(parse_rule_set("mode enforce\n\n* -> *\n").strict);
}

TEST_CASE("rules: stations: a full bridge fits, and the excess is left out") {
  const Bytes one = write_stations({{MacAddr{0x020000000001}, {ip("10.32.0.2")}}});
  CHECK(to_hex(one) == "00010200000000010001040a200002");
  CHECK_FALSE(parse_stations(ByteView(one).first(one.size() - 1)).has_value());
  CHECK(parse_stations(write_stations({{MacAddr{0xffffffffffff}}}))->empty());
  std::vector<Station> stations(1024, {MacAddr{2}, {ip("10.32.0.2"), ip("fd10::2")}});
  CHECK(*parse_stations(write_stations(stations)) == stations);
  stations.resize(2000, stations.front());
  CHECK(write_stations(stations).size() <= kStationsBytesMax);
  CHECK(parse_stations(write_stations(stations))->size() > 1024);
}

TEST_CASE("rules: suggest: its lines allow what was denied") {
  const Directory directory(two_hosts());
  Denials denials;
  for (const int port : {80, 81, 443}) {
    denials.add(directory, {directory.at(ip("10.32.0.1")), directory.at(ip("10.40.0.2")),
                            Protocol::tcp, static_cast<std::uint16_t>(port)});
  }
  const std::vector<std::string> lines = denials.suggest(set_of(""), directory);
  REQUIRE(lines == std::vector<std::string>{"@h1 -> db tcp/80-81,443"});
  CHECK(denials.suggest(set_of(lines[0]), directory).empty());
}

TEST_CASE("rules: suggest: says where a line is not enough") {
  const Directory directory(two_hosts());
  const auto suggested = [&](const char* from, const char* to) {
    Denials denials;
    denials.add(directory, {directory.at(ip(from)), directory.at(ip(to)), Protocol::tcp, 80});
    return denials.suggest(set_of(""), directory).at(0);
  };
  CHECK(suggested("10.40.0.2", "192.168.1.5") ==
        "db -> 192.168.1.5 tcp/80  # also needs a subnet route to 192.168.1.5");
  CHECK(suggested("192.168.1.5", "10.40.0.2").ends_with("subnet route to 192.168.1.5"));
  CHECK(suggested("192.168.1.5", "10.32.0.2") == "192.168.1.5 -> web tcp/80");
  CHECK(suggested("10.32.0.2", "10.32.9.9").ends_with("# no host reports 10.32.9.9"));
}

// An end of a generated mesh, with every word of a rule that means it.
struct Modeled {
  std::string address;
  std::uint64_t host = 0;
  bool is_host = false;
  std::set<std::string> words;
};

std::vector<Modeled> generate_mesh(Rng& rng, MeshView& view) {
  std::vector<Modeled> out;
  for (std::uint64_t number = 1; number <= 2; ++number) {
    const std::string name = "h" + std::to_string(number);
    const std::string net = "10.32." + std::to_string(number) + ".";
    Host& host = view.hosts.emplace_back(Host{number == 1 ? kH1 : kH2, name, {}});
    for (int last = 1; last <= 4; ++last) {
      Modeled end{net + std::to_string(last), number, last == 1, {"*", net + "0/24"}};
      end.words.insert({end.address, (end.is_host ? "@" : "*@") + name});
      Container container{{ip(end.address.c_str())}, {}};
      for (const std::string word : {"web", "db", "cache"}) {
        if (end.is_host || rng.below(3) != 0) continue;
        container.names.push_back(word);
        end.words.insert({word, std::string(word).append("@").append(name)});
      }
      if (end.is_host) host.inventory.bridge = container.addresses;
      if (!end.is_host) host.inventory.containers.push_back(container);
      out.push_back(std::move(end));
    }
  }
  return out;
}

TEST_CASE("rules: test: agrees with a model on generated rules and containers") {
  const std::vector<std::string> words{"web",   "db",    "cache", "*",         "@h1",
                                       "@h2",   "*@h1",  "*@h2",  "web@h1",    "db@h2",
                                       "db@h1", "other", "web",   "10.32.1.3", "10.32.2.0/24"};
  const std::vector<std::pair<std::string, std::set<std::string>>> traffic{
      {"", {"tcp/80", "tcp/90", "udp/80", "icmp"}},
      {"tcp", {"tcp/80", "tcp/90"}},
      {"tcp/79-81 icmp", {"tcp/80", "icmp"}},
      {"tcp/81,90", {"tcp/90"}},
      {"udp/80", {"udp/80"}}};
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    SeededRng rng(seed);
    MeshView view = two_hosts();
    view.hosts.clear();
    const std::vector<Modeled> ends = generate_mesh(rng, view);
    std::vector<std::array<std::size_t, 4>> lines(1 + rng.below(6));  // 2 sources, target, traffic
    std::string text;
    for (auto& line : lines) {
      line = {rng.below(words.size()), rng.below(words.size()), rng.below(words.size()),
              rng.below(traffic.size())};
      text += words[line[0]] + "," + words[line[1]] + " -> " + words[line[2]] + " " +
              traffic[line[3]].first + "\n";
    }
    const Directory directory(view);
    const RuleSet set = set_of(text);
    for (int turn = 0; turn < 100; ++turn) {
      const Modeled& from = ends[rng.below(ends.size())];
      const Modeled& to = ends[rng.below(ends.size())];
      const std::string port =
          *std::next(traffic[0].second.begin(), static_cast<std::ptrdiff_t>(rng.below(4)));
      const bool own = &from == &to || (from.host == to.host && (from.is_host || to.is_host));
      const bool listed = std::ranges::any_of(lines, [&](const auto& line) {
        return (from.words.contains(words[line[0]]) || from.words.contains(words[line[1]])) &&
               to.words.contains(words[line[2]]) && traffic[line[3]].second.contains(port);
      });
      INFO(text, from.address, " to ", to.address, " ", port);
      REQUIRE(test_connection(set, directory, {from.address, to.address, port})->allowed ==
              (own || listed));
    }
  }
}

TEST_CASE("rules: suggestions name Compose's services, with the project where it is needed") {
  const auto address = [](std::uint32_t number) {
    return IpAddr(Ipv4Addr{0x0a200000 + number});
  };
  const Inventory inventory{.containers = {{{address(1)}, {"shop-web-1", "shop-web", "web"}},
                                           {{address(2)}, {"shop-web-run-c0bf", "shop-web", "web"}},
                                           {{address(3)}, {"shop-db-1", "db", "shop-db"}},
                                           {{address(4)}, {"blog-db-1", "blog-db", "db"}}}};
  const Directory directory({.hosts = {{PeerName::from_u48(2), "h1", inventory}}});
  Denials denials;
  for (const std::uint32_t from : {1U, 2U}) {
    denials.add(directory,
                {directory.at(address(from)), directory.at(address(3)), Protocol::tcp, 6379});
  }
  CHECK(denials.suggest({}, directory) == std::vector<std::string>{"web -> shop-db tcp/6379"});
}

TEST_CASE("rules: bound names match their addresses, up to a limit") {
  RuleSet set{.domain = "weave.local", .text = "* -> nas.weave.local\n"};
  for (std::uint32_t i = 0; i < 100; ++i)
    set.addresses["nas"].insert(Ipv4Addr{0xc0a80200 + i});
  const auto allows = [&set](const char* target) {
    return test_connection(parse_rule_set(write_rule_set(set)), {}, {"web", target, "tcp/1"})
        ->allowed;
  };
  CHECK(allows("nas"));
  CHECK(allows("192.168.2.99"));
  CHECK_FALSE(allows("192.168.2.100"));
  for (std::size_t i = 1; i < kImpliedMax / 100; ++i)
    set.text += "a -> nas\n";
  CHECK(parse_rule_set(write_rule_set(set)).file.wrong.empty());
  set.text += "b -> nas\nc -> nas\n";
  CHECK(parse_rule_set(write_rule_set(set)).file.wrong.size() == 1);
}

}  // namespace
}  // namespace weft::rules
