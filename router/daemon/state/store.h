// SPDX-License-Identifier: Apache-2.0
// Persistent state of weaver, in one SQLite file (WAL, synchronous=FULL): peer name, ring,
// allocations, direct targets, exposed addresses, the host's key, and who belongs to the mesh. When
// commit() returns, the changes survive SIGKILL and power loss. A damaged file is put aside, never
// fatal, never silently zeroed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ip.h"
#include "base/result.h"
#include "crypto/host_key.h"
#include "router/daemon/state/machine.h"
#include "router/daemon/state/route_memory.h"
#include "router/health/host_table.h"
#include "router/peer/store_op.h"

namespace weft::daemon {

struct Exposed {
  Cidr address;
  bool skip_nat = false;
  friend bool operator==(const Exposed&, const Exposed&) = default;
};

// Whether containers, and this host itself, are to find names (`weave setup`).
struct NameServerSwitch {
  bool on = false;
  bool for_host = false;
  bool named = false;  // see DnsOptions
  friend bool operator==(const NameServerSwitch&, const NameServerSwitch&) = default;
};

// What `weave setup docker` has prepared.
struct DockerSetup {
  std::optional<Cidr> block;  // whose addresses Docker gives out; none: it is not prepared
  std::string servers;        // that we have added to its "dns", between blanks
  std::string search{};       // likewise, to its "dns-search"
  std::string options{};      // and to its "dns-opts"
  int mtu = 0;  // of the bridge, which must keep it, because Docker's network does; 0: unknown
  friend bool operator==(const DockerSetup&, const DockerSetup&) = default;
};

// An option that a token has brought. It holds until the operator changes the configured value.
struct AdoptedOption {
  std::string value, configured;
  friend bool operator==(const AdoptedOption&, const AdoptedOption&) = default;
};
using AdoptedOptions = std::map<std::string, AdoptedOption>;

struct StoredState {
  std::optional<PeerName> name;
  ipam::StoredAllocator allocator;
  std::vector<std::string> targets;
  std::optional<std::string> given;  // the peer arguments that `targets` first came from
  std::string http_proxy;            // the URL that `weave join` was given; empty: none
  std::vector<Exposed> exposed;
  // It forwards from any network unless --forward-from is set, as Weave and Weft 0.3.0 did.
  bool gateway = false;
  // Modification time of Weave's database beside ours, as last noticed, in nanoseconds since 1970.
  // Another time means that Weave has served this host since.
  std::optional<std::int64_t> weave_seen;
  ipam::OwnedMap given_by_weave;  // meanwhile; from its database, which is not copied into ours
  trust::StoredTrust trust;
  ipam::Nicknames nicknames;  // of other hosts that own addresses
  gossip::PeerAddresses address_book;
  gossip::OtherAddresses other_addresses;
  std::vector<peer::StoreName> names;
  std::vector<peer::StoreConfig> documents;
  NameServerSwitch name_server;
  DockerSetup docker;
  std::set<std::string> attached;  // holders of addresses that `weave attach` has joined
  std::vector<health::StoredHost> hosts;
  RouteMemory routes;
  Bytes own_changes;  // see trust::OwnChanges
  AdoptedOptions adopted;
  StoredMachine machine;
};

class Store {
 public:
  // Opens or creates `path`, and reads all of it. Fails, naming the fix, if the directory cannot be
  // written, the file cannot be read, or another weaver (whose pid it names) holds it. notices()
  // tells of a damaged file that was put aside.
  static Result<std::unique_ptr<Store>, Failure> open(const std::string& path);
  // Reads the stored name without the lock, so that a running weaver is not disturbed.
  static std::optional<PeerName> peek_name(const std::string& path);
  static Bytes peek_ring(const std::string& path);  // likewise; empty: there is none
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;
  ~Store();

  const std::string& path() const;
  const std::vector<LogLine>& notices() const;
  // All or nothing: a partial list would have addresses in use given out again.
  Result<StoredState> load() const;

  // Stores whose state this is. State of another name is put aside first.
  Result<> adopt_name(PeerName name);
  // Makes this a new host that has yet to join: without key, membership and ring, but with its
  // containers' addresses and names, its settings, routes and access rules.
  Result<> renew_identity(PeerName name);
  // All or nothing, durable on return.
  Result<> commit(const std::vector<peer::StoreOp>& ops);
  Result<> set_given(std::string_view peers);
  Result<> set_http_proxy(std::string_view url);
  Result<> set_exposed(const std::vector<Exposed>& exposed);
  Result<> set_gateway();
  Result<> set_adopted(const AdoptedOptions& options);
  Result<> set_revoked(bool revoked);
  Result<> set_machine(const StoredMachine& machine);
  Result<> set_weave_seen(std::int64_t wrote);
  // Addresses that were claimed for the interfaces that had them (living_claims.h).
  std::set<Ipv4Addr> living_claims() const;
  Result<> set_living_claims(const std::set<Ipv4Addr>& addresses);

  Result<> set_name_server(const NameServerSwitch& wanted);
  Result<> set_docker(const DockerSetup& setup);
  Result<> set_attached(const std::set<std::string>& idents);
  Result<> set_hosts(const std::vector<health::StoredHost>& hosts);
  Result<> set_route_memory(const RouteMemory& memory);
  Result<> set_own_changes(ByteView changes);
  Result<> set_signed_with(const crypto::HostKey& admin);

  // The key by which other hosts know this one; nothing before it was first stored.
  Result<std::optional<crypto::HostKeyPair>> host_key() const;
  Result<> set_host_key(const crypto::HostKeyPair& key);

 private:
  class Core;
  explicit Store(std::unique_ptr<Core> core);
  std::unique_ptr<Core> core_;
};

}  // namespace weft::daemon
