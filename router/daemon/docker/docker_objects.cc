// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_objects.h"

#include <algorithm>

#include "base/http/http_text.h"
#include "base/json/dump.h"
#include "base/json/parse.h"
#include "router/dns/core/domain_name.h"
#include "router/dns/core/short_id.h"

namespace weft::daemon {
namespace {

using DockerJson = nlohmann::json;

constexpr std::size_t kIdSizeMax = 64;

constexpr const char* kComposeProject = "com.docker.compose.project";
constexpr const char* kComposeService = "com.docker.compose.service";
constexpr std::size_t kNetworksMax = 4096;

// Keeps only the fields that are read here. Others may hold secrets, or megabytes of labels.
DockerJson parse_lean(std::string_view text) {
  static const std::set<std::string_view> kWanted{
      // clang-format off
      "Aliases", "Config", "DNSNames", "Domainname", "Driver", "Gateway", "GlobalIPv6Address",
      "Hostname", "IPAM", "IPAMConfig", "IPAddress", "IPRange", "IPv4Address", "Id", "Internal",
      "Labels", "MacAddress", "Name", "NetworkSettings", "Networks", "Options", "Pid", "SandboxKey",
      "CapAdd", "HostConfig", "NetworkMode", "Privileged",
      "Paused", "State", "Subnet", "com.docker.network.bridge.gateway_mode_ipv4",
      "com.docker.network.bridge.name", "com.docker.network.bridge.trusted_host_interfaces"};
  // clang-format on
  std::vector<std::string> path;  // the key at each depth
  const auto keep = [&path](int depth, DockerJson::parse_event_t event, const DockerJson& parsed) {
    if (event != DockerJson::parse_event_t::key) return true;
    const auto& key = parsed.get_ref<const std::string&>();
    path.resize(static_cast<std::size_t>(depth));
    const bool names_network = path.back() == "Networks", is_label = path.back() == "Labels";
    path.push_back(names_network ? "" : key);
    if (is_label) return key == kComposeProject || key == kComposeService;
    return names_network || kWanted.contains(key);
  };
  return DockerJson::parse(text, keep, false);
}

// A member of an object; null if there is none.
const DockerJson& docker_part(const DockerJson& object, const char* name) {
  static const DockerJson kNothing;
  if (!object.is_object()) return kNothing;
  const auto found = object.find(name);
  return found == object.end() ? kNothing : *found;
}

std::string docker_text(const DockerJson& value) {
  return value.is_string() ? value.get<std::string>() : std::string();
}

std::optional<Ipv4Addr> address_in(const DockerJson& text, const IpRange& range) {
  const auto address = Ipv4Addr::parse(docker_text(text));
  return address && range.contains(*address) ? address : std::nullopt;
}

std::optional<Ipv4Addr> running_address(const DockerJson& network, const IpRange& range) {
  return address_in(docker_part(network, "IPAddress"), range);
}

std::optional<Ipv4Addr> fixed_address(const DockerJson& network, const IpRange& range) {
  return address_in(docker_part(docker_part(network, "IPAMConfig"), "IPv4Address"), range);
}

bool has_net_admin(const DockerJson& host_config) {
  const DockerJson& added = docker_part(host_config, "CapAdd");
  return docker_part(host_config, "Privileged") == true ||
         std::any_of(added.begin(), added.end(), [](const DockerJson& capability) {
           const std::string name = dns::lower_case(docker_text(capability));
           return name == "all" || name.ends_with("net_admin");
         });
}

// The ID of the container whose network namespace this one shares; empty if it has its own.
std::string network_owner(const DockerJson& container) {
  constexpr std::string_view kPrefix = "container:";
  const std::string mode =
      docker_text(docker_part(docker_part(container, "HostConfig"), "NetworkMode"));
  return mode.starts_with(kPrefix) ? mode.substr(kPrefix.size()) : "";
}

// On all networks: its hostname, and PROJECT-SERVICE for Compose, whose service names other
// projects have too.
std::vector<std::string> common_aliases(const DockerJson& container) {
  const DockerJson& config = docker_part(container, "Config");
  const std::string host = docker_text(docker_part(config, "Hostname"));
  const std::string domain = docker_text(docker_part(config, "Domainname"));
  const std::string project =
      docker_text(docker_part(docker_part(config, "Labels"), kComposeProject));
  const std::string service =
      docker_text(docker_part(docker_part(config, "Labels"), kComposeService));
  std::vector<std::string> out{host};
  if (!host.empty() && !domain.empty()) out.push_back(host + "." + domain);
  if (!project.empty() && !service.empty()) out.push_back(project + "-" + service);
  return out;
}

// Docker lists the short ID too, which nobody uses unless it is the hostname.
void add_docker_names(const DockerJson& network, const std::string& id,
                      std::vector<std::string>& names) {
  for (const char* key : {"Aliases", "DNSNames"}) {
    const DockerJson& list = docker_part(network, key);
    if (!list.is_array()) continue;
    for (const DockerJson& name : list) {
      if (names.size() < kNamesOfContainerMax && !dns::is_short_id(docker_text(name), id))
        names.push_back(docker_text(name));
    }
  }
}

std::set<std::string> short_names_on(const DockerJson& network, const std::string& id,
                                     const std::string& own) {
  std::vector<std::string> names{own};
  add_docker_names(network, id, names);
  std::set<std::string> out;
  for (const std::string& name : names) {
    if (dns::is_domain_name(name + ".") && dns::has_one_label(name + "."))
      out.insert(dns::lower_case(name));
  }
  return out;
}

// The first of `given` is the container's own name.
void add_named(const std::vector<std::string>& given, const IpAddr& address,
               const std::string& domain, std::set<NamedAddress>& out) {
  const std::string own = dns::registered_name(given.front(), domain);
  for (const std::string& name : given) {
    if (name.empty()) continue;
    const std::string whole = dns::registered_name(name, domain);
    if (dns::is_domain_name(whole))
      out.insert({.address = address, .name = whole, .alias = whole != own});
  }
}

// weaver may lack Docker's mounts, or its processes.
std::vector<std::string> namespace_paths(const DockerJson& container) {
  std::vector<std::string> out{
      docker_text(docker_part(docker_part(container, "NetworkSettings"), "SandboxKey"))};
  const DockerJson& pid = docker_part(docker_part(container, "State"), "Pid");
  if (pid.is_number_unsigned()) {
    out.push_back("/proc/" + std::to_string(pid.get<std::uint64_t>()) + "/ns/net");
  }
  return out;
}

DockerNet network_of(const DockerJson& network) {
  constexpr std::string_view kOption = "com.docker.network.bridge.";
  const auto option = [&](const char* name) {
    return docker_text(
        docker_part(docker_part(network, "Options"), std::string(kOption).append(name).c_str()));
  };
  DockerNet out{.name = docker_text(docker_part(network, "Name")),
                .driver = docker_text(docker_part(network, "Driver")),
                .bridge = option("name"),
                .internal = docker_part(network, "Internal") == true,
                .routable = option("gateway_mode_ipv4") == "nat-unprotected",
                .subnets = {},
                .block = {},
                .gateway = {},
                .direct_routing = option("gateway_mode_ipv4") == "routed" ||
                                  !option("trusted_host_interfaces").empty()};
  const std::string id = docker_text(docker_part(network, "Id"));
  if (out.driver == "bridge" && out.bridge.empty() && is_container_id(id)) {
    out.bridge = "br-" + id.substr(0, dns::kShortIdSize);
  }
  for (const DockerJson& pool : docker_part(docker_part(network, "IPAM"), "Config")) {
    const auto subnet = IpNet::parse(docker_text(docker_part(pool, "Subnet")));
    if (!subnet) continue;
    out.subnets.push_back(subnet->subnet());
    if (subnet->family() != Family::ipv4) continue;
    out.block = Cidr::parse(docker_text(docker_part(pool, "IPRange")));
    out.gateway = Ipv4Addr::parse(docker_text(docker_part(pool, "Gateway")));
  }
  return out;
}

// The container that an event is about; empty: none.
std::string container_in(const DockerJson& event) {
  const DockerJson& actor = docker_part(event, "Actor");
  return docker_text(docker_part(event, "Type")) == "network"
             ? docker_text(docker_part(docker_part(actor, "Attributes"), "container"))
             : docker_text(docker_part(actor, "ID"));
}

}  // namespace

bool is_container_id(std::string_view text) {
  return !text.empty() && text.size() <= kIdSizeMax &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

DockerEvents::News DockerEvents::feed(std::string_view bytes) {
  News out;
  while (!bytes.empty()) {
    const std::size_t end = bytes.find('\n');
    const std::string_view piece = bytes.substr(0, end);
    bytes.remove_prefix(end == std::string_view::npos ? bytes.size() : end + 1);
    if (!skips_ && line_.size() + piece.size() > kEventSizeMax) {
      skips_ = out.missed = true;
      line_ = {};
    }
    if (!skips_) line_ += piece;
    if (end == std::string_view::npos) break;
    if (!skips_ && line_.find_first_not_of(" \t\r") != std::string::npos) {
      const std::string container = container_in(parse_json<DockerJson>(line_));
      if (is_container_id(container)) {
        out.containers.push_back(container);
      } else {
        out.missed = true;
      }
    }
    skips_ = false;
    line_.clear();
  }
  return out;
}

bool is_user_defined(std::string_view network) {
  return network != "bridge" && network != "host" && network != "none";
}

std::optional<ContainerList> parse_containers(std::string_view json_text, const IpRange& range) {
  const DockerJson list = parse_lean(json_text);
  if (!list.is_array()) return std::nullopt;
  ContainerList out;
  for (const DockerJson& container : list) {
    const std::string id = docker_text(docker_part(container, "Id"));
    const DockerJson& networks = docker_part(docker_part(container, "NetworkSettings"), "Networks");
    const bool is_here =
        std::any_of(networks.begin(), networks.end(), [&](const DockerJson& network) {
          return running_address(network, range) || fixed_address(network, range);
        });
    bool matters = is_here || !network_owner(container).empty();
    for (const auto& network : networks.items())
      matters = matters || is_user_defined(network.key());
    std::vector<std::string>& ids = is_here ? out.on_mesh : out.others;
    if (matters && is_container_id(id) && ids.size() < kContainersMax) ids.push_back(id);
  }
  return out;
}

std::optional<DockerContainer> parse_container(std::string_view json_text, const NameScope& scope) {
  const DockerJson container = parse_lean(json_text);
  const std::string id = docker_text(docker_part(container, "Id"));
  if (!is_container_id(id)) return std::nullopt;
  const std::string name = docker_text(docker_part(container, "Name"));
  DockerContainer out{
      .name = name.substr(name.starts_with('/') ? 1 : 0), .addresses = {}, .names = {}};
  out.may_change_routes = has_net_admin(docker_part(container, "HostConfig"));
  out.uses_network_of = network_owner(container);
  out.service = docker_text(
      docker_part(docker_part(docker_part(container, "Config"), "Labels"), kComposeService));
  for (const auto& [key, network] :
       docker_part(docker_part(container, "NetworkSettings"), "Networks").items()) {
    out.network_names[key] = short_names_on(network, id, out.name);
    ++out.network_count;
    if (const auto fixed = fixed_address(network, scope.range)) out.addresses.insert(*fixed);
    const auto address = running_address(network, scope.range);
    if (!address) continue;
    out.addresses.insert(*address);
    out.running_addresses.emplace_back(*address);
    out.mac = MacAddr::parse(docker_text(docker_part(network, "MacAddress")));
    out.namespaces = namespace_paths(container);
    out.is_paused = docker_part(docker_part(container, "State"), "Paused") == true;
    std::vector<std::string> names = common_aliases(container);
    names.insert(names.begin(), out.name);
    add_docker_names(network, id, names);
    add_named(names, *address, scope.domain, out.names);
    const auto ipv6 = IpAddr::parse(docker_text(docker_part(network, "GlobalIPv6Address")));
    if (ipv6 && scope.range.contains(ipv6->last_32_bits())) {
      out.running_addresses.push_back(*ipv6);
      add_named(names, *ipv6, scope.domain, out.names);
    }
  }
  return out;
}

std::optional<std::vector<DockerNet>> parse_networks(std::string_view json_text) {
  const DockerJson list = parse_lean(json_text);
  if (!list.is_array()) return std::nullopt;
  std::vector<DockerNet> out;
  for (const DockerJson& network : list)
    if (out.size() < kNetworksMax) out.push_back(network_of(network));
  return out;
}

std::string docker_container_target(std::string_view id) {
  return "/containers/" + std::string(id) + "/json";
}

std::string docker_events_target() {
  constexpr std::string_view kEventFilters =
      R"({"type":["network","container"],)"
      R"("event":["connect","disconnect","create","start","die","rename","destroy",)"
      R"("pause","unpause"]})";
  return "/events?filters=" + percent_encode(kEventFilters);
}

std::string without_secrets(std::string_view json_text) {
  const DockerJson lean = parse_lean(json_text);
  return lean.is_discarded() ? "" : dump_json(lean);
}

}  // namespace weft::daemon
