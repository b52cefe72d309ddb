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

bool block_means(const IpNet& block, const IpAddr& address, const std::vector<IpNet>& range) {
  if (!block.contains(address)) return false;
  return block.prefix_len() != 0 ||
         std::ranges::none_of(outside_default(address.family(), range),
                              [&](const IpNet& net) { return net.contains(address); });
}

std::optional<Verdict> verdict_without_lines(const Attempt& attempt, bool multicast) {
  using Why = Verdict::Why;
  const End& from = attempt.from;
  const End& to = attempt.to;
  if (from.address == to.address) return Verdict{true, Why::itself};
  if (from.host.known() && from.host == to.host && (from.is_host || to.is_host)) {
    return Verdict{true, Why::own_host};
  }
  if (to.address.multicast()) return Verdict{multicast, Why::multicast};
  if (is_of_link(from.address) || is_of_link(to.address)) return Verdict{false, Why::link_local};
  return std::nullopt;
}

Verdict Judge::decide(const Attempt& attempt) const {
  if (const auto verdict = verdict_without_lines(attempt, rules_.file.multicast)) return *verdict;
  for (const Rule& rule : rules_.file.rules) {
    if (allows_port(rule, attempt) && matches(rule.targets, attempt.to) &&
        matches(rule.sources, attempt.from)) {
      return {true, Verdict::Why::line, rule.line};
    }
  }
  return {};
}

bool Judge::matches(const std::vector<Party>& parties, const End& end) const {
  return std::ranges::any_of(parties, [&](const Party& party) { return matches(party, end); });
}

bool Judge::matches(const Party& party, const End& end) const {
  const auto is_on_host = [&] {
    const std::string_view tag = rules_.tag(party.host);
    return tag.empty() ? rules_.host(party.host) == end.host : end.tags.contains(tag);
  };
  switch (party.kind) {
    case Party::Kind::anything:
      return true;
    case Party::Kind::host:
      return end.is_host && is_on_host();
    case Party::Kind::containers:
      return end.is_container() &&
             (party.name.empty() || std::ranges::count(end.names, party.name) != 0) &&
             (party.host.empty() || is_on_host());
    case Party::Kind::internet:
      return end.on_internet;
    case Party::Kind::block:
      break;
  }
  return block_means(party.block, end.address, directory_.range());
}

}  // namespace weft::rules
