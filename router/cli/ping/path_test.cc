// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/path_test.h"

#include "base/private_address.h"
#include "router/cli/ping/name_step.h"
#include "router/cli/ping/name_verdict.h"
#include "router/cli/ping/path_prober.h"

namespace weft::cli {
namespace {

using trace::Place;
using trace::ProbeKind;

constexpr int kBackendTriesPerFlow = 8;
constexpr std::size_t kSmallPaddedSyn = 576;  // fits every path

// A step returns false after it has set the result.
class Steps {
 public:
  Steps(const PathTest& test, linux_net::Netlink nl)
      : test_(test), path_(test, std::move(nl), result_) {}

  Result<std::optional<FailedStep>, Failure> run() {
    const ResolvedTarget targets = resolve_target(test_, path_, result_);
    for (const IpAddr& target : targets.addresses) {
      if (test_address(target)) continue;
      if (path_.is_in_mesh(target)) {
        path_.blame_missing_network();
        path_.blame_other_interface(target);
      }
      if (result_.failed) result_.failed->loss.finding.problem += targets.note;
      break;
    }
    if (result_.error) return *result_.error;
    return result_.failed;
  }

 private:
  bool test_address(const IpAddr& target) {
    result_.step = "route";
    const auto way = path_.route_to(target);
    if (!way) return false;
    path_.pass("from " + way->hop.source->text() + " on " + way->link.name +
               (way->hop.address == target ? "" : " via " + way->hop.address.text()));
    result_.step = "neighbor";
    const auto neighbor = path_.resolve_next_hop(*way);
    if (!neighbor) return false;
    neighbor->empty() ? path_.skip("it is not needed on " + way->link.name) : path_.pass(*neighbor);
    return reach(*way) && size(*way);
  }

  bool reach(const Way& way) {
    result_.step = "reach";
    const bool is_tcp = test_.target.port != 0;
    Flows flows;
    for (int i = 0; i < test_.count; ++i) {
      if (!path_.open(path_.spec_for(way, is_tcp ? ProbeKind::syn : ProbeKind::echo), flows))
        return false;
    }
    const std::string count = std::to_string(test_.count);
    if (!path_.succeed(way, flows)) return false;
    if (auto paused = blame_paused(test_, *way.hop.source, way.target))
      return path_.fail(paused->place, std::move(paused->problem), paused->host);
    if (path_.retries() != 0 && is_tcp) {
      if (auto loss =
              find_dropped_backend(test_.mesh, test_.source, path_.spec_for(way, ProbeKind::syn),
                                   kBackendTriesPerFlow * test_.count)) {
        result_.failed = {result_.step, std::move(*loss)};
        return false;
      }
    }
    segment_max_ = flows.front().segment_max();
    return path_.pass(
        count + " of " + count + (is_tcp ? " TCP connections" : " pings") + " are answered" +
        (path_.retries() == 0 ? ""
                              : "; late or lost requests: " + std::to_string(path_.retries())));
  }

  bool size(const Way& way) {
    result_.step = "size";
    if (way.hop.local) return path_.skip("it is not needed on " + way.link.name);
    Flows small, flows;
    if (!path_.open(path_.spec_for(way, ProbeKind::echo), small)) return false;
    if (test_.target.port != 0) path_.send(small, 2);
    const auto add = [&](ProbeKind kind) {
      trace::FlowSpec spec = path_.spec_for(way, kind);
      spec.full_size = true;
      // A router that clamps the MSS makes a smaller path work for TCP.
      if (kind == ProbeKind::syn && !path_.is_in_mesh(way.target) &&
          !is_private_address(way.target))
        spec.size_max = segment_max_;
      return path_.open(std::move(spec), flows);
    };
    const bool pings = test_.target.port == 0 || small.front().works();
    // A padded SYN passes policies, and follows a Service. Outside, some firewalls drop it.
    const bool pads = test_.target.port != 0 && (path_.is_in_mesh(way.target) || !pings);
    if ((pings && !add(ProbeKind::echo)) || (pads && !add(ProbeKind::syn))) return false;
    const bool passes = path_.succeed(way, flows);
    const std::string mtu = std::to_string(flows.front().size());
    if (passes) return path_.pass(mtu + " bytes");
    if (result_.error) return false;
    const bool is_syn = result_.failed->loss.probe.kind == ProbeKind::syn;
    if (is_syn && result_.failed->loss.finding.place == Place::outside) {
      if (!is_answered(way, kSmallPaddedSyn)) {
        return !result_.error &&
               path_.skip(
                   "the target answers neither pings nor padded SYNs; warning: large "
                   "packets may be lost");
      }
    } else if (passes_over_tcp(way)) {
      return true;
    } else if (is_syn && !is_answered(way, 0) && test_.mesh.time_left() > Duration::zero()) {
      return !result_.error &&
             path_.skip("new connections now fail, probably at a rate limit; use -c 1");
    }
    result_.failed->loss.finding.problem.insert(
        0, "small packets pass, but with an MTU of " + mtu + ", ");
    return false;
  }

  // Some servers outside the mesh ignore large pings.
  bool passes_over_tcp(const Way& way) {
    if (test_.target.port == 0 || result_.failed->loss.finding.place != Place::outside)
      return false;
    trace::FlowSpec spec = path_.spec_for(way, ProbeKind::syn);
    spec.full_size = true;
    Flows flows;
    if (!path_.open(std::move(spec), flows)) return false;
    path_.send(flows);
    if (!flows.front().works()) return false;
    result_.failed.reset();
    return path_.pass(std::to_string(flows.front().size()) +
                      " bytes over TCP; large pings are lost");
  }

  // For a SYN that is padded to this size; 0: not at all.
  bool is_answered(const Way& way, std::size_t size) {
    trace::FlowSpec spec = path_.spec_for(way, ProbeKind::syn);
    spec.full_size = size != 0;
    spec.size_max = size;
    Flows flows;
    if (!path_.open(std::move(spec), flows)) return false;
    path_.send(flows);
    return flows.front().works();
  }

  const PathTest& test_;
  PathResult result_;
  PathProber path_;
  std::size_t segment_max_ = 0;  // see TestFlow
};

}  // namespace

Result<std::optional<FailedStep>, Failure> test_path(const PathTest& test) {
  auto nl = linux_net::Netlink::open(test.source.ns);
  if (!nl) return Failure::of(nl.error(), test.source.path, "run this command as root");
  return Steps(test, std::move(*nl)).run();
}

}  // namespace weft::cli
