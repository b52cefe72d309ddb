// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/core/netavark.h"

#include <algorithm>

#include "base/json/json.h"
#include "base/text.h"

namespace weft::cni {

namespace {

constexpr int kPortMax = 65535;
constexpr std::string_view kProtocols[] = {"tcp", "udp", "sctp"};

bool read_switch(const std::string& value, bool& into) {
  const auto parsed = parse_bool(value);
  if (parsed) into = *parsed;
  return parsed.has_value();
}

bool read_mtu(const std::string& value, int& into) {
  const auto parsed = parse_u64(value);
  if (!parsed || *parsed > kMtuMax) return false;
  into = static_cast<int>(*parsed);
  return true;
}

// Options of a network, and of a container on it: fields of the CNI plugin's configuration.
struct NetworkOption {
  std::string_view name;
  std::string_view form;
  bool (*read)(const std::string& value, NetConf& into);
};

constexpr NetworkOption kNetworkOptions[] = {
    {"antiSpoofing", "true or false",
     [](const std::string& value, NetConf& into) {
       return read_switch(value, into.anti_spoofing);
     }},
    {"defaultRoute", "true or false",
     [](const std::string& value, NetConf& into) {
       return read_switch(value, into.default_route);
     }},
    {"hairpinMode", "true or false",
     [](const std::string& value, NetConf& into) {
       return read_switch(value, into.hairpin);
     }},
    {"mtu", "a number up to 65535",
     [](const std::string& value, NetConf& into) {
       return read_mtu(value, into.mtu);
     }},
    {"weaveHttpAddr", "an address",
     [](const std::string& value, NetConf& into) {
       into.http_addr = value;
       return !value.empty();
     }},
};

std::string option_names() {
  std::vector<std::string> names;
  for (const NetworkOption& option : kNetworkOptions)
    names.emplace_back(option.name);
  return join(names, ", ");
}

void read_options(Fields& parent, std::optional<Fault>& fault, NetConf& into) {
  const Json* options = parent.object("options");
  if (options == nullptr) return;
  Fields fields(*options, parent.where() + "options.", fault);
  for (const auto& item : options->items()) {
    const std::string& name = item.key();
    const auto* row = std::find_if(std::begin(kNetworkOptions), std::end(kNetworkOptions),
                                   [&](const NetworkOption& r) { return r.name == name; });
    if (row == std::end(kNetworkOptions)) {
      return fields.refuse(name, "is unknown; the valid options are " + option_names());
    }
    if (!row->read(fields.text(name.c_str()), into)) {
      return fields.refuse(name, "must be " + std::string(row->form));
    }
  }
}

void read_network_subnet(Fields& network, std::optional<Fault>& fault, NetConf& into) {
  const Json* subnets = network.array("subnets");
  if (subnets == nullptr || subnets->empty()) return;
  if (subnets->size() > 1 || !subnets->front().is_object()) {
    return network.refuse("subnets", "must contain a single subnet: specify --subnet only once");
  }
  Fields fields(subnets->front(), network.where() + "subnets.", fault);
  const std::string text = fields.text("subnet");
  if (auto subnet = Cidr::parse_subnet(text)) {
    into.ipam.subnet = *subnet;
  } else {
    fields.refuse("subnet", "\"" + text + "\": " + std::string(subnet.error().what) +
                                "; specify an IPv4 subnet");
  }
  const Json* range = fields.object("lease_range");
  if (range != nullptr && !range->empty()) {
    fields.refuse("lease_range",
                  "is not supported: weaver allocates from the whole subnet, so omit --ip-range");
  }
}

// Lists that only make sense for networks of podman's own.
void refuse_lists(Fields& network) {
  constexpr std::pair<const char*, const char*> kLists[] = {
      {"routes", "must be empty: omit --route"},
      {"network_dns_servers", "must be empty: weaver is the DNS server, so omit --dns"}};
  for (const auto& [name, why] : kLists) {
    const Json* list = network.array(name);
    if (list != nullptr && !list->empty()) network.refuse(name, why);
  }
}

void refuse_other_ipam(Fields& network, std::optional<Fault>& fault) {
  const Json* ipam = network.object("ipam_options");
  if (ipam == nullptr) return;
  Fields fields(*ipam, network.where() + "ipam_options.", fault);
  const std::string driver = fields.text("driver");
  if (!driver.empty() && driver != "weave") {
    fields.refuse("driver",
                  "is not supported: weaver allocates the addresses, so omit --ipam-driver");
  }
}

NetConf read_network(const Json& json, const std::string& where, std::optional<Fault>& fault) {
  Fields network(json, where, fault);
  NetConf conf;
  conf.name = network.text("name");
  if (!valid_name(conf.name)) network.refuse("name", "is missing or is not a valid network name");
  const std::string bridge = network.text("network_interface");
  if (valid_interface_name(bridge)) {
    conf.bridge = bridge;
  } else if (!bridge.empty()) {
    network.refuse("network_interface", "is not a valid interface name");
  }
  if (network.boolean("ipv6_enabled").value_or(false)) {
    network.refuse("ipv6_enabled",
                   "must be false: omit --ipv6, and start weaver with --ipalloc-range6");
  }
  read_options(network, fault, conf);
  read_network_subnet(network, fault, conf);
  refuse_lists(network);
  refuse_other_ipam(network, fault);
  conf.internal = network.boolean("internal").value_or(false);
  if (conf.internal) conf.default_route = false;
  return conf;
}

// "tcp,udp" are two. Empty: one is unknown.
std::vector<std::string> read_protocols(const std::string& text) {
  if (text.empty()) return {"tcp"};
  std::vector<std::string> out;
  for (const std::string_view protocol : split(text, ',')) {
    const bool known =
        std::find(std::begin(kProtocols), std::end(kProtocols), protocol) != std::end(kProtocols);
    if (!known) return {};
    out.emplace_back(protocol);
  }
  return out;
}

void read_port_mapping(Fields& mapping, std::vector<PublishedPort>& into) {
  const auto host = mapping.number("host_port", 1, kPortMax);
  const auto container = mapping.number("container_port", 1, kPortMax);
  if (!host || !container) return mapping.refuse("host_port", "and container_port must be given");
  const int range = std::max(1, mapping.number("range", 0, kPortMax).value_or(1));
  if (std::max(*host, *container) + range - 1 > kPortMax) {
    return mapping.refuse("range", "extends beyond port 65535");
  }
  const auto protocols = read_protocols(mapping.text("protocol"));
  if (protocols.empty()) return mapping.refuse("protocol", "must be tcp, udp or sctp");
  std::string host_ip = mapping.text("host_ip");
  if (!host_ip.empty()) {
    const auto address = IpAddr::parse(host_ip);
    if (!address) return mapping.refuse("host_ip", "\"" + host_ip + "\" is not an IP address");
    if (*address == IpAddr::unspecified(Family::ipv4)) host_ip.clear();
  }
  if (into.size() + protocols.size() * static_cast<std::size_t>(range) > kPublishedPortsMax) {
    return mapping.refuse(
        "range", "results in more than " + std::to_string(kPublishedPortsMax) + " published ports");
  }
  for (const std::string& protocol : protocols) {
    for (int i = 0; i < range; ++i)
      into.push_back({*host + i, *container + i, protocol, host_ip});
  }
}

std::vector<PublishedPort> read_port_mappings(Fields& top, std::optional<Fault>& fault) {
  std::vector<PublishedPort> out;
  const Json* list = top.array("port_mappings");
  if (list == nullptr) return out;
  for (const Json& json : *list) {
    if (!json.is_object()) {
      top.refuse("port_mappings", "must be a list of objects");
      break;
    }
    Fields mapping(json, "port_mappings.", fault);
    read_port_mapping(mapping, out);
    if (fault) break;
  }
  return out;
}

void read_container_options(Fields& options, std::optional<Fault>& fault, NetConf& into) {
  read_options(options, fault, into);
  for (const std::string& text : options.texts("static_ips")) {
    const auto address = IpAddr::parse(text);
    if (!address) return options.refuse("static_ips", "\"" + text + "\" is not an IP address");
    // `podman network reload` adds the present addresses to those that were requested.
    const bool is_new = std::none_of(into.ips.begin(), into.ips.end(),
                                     [&](const auto& known) { return known.addr == *address; });
    if (is_new) into.ips.push_back({*address, std::nullopt});
  }
  const std::string mac = options.text("static_mac");
  if (mac.empty()) return;
  into.mac = parse_unicast_mac(mac);
  if (!into.mac) options.refuse("static_mac", "\"" + mac + "\" is not a unicast MAC address");
}

Json mapping_json(const PublishedPort& port) {
  return {{"hostPort", port.host},
          {"containerPort", port.container},
          {"protocol", port.protocol},
          {"hostIP", port.host_ip}};
}

}  // namespace

Result<NetConf, Fault> parse_new_network(const Json& network) {
  std::optional<Fault> fault;
  NetConf conf = read_network(network, "", fault);
  if (fault) return *fault;
  if (conf.ipam.subnet) {
    Fields subnet(network["subnets"][0], "subnets.", fault);
    if (!subnet.text("gateway").empty()) {
      subnet.refuse("gateway", "is the bridge's own address: omit --gateway");
    }
  }
  if (fault) return *fault;
  return conf;
}

Json kept_network(Json network, Cidr subnet, std::optional<Ipv4Addr> gateway) {
  Json kept;
  kept["subnet"] = subnet.text();
  if (gateway) kept["gateway"] = gateway->text();
  network["subnets"] = Json::array({kept});
  // Else podman's own allocator gives the first container of every host the same address.
  network["ipam_options"] = Json::object();
  network["ipam_options"]["driver"] = "weave";
  return network;
}

Result<NetavarkCall, Fault> parse_netavark_call(std::string_view text, const std::string& netns) {
  auto json = parse_json_object(text, kJsonLimits);
  if (!json) return undecodable("the input", json.error());
  NetavarkCall call;
  Fields top(*json, "", call.fault);
  const Json* network = top.object("network");
  const Json* options = top.object("network_options");
  if (network == nullptr || options == nullptr) {
    return Fault{FaultCode::bad_config, "the input has no network, or no network_options", ""};
  }
  Fields requested(*options, "network_options.", call.fault);
  call.env.container_id = top.text("container_id");
  call.env.ifname = requested.text("interface_name");
  call.env.netns = netns;
  if (!valid_name(call.env.container_id) || call.env.container_id.size() > kContainerIdMax ||
      !valid_interface_name(call.env.ifname)) {
    return Fault{FaultCode::bad_config,
                 "the input has no valid container_id, or no valid interface_name", ""};
  }
  call.conf = read_network(*network, "network.", call.fault);
  read_container_options(requested, call.fault, call.conf);
  call.names = Fields(*network, "network.", call.fault).boolean("dns_enabled").value_or(true);
  if (call.names) {
    call.env.pod_name = top.text("container_name");
    call.conf.aliases = requested.texts("aliases");
  }
  call.ports = read_port_mappings(top, call.fault);
  return call;
}

Json status_block(const NetavarkCall& call, const CniResult& result) {
  Json interface {
    {"mac_address", ""}, { "subnets", Json::array() }
  };
  const auto ours = find_in_sandbox(result, call.env.ifname);
  if (ours) interface["mac_address"] = result.interfaces[static_cast<std::size_t>(*ours)].mac;
  for (const ResultIp& ip : result.ips) {
    if (ip.interface != ours) continue;
    Json address;
    address["ipnet"] = ip.address;
    if (!ip.gateway.empty()) address["gateway"] = ip.gateway;
    interface["subnets"].push_back(address);
  }
  std::vector<std::string> servers;
  std::vector<std::string> domains;
  if (call.names && !result.dns.nameservers.empty()) {
    servers = result.dns.nameservers;
    for (const std::string& domain : result.dns.search)
      domains.push_back(domain.substr(0, domain.find_last_not_of('.') + 1));
  }
  Json out{{"dns_search_domains", domains}, {"dns_server_ips", servers}};
  out["interfaces"][call.env.ifname] = interface;
  return out;
}

std::string portmap_config(const NetavarkCall& call, const CniResult* result) {
  constexpr SpecVersion kVersion = SpecVersion::v0_4_0;  // every portmap knows it
  Json ports = Json::array();
  for (const PublishedPort& port : call.ports)
    ports.push_back(mapping_json(port));
  Json config{{"cniVersion", text(kVersion)},
              {"name", call.conf.name},
              {"type", "portmap"},
              {"snat", true}};
  config["runtimeConfig"]["portMappings"] = std::move(ports);
  if (result != nullptr) config["prevResult"] = to_json(*result, kVersion);
  return print(config);
}

}  // namespace weft::cni
