// SPDX-License-Identifier: Apache-2.0
// weaver's command line: Weave's flags, names and defaults, checked before anything is touched.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/address_mapping.h"
#include "base/early_exit.h"
#include "base/http/proxy.h"
#include "base/ip_addr.h"
#include "base/log.h"
#include "base/peer_name.h"
#include "base/result.h"
#include "crypto/packet_aead.h"
#include "crypto/secret.h"
#include "ipam-crdt/config.h"
#include "router/client/release_queue.h"
#include "router/daemon/options/dns_options.h"
#include "router/routes/route_list.h"

namespace weft::daemon {

struct IpamOptions {
  Cidr range;
  Cidr default_subnet;
  ipam::InitMode init{};
  AddressMapping mapping{};
};

enum class CaptureKind { automatic, tap, pcap };

// Who may change things through the control API.
enum class ApiAccess { local, root };

struct Options {
  std::string host;  // local address for TCP and UDP; empty: all
  std::uint16_t port = 6783;
  std::uint16_t extra_port = 0;  // also accepts TCP; 0: none
  std::optional<HttpProxy> http_proxy;
  bool http_proxy_given = false;  // if not, the one that `weave join` stored is used
  std::optional<PeerName> name;
  std::string nickname;
  std::vector<crypto::Password> passwords;     // newest first; empty: no encryption
  std::size_t newest_password_forms = 0;       // how many of them are forms of the newest
  std::vector<std::string> secret_files;       // that hold them
  std::string join_file;                       // has a token; empty: none
  std::map<std::string, std::string> adopted;  // from a token, in place of the configured ones
  std::string joined_marker;                   // its path; empty: there is no configuration file
  std::size_t conn_limit = 200;
  bool conn_limit_given = false;
  bool discovery = true;
  int mtu = 0;                               // of the bridge; 0: from the underlay
  std::string http_addr = "127.0.0.1:6784";  // for the tools; empty: none
  bool http_addr_given = false;              // if not, weaver does without a taken one
  ApiAccess api_access = ApiAccess::local;
  bool api_access_given = false;  // if not, the status advises it
  std::string status_addr, metrics_addr;
  std::optional<IpamOptions> ipam;
  DnsOptions dns;
  std::string docker_api = "/var/run/docker.sock";  // read only after `weave setup docker`
  std::vector<IpNet> trusted_subnets;
  std::string cni_state_dir{releases::kDefaultDirectory};
  std::string db_prefix = "/weavedb/weave";
  std::string bridge = "weave";
  std::string config_file;    // empty: none
  std::string user;           // empty: the default user, if the change is possible
  std::string root_obstacle;  // why it was not; found at startup
  bool resume = false;
  LogLevel log_level = LogLevel::info;
  bool packet_debug = false;
  int capture_buffer_mb = 8;  // of libpcap's ring, or of all workers' queues to the control thread
  CaptureKind capture = CaptureKind::automatic;
  int workers = 0;  // 0: by the number of cores
  // The set; its order has no meaning.
  std::vector<std::string> overlays{"fastdp", "swift", "sleeve", "tcp"};
  bool overlays_given = false;  // if not, hosts do without a kernel path that they cannot have
  bool no_fastdp = false;
  bool no_big_tcp = false;
  bool self_test = true;
  bool awaits_invitation = false;  // started by `weave join`, which has not passed it on yet
  std::chrono::seconds rekey_interval{120};
  std::vector<crypto::Cipher> ciphers;  // of swift; empty: all that this machine has
  bool print_peer_name = false;
  bool check_config = false;
  bool no_masq_local = false;
  // Sources that may enter the mesh by other interfaces. Not set: see HostNetwork::forward_from().
  std::optional<std::vector<IpNet>> forward_from;
  bool forward_from_given = false;        // also with an empty value, which leaves it unset
  std::vector<IpNet> service_ranges;      // of Kubernetes' ClusterIPs
  std::vector<IpNet> no_masquerade;       // destinations
  bool accept_routes = true;              // false: this host installs no subnet route
  std::vector<routes::RouteLine> routes;  // beside the signed ones
  std::uint32_t route_table = 0;          // for a BGP daemon; 0: none
  bool expect_npc = false;                // weave-npc enforces NetworkPolicy beside us
  std::vector<std::string> peers;
  std::string confirmed_machine;  // --confirm-move, in lowercase
  std::string machine_uuid;       // see Environment
  bool on_node = false;           // likewise

  // Options as given, without secrets, for the first log line: "port=6783 ipalloc-range=…".
  std::string summary;
  std::vector<std::string> warnings;  // legacy flags and questionable choices
};

struct Environment {
  std::string host_name;
  std::optional<std::string> weave_password;      // WEAVE_PASSWORD
  std::optional<std::string> weave_password_old;  // WEAVE_PASSWORD_OLD: accepted, too
  std::string machine_uuid{};                     // in lowercase; empty: it cannot be read
  bool on_node = false;                           // this is a pod of Kubernetes
};

// Whether the text is a peer to connect to. The error names it.
Result<void, Failure> check_peer(const std::string& peer);

// A sentence for each file with a password that every user of this host can read now.
std::vector<std::string> open_secrets(const Options& options);

inline AddressMapping mapping_of(const Options& options) {
  return options.ipam ? options.ipam->mapping : AddressMapping();
}

// The text of --help.
std::string usage();

// Returns valid options, or a text and code to exit with.
Result<Options, EarlyExit> parse_options(const std::vector<std::string>& arguments,
                                         const Environment& environment);

// The path of the local API socket, beside the state file.
std::string local_socket_path(const std::string& db_prefix);
// The same for weave-npc's socket.
std::string policy_socket_path(const std::string& db_prefix);

}  // namespace weft::daemon
