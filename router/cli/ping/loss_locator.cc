// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/loss_locator.h"

#include <algorithm>
#include <csignal>
#include <map>
#include <set>
#include <thread>

#include "router/host/linux/link.h"
#include "router/trace/packet_trace.h"

namespace weft::cli {
namespace {

using trace::Place;
using trace::TraceState;

constexpr Duration kTracedWait = std::chrono::milliseconds(400);
// A Service may choose another backend each time, so one success does not end the search.
constexpr std::uint8_t kAttemptsMax = 40;
constexpr int kRepeatsNeeded = 4;                           // of a tentative finding
constexpr int kDropsNeeded = 3;                             // of one backend's requests
constexpr Duration kTimeForSize = std::chrono::seconds(5);  // is left to the next step
constexpr int kBusyTries = 6;
constexpr std::array kEndingSignals{SIGINT, SIGTERM, SIGHUP};

// Holds back the signals that would end the program before it has removed its tables.
class HeldSignals {
 public:
  HeldSignals() {
    sigset_t held;
    ::sigemptyset(&held);
    for (const int signal : kEndingSignals)
      ::sigaddset(&held, signal);
    ::pthread_sigmask(SIG_BLOCK, &held, &before_);
  }
  HeldSignals(const HeldSignals&) = delete;
  HeldSignals& operator=(const HeldSignals&) = delete;
  ~HeldSignals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

  static bool any() {
    sigset_t pending;
    ::sigpending(&pending);
    return std::ranges::any_of(
        kEndingSignals, [&pending](int signal) { return ::sigismember(&pending, signal) == 1; });
  }

 private:
  sigset_t before_{};
};

class Locator {
 public:
  Locator(TraceClient& mesh, const PingSource& source, trace::TestFlow& flow)
      : mesh_(mesh), source_(source), flow_(flow), probe_(flow.spec().probe) {}
  Locator(const Locator&) = delete;
  Locator& operator=(const Locator&) = delete;
  ~Locator() {
    for (const auto& [name, host] : far_)
      mesh_.ask(host, probe_, trace::TraceRequest::kStop);
  }

  Result<LocatedLoss> run() {
    if (const auto opened = open(); !opened) return opened.error();
    std::map<std::string, int> repeats;
    std::string last;
    bool has_worked = false;
    for (attempt_ = 0;
         attempt_ < kAttemptsMax && mesh_.time_left() > kTracedWait && !HeldSignals::any();
         ++attempt_) {
      send();
      has_worked = has_worked || flow_.works();
      if (flow_.works()) continue;
      const auto evidence = gather();
      if (!evidence) return evidence.error();
      if (!*evidence) continue;
      LocatedLoss loss{judge(**evidence), probe_, flow_.client(),
                       (*evidence)->near.request.packet.destination};
      last = "; in the last one, " + loss.finding.problem;
      if (!loss.finding.tentative || ++repeats[loss.finding.problem] == kRepeatsNeeded) return loss;
    }
    return LocatedLoss{
        {Place::unknown, mesh_.self().label,
         (has_worked ? "some attempts fail, but too few did under the trace"
                     : "the attempts fail, and the time ran out before the trace was sure") +
             last}};
  }

  // Random loss hits all backends alike, so one that has answered is not blamed.
  std::optional<LocatedLoss> dropped_backend(int connections) {
    if (!open()) return std::nullopt;
    const trace::FlowSpec spec = flow_.spec();
    std::map<Endpoint, int> drops;
    std::set<Endpoint> working;
    for (int i = 0; i < connections && mesh_.time_left() > kTimeForSize && !HeldSignals::any();
         ++i) {
      auto fresh = linux_net::run_in(source_.ns, [&spec] { return trace::TestFlow::open(spec); });
      if (!fresh) break;
      flow_ = std::move(*fresh);
      send();
      auto seen = gather_here();
      if (!seen) break;
      const trace::Passage& request = seen->near.request;
      const Endpoint backend = request.packet.destination;
      if (request.fate == trace::Fate::unseen || backend == Endpoint{probe_.target, spec.port})
        break;
      if (request.fate != trace::Fate::dropped) working.insert(backend);
      if (working.contains(backend) || ++drops[backend] < kDropsNeeded) continue;
      seen->target_in_mesh = !mesh_.host_with(probe_.target).name.empty();
      LocatedLoss loss{judge(*seen), probe_, flow_.client(), backend};
      loss.finding.problem.insert(0, "repeated requests reach another backend, but ");
      return loss;
    }
    return std::nullopt;
  }

  // Of a flow that has not been sent yet.
  std::optional<trace::Rule> source_rule() {
    if (!open()) return std::nullopt;
    send();
    const auto seen = gather_here();
    return seen ? seen->near.request.source_rule : std::nullopt;
  }

 private:
  Result<> open() {
    auto near = trace::PacketTrace::open(probe_, mesh_.bridge());
    if (!near) return near.error();
    near_ = std::move(*near);
    if (source_.is_host) return {};
    return linux_net::run_in(source_.ns, [this]() -> Result<> {
      auto inside = trace::PacketTrace::open(probe_, "");
      auto nl = linux_net::Netlink::open();
      if (!inside || !nl) return inside ? nl.error() : inside.error();
      inside_ = std::move(*inside);
      const auto link = linux_net::find_link(*nl, linux_net::IfIndex{flow_.spec().device});
      leads_to_host_ = !link || link->kind == "veth";
      return {};
    });
  }

  void send() {
    std::erase_if(far_, [this](const auto& one) { return !start_far(one.second); });
    near_->restart();
    if (inside_) inside_->restart();
    flow_.send();
    trace::await_answers(std::span(&flow_, 1), kTracedWait);
  }

  bool start_far(const TracedHost& host) {
    auto reply = mesh_.ask(host, probe_, attempt_);
    for (int i = 0; i < kBusyTries && reply && reply->state == TraceState::busy &&
                    mesh_.time_left() > kTracedWait;
         ++i) {
      std::this_thread::sleep_for(kTracedWait);
      reply = mesh_.ask(host, probe_, attempt_);
    }
    if (reply && reply->state <= TraceState::running) return true;
    silent_[host.name] =
        !reply ? mesh_.explain_silence(host)
               : trace::FarEvidence{
                     .host = host.label,
                     .silence = host.label + (reply->state == TraceState::busy
                                                  ? " is busy with other traces; try again"
                                                  : " has failed to trace it")};
    return false;
  }

  // Nothing: this attempt does not count, because its far host was not watching it.
  Result<std::optional<trace::Evidence>> gather() {
    // These come first. A far host's answer follows the reply, however long the path is.
    std::map<std::string, trace::Summary> summaries;
    for (const auto& [name, host] : far_) {
      const auto reply = mesh_.ask(host, probe_, attempt_);
      if (reply && reply->state == TraceState::running) summaries[name] = reply->summary;
    }
    auto out = gather_here();
    if (!out) return out.error();
    flow_.read();
    if (flow_.works()) return std::nullopt;
    const trace::Passage& request = out->near.request;
    const TracedHost owner = mesh_.host_with(request.packet.destination.ip);
    out->owner = owner.label;
    out->target_in_mesh = !mesh_.host_with(probe_.target).name.empty();
    if (!needs_far_host(*out)) return std::optional(*out);
    TracedHost far = mesh_.host_with(request.next_mac);
    if (far.name.empty() || far.name == mesh_.self().name) far = owner;
    if (!mesh_.has_weaver()) {
      out->far = {.host = mesh_.self().label,
                  .silence = "weaver does not answer here, or is older than this command"};
    } else if (silent_.contains(far.name)) {
      out->far = silent_[far.name];
    } else if (summaries.contains(far.name)) {
      out->far = {.host = far.label, .summary = summaries[far.name]};
    } else if (!far.name.empty() && far.name != mesh_.self().name) {
      far_[far.name] = far;
      return std::nullopt;
    }
    return std::optional(*out);
  }

  Result<trace::Evidence> gather_here() {
    // The container's own NAT, or any on this host, may change the source.
    const auto clients = [this](const trace::Sightings& seen, const trace::Surroundings&) {
      std::set<Endpoint> out{flow_.client()};
      const bool is_unique =
          probe_.kind == trace::ProbeKind::syn || probe_.kind == trace::ProbeKind::echo;
      for (const trace::FrameSeen& frame : seen.frames) {
        if (is_unique && !frame.packet.reply) out.insert(frame.packet.source);
      }
      return out;
    };
    auto near = near_->summary(clients);
    if (!near) return near.error();
    trace::Evidence out{.probe = probe_,
                        .client = flow_.client().ip,
                        .source_leads_to_host = leads_to_host_,
                        .host = mesh_.self().label,
                        .near = std::move(*near)};
    if (!inside_) return out;
    auto inside = linux_net::run_in(source_.ns, [&] { return inside_->summary(clients); });
    if (!inside) return inside.error();
    out.source = std::move(*inside);
    return out;
  }

  HeldSignals signals_;
  TraceClient& mesh_;
  const PingSource& source_;
  trace::TestFlow& flow_;
  trace::Probe probe_;
  std::unique_ptr<trace::PacketTrace> near_, inside_;
  bool leads_to_host_ = true;
  std::map<std::string, TracedHost> far_;  // by peer name
  std::map<std::string, trace::FarEvidence> silent_;
  std::uint8_t attempt_ = 0;
};

// NAT rules see only a connection's first packet, so this takes a new one.
std::optional<trace::Rule> find_source_rule(TraceClient& mesh, const PingSource& source,
                                            const trace::FlowSpec& spec) {
  auto flow = linux_net::run_in(source.ns, [&spec] { return trace::TestFlow::open(spec); });
  return flow ? Locator(mesh, source, *flow).source_rule() : std::nullopt;
}

}  // namespace

Result<LocatedLoss> locate_loss(TraceClient& mesh, const PingSource& source,
                                trace::TestFlow& flow) {
  auto loss = Locator(mesh, source, flow).run();
  if (!loss || !loss->finding.source_changed) return loss;
  if (const auto rule = find_source_rule(mesh, source, flow.spec()))
    loss->finding.problem += ", in " + rule->text() + " on " + mesh.self().label;
  return loss;
}

std::optional<LocatedLoss> find_dropped_backend(TraceClient& mesh, const PingSource& source,
                                                const trace::FlowSpec& spec, int connections) {
  auto flow = linux_net::run_in(source.ns, [&spec] { return trace::TestFlow::open(spec); });
  return flow ? Locator(mesh, source, *flow).dropped_backend(connections) : std::nullopt;
}

}  // namespace weft::cli
