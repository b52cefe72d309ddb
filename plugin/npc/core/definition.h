// SPDX-License-Identifier: Apache-2.0
// Chains and sets of `inet weft-policy`, named by a hash of their content. The content under a name
// never changes, except for the members of sets of pods, so comparing names shows what the kernel
// lacks.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "plugin/npc/core/cluster.h"
#include "plugin/npc/core/events.h"

namespace weft::npc {

// nft's type for the addresses of a family.
inline std::string address_type(Family family) {
  return family == Family::ipv4 ? "ipv4_addr" : "ipv6_addr";
}

// Rules in nft's language, in order.
struct Chain {
  std::vector<std::string> rules;
  std::optional<DenyReason> reason;  // of a chain that logs and drops
};

// Disjoint ranges of addresses or ports.
struct IntervalSet {
  std::string type;  // "ipv4_addr", "ipv6_addr", "inet_service"
  std::vector<std::string> elements;
};

// Addresses of pods, or their ports of one name. The members change as pods come and go.
struct MemberSet {
  Family family = Family::ipv4;
  std::vector<PodSelection> pods;
  std::vector<IpBlock> blocks;    // pods with addresses inside these, too
  std::optional<PortMatch> port;  // (address, protocol, number) of this port; none: addresses
  bool local_only = false;        // pods of this node

  std::string text() const;
};

using Definition = std::variant<Chain, IntervalSet, MemberSet>;
using Definitions = std::map<std::string, std::shared_ptr<const Definition>>;

// The first letter of a name tells its kind.
namespace prefix {
inline constexpr char kPods = 's', kPodPorts = 'n', kBlocks = 'c', kPorts = 't';
inline constexpr char kPolicy = 'p', kAdmin = 'a', kBaseline = 'b', kDeny = 'd';
inline constexpr char kIngress = 'i', kEgress = 'e', kOwnNode = 'o', kBase = 'v';
inline constexpr char kItself = 'h';
// Access rules reuse letters, so that an older version can delete their chains after a rollback.
inline constexpr char kMeshGroup = kItself, kMeshPorts = kDeny;
inline constexpr std::string_view kSets = "snctv";
// Prefixes in an order in which chains can be deleted: none is used by one behind it.
inline constexpr std::string_view kChains = "ieohabpd";
}  // namespace prefix

// "p-" and 24 hexadecimal digits: 96 bits of HMAC-SHA256, so that nobody can find a policy whose
// name collides with somebody else's.
std::string content_name(char prefix, std::string_view content);
// Whether the name looks like one of content_name, with one of these prefixes.
bool content_named(std::string_view name, std::string_view prefixes);

// Adds a definition to `into` and returns its name.
std::string define(Definitions& into, char prefix, Chain chain);
std::string define(Definitions& into, char prefix, IntervalSet set);
std::string define(Definitions& into, char prefix, MemberSet set);
std::string define_deny(Definitions& into, DenyReason reason);

// Commands that create the definitions in one transaction; sets of pods begin empty.
std::string render_new(const std::vector<std::pair<std::string, const Definition*>>& definitions);

}  // namespace weft::npc
