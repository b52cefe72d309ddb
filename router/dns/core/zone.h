// SPDX-License-Identifier: Apache-2.0
// The zone of the mesh's names: decides how a query is answered, or that it is none of ours.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/address_mapping.h"
#include "base/rng.h"
#include "router/dns/core/directory.h"
#include "router/dns/core/host_names.h"
#include "router/dns/core/message.h"
#include "router/dns/core/owned_names.h"

namespace weft::dns {

struct ZoneConfig {
  std::string domain = "weave.local.";  // in lower case
  std::uint32_t ttl = 1;                // seconds
  std::optional<Cidr> range;            // whose addresses have names from us, or none
  AddressMapping mapping{};
  const OwnedNames* owned = nullptr;          // outlives the zone; null: any host may give any name
  std::function<const HostNames&()> hosts{};  // empty: there are none
  std::function<bool()> is_named{};           // whether this host resolves hosts' short names
  PeerName self{};
  std::function<bool(const std::string&)> had_recently{};  // a full name
};

// How a query has come, which limits the size of its answer.
enum class Transport : std::uint8_t {
  udp,
  local_udp,  // from a known network, so that a forged source cannot direct a large answer outside
  tcp,
};

// Who asks. Only a container on the mesh finds mesh names where it found others before.
enum class Client : std::uint8_t {
  mesh,       // full and short names; names with dots unless other servers know them
  host,       // full names; short ones unless other servers know them
  container,  // on another network of this host, or on a routed one: full names
  // The same with the mesh's domain in its search list, which makes short names of full ones: none.
  searching_container,
  stranger,  // full names, and no other server is asked for it
};

// What the other servers have said instead of an answer.
enum class Unanswered : std::uint8_t { no_such_name, no_server, failure };

class Zone {
 public:
  // `names` and `rng` outlive this.
  Zone(ZoneConfig config, const Directory& names, Rng& rng)
      : config_(std::move(config)), names_(names), rng_(rng) {}

  const ZoneConfig& config() const { return config_; }

  // Nothing: the query is for other servers.
  std::optional<Records> answer(const Question& question, Client client = Client::mesh) const;
  // For a query that was for other servers. Nothing: the client gets what they have said.
  std::optional<Records> fallback(const Question& question, Client client, Unanswered why) const;

  enum class Verdict : std::uint8_t {
    answered,   // the answer was appended
    dropped,    // none is due
    elsewhere,  // other servers are to be asked
  };
  // The same from message to message.
  Verdict respond(ByteView message, Transport transport, Bytes& out,
                  Client client = Client::mesh) const;
  std::optional<Bytes> respond_instead(ByteView message, Transport transport, Client client,
                                       Unanswered why) const;
  // Whether the query is probably for a container that is gone. Cluster software blocks on such
  // lookups just when it has to fail over. A resolver may have appended a search domain, but only
  // while the upstream servers are silent is it safe to assume that.
  bool asks_for_former_name(ByteView message, Client client, bool is_upstream_silent) const;
  // Whether queries of this container must not leave the mesh.
  bool is_internal(const IpAddr& client) const { return names_.is_internal(client); }

 private:
  // Nothing: there is no such name.
  std::optional<Records> look_up(const std::string& name, std::uint16_t type,
                                 std::string zone) const;
  // Nothing: the name is left to the table.
  std::optional<Records> look_up_host(const std::string& name, std::uint16_t type,
                                      Client client) const;
  const HostNames& hosts() const;
  const HostNames::Name* host_in(const std::string& name, std::string_view zone) const;
  Records records_of(std::vector<IpAddr> addresses, std::uint16_t type, std::string zone) const;
  std::string name_of(const IpAddr& address) const;  // empty: it has none
  std::optional<Records> reverse(const Question& question) const;
  Records nothing(Rcode rcode, std::string zone) const;
  bool is_allowed(const std::string& name, const IpAddr& address) const;
  std::vector<IpAddr> shuffled(std::vector<IpAddr> addresses, Family family) const;

  ZoneConfig config_;
  const Directory& names_;
  Rng& rng_;
};

}  // namespace weft::dns
