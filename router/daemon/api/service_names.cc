// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/service_names.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "base/printable.h"
#include "base/text.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {
namespace {

bool is_weft_ident(std::string_view holder) {
  return holder.starts_with("weave:");
}

}  // namespace

Result<std::vector<ServiceEndpoint>, Failure> parse_service_endpoints(std::string_view text) {
  std::vector<ServiceEndpoint> out;
  for (const std::string_view line : split(text, '\n')) {
    if (trim(line).empty()) continue;
    const auto words = split(trim(line), ' ');
    const auto address = words.size() == 2 ? IpAddr::parse(words[1]) : std::nullopt;
    if (!address || std::ranges::count(words[0], '.') != 1 || words[0].ends_with('.') ||
        !dns::is_domain_name(dns::with_dot(words[0]))) {
      return Failure{"expected SERVICE.NAMESPACE ADDRESS, not \"" +
                     shortened(printable(line), dns::kNameMax) + "\""};
    }
    if (out.size() == dns::kEntriesOfOnePeerMax) {
      return Failure{"there are more than " + std::to_string(dns::kEntriesOfOnePeerMax) +
                     " endpoints, which is the limit of one host"};
    }
    out.push_back({.service = dns::lower_case(words[0]), .address = *address});
  }
  return out;
}

ServiceNameChanges plan_service_names(const std::vector<ServiceEndpoint>& wanted,
                                      const NodeNames& node) {
  const std::string zone = "svc." + node.domain;
  std::map<Ipv4Addr, std::string> pods;
  for (const auto& [holder, addresses] : node.owned) {
    if (is_weft_ident(holder)) continue;
    for (const Cidr address : addresses)
      pods[address.addr()] = holder;
  }
  std::set<std::tuple<std::string, IpAddr, std::string>> missing;
  for (const ServiceEndpoint& one : wanted) {
    const auto number = node.mapping.number_of(one.address);
    const auto pod = number ? pods.find(*number) : pods.end();
    if (pod != pods.end()) missing.emplace(one.service + "." + zone, one.address, pod->second);
  }
  ServiceNameChanges out;
  for (const dns::Entry& entry : node.registered) {
    const std::string name = dns::lower_case(entry.name);
    if (!entry.registered() || !dns::is_below(name, zone) || is_weft_ident(entry.container))
      continue;
    if (missing.erase({name, entry.address, entry.container}) == 0) out.remove.push_back(entry);
  }
  for (const auto& [name, address, pod] : missing)
    out.add.push_back({.container = pod, .origin = {}, .address = address, .name = name});
  return out;
}

}  // namespace weft::daemon
