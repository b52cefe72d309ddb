// SPDX-License-Identifier: Apache-2.0
// The network configuration that a runtime passes on stdin, parsed and checked once.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/address_mapping.h"
#include "base/mac.h"
#include "plugin/cni/core/environment.h"
#include "plugin/cni/core/result.h"

namespace weft::cni {

// A frame's length has 16 bits.
inline constexpr int kMtuMax = 65535;

struct ConfRoute {
  IpNet dst;
  std::optional<IpAddr> gw;  // of the same family
  friend bool operator==(const ConfRoute&, const ConfRoute&) = default;
};

struct IpamConf {
  std::string type;  // empty: built in
  // Numbers: they hold for both families (base/address_mapping.h).
  std::optional<Cidr> subnet;
  std::optional<Ipv4Addr> gateway;
  std::vector<ConfRoute> routes;

  // Whether another plugin allocates the addresses.
  bool delegated() const { return !type.empty() && role_of(type) != Role::ipam; }
};

// A requested address; without a length it belongs to the default subnet.
struct WantedIp {
  IpAddr addr;
  std::optional<IpNet> cidr;
};

// {container id, interface name}
using Attachment = std::pair<std::string, std::string>;

struct NetConf {
  SpecVersion version = kUnstatedVersion;
  std::string name;
  std::string bridge = "weave";
  int mtu = 0;  // 0: the bridge's
  bool hairpin = true;
  bool default_route = true;  // false: never set it, and need no gateway
  bool internal = false;      // of podman: DNS queries do not leave the mesh either
  // The container may only send with its own MAC and IP addresses.
  bool anti_spoofing = true;
  // The interface's name if CNI_IFNAME belongs to a plugin before us in the chain.
  std::string second_ifname = "ethwe";
  std::string http_addr;  // weaveHttpAddr; empty: the environment's or the default
  // weave-npc's socket, where ADD requests a pod's policies before its first packet; empty: nobody
  // enforces any.
  std::string policy_socket;
  Dns dns;
  std::vector<std::string> aliases;  // runtimeConfig.aliases: more names of the container
  IpamConf ipam;
  std::vector<WantedIp> ips;   // runtimeConfig.ips, args.cni.ips, CNI_ARGS IP
  std::optional<MacAddr> mac;  // runtimeConfig.mac, args.cni.mac, CNI_ARGS MAC
  std::optional<CniResult> prev_result;
  // GC: cni.dev/valid-attachments. None: not given.
  std::optional<std::set<Attachment>> valid_attachments;
};

struct ParsedConf {
  NetConf conf;
  // A fault in a configuration that could be decoded. DEL continues all the same: it must clean up
  // even if the configuration was edited since the ADD.
  std::optional<Fault> fault;
};

// Returns faults of code undecodable and incompatible_version, and keeps those of bad_config in
// ParsedConf::fault. `env` has the requests in CNI_ARGS.
Result<ParsedConf, Fault> parse_config(std::string_view text, const Environment& env);

// An address that an interface can have.
std::optional<MacAddr> parse_unicast_mac(std::string_view text);

// The version for an answer without a parsed configuration: the one it names, if we know it.
SpecVersion answer_version(std::string_view config_text);
// The whole reply to VERSION. For unreadable input it uses the newest version.
Json version_reply(std::string_view config_text);

}  // namespace weft::cni
