// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ps.h"

#include <algorithm>
#include <map>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/addresses.h"
#include "router/cli/setup/docker_setup.h"
#include "router/dns/core/domain_name.h"
#include "router/dns/core/marks.h"
#include "router/dns/core/short_id.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/addresses_in_use.h"
#include "router/host/linux/link.h"
#include "router/host/linux/pod_link.h"

namespace weft::cli {

namespace {

namespace net = linux_net;

constexpr std::size_t kIdSize = 12;
// "weave:expose", "weave:reserved": no container has such an ID.
constexpr std::string_view kOwnIdents = "weave:";

constexpr std::string_view kReservedIdent = "weave:reserved";
constexpr std::string_view kDockerIdent = "weave:docker";

using Holders = std::map<Cidr, std::string>;

// Addresses that Docker gives out by itself, and its containers that weaver has given names.
struct DockersOwn {
  std::optional<Cidr> block;
  std::map<Ipv4Addr, std::string> containers;
};

std::string file_name(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

// Of IPv6 those that weaver may have given.
std::vector<IpNet> numbered(std::vector<IpNet> addresses) {
  std::erase_if(addresses, [](const IpNet& address) { return !number_in(address); });
  return addresses;
}

// The row of the bridge itself, which comes first, as in Weave's list.
std::optional<PodRow> bridge_row(const std::string& bridge) {
  auto nl = net::Netlink::open();
  if (!nl) return std::nullopt;
  auto link = net::find_link(*nl, bridge);
  if (!link) return std::nullopt;
  auto addresses = net::link_addrs(*nl, link->index);
  return PodRow{.ident = std::string(kExposeIdent),
                .mac = link->mac,
                .addresses = addresses ? numbered(*addresses) : std::vector<IpNet>(),
                .interface = bridge,
                .netns = {}};
}

struct DnsEntry {
  IpAddr address;
  std::string container;
  std::string name;
};

// Empty if weaver has no DNS.
std::vector<DnsEntry> dns_entries(const Api& api) {
  const auto answer = api.ask({.target = "/name", .wants_json = true});
  const auto entries = parse_json(answer ? *answer : "");
  std::vector<DnsEntry> out;
  if (!entries.is_array()) return out;
  std::ptrdiff_t own = 0;
  for (const auto& entry : entries) {
    const auto address = IpAddr::parse(entry.value("Addr", ""));
    if (!address || entry.value("Tombstone", 0LL) != 0) continue;
    // Own names come first.
    out.insert(entry.value("Alias", false) ? out.end() : out.begin() + own++,
               {.address = *address,
                .container = entry.value("ContainerID", ""),
                .name = entry.value("Hostname", "")});
  }
  return out;
}

DockersOwn dockers_own(const Api& api) {
  DockersOwn out{.block = Cidr::parse(docker_block(api)), .containers = {}};
  if (!out.block) return out;
  for (const auto& [address, container, name] : dns_entries(api)) {
    if (!address.is_ipv4() || !container.ends_with(dns::kOfDocker)) continue;
    out.containers.emplace(address.last_32_bits(),
                           container.substr(0, container.size() - dns::kOfDocker.size()));
  }
  return out;
}

void identify_containers(const DockersOwn& docker, std::vector<PodRow>& rows) {
  for (PodRow& row : rows) {
    for (const IpNet& address : row.addresses) {
      if (address.family() != Family::ipv4) continue;
      const auto container = docker.containers.find(address.addr().last_32_bits());
      if (container != docker.containers.end()) row.ident = container->second;
    }
  }
}

// Adds the rows of a namespace, and removes their addresses from `unclaimed`.
void add_interfaces(const std::string& netns, const std::string& bridge, const Holders& owners,
                    Holders& unclaimed, std::vector<PodRow>& rows) {
  auto interfaces = net::pod_interfaces(netns, bridge);
  if (!interfaces) return;  // gone meanwhile
  for (const net::PodInterface& interface : *interfaces) {
    PodRow row{.ident = file_name(netns),
               .mac = interface.mac,
               .addresses = numbered(interface.addresses),
               .interface = interface.name,
               .netns = netns};
    for (const Cidr& address : numbers_in(interface.addresses)) {
      auto owner = owners.find(address);
      if (owner != owners.end()) row.ident = owner->second;
      unclaimed.erase(address);
    }
    rows.push_back(std::move(row));
  }
}

Holders holders(const std::vector<Api::Owned>& owned) {
  Holders out;
  for (const auto& owner : owned) {
    for (const Cidr& address : owner.addresses)
      out.emplace(address, owner.ident);
  }
  return out;
}

}  // namespace

std::vector<PodRow> living_pods(const Context& context, const std::string& bridge) {
  auto owned = Api(context).owned();
  const Holders owners = owned ? holders(*owned) : Holders();
  Holders unclaimed = owners;
  std::vector<PodRow> rows;
  net::visit_namespaces(
      [&](const std::string& path) { add_interfaces(path, bridge, owners, unclaimed, rows); });
  if (owned && !rows.empty()) identify_containers(dockers_own(Api(context)), rows);
  return rows;
}

Result<std::vector<PodRow>, Failure> list_pods(const Context& context, const std::string& bridge) {
  auto owned = Api(context).owned();
  if (!owned) return owned.error();
  const Holders owners = holders(*owned);
  Holders unclaimed = owners;
  std::vector<PodRow> rows;
  if (auto row = bridge_row(bridge)) {
    for (const Cidr& address : numbers_in(row->addresses))
      unclaimed.erase(address);
    rows.push_back(std::move(*row));
  }
  net::visit_namespaces(
      [&](const std::string& path) { add_interfaces(path, bridge, owners, unclaimed, rows); });
  // Docker's are among the reserved ones.
  const bool may_be_dockers = std::any_of(unclaimed.begin(), unclaimed.end(), [](const auto& held) {
    return held.second == kReservedIdent;
  });
  const DockersOwn docker = may_be_dockers ? dockers_own(Api(context)) : DockersOwn();
  identify_containers(docker, rows);
  std::map<std::string, std::vector<IpNet>> without_interface;
  for (const auto& [address, ident] : unclaimed) {
    if (!docker.block || !docker.block->contains(address.addr())) {
      without_interface[ident].emplace_back(address);
    }
  }
  if (docker.block) without_interface[std::string(kDockerIdent)].emplace_back(*docker.block);
  for (const auto& [ident, addresses] : without_interface) {
    rows.push_back(
        {.ident = ident, .mac = {}, .addresses = addresses, .interface = {}, .netns = {}});
  }
  return rows;
}

void add_dns_names(const Context& context, std::vector<PodRow>& rows) {
  const Api api(context);
  const auto domain = api.ask({.target = "/domain"});
  std::map<IpAddr, std::vector<std::string>> known;
  for (const DnsEntry& entry : domain ? dns_entries(api) : std::vector<DnsEntry>()) {
    if (dns::is_default_hostname(entry.name, entry.container)) continue;
    known[entry.address].push_back(dns::without_domain(entry.name, *domain));
  }
  for (PodRow& row : rows) {
    std::vector<std::string>& all = row.names.emplace();
    if (row.ident == kDockerIdent) continue;  // a block, not its first address
    for (const IpNet& address : row.addresses) {
      for (const std::string& name : known[address.addr()])
        if (std::ranges::find(all, name) == all.end()) all.push_back(name);
    }
  }
}

std::vector<PodRow> filter_pods(std::vector<PodRow> rows,
                                const std::vector<std::string>& prefixes) {
  if (prefixes.empty()) return rows;
  std::vector<PodRow> out;
  for (PodRow& row : rows) {
    if (std::any_of(prefixes.begin(), prefixes.end(),
                    [&](const std::string& prefix) { return row.ident.starts_with(prefix); })) {
      out.push_back(std::move(row));
    }
  }
  return out;
}

std::string pods_text(const std::vector<PodRow>& rows) {
  std::string out;
  for (const PodRow& row : rows) {
    out += printable(row.ident.starts_with(kOwnIdents) ? row.ident : row.ident.substr(0, kIdSize));
    if (row.names) out += " " + (row.names->empty() ? "-" : printable(join(*row.names, ",")));
    out += " " + (row.mac ? row.mac->text() : "-");
    for (const IpNet& address : row.addresses)
      out += " " + address.text();
    out += "\n";
  }
  return out;
}

std::string pods_json(const std::vector<PodRow>& rows) {
  nlohmann::json out = nlohmann::json::array();
  for (const PodRow& row : rows) {
    nlohmann::json addresses = nlohmann::json::array();
    for (const IpNet& address : row.addresses)
      addresses.push_back(address.text());
    out.push_back({{"ContainerID", row.ident},
                   {"MAC", row.mac ? nlohmann::json(row.mac->text()) : nlohmann::json()},
                   {"Addresses", std::move(addresses)},
                   {"Interface", row.interface},
                   {"Namespace", row.netns}});
    if (row.names) out.back()["Names"] = *row.names;
  }
  return dump_json(out, 4) + "\n";
}

}  // namespace weft::cli
