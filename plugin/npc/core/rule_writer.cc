// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/internal/rule_writer.h"

#include <algorithm>

#include "plugin/npc/core/address_ranges.h"

namespace weft::npc {

namespace {

// Above this number the ports of one protocol become a set; below it, single matches cost less.
constexpr std::size_t kPortRulesMax = 16;

std::string joined(std::string a, const std::string& b) {
  if (!a.empty() && !b.empty()) a += ' ';
  return a + b;
}

std::string port_text(const PortMatch& port) {
  const std::string first = std::to_string(port.first);
  return port.first == port.last ? first : first + "-" + std::to_string(port.last);
}

bool whole_protocol(const PortMatch& port) {
  return port.first == 0 && port.last == 65535;
}

}  // namespace

void RuleWriter::write(const Rule& rule, const std::string& verdict) {
  const std::vector<std::string> peers = peer_matches(rule.peers);
  const std::vector<std::string> ports =
      rule.ports ? number_matches(*rule.ports) : std::vector<std::string>{""};
  for (const std::string& peer : peers) {
    for (const std::string& port : ports)
      rules_.push_back(joined(joined(peer, port), verdict));
  }
  if (!rule.ports) return;
  for (const PortMatch& port : *rule.ports) {
    if (port.name.empty()) continue;
    const std::string named = named_match(port, rule.peers);
    // At egress the set holds the peers' own ports, so they need no match of their own.
    const std::vector<std::string> from =
        direction_ == Direction::ingress ? peers : std::vector<std::string>{""};
    for (const std::string& peer : from)
      rules_.push_back(joined(joined(peer, named), verdict));
  }
}

// An empty match for everybody; no match at all for nobody.
std::vector<std::string> RuleWriter::peer_matches(const std::optional<Peers>& peers) {
  if (!peers) return {""};
  const std::string side = header() + (direction_ == Direction::ingress ? " saddr " : " daddr ");
  std::vector<std::string> out;
  if (!peers->pods.empty()) {
    MemberSet set{.family = family_, .pods = peers->pods};
    out.push_back(side + "@" + define(definitions_, prefix::kPods, std::move(set)));
  }
  const std::vector<AddressRange> ranges = outside(*peers);
  if (ranges.size() == 1) {
    const bool all = ranges[0] == range_of(IpNet::all(family_));
    const char* any = family_ == Family::ipv4 ? "meta nfproto ipv4" : "meta nfproto ipv6";
    out.push_back(all ? any : side + ranges[0].text(family_));
  } else if (!ranges.empty()) {
    IntervalSet set{.type = address_type(family_)};
    for (const AddressRange& range : ranges)
      set.elements.push_back(range.text(family_));
    out.push_back(side + "@" + define(definitions_, prefix::kBlocks, std::move(set)));
  }
  return out;
}

// Addresses of blocks and nodes. A node's address in a block means its processes, which reach pods
// of other nodes from the address of their bridge.
std::vector<AddressRange> RuleWriter::outside(const Peers& peers) const {
  std::vector<AddressRange> out = ranges_of(peers.blocks, family_);
  std::vector<AddressRange> more;
  for (const auto& entry : cluster_.nodes()) {
    const Node& node = entry.second;
    std::vector<IpAddr> addresses = node.addresses;
    std::erase_if(addresses, [&](const IpAddr& address) { return address.family() != family_; });
    const std::optional<IpAddr>& bridge = node.bridge_in(family_);
    const bool meant = bridge && direction_ == Direction::ingress &&
                       std::any_of(addresses.begin(), addresses.end(),
                                   [&](const IpAddr& address) { return contains(out, address); });
    if (meant) more.push_back({*bridge, *bridge});
    const bool selected =
        std::any_of(peers.nodes.begin(), peers.nodes.end(),
                    [&](const Selector& selector) { return selector.matches(node.labels); });
    if (!selected) continue;
    for (const IpAddr& address : addresses)
      more.push_back({address, address});
  }
  out.insert(out.end(), more.begin(), more.end());
  return merged(std::move(out));
}

// Never an anonymous set: one of ports costs the kernel 32 KiB, where two rules cost less than 1.
std::vector<std::string> RuleWriter::number_matches(const std::vector<PortMatch>& ports) {
  std::vector<std::string> out;
  for (Protocol protocol : {Protocol::tcp, Protocol::udp, Protocol::sctp, Protocol::icmp}) {
    const bool icmpv6 = protocol == Protocol::icmp && family_ == Family::ipv6;
    const std::string name(icmpv6 ? "ipv6-icmp" : to_string(protocol));
    std::vector<std::string> numbers;
    for (const PortMatch& port : ports) {
      if (port.protocol != protocol || !port.name.empty()) continue;
      if (whole_protocol(port)) {
        out.push_back("meta l4proto " + name);
      } else {
        numbers.push_back(port_text(port));
      }
    }
    if (numbers.size() > kPortRulesMax) {
      IntervalSet set{.type = "inet_service", .elements = std::move(numbers)};
      numbers = {"@" + define(definitions_, prefix::kPorts, std::move(set))};
    }
    for (std::string& number : numbers) {
      number.insert(0, name + " dport ");
      out.push_back(std::move(number));
    }
  }
  return out;
}

std::string RuleWriter::named_match(const PortMatch& port, const std::optional<Peers>& peers) {
  MemberSet set{.family = family_, .port = PortMatch{.protocol = port.protocol, .name = port.name}};
  if (direction_ == Direction::ingress) {
    set.pods = {*policy_.subject};
    set.local_only = true;
  } else if (peers) {
    set.pods = peers->pods;
    for (const IpBlock& block : peers->blocks)
      if (block.cidr.family() == family_) set.blocks.push_back(block);
  } else {
    set.pods = {PodSelection{}};
  }
  return header() + " daddr . meta l4proto . th dport @" +
         define(definitions_, prefix::kPodPorts, std::move(set));
}

}  // namespace weft::npc
