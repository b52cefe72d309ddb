// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/path_prober.h"

#include <algorithm>
#include <cerrno>
#include <thread>

#include "router/host/linux/addr.h"
#include "router/host/linux/pod_link.h"

namespace weft::cli {
namespace {

using trace::Place;
using trace::ProbeKind;

constexpr Duration kReplyWait = std::chrono::milliseconds(300);
constexpr Duration kDuplicateWait = std::chrono::milliseconds(200);

}  // namespace

PathProber::PathProber(const PathTest& test, linux_net::Netlink nl, PathResult& result)
    : test_(test), nl_(std::move(nl)), result_(result) {
  if (const auto own = linux_net::list_addrs(nl_)) {
    for (const linux_net::IfAddr& one : *own) {
      if (!one.address.addr().loopback()) addresses_.push_back(one.address.addr());
    }
  }
}

bool PathProber::pass(const std::string& text) const {
  test_.on_step(result_.step, StepState::ok, text);
  return true;
}

bool PathProber::fail(Place place, std::string problem, const std::string& host) {
  result_.failed = {result_.step,
                    {{place, host.empty() ? test_.mesh.self().label : host, std::move(problem)}}};
  return false;
}

bool PathProber::skip(const std::string& why) {
  result_.failed.reset();
  test_.on_step(result_.step, StepState::skipped, "not tested, because " + why);
  return true;
}

bool PathProber::is_in_mesh(const IpAddr& address) {
  return !test_.mesh.host_with(address).name.empty();
}

bool PathProber::has(Family family) const {
  return std::ranges::count(addresses_, family, &IpAddr::family) != 0;
}

void PathProber::blame_missing_network() {
  const auto plugged = linux_net::pod_interfaces(test_.source.path, test_.mesh.bridge());
  if (!result_.failed || test_.source.is_host || !plugged || !plugged->empty()) return;
  if (std::ranges::any_of(addresses_, [this](const IpAddr& own) { return is_in_mesh(own); }))
    return;
  fail(Place::source,
       std::string("the container is not on Weft's network") +
           (addresses_.empty() ? ", or on any other; if it shares the network of a container that "
                                 "has restarted, restart it too; otherwise,"
                               : ";") +
           " start it with --network weave, or run weave attach (" +
           result_.failed->loss.finding.problem + ")");
}

void PathProber::blame_other_interface(const IpAddr& target) {
  const auto plugged = linux_net::pod_interfaces(test_.source.path, test_.mesh.bridge());
  const auto hop = linux_net::find_next_hop(nl_, {.to = target});
  const auto link = hop ? linux_net::find_link(nl_, hop->link) : hop.error();
  if (!result_.failed || test_.source.is_host || !plugged || plugged->empty() || !link ||
      hop->local || std::ranges::count(*plugged, link->name, &linux_net::PodInterface::name) != 0)
    return;
  fail(Place::source, "the container routes " + target.text() + " by " + link->name +
                          ", and not by its interface on Weft's network; see ip route there (" +
                          result_.failed->loss.finding.problem + ")");
}

std::optional<Way> PathProber::route_to(const IpAddr& target) {
  const auto hop = linux_net::find_next_hop(nl_, {.to = target});
  const auto link = hop ? linux_net::find_link(nl_, hop->link) : hop.error();
  if (link && hop->source) return Way{target, *hop, *link};
  const char* why = link || !has(target.family())
                        ? ""
                        : ", and no default route, as on Docker's internal networks";
  fail(Place::source, std::string("the container has no ") + (link ? "address for its " : "") +
                          "route to " + target.text() + why +
                          "; see ip link, ip address and ip route there");
  return std::nullopt;
}

std::optional<std::string> PathProber::resolve_next_hop(const Way& way) {
  if (way.hop.local || way.link.mac.value == 0) return "";
  const std::string hop = way.hop.address.text();
  Flows flows;
  if (!open(spec_for({way.hop.address, way.hop, way.link}, ProbeKind::neighbor), flows) ||
      !work(flows)) {
    if (result_.failed && result_.failed->loss.finding.absent && way.hop.address != way.target) {
      fail(Place::source,
           "the container's gateway " + hop + " does not exist; check its routes, or recreate it");
    }
    return std::nullopt;
  }
  std::this_thread::sleep_for(kDuplicateWait);
  flows.front().read();
  const std::set<MacAddr>& macs = flows.front().macs();
  const std::string mac = macs.begin()->text();
  const auto cached = linux_net::cached_neighbor(nl_, way.link.index, way.hop.address);
  if (macs.size() > 1) {
    fail(Place::target,
         hop + " is in use twice: " + holder(*macs.begin()) + " and " + holder(*macs.rbegin()) +
             " answer",
         test_.mesh.host_with(way.hop.address).label);
  } else if (cached && !macs.contains(*cached)) {
    fail(Place::source, "the container has " + cached->text() + " for " + hop + ", but " + mac +
                            " answers; delete that entry with ip neigh there");
  } else {
    return hop + " is at " + mac;
  }
  return std::nullopt;
}

std::string PathProber::holder(MacAddr mac) {
  const TracedHost host = test_.mesh.host_with(mac);
  if (host.name == mac.text()) return "the bridge of " + host.label;
  return mac.text() + (host.label.empty() ? "" : " on " + host.label);
}

trace::FlowSpec PathProber::spec_for(const Way& way, ProbeKind kind) {
  return {.probe = {kind, static_cast<std::uint32_t>(rng_.next()), way.target},
          .source = *way.hop.source,
          .device = way.link.index.value,
          .mac = way.link.mac,
          .port = test_.target.port};
}

bool PathProber::open(trace::FlowSpec spec, Flows& into) {
  auto flow = linux_net::run_in(test_.source.ns,
                                [&spec] { return trace::TestFlow::open(std::move(spec)); });
  if (flow) into.push_back(std::move(*flow));
  if (!flow && flow.error().sys_errno == EADDRINUSE) {
    return fail(Place::source,
                "the container has no free local port; see ss -s and "
                "net.ipv4.ip_local_port_range there");
  }
  if (!flow) result_.error = Failure::of(flow.error(), "in the container");
  return !result_.error;
}

void PathProber::send(Flows& flows, int times) {
  retries_ = 0;
  for (int i = 0; i < times && test_.mesh.time_left() > Duration::zero(); ++i) {
    for (trace::TestFlow& flow : flows) {
      if (flow.answered()) continue;
      flow.send();
      if (i != 0) ++retries_;
    }
    trace::await_answers(flows, kReplyWait);
  }
}

bool PathProber::work(Flows& flows, int times) {
  send(flows, times);
  const auto broken = std::ranges::find(flows, false, &trace::TestFlow::works);
  if (broken == flows.end()) return true;
  if (!traces_) return false;
  auto loss = locate_loss(test_.mesh, test_.source, *broken);
  if (loss) result_.failed = {result_.step, std::move(*loss)};
  if (!loss) result_.error = Failure::of(loss.error(), "the path is broken, but cannot be traced");
  return false;
}

bool PathProber::succeed(const Way& way, Flows& flows) {
  if (work(flows)) return true;
  const auto hop = result_.failed ? result_.failed->loss.finding.unresolved : std::nullopt;
  Flows neighbor;
  if (hop && open(spec_for({*hop, way.hop, way.link}, ProbeKind::neighbor), neighbor))
    work(neighbor, 3);
  return false;
}

}  // namespace weft::cli
