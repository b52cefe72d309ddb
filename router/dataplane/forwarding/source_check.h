// SPDX-License-Identifier: Apache-2.0
// Source address validation between hosts (in the spirit of RFC 2827 and RFC 7039), and its
// counterpart for destinations. Access rules match addresses, so a frame is accepted only from the
// host that owns its source, and sent only to the host that owns its destination. Immutable: the
// control thread and all packet workers share one. No query allocates.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ip_addr.h"
#include "base/peer_name.h"
#include "router/dataplane/forwarding/address_query.h"

namespace weft::overlay {

class SourceCheck {
 public:
  struct Owner {
    IpAddr address;
    PeerName host;  // the unknown peer: nobody may use the address
    MacAddr mac{};  // zero: the host has not reported it
  };
  struct Route {
    IpNet prefix;  // of length 0: the default route
    std::vector<PeerName> gateways;
  };
  using Station = std::pair<MacAddr, PeerName>;
  struct Config {
    PeerName us{};
    bool closed = false;  // the rules are not in force yet: no IP packet is accepted
    std::vector<Owner> owners{};
    std::map<IpAddr, std::vector<PeerName>> floating{};  // and the hosts that may use each
    std::vector<Station> stations{};                     // the MAC addresses that hosts report
    std::vector<Route> routes{};
    std::vector<IpNet> range{};         // of containers: no route leads there
    std::vector<PeerName> reporting{};  // these may use no address that nobody reports
    bool strict = false;                // of the other hosts, only the exempt ones may
    std::set<PeerName> exempt{};
  };
  explicit SourceCheck(Config config);

  // `proven`: the frame came under the keys of `host`, not merely in its name.
  bool admits(ByteView frame, PeerName host, bool proven) const;
  // The one host that may receive a frame, whose destination MAC address was last seen behind
  // `learnt`. The unknown peer: no host may. Nothing: the frame is flooded.
  std::optional<PeerName> host_for(ByteView frame, std::optional<PeerName> learnt) const;

  // Whether a container or the bridge of this host has it.
  bool is_local(MacAddr mac) const;
  // Whether the address is owned or floating, and `host` may not use it.
  bool is_barred(PeerName host, const IpAddr& address) const;
  // Null: no host reports the address.
  const Owner* owner_of(const IpAddr& address) const;
  const std::vector<Owner>& owners() const { return config_.owners; }

 private:
  using Key6 = std::pair<std::uint64_t, std::uint64_t>;
  template <class Key>
  using Index = std::vector<std::pair<Key, std::uint32_t>>;  // into the owners; sorted

  template <class Key>
  const Owner* find(const Index<Key>& index, const Key& key) const;
  bool admits_claim(const AddressClaim& claim, PeerName host, bool proven) const;
  bool admits_ipv4(ByteView packet, PeerName host, bool proven) const;
  bool admits_ipv6(ByteView packet, PeerName host, bool proven) const;
  bool is_error_from_beyond(ByteView packet, PeerName host) const;
  bool admits_unreported(const IpAddr& source, PeerName host, bool proven) const;
  PeerName holder_among(std::span<const PeerName> hosts, MacAddr mac,
                        std::optional<PeerName> learnt) const;
  std::optional<PeerName> gateway_for(const IpAddr& address, MacAddr mac,
                                      std::optional<PeerName> learnt) const;
  std::optional<PeerName> host_with(MacAddr mac, std::optional<PeerName> learnt) const;
  bool reports(PeerName host) const;
  bool is_shut_out(PeerName host) const;
  bool in_range(const IpAddr& address) const;

  Config config_;  // its lists are sorted, and the most specific route is first
  Index<std::uint32_t> owners4_;
  Index<Key6> owners6_;
  std::vector<MacAddr> local_;  // sorted
};

}  // namespace weft::overlay
