// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/diagnosis/trace_server.h"

#include <utility>

#include "router/trace/packet_trace.h"

namespace weft::daemon {
namespace {

using TraceAction = trace::TraceSlots::Action;

// A longer queue would delay the end of a trace.
constexpr std::size_t kUnansweredMax = 8;

struct TraceJob {
  TraceAction action = TraceAction::ignore;
  trace::TraceRequest request;
  std::string bridge;
  std::set<MacAddr> askers_macs;
};

trace::TraceReply run_trace_job(const TraceJob& job, std::unique_ptr<trace::PacketTrace>& slot) {
  using enum trace::TraceState;
  const std::uint64_t id = job.request.id;
  if (job.action == TraceAction::refuse) return {id, busy};
  if (job.action == TraceAction::start) {
    auto opened = trace::PacketTrace::open(job.request.probe, job.bridge);
    slot = opened ? std::move(*opened) : nullptr;
  }
  if (!slot) return {id, failed};
  if (job.action == TraceAction::restart) slot->restart();
  if (job.action != TraceAction::report) return {id, started};
  auto summary = slot->summary([&job](const auto& seen, const auto& around) {
    return trace::clients_behind(seen, around.overlay_devices(), job.askers_macs);
  });
  if (!summary) return {id, failed};
  return {id, running, std::move(*summary)};
}

}  // namespace

TraceServer::TraceServer(Parts parts)
    : parts_(std::move(parts)),
      traces_(std::make_shared<Traces>()),
      timer_(parts_.loop, [this] { on_deadline(); }),
      helper_(parts_.loop) {
  if (auto nft = linux_net::Nft::open())
    linux_net::remove_trace_tables(*nft, linux_net::TraceTables::all);
}

void TraceServer::on_request(PeerName asker, const trace::TraceRequest& request) {
  if (unanswered_ == kUnansweredMax) return;
  const trace::TraceSlots::Order order = slots_.on_request(parts_.loop.now(), asker, request);
  if (order.action == TraceAction::ignore) return;
  timer_.arm(slots_.next_deadline());
  if (order.action == TraceAction::stop) return stop(order.slot);
  TraceJob job{.action = order.action, .request = request, .bridge = parts_.bridge};
  if (order.action == TraceAction::report) job.askers_macs = parts_.macs_of(asker);
  ++unanswered_;
  helper_.run([this, asker, traces = traces_, slot = order.slot, job = std::move(job)] {
    return [this, asker, reply = run_trace_job(job, traces->at(slot))] {
      --unanswered_;
      parts_.reply(asker, reply);
    };
  });
}

void TraceServer::stop(std::size_t slot) {
  helper_.run([traces = traces_, slot] {
    traces->at(slot).reset();
    return [] {
    };
  });
}

void TraceServer::on_deadline() {
  for (const std::size_t slot : slots_.on_deadline(parts_.loop.now()))
    stop(slot);
  timer_.arm(slots_.next_deadline());
}

}  // namespace weft::daemon
