// SPDX-License-Identifier: Apache-2.0
// The DNS names of the mesh's hosts. They are computed from the list of hosts, so nobody can
// register one.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/peer_name.h"

namespace weft::dns {

// Below the mesh's domain. The second zone mirrors the first, as the search domain of named hosts.
inline constexpr std::string_view kHostsZone = "hosts.";
inline constexpr std::string_view kShortZone = "short.";

// The first label of a nickname, in lowercase. Empty if that is not a valid host name.
std::string host_label(std::string_view nickname);

struct NamedHost {
  PeerName peer;
  std::string nickname;
  std::vector<IpAddr> addresses{};  // within the mesh's range
  bool ephemeral = false;
  bool online = true;
};

class HostNames {
 public:
  struct Name {
    std::vector<PeerName> holders;  // Several hosts can have an equal claim.
    std::vector<IpAddr> addresses;  // Empty: the name does not resolve.
    // Some host with this label has an address, so the name hides entries of the table.
    bool is_in_use = false;
    bool is_online = false;
  };
  using Names = std::map<std::string, Name, std::less<>>;

  HostNames() = default;
  explicit HostNames(const std::vector<NamedHost>& hosts);

  // Null: no host has this label.
  const Name* find(std::string_view label) const;
  const std::string* label_of(const IpAddr& address) const;
  const Names& all() const { return names_; }
  bool has_addresses() const { return !labels_.empty(); }

 private:
  Names names_;
  std::map<IpAddr, std::string> labels_;
};

}  // namespace weft::dns
