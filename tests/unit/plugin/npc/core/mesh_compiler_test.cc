// SPDX-License-Identifier: Apache-2.0
// The compiled chains and the index of access rules, against rules::Judge.
#include "plugin/npc/core/mesh_compiler.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "base/rng.h"
#include "base/text.h"
#include "plugin/npc/core/mesh_labels.h"
#include "plugin/npc/core/mesh_matches.h"
#include "tests/unit/plugin/npc/core/kernel_model.h"

namespace weft::npc::test::mesh_compiler_test {
namespace {

using std::to_string;

constexpr PeerName kHere = PeerName::from_u48(2), kThere = PeerName::from_u48(4);

IpAddr address_of(Family family, std::uint64_t net, std::uint64_t number) {
  const std::string high = to_string(number / 100), low = to_string(number % 100 * 2);
  return *IpAddr::parse(family == Family::ipv4
                            ? "10." + to_string(net) + "." + high + "." + low
                            : "fd00:" + to_string(net) + "::" + high + ":" + low);
}

// Container N is called cN, is on h1 if N is even, and belongs to one of four services.
MeshRules mesh_with(std::uint64_t containers, const std::string& text) {
  rules::MeshView view{.self = kHere,
                       .range = {*IpNet::parse("10.32.0.0/12"), *IpNet::parse("fd00:32::/64")},
                       .hosts = {{kHere, "h1", {}}, {kThere, "h2", {}}}};
  for (std::uint64_t n = 0; n < containers + 2; ++n) {
    rules::Inventory& inventory = view.hosts[n % 2].inventory;
    const std::vector both{address_of(Family::ipv4, 32, n), address_of(Family::ipv6, 32, n)};
    if (n >= containers) {
      inventory.bridge = both;
    } else {
      inventory.containers.push_back({both, {"c" + to_string(n), "s" + to_string(n / 2 % 4)}});
    }
  }
  return {.set = rules::parse_rule_set(
              rules::write_rule_set({.hosts = {{"h1", kHere}, {"h2", kThere}}, .text = text})),
          .directory = rules::Directory(view)};
}

class CompiledMesh {
 public:
  explicit CompiledMesh(const MeshRules& mesh) : index(mesh.set) {
    REQUIRE(mesh.set.file.wrong.empty());
    for (const auto& [address, end] : mesh.directory.ends()) {
      const KnownPod pod{.pod = mesh_pod(end)};
      cluster_.put(mesh_pod_key(address), &pod);
    }
    wanted = compile_mesh(cluster_, mesh, index, Mode::enforce, {});
  }

  // With the part of the fixed chains that leads to the compiled ones.
  KernelModel loaded(Family family) const {
    const std::string table = " inet weft-policy ";
    const std::string six = family == Family::ipv4 ? "" : "6";
    std::string text = "add table" + table + "\n";
    for (const char* chain : {"judge", "by_source"})
      text += "add chain" + table + chain + "\n";
    std::vector<std::pair<std::string, const Definition*>> all;
    for (const auto& [name, definition] : wanted.definitions)
      all.emplace_back(name, definition.get());
    text += render_new(all);
    const auto add = [&](const std::string& rule) {
      text += "add rule" + table + rule + "\n";
    };
    const std::string protocol(1, family == Family::ipv4 ? '\2' : '\12');
    for (const auto& [address, chain] : by_address("ingress_of" + six))
      add(join({"judge", "ip" + six, "daddr", address, "jump", chain}, " "));
    add("judge jump " + wanted.local.at("rest_of").at(protocol));
    add("judge drop");
    add("by_source jump " + wanted.local.at("entry_of").at(protocol));
    for (const auto& [address, chain] : by_address("egress_of" + six))
      add(join({"by_source", "ip" + six, "saddr", address, "jump", chain}, " "));
    KernelModel kernel;
    REQUIRE(kernel.apply(RunNft{text}) == "");
    Members members;
    members.keep(wanted.definitions, cluster_);
    ChangeElements fill;
    for (const std::string& name : members.changed())
      members.take_changes(name, fill.changes);
    REQUIRE(kernel.apply(fill) == "");
    return kernel;
  }

  rules::RuleIndex index;
  Wanted wanted;

 private:
  std::map<std::string, std::string> by_address(const std::string& map) const {
    std::map<std::string, std::string> out;
    if (!wanted.local.contains(map)) return out;
    for (const auto& [key, chain] : wanted.local.at(map))
      out[IpAddr::from_wire(as_bytes(key))->text()] = chain;
    return out;
  }

  Cluster cluster_{kHere.text()};
};

constexpr std::uint64_t kContainers = 40, kPortCount = 60;

std::string random_parties(Rng& rng) {
  const std::vector<std::string> broad{"*",     "@h1",       "@h2",  "*@h1",         "*@h2",
                                       "s0",    "s1",        "s2",   "s3@h1",        "s3@h2",
                                       "c2@h2", "0.0.0.0/0", "::/0", "10.99.0.0/29", "fd00::/16"};
  std::vector<std::string> out(rng.below(5) == 0 ? 7 + rng.below(4) / 3 * 13 : 1 + rng.below(2));
  for (std::string& word : out) {
    const std::uint64_t kind = rng.below(10);
    word = "c" + to_string(rng.below(kContainers + 5));
    if (kind == 0) word = broad[rng.below(broad.size())];
    if (kind == 1) {
      word = address_of(kFamilies[rng.below(2)], rng.below(2) == 0 ? 32 : 99, rng.below(9)).text();
    }
  }
  return join(out, ",");
}

std::string random_rules(Rng& rng, int lines) {
  std::string out;
  for (int line = 0; line < lines; ++line) {
    out += random_parties(rng);
    out += " -> " + random_parties(rng);
    for (std::uint64_t ports = rng.below(10) == 0 ? 0 : 1 + rng.below(5); ports > 0; --ports) {
      const std::uint64_t first = 1 + rng.below(kPortCount);
      out += rng.below(2) == 0 ? " tcp/" : " udp/";
      out += to_string(first) + "-" + to_string(first + rng.below(4));
    }
    out += "\n";
  }
  return out;
}

// Returns how many of the connections are allowed.
int compare_with_judge(const MeshRules& mesh, const CompiledMesh& compiled, Family family,
                       Rng& rng) {
  const KernelModel kernel = compiled.loaded(family);
  const auto some_end = [&] {
    return mesh.directory.at(rng.below(6) == 0
                                 ? address_of(family, 99, rng.below(9))
                                 : address_of(family, 32, rng.below(kContainers + 3)));
  };
  int allowed = 0;
  for (int round = 0; round < 1000; ++round) {
    const rules::Protocol protocol = round % 2 == 0 ? rules::Protocol::tcp : rules::Protocol::udp;
    const rules::Attempt attempt{some_end(), some_end(), protocol,
                                 static_cast<std::uint16_t>(1 + rng.below(kPortCount))};
    INFO(attempt.from.address.text(), " -> ", attempt.to.address.text(), " port ", attempt.port);
    const bool expected = rules::Judge(mesh.set, mesh.directory).decide(attempt).allowed;
    REQUIRE(compiled.index.allows(attempt, mesh.directory.range()) == expected);
    const bool elsewhere = attempt.from.host == kThere && attempt.to.host == kThere;
    if (elsewhere || rules::verdict_without_lines(attempt, false)) continue;
    const Packet packet{attempt.from.address, attempt.to.address,
                        static_cast<std::uint8_t>(protocol), attempt.port};
    REQUIRE(kernel.pass("judge", packet).accepted == expected);
    allowed += expected ? 1 : 0;
  }
  return allowed;
}

TEST_CASE("mesh compiler: merged chains and the index allow exactly what the lines allow") {
  for (const int lines : {12, 120, 150}) {
    CAPTURE(lines);
    SeededRng rng(static_cast<std::uint64_t>(lines));
    const MeshRules mesh = mesh_with(kContainers, random_rules(rng, lines));
    const CompiledMesh compiled(mesh);
    CHECK(compiled.wanted.has_resolved_names == (lines >= 120));
    for (const Family family : kFamilies) {
      const int allowed = compare_with_judge(mesh, compiled, family, rng);
      CHECK((allowed > 0 && allowed < 650));
    }
  }
}

TEST_CASE("mesh compiler: net:internet has neither private nor routed addresses") {
  MeshRules mesh = mesh_with(0, "* -> net:internet tcp/80");
  mesh.directory = rules::Directory({.self = kHere,
                                     .range = {*IpNet::parse("2001:db8:32::/64")},
                                     .routes = {{IpNet::all(Family::ipv4), {kThere}},
                                                {*IpNet::parse("203.0.113.0/24"), {kThere}}}});
  const CompiledMesh compiled(mesh);
  const std::map<std::string, bool> expected{{"198.51.100.1", true}, {"2001:db8::1", true},
                                             {"203.0.113.1", false}, {"192.168.1.1", false},
                                             {"169.254.1.1", false}, {"2001:db8:32::1", false},
                                             {"fd00::1", false}};
  for (const auto& [text, allowed] : expected) {
    const IpAddr to = *IpAddr::parse(text), from = address_of(to.family(), 32, 1);
    const rules::Attempt attempt{mesh.directory.at(from), mesh.directory.at(to),
                                 rules::Protocol::tcp, 80};
    CHECK(rules::Judge(mesh.set, mesh.directory).decide(attempt).allowed == allowed);
    CHECK(compiled.index.allows(attempt, mesh.directory.range()) == allowed);
    CHECK(compiled.loaded(to.family()).pass("judge", {from, to, 6, 80}).accepted == allowed);
  }
}

TEST_CASE("mesh compiler: many combinations of few peers give each peer its own ports") {
  SeededRng rng(1);
  std::string text;
  for (std::uint64_t port = 1; port <= kPortCount; ++port) {
    text += "s" + to_string(rng.below(4));
    text += ",c" + to_string(rng.below(8)) + " -> *@h1 tcp/" + to_string(port) + "\n";
  }
  const MeshRules mesh = mesh_with(kContainers, text);
  const CompiledMesh compiled(mesh);
  const std::string& name = compiled.wanted.local.at("ingress_of").begin()->second;
  CHECK(std::get<Chain>(*compiled.wanted.definitions.at(name)).rules.size() < 20);
  CHECK(compare_with_judge(mesh, compiled, Family::ipv4, rng) > 0);
}

TEST_CASE("mesh compiler: the number of sets does not grow with the lines") {
  constexpr std::size_t kLines = 1500;
  for (const std::string shape : {"cN,c0 -> c0,bN", "cN -> c0 tcp/N", "s1,cN -> cN tcp/N",
                                  "cN -> * tcp/N", "* -> cN udp/N"}) {
    CAPTURE(shape);
    std::string text;
    for (std::size_t n = 1; n <= kLines; ++n) {
      for (const char letter : shape + "\n")
        text += letter == 'N' ? to_string(n) : std::string(1, letter);
    }
    const CompiledMesh compiled(mesh_with(kLines, text));
    std::size_t sets = 0, rules = 0;
    for (const auto& [name, definition] : compiled.wanted.definitions) {
      const auto* chain = std::get_if<Chain>(definition.get());
      sets += chain == nullptr ? 1 : 0;
      rules += chain == nullptr ? 0 : chain->rules.size();
    }
    CHECK(sets <= 2 * (MeshMatches::kFollowedNamesMax + 4));
    CHECK(rules <= 10 * kLines);
  }
}

}  // namespace
}  // namespace weft::npc::test::mesh_compiler_test
