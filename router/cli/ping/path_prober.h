// SPDX-License-Identifier: Apache-2.0
// What the steps of a path test share: it sends from inside the source, traces a request that has
// failed, and holds the result. A function returns false or nothing after it has set that.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "router/cli/ping/path_test.h"
#include "router/host/linux/link.h"
#include "router/host/linux/next_hop.h"

namespace weft::cli {

using Flows = std::vector<trace::TestFlow>;

struct Way {
  IpAddr target;
  linux_net::NextHop hop;
  linux_net::Link link;
};

struct PathResult {
  std::string step;  // that is running
  std::optional<FailedStep> failed;
  std::optional<Failure> error;
};

class PathProber {
 public:
  static constexpr int kSendsMax = 8;  // of each flow

  // `nl` is a socket in the source's namespace.
  PathProber(const PathTest& test, linux_net::Netlink nl, PathResult& result);

  bool pass(const std::string& text) const;
  bool fail(trace::Place place, std::string problem, const std::string& host = "");
  bool skip(const std::string& why);
  // If the source is not on Weft's network, the place where its packets end is only a consequence.
  void blame_missing_network();
  // Likewise if it is, but sends to this address of the mesh through another network.
  void blame_other_interface(const IpAddr& target);

  bool is_in_mesh(const IpAddr& address);
  bool has(Family family) const;  // an address in the source
  linux_net::Netlink& netlink() { return nl_; }
  std::optional<Way> route_to(const IpAddr& target);
  // Returns the step's text, which is empty if the interface has no neighbors.
  std::optional<std::string> resolve_next_hop(const Way& way);

  trace::FlowSpec spec_for(const Way& way, trace::ProbeKind kind);
  bool open(trace::FlowSpec spec, Flows& into);
  void send(Flows& flows, int times = kSendsMax);
  int retries() const { return retries_; }  // of the last call of send()
  // If the host waits for a Service's backend or a gateway, asks why that one does not answer.
  bool succeed(const Way& way, Flows& flows);
  // Without traces, a lost request sets no result.
  void set_tracing(bool is_on) { traces_ = is_on; }

 private:
  std::string holder(MacAddr mac);
  bool work(Flows& flows, int times = kSendsMax);

  const PathTest& test_;
  linux_net::Netlink nl_;
  PathResult& result_;
  std::vector<IpAddr> addresses_;  // of the source
  crypto::SodiumRng rng_;
  int retries_ = 0;
  bool traces_ = true;
};

}  // namespace weft::cli
