// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/firewalld.h"

#include <algorithm>

#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/host/linux/nft.h"

namespace weft::cli {
namespace {

using nlohmann::json;
using BusWords = std::vector<std::string>;

constexpr const char* kFirewalld = "org.fedoraproject.FirewallD1";
constexpr const char* kFirewalldPath = "/org/fedoraproject/FirewallD1";
constexpr const char* kFirewalldConfig = "/org/fedoraproject/FirewallD1/config";
constexpr const char* kMeshZone = "weave";
constexpr const char* kMeshPolicy = "weave-out";

// A series of calls. After one has failed, the others do nothing and return null.
class FirewalldCalls {
 public:
  // `words`: the method, its signature and its arguments, as busctl takes them.
  json call(const std::string& path, const std::string& interface, const BusWords& words) {
    if (!failure_.empty()) return {};
    BusWords arguments{"--auto-start=no",     "--json=short", "call", "--", kFirewalld, path,
                       kFirewalld + interface};
    arguments.insert(arguments.end(), words.begin(), words.end());
    const auto printed = run_program("busctl", arguments);
    if (!printed) {
      failure_ = printed.error().text;
      return {};
    }
    const json reply = parse_json(*printed);
    return reply.is_object() ? reply.value(json::json_pointer("/data/0"), json()) : json();
  }
  std::string text(const std::string& path, const std::string& interface, const BusWords& words) {
    const json value = call(path, interface, words);
    return value.is_string() ? value.get<std::string>() : "";
  }
  std::string default_zone() { return text(kFirewalldPath, "", {"getDefaultZone"}); }
  std::string zone_of(const std::string& kind, const std::string& name) {
    return text(kFirewalldPath, ".zone", {"getZoneOf" + kind, "s", name});
  }
  bool is_stored(const std::string& list, const std::string& name) {
    const json names = call(kFirewalldConfig, ".config", {list});
    return std::find(names.begin(), names.end(), name) != names.end();
  }
  // firewalld leaves out what is empty.
  static json setting(const json& zone, const std::string& name) {
    return zone.is_object() ? zone.value(json::json_pointer("/" + name + "/data"), json()) : json();
  }
  const std::string& failure() const { return failure_; }

 private:
  std::string failure_;
};

void append_bus_array(BusWords& out, const std::string& key, const std::string& type,
                      const json& list) {
  out.insert(out.end(), {key, type, std::to_string(list.size())});
  for (const json& element : list) {
    for (const json& word : element)  // a string is its own only element
      out.push_back(word.is_string() ? word.get<std::string>() : "");
  }
}

// In the running and in the permanent configuration, so that no reload is needed.
void match_by_source(FirewalldCalls& bus, const std::string& zone, const std::string& bridge,
                     const BusWords& subnets) {
  const std::string stored = bus.text(kFirewalldConfig, ".config", {"getZoneByName", "s", zone});
  const auto has = [&](const std::string& query, const std::string& name) {
    return bus.call(stored, ".config.zone", {query, "s", name}) == true;
  };
  // From this, a second run finds the zone after the interface has left it.
  for (const std::string& subnet : subnets) {
    if (!has("querySource", subnet)) bus.call(stored, ".config.zone", {"addSource", "s", subnet});
  }
  // Before the running zone gets a source, or firewalld 2 can lose track of its rules.
  if (has("queryInterface", bridge))
    bus.call(stored, ".config.zone", {"removeInterface", "s", bridge});
  if (bus.zone_of("Interface", bridge) == zone)
    bus.call(kFirewalldPath, ".zone", {"removeInterface", "ss", zone, bridge});
  for (const std::string& subnet : subnets) {
    if (bus.zone_of("Source", subnet).empty())
      bus.call(kFirewalldPath, ".zone", {"addSource", "ss", zone, subnet});
  }
}

// The running zone that an interrupted match_by_source() has left without one of its sources.
std::string unfinished_zone(FirewalldCalls& bus, const BusWords& subnets) {
  for (const std::string& subnet : subnets) {
    if (!bus.zone_of("Source", subnet).empty()) continue;
    std::string zone = bus.text(kFirewalldConfig, ".config", {"getZoneOfSource", "s", subnet});
    if (zone.empty()) continue;
    const json running = bus.call(kFirewalldPath, ".zone", {"getZones"});
    if (std::find(running.begin(), running.end(), zone) != running.end()) return zone;
  }
  return "";
}

bool has_firewalld_rules() {
  auto nft = linux_net::Nft::open();
  if (!nft) return false;
  const auto chains = nft->chains();
  return chains && std::ranges::count(*chains, "firewalld", &linux_net::NftChain::table) != 0;
}

// With the services and ports that containers have reached so far, and DNS.
void create_mesh_zone(FirewalldCalls& bus, const json& usual) {
  if (!bus.is_stored("getZoneNames", kMeshZone)) {
    json services = FirewalldCalls::setting(usual, "services");
    if (!services.is_array()) services = json::array();
    if (std::find(services.begin(), services.end(), "dns") == services.end())
      services.push_back("dns");
    BusWords words{"addZone2", "sa{sv}", kMeshZone, "2"};
    append_bus_array(words, "services", "as", services);
    append_bus_array(words, "ports", "a(ss)", FirewalldCalls::setting(usual, "ports"));
    bus.call(kFirewalldConfig, ".config", words);
  }
  if (!bus.is_stored("getPolicyNames", kMeshPolicy)) {
    bus.call(kFirewalldConfig, ".config",
             {"addPolicy", "sa{sv}", kMeshPolicy, "3", "ingress_zones", "as", "1", kMeshZone,
              "egress_zones", "as", "1", "ANY", "target", "s", "ACCEPT"});
  }
  bus.call(kFirewalldPath, "", {"reload"});
}

}  // namespace

bool firewalld_runs() {
  return !FirewalldCalls().default_zone().empty();
}

Result<std::string, Failure> put_firewalld_zone(const std::string& bridge, const BusWords& subnets,
                                                bool print) {
  if (!firewalld_runs()) return {};
  FirewalldCalls bus;
  std::string zone = bus.zone_of("Interface", bridge);
  if (zone.empty()) zone = unfinished_zone(bus, subnets);
  std::string change;
  if (!zone.empty() && zone != "docker") {
    change = std::string(print ? "change" : "changed") + " the firewalld zone " + zone +
             " to match " + join(subnets, " and ") + " instead of the interface " + bridge;
    if (!print) match_by_source(bus, zone, bridge, subnets);
  } else if (zone.empty() && bus.zone_of("Source", subnets.front()).empty()) {
    const json usual =
        bus.call(kFirewalldPath, ".zone", {"getZoneSettings2", "s", bus.default_zone()});
    if (FirewalldCalls::setting(usual, "target") == "ACCEPT") return {};
    change = std::string(print ? "create" : "created") + " the firewalld zone weave for " +
             join(subnets, " and ") + ", which keeps this host's other ports closed, and " +
             (print ? "reload" : "reloaded") + " firewalld";
    if (!print) create_mesh_zone(bus, usual);
    if (!print) match_by_source(bus, kMeshZone, bridge, subnets);
  }
  if (!bus.failure().empty()) return Failure{"cannot configure firewalld: " + bus.failure()};
  return change;
}

std::string firewalld_warning(const std::string& bridge, const BusWords& subnets) {
  FirewalldCalls bus;
  const bool is_open =
      bus.zone_of("Interface", bridge) == "docker" &&
      bus.zone_of("Source", subnets.front()).empty() &&
      FirewalldCalls::setting(
          bus.call(kFirewalldPath, ".zone", {"getZoneSettings2", "s", bus.default_zone()}),
          "target") != "ACCEPT";
  const bool is_unknown = !bus.failure().empty() && has_firewalld_rules();
  if (!is_open && !is_unknown) return "";
  const std::string finding = is_unknown
                                  ? "firewalld is active, but cannot be reached (" + bus.failure() +
                                        "). Without a zone for the mesh, Docker puts the bridge"
                                  : "the bridge is";
  const std::string set = "firewall-cmd --permanent ";
  const std::string policy = set + "--policy=weave-out ";
  return finding +
         " in firewalld's zone docker, which opens all ports of this host to all "
         "containers of the mesh. To close them, run: " +
         join({set + "--new-zone=weave",
               set + "--zone=weave --add-source=" + join(subnets, " --add-source="),
               set + "--zone=weave --add-service=dns", set + "--new-policy=weave-out",
               policy + "--add-ingress-zone=weave", policy + "--add-egress-zone=ANY",
               policy + "--set-target=ACCEPT", "firewall-cmd --reload"},
              " && ");
}

}  // namespace weft::cli
