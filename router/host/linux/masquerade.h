// SPDX-License-Identifier: Apache-2.0
// Address translation, as one nftables table a family, replaced whole: traffic between pods and the
// world is masqueraded for exposed subnets. To accept what is forwarded would be in vain here:
// router/host/netfilter does that.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/address_mapping.h"
#include "router/host/linux/nft.h"

namespace weft::linux_net {

inline constexpr std::string_view kNftTable = "weft";

struct ExposedCidr {
  Cidr address;  // of the bridge
  bool nat = true;
  friend auto operator<=>(const ExposedCidr&, const ExposedCidr&) = default;
};

struct HostRules {
  std::vector<ExposedCidr> exposed;
  // --no-masq-local: ranges this host owns; packets to them keep their source address.
  bool no_masq_local = false;
  std::vector<IpRange> local_ranges;
  // Containers whose gateway is this host: clients of their published ports keep their addresses.
  std::optional<Cidr> published{};
  std::vector<Ipv4Addr> published_static{};  // more of them, outside that block
  // All of the above are numbers, and written in this family. Of IPv6 only unique local addresses
  // (RFC 4193) are masqueraded: global ones are meant to be routed.
  Family family = Family::ipv4;
  AddressMapping mapping{};
  // Of this family: packets to the first, and packets from the second, keep their source address.
  std::vector<IpNet> unmasqueraded_to{}, unmasqueraded_from{};
  std::string bridge{};
  std::vector<IpNet> kept_into_mesh{};  // see keep_sources_rule()
  bool kept_to_local = false;           // the same for any source, if it sends to `local_ranges`
};

// Access rules match source addresses, so packets from `sources` keep theirs when they enter the
// mesh. Those to a published port may need masquerading for their way back.
std::string keep_sources_rule(const std::string& bridge, const IpNet& sources);

NftFamily nft_family(Family family);

// The commands that delete the table and recreate it, as one transaction. Pure.
std::string render_host_rules(const HostRules& rules);
// Whether any subnet of this family is.
bool is_masqueraded(const HostRules& rules);
// Whether the flow enters or leaves a masqueraded subnet. It ignores the exemptions.
bool may_masquerade(const HostRules& rules, const IpAddr& from, const IpAddr& to);
// Of both families, and the table of dns_rules.h. Absent is a success.
Result<> remove_host_rules(Nft& nft);

}  // namespace weft::linux_net
