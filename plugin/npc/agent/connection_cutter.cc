// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/connection_cutter.h"

#include <algorithm>
#include <vector>

namespace weft::npc {
namespace {

// For a Service, `server` is the backend that answers.
Connection connection_of(const linux_net::Flow& flow) {
  return {.from = flow.from.ip,
          .to = flow.server.ip,
          .protocol = flow.protocol,
          .port = flow.server.port,
          .translated = flow.to != flow.server,
          .masqueraded_as = flow.client == flow.from.ip ? IpAddr() : flow.client,
          .source_port = flow.from.port,
          .picked_up = flow.picked_up};
}

}  // namespace

ConnectionCutter::ConnectionCutter(io::EventLoop& loop, const NodePolicy& policy,
                                   std::uint32_t bits, bool on, linux_net::FlowTable flows,
                                   kube::Log log)
    : loop_(loop),
      policy_(policy),
      bits_(bits),
      on_(on),
      flows_(std::move(flows)),
      log_(std::move(log)),
      timer_(loop, [this] { look(); }) {}

void ConnectionCutter::on_changed(bool permissions_taken) {
  if (!any_cut_ && !(permissions_taken && on_)) return;
  timer_.arm(looked_at_ ? std::max(*looked_at_ + kCutInterval, loop_.now()) : loop_.now());
}

void ConnectionCutter::on_denied_segment(Endpoint from, Endpoint to) {
  if (!on_ || !policy_.allows_as_reply({.from = from.ip,
                                        .to = to.ip,
                                        .port = to.port,
                                        .source_port = from.port,
                                        .picked_up = true})) {
    return;
  }
  // After a failure, the next retransmission brings us here again.
  static_cast<void>(flows_.add_tcp(to, from));
}

Result<> ConnectionCutter::audit(const std::function<void(const Connection&)>& visit) {
  return flows_.each([&](const linux_net::Flow& flow) {
    if (flow.ended) return;
    if (const auto connection = policy_.audit(connection_of(flow))) visit(*connection);
  });
}

Result<bool> ConnectionCutter::set_cut(const linux_net::Flow& flow, bool cut) {
  // A UDP flow that was first seen from the server's side starts again with the client's next
  // packet.
  if (cut && policy_.allows_as_reply(connection_of(flow)) && flows_.remove(flow)) return false;
  return flows_.set_mark(flow, cut ? bits_ : 0, bits_);
}

void ConnectionCutter::look() {
  struct Change {
    linux_net::Flow flow;
    bool cut;
  };
  std::vector<Change> changes;
  looked_at_ = loop_.now();
  any_cut_ = false;
  const auto read = flows_.each([&](linux_net::Flow flow) {
    const Connection connection = connection_of(flow);
    const bool forbidden = on_ && policy_.forbids(connection);
    const std::uint32_t marked = flow.mark & bits_;
    any_cut_ = any_cut_ || forbidden || marked != 0;
    if (marked == (forbidden ? bits_ : 0)) return;
    if (on_ && policy_.is_undecided(connection)) return;  // it stays cut
    // One of the bits on somebody else's connection is somebody else's.
    if (!forbidden && marked != bits_ && !policy_.concerns(connection)) return;
    changes.push_back({std::move(flow), forbidden});
  });
  std::size_t cut = 0;
  std::string wrong = read ? "" : to_string(read.error());
  for (const Change& change : changes) {
    const auto done = set_cut(change.flow, change.cut);
    if (!done) wrong = to_string(done.error());
    // One that has ended is marked all the same, since two ends may only pretend.
    const bool was_cut = (change.flow.mark & bits_) != 0;
    if (done && *done && change.cut && !was_cut && !change.flow.ended) ++cut;
  }
  cut_total_ += cut;
  if (cut > 0) {
    // A packet that was already under way may overwrite the mark, by `CONNMARK --save-mark`.
    timer_.arm(*looked_at_ + kCutInterval);
    log_(kube::line(LogLevel::info, "policy",
                    "cut connections that policies now deny: " + std::to_string(cut)));
  }
  if (!wrong.empty()) {
    log_(kube::line(LogLevel::warning, "policy",
                    wrong + "; connections that policies now deny may stay open"));
  }
}

}  // namespace weft::npc
