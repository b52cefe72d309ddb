// SPDX-License-Identifier: Apache-2.0
// What `weave setup docker` changes in Docker's configuration (daemon.json), and how that is taken
// back. Pure: texts in, texts out.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/ip.h"
#include "base/resolv_conf.h"
#include "base/result.h"
#include "router/config/json_text.h"

namespace weft::cli {

// Docker's own containers, those of its default network, on our bridge.
struct DefaultBridge {
  std::string name;
  Cidr block;
  int mtu = 0;
};

struct DockerDns {  // in "dns", "dns-search" and "dns-opts"
  std::vector<std::string> servers, search, options;
};

// A failure of add_dns() or add_bridge() is a clause that includes the fix. `arguments` are
// those of a running dockerd, which does not start with the same setting in both places.
// Puts the first of `servers`, weaver, in front of "dns". The others are a fallback for a list that
// is empty. Docker does not pass on short names if ndots is set, so then `domain` is appended to
// "dns-search". Otherwise the host's options are copied into an empty "dns-opts", so that an ndots
// which the host gets later does not reach containers. `added` is what an earlier call has added,
// which is replaced; it becomes what this one has.
struct DnsRequest {
  std::vector<std::string> servers;
  std::string domain;  // without a final dot; empty: Docker passes on all names
  SearchRules host;
};
Result<void, Failure> add_dns(config::JsonText& config, const DnsRequest& request, DockerDns& added,
                              const std::vector<std::string>& arguments);
Result<void, Failure> add_bridge(config::JsonText& config, const DefaultBridge& bridge,
                                 const std::vector<std::string>& arguments);

// Takes these out of Docker's DNS settings, and the bridge if it is of that name. "mtu" goes with
// it if it is ours.
void take_out(config::JsonText& config, const DockerDns& added, const std::string& bridge = "",
              int mtu = 0);
bool has_bridge(const nlohmann::json& config, const std::string& bridge);
// The addresses that Docker gives out on it; empty: it is not named, or gives out all.
std::string fixed_block(const nlohmann::json& config, const std::string& bridge);

// Docker's network on our bridge, as its API of that version takes it.
struct DockerNetwork {
  std::string bridge, subnet, block, gateway;
  int mtu = 0;
  std::string subnet6{}, block6{}, gateway6{};  // empty: it has no IPv6
};
// Whether that Docker does, unless a network has the gateway mode "nat-unprotected".
bool drops_routed_packets(std::string_view api_version);
nlohmann::json network_request(const DockerNetwork& network, std::string_view api_version);

// A drop-in of docker.service: dockerd does not start without the bridge that its file names, and
// weaver may come later.
std::string bridge_unit(const DefaultBridge& bridge, Cidr address);

}  // namespace weft::cli
