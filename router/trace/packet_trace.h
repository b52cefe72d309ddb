// SPDX-License-Identifier: Apache-2.0
// Watches one probe's packets in the calling thread's network namespace, for as long as it lives.
// It needs CAP_NET_ADMIN and CAP_NET_RAW. All calls may block for tens of milliseconds.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "router/host/linux/nft.h"
#include "router/host/linux/nft_trace.h"
#include "router/trace/core/summary.h"
#include "router/trace/frame_socket.h"

namespace weft::trace {

class PacketTrace {
 public:
  // Without nftables it still sees on which devices the packets enter and leave.
  static Result<std::unique_ptr<PacketTrace>> open(const Probe& probe, const std::string& bridge);
  PacketTrace(const PacketTrace&) = delete;
  PacketTrace& operator=(const PacketTrace&) = delete;
  ~PacketTrace();

  // Forgets all that it has seen.
  void restart();
  const Sightings& sightings();
  Result<Surroundings> surroundings();

  using Clients = std::function<std::set<Endpoint>(const Sightings&, const Surroundings&)>;
  Result<Summary> summary(const Clients& clients);

 private:
  PacketTrace(const Probe& probe, std::string bridge, linux_net::Netlink nl, FrameSocket frames);
  void add_tables();
  bool add_table(linux_net::NftFamily family, std::vector<std::string> devices = {});
  bool has_tables();
  void add_hooks(const std::vector<linux_net::NftTraceEvent>& events);
  Rule rule_of(const linux_net::NftTraceEvent& event);

  Probe probe_;
  std::string bridge_, table_;
  linux_net::Netlink nl_;
  FrameSocket frames_;
  Result<linux_net::Nft> nft_ = linux_net::Nft::open();
  Result<linux_net::NftTraceListener> listener_ = linux_net::NftTraceListener::open();
  std::vector<linux_net::NftFamily> families_;  // that have a table of ours
  bool sees_hooks_ = false;
  Sightings seen_;
  std::vector<Rule> known_rules_;
};

}  // namespace weft::trace
