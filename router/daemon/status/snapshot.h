// SPDX-License-Identifier: Apache-2.0
// Snapshot of everything an operator can see: the texts of `weave status`, the JSON report and the
// metrics are functions of this value alone.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/address_mapping.h"
#include "base/condition.h"
#include "gossip/address_book.h"
#include "gossip/status.h"
#include "ipam-crdt/status.h"
#include "router/daemon/status/kernel_tables.h"
#include "router/dataplane/fastdp/programs/layout.h"
#include "router/dataplane/status.h"
#include "router/dataplane/swift/worker_counters.h"
#include "router/dns/core/table.h"
#include "router/dns/server.h"
#include "router/health/cut_vertices.h"
#include "router/health/host_table.h"
#include "router/routes/decision.h"

namespace weft::daemon {

struct CaptureStatus {
  // "vethwe-tap (via tap, …)", "vethwe-pcap (via pcap)", or "no overlay bridge"
  std::string interface;
  std::string why_no_tap;  // empty: there is one, or none is wanted
  std::string lost;        // why frames are no longer read; empty: they are
  bool ours = false;       // false: from Weave's report, whose status does not show it
  std::uint64_t packets_received = 0;
  std::uint64_t packets_dropped = 0;     // by the kernel's buffer
  std::uint64_t packets_if_dropped = 0;  // by the interface
  std::string big_tcp{};                 // its families, or why it is off; empty without workers
};

// Datagrams of the overlays that one of our own sockets lost.
struct LostDatagrams {
  std::uint64_t send_buffer = 0;     // it was full
  std::uint64_t send_failed = 0;     // no route, refused by a firewall, …
  std::uint64_t receive_buffer = 0;  // it was full; of sleeve's socket
};

struct KernelStatus {  // of the kernel path
  weft_counters counters{};
  std::size_t flows = 0;  // addresses to which the kernel sends
};

struct RouteTableStatus {  // of --route-table
  std::uint32_t table = 0;
  std::vector<IpNet> prefixes;  // that lead to this host; none before there is a ring
};

struct RoutesStatus {  // of subnet routes and exit hosts
  std::vector<routes::Decision> decisions;
  std::vector<std::string> errors;  // lines of the signed list that are not understood
  bool key_replaced = false;        // a previous admin key has signed it
  std::uint64_t rejected = 0;       // documents and reports
  // By prefix: what keeps the kernel from following the route, and why this gateway does not serve
  // it.
  std::map<IpNet, std::string> obstacles{}, hints{};
  struct ReplacedClient {  // it has the nickname of an absent host that uses an exit host
    PeerName name;
    std::string nickname;
    std::string other_exit{};  // empty: this host is that exit host
  };
  std::vector<ReplacedClient> replaced_clients{};
  bool unguarded = false;                               // see RoutePlan
  std::vector<std::string> bypassing{};                 // containers that do not use the exit host
  std::map<std::string, std::uint64_t> filter_drops{};  // of the forwarding filter, by reason
  std::map<IpNet, std::string> blocked_docker_subnets{};  // with recent drops, and their bridges
};

struct AccessRulesStatus {
  struct Host {
    PeerName name;
    std::string nickname;
    bool reports = false;  // its containers
    std::string problem;   // why the rules are not in force there; empty: they are
  };
  struct Conflict {
    IpAddr address;
    PeerName owner;  // unknown: the address is floating, or nobody's
    std::vector<PeerName> losers;
    bool floating = false;
  };
  std::optional<std::size_t> count;  // none: this host knows of no rules
  bool missing = false;              // other hosts have some all the same
  bool audit = false;
  bool closed = false;             // to other hosts' packets, until the kernel has the rules
  bool key_replaced = false;       // a previous admin key has signed them
  bool names_predecessor = false;  // they bind this host's nickname to a host that is gone
  std::vector<Host> hosts;         // those that are online
  std::vector<Conflict> conflicts;
  std::map<PeerName, MacAddr> mac_conflicts;  // who else reports a MAC address of this host
  std::vector<PeerName> shut_out;             // they report no containers, and are not exempt
  std::vector<std::string> unmatched_names;   // that no container has now
  std::size_t dropped_reports = 0;            // hosts whose newest report found no room here
  bool too_large_for_older = false;           // a neighbor that cannot fetch reports gets only some
  std::size_t report_bytes_max = 0, older_report_bytes_max = 0;  // the limits behind these two
};

struct DnsStatus {
  std::string domain;
  std::string server;   // "10.32.0.1:53"; empty: names travel, and nobody is answered here
  bool serves = false;  // a server is wanted here
  std::vector<std::string> upstream;
  std::uint32_t ttl = 0;
  std::vector<dns::Entry> entries;  // none in a brief snapshot
  std::size_t living = 0;           // entries that are not tombstones
  std::uint64_t ignored = 0;        // others' entries beyond our limits
  dns::Counters queries;
  bool full = false;  // the table of names is at a limit
  Conditions conditions{};
  std::map<PeerName, std::string> other_domains{};  // one such name of each host that has any
};

struct DockerStatus {
  std::string api;            // path of its socket
  std::optional<Cidr> block;  // whose addresses it gives out; none: Docker has not told it yet
  bool follows = false;       // its containers get their names
  Conditions conditions{};
};

struct Snapshot {
  std::string version;
  bool ready = true;
  TimePoint now;
  Duration uptime = Duration::max();
  WallOffset wall;
  gossip::MeshStatus mesh;
  gossip::PeerAddresses last_addresses;  // also of hosts that are offline
  std::map<gossip::LinkId, dataplane::LinkOverlayStatus> overlays;
  // Of gossip: destination → via; ourselves → 0. path_facts() has the relays that frames take.
  std::map<PeerName, PeerName> unicast_routes;
  std::map<PeerName, std::vector<PeerName>> broadcast_routes;  // source → via
  std::vector<dataplane::RelayedPeer> relayed;
  swift::PathCounters direct_paths;
  std::vector<dataplane::MacStatus> macs;
  bool mac_table_full = false;
  bool pod_announcements_full = false;
  dataplane::Counters counters;
  CaptureStatus capture;
  LostDatagrams lost;
  std::vector<swift::WorkerCounters> threads;   // of the packet workers; none with libpcap
  std::size_t workers = 0;                      // thread i belongs to worker i % workers
  std::uint64_t orders_dropped = 0;             // to the workers, whose queue was full
  swift::TapCounters control_tap;               // the control thread's own writes
  std::optional<KernelStatus> kernel;           // none: there is no kernel path
  std::string no_kernel_path;                   // why not, though some links could use it
  std::optional<ipam::AllocatorStatus> ipam;    // none: IPAM is off
  std::optional<RouteTableStatus> route_table;  // none: there is no such option
  std::optional<DnsStatus> dns;                 // none: names are off, or nobody uses them
  std::optional<DockerStatus> docker;           // none: `weave setup docker` was not run
  RoutesStatus routes;
  AccessRulesStatus access_rules;
  int bridge_mtu = 0;
  KernelTables kernel_tables;
  // Other owners' filters that drop forwarded packets, and that hold a pair of our accepts.
  std::vector<std::string> forwarding_accepted_in;
  std::vector<std::string> forwarding_problems;  // filters where we could not add them
  bool forwarding_off = false;                   // the bridge is exposed, and the host is no router
  AddressMapping mapping;                        // of the numbers of `ipam`
  std::string state_problem;                     // why the state is not stored; empty: it is
  bool awaits_membership = false;   // it encrypts without a password, and is no member yet
  bool awaits_invitation = false;   // see Options
  bool on_node = false;             // likewise
  std::string machine_uuid;         // likewise
  std::vector<health::Host> hosts;  // of the whole mesh, ordered by name
  std::vector<health::CutVertex> cut_vertices;
  Conditions conditions;  // of this host
};

}  // namespace weft::daemon
