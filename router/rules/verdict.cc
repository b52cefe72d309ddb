// SPDX-License-Identifier: Apache-2.0
#include "router/rules/verdict.h"

#include <algorithm>

namespace weft::rules {

namespace {

bool allows_port(const Rule& rule, const Attempt& attempt) {
  return rule.ports.empty() || std::ranges::any_of(rule.ports, [&](const Ports& ports) {
           return ports.protocol == attempt.protocol && ports.first <= attempt.port &&
                  attempt.port <= ports.last;
         });
}

bool is_of_link(const IpAddr& address) {
  return !address.is_ipv4() && address.link_local();
}

}  // namespace

std::vector<IpNet> outside_default(Family family, const std::vector<IpNet>& range) {
  std::vector<IpNet> out{IpNet::single(IpAddr::unspecified(family))};
  if (family == Family::ipv6) out.push_back(*IpNet::parse("fe80::/10"));
  for (const IpNet& net : range)
    if (net.family() == family) out.push_back(net);
  return out;
}

Verdict Judge::decide(const Attempt& attempt) const {
  using Why = Verdict::Why;
  const End& from = attempt.from;
  const End& to = attempt.to;
  if (from.address == to.address) return {true, Why::itself};
  if (from.host.known() && from.host == to.host && (from.is_host || to.is_host)) {
    return {true, Why::own_host};
  }
  if (to.address.multicast()) return {rules_.file.multicast, Why::multicast};
  if (is_of_link(from.address) || is_of_link(to.address)) return {false, Why::link_local};
  for (const Rule& rule : rules_.file.rules) {
    if (allows_port(rule, attempt) && matches(rule.targets, to) && matches(rule.sources, from)) {
      return {true, Why::line, rule.line};
    }
  }
  return {};
}

bool Judge::matches(const std::vector<Party>& parties, const End& end) const {
  return std::ranges::any_of(parties, [&](const Party& party) { return matches(party, end); });
}

bool Judge::matches(const Party& party, const End& end) const {
  switch (party.kind) {
    case Party::Kind::anything:
      return true;
    case Party::Kind::host:
      return end.is_host && rules_.host(party.host) == end.host;
    case Party::Kind::containers:
      return end.is_container() &&
             (party.name.empty() || std::ranges::count(end.names, party.name) != 0) &&
             (party.host.empty() || rules_.host(party.host) == end.host);
    case Party::Kind::block:
      break;
  }
  if (!party.block.contains(end.address)) return false;
  return party.block.prefix_len() != 0 ||
         std::ranges::none_of(outside_default(end.address.family(), directory_.range()),
                              [&](const IpNet& net) { return net.contains(end.address); });
}

}  // namespace weft::rules
