// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/core/plan.h"

#include <algorithm>

namespace weft::cni {

namespace {

bool is_default(const ConfRoute& route) {
  return route.dst.prefix_len() == 0;
}

// We set the default route if no routes are configured, unless told not to or another has it.
bool takes_default_route(const NetConf& conf, const IpamOutcome& ipam, Family family) {
  return ipam.routes.empty() && conf.default_route &&
         !(conf.prev_result && has_default_route(*conf.prev_result, family));
}

std::string text_or_none(const std::optional<IpAddr>& address) {
  return address ? address->text() : "";
}

ResultRoute result_route(const ConfRoute& route) {
  return {.dst = route.dst.text(), .gw = text_or_none(route.gw)};
}

Fault delegate_fault(const std::string& plugin, const std::string& what) {
  return {FaultCode::delegate, "IPAM plugin " + plugin + ": " + what, ""};
}

// An address without a prefix length gets that of the subnet.
std::optional<Cidr> number_of(const WantedIp& ip, Cidr subnet, const AddressMapping& mapping) {
  if (ip.cidr) return mapping.number_of(*ip.cidr);
  const auto bare = mapping.number_of(ip.addr);
  return bare ? Cidr::make(*bare, subnet.prefix_len()) : std::nullopt;
}

}  // namespace

Result<std::vector<Cidr>, Fault> wanted_numbers(const std::vector<WantedIp>& wanted, Cidr subnet,
                                                const AddressMapping& mapping) {
  const auto refuse = [](const std::string& why) {
    return Fault{FaultCode::bad_config, "the requested address " + why, ""};
  };
  std::vector<Cidr> out;
  std::optional<Cidr> first_ipv4;
  for (const Family family : kFamilies) {
    for (const WantedIp& ip : wanted) {
      if (ip.addr.family() != family) continue;
      const auto number = number_of(ip, subnet, mapping);
      if (!number) return refuse(mapping.why_no_number(ip.cidr.value_or(IpNet::single(ip.addr))));
      if (std::ranges::count(out, number->addr(), &Cidr::addr) != 0) continue;
      if (family == Family::ipv6 && first_ipv4) {
        return refuse(ip.addr.text() + " does not match " + first_ipv4->addr().text() + ": " +
                      mapping.in(family, first_ipv4->addr()).text() + " would match");
      }
      if (family == Family::ipv4 && !first_ipv4) first_ipv4 = number;
      out.push_back(*number);
    }
  }
  return out;
}

IpamOutcome built_in_outcome(const NetConf& conf, const std::vector<Cidr>& numbers,
                             const AddressMapping& mapping) {
  IpamOutcome out{
      .addresses = mapping.of(numbers), .gateways = {}, .routes = conf.ipam.routes, .dns = {}};
  // One configuration serves hosts with IPv6 and hosts without.
  std::erase_if(out.routes,
                [&](const ConfRoute& route) { return !mapping.has(route.dst.family()); });
  if (conf.ipam.gateway) out.gateways = mapping.of(*conf.ipam.gateway);
  return out;
}

Result<IpamOutcome, Fault> delegated_outcome(const CniResult& result, const std::string& plugin) {
  IpamOutcome out{.addresses = {}, .gateways = {}, .routes = {}, .dns = result.dns};
  for (const ResultIp& ip : result.ips) {
    auto cidr = IpNet::parse(ip.address);
    if (!cidr) return delegate_fault(plugin, "\"" + ip.address + "\" is not an IP address");
    out.addresses.push_back(*cidr);
    if (const auto gateway = IpAddr::parse(ip.gateway)) out.gateways.push_back(*gateway);
  }
  if (out.addresses.empty()) return delegate_fault(plugin, "its result contains no address");
  for (const ResultRoute& route : result.routes) {
    auto dst = IpNet::parse(route.dst);
    auto gw = IpAddr::parse(route.gw);
    if (!dst || !dst->is_subnet() || (gw ? gw->family() != dst->family() : !route.gw.empty())) {
      return delegate_fault(plugin, "the route to \"" + route.dst + "\" is invalid");
    }
    out.routes.push_back({*dst, gw});
  }
  return out;
}

std::string interface_name(const NetConf& conf, const Environment& env) {
  const bool taken = conf.prev_result && find_in_sandbox(*conf.prev_result, env.ifname);
  return taken ? conf.second_ifname : env.ifname;
}

bool needs_bridge_gateway(const NetConf& conf, const IpamOutcome& ipam, Family family) {
  if (of_family(ipam.gateways, family)) return false;
  return takes_default_route(conf, ipam, family) ||
         std::any_of(ipam.routes.begin(), ipam.routes.end(), [&](const ConfRoute& route) {
           return route.dst.family() == family && !route.gw;
         });
}

PodPlan plan_pod(const NetConf& conf, const IpamOutcome& ipam, Family family,
                 const std::optional<IpAddr>& bridge_gateway) {
  PodPlan plan;
  for (const IpNet& address : ipam.addresses)
    if (address.family() == family) plan.addresses.push_back(address);
  const auto given = of_family(ipam.gateways, family);
  plan.stated_gateway = given ? given : bridge_gateway;
  if (takes_default_route(conf, ipam, family)) plan.gateway = plan.stated_gateway;
  for (ConfRoute route : ipam.routes) {
    if (route.dst.family() != family) continue;
    if (!route.gw) route.gw = plan.stated_gateway;
    if (is_default(route) && route.gw) {
      plan.gateway = route.gw;
      continue;
    }
    plan.routes.push_back(route);
  }
  if (plan.gateway) plan.routes.insert(plan.routes.begin(), {IpNet::all(family), plan.gateway});
  return plan;
}

CniResult network_result(const NetConf& conf, const IpamOutcome& ipam,
                         const std::vector<PodPlan>& plans, const PluggedLinks& links) {
  CniResult out = conf.prev_result.value_or(CniResult{});
  out.interfaces.insert(out.interfaces.end(), {links.bridge, links.host, links.pod});
  const int index = static_cast<int>(out.interfaces.size()) - 1;
  for (const PodPlan& plan : plans) {
    for (const IpNet& address : plan.addresses) {
      out.ips.push_back({.address = address.text(),
                         .gateway = text_or_none(plan.stated_gateway),
                         .interface = index});
    }
    for (const ConfRoute& route : plan.routes)
      out.routes.push_back(result_route(route));
  }
  if (!conf.dns.empty()) {
    out.dns = conf.dns;
  } else if (!ipam.dns.empty()) {
    out.dns = ipam.dns;
  }
  return out;
}

CniResult ipam_result(const NetConf& conf, const IpamOutcome& ipam) {
  CniResult out;
  for (const IpNet& address : ipam.addresses) {
    out.ips.push_back({.address = address.text(),
                       .gateway = text_or_none(of_family(ipam.gateways, address.family())),
                       .interface = {}});
  }
  for (const ConfRoute& route : ipam.routes)
    out.routes.push_back(result_route(route));
  out.dns = conf.dns;
  return out;
}

}  // namespace weft::cni
