// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/policy.h"

#include <algorithm>

#include "plugin/npc/core/internal/policy_fields.h"

namespace weft::npc {

bool PodSelection::matches(const Pod& pod, const Labels& name_space_labels) const {
  if (pod.host_network || pod.ended) return false;
  if (name_space.empty() ? !namespaces.matches(name_space_labels) : name_space != pod.name_space) {
    return false;
  }
  return pods.matches(pod.labels);
}

std::string PodSelection::text() const {
  const std::string where =
      name_space.empty() ? "namespaces{" + namespaces.text() + "}" : "namespace " + name_space;
  return where + " pods{" + pods.text() + "}";
}

bool IpBlock::contains(const IpAddr& address) const {
  return cidr.contains(address) && std::none_of(except.begin(), except.end(), [&](const IpNet& c) {
           return c.contains(address);
         });
}

std::string Policy::title() const {
  return (tier == Tier::network_policy ? name_space : std::string("cnp")) + "/" + name;
}

std::string list_problem(const Json& list, std::size_t max, const std::string& what) {
  if (!list.is_array()) return "a value that is not a list of " + what;
  if (list.size() <= max) return "";
  return "a list of " + std::to_string(list.size()) + " " + what + ", more than " +
         std::to_string(max) + ",";
}

std::string unknown_field(const Json& object, std::initializer_list<std::string_view> known) {
  if (!object.is_object()) return "(not an object)";
  for (const auto& [key, value] : object.items()) {
    if (!value.is_null() && std::find(known.begin(), known.end(), key) == known.end()) return key;
  }
  return "";
}

BlockKind parse_block(const Json* value, IpNet& out) {
  if (value == nullptr || !value->is_string()) return BlockKind::invalid;
  const auto text = value->get<std::string>();
  if (const std::size_t slash = text.find('/');
      slash != std::string::npos && text.find(':') < slash) {
    const auto address = IpAddr::parse(std::string_view(text).substr(0, slash));
    if (address && address->is_ipv4()) return BlockKind::mapped;
  }
  const auto cidr = IpNet::parse(text);
  if (!cidr) return BlockKind::invalid;
  out = *cidr;
  return BlockKind::addresses;
}

std::optional<std::uint16_t> port_number(const Json* value) {
  if (value == nullptr || !value->is_number_integer()) return std::nullopt;
  const auto number = value->get<std::int64_t>();
  if (number < 1 || number > 65535) return std::nullopt;
  return static_cast<std::uint16_t>(number);
}

std::vector<PortMatch> merged(std::vector<PortMatch> ports) {
  std::sort(ports.begin(), ports.end(), [](const PortMatch& a, const PortMatch& b) {
    return std::tie(a.protocol, a.name, a.first, a.last) <
           std::tie(b.protocol, b.name, b.first, b.last);
  });
  std::vector<PortMatch> out;
  for (PortMatch& port : ports) {
    const bool joins = !out.empty() && out.back().protocol == port.protocol &&
                       out.back().name == port.name && port.first <= out.back().last + 1;
    if (joins) {
      out.back().last = std::max(out.back().last, port.last);
    } else {
      out.push_back(std::move(port));
    }
  }
  return out;
}

}  // namespace weft::npc
