// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/agent.h"

#include "base/text.h"
#include "plugin/npc/agent/pod_ports.h"

namespace weft::npc {
namespace {

// The nflog group of Weave, and of the core's rules.
constexpr std::uint16_t kLogGroup = 86;
constexpr Duration kLogRetry = std::chrono::seconds(1);
constexpr Duration kPortsEvery = std::chrono::seconds(30);

std::string with_reasons(const std::string& what, const std::vector<std::string>& reasons) {
  return reasons.empty() ? what : what + ": " + join(reasons, "; ");
}

}  // namespace

Result<KernelParts> KernelParts::open() {
  auto kernel = Kernel::open();
  if (!kernel) return kernel.error();
  auto watch = linux_net::NftWatch::open(kTableName, kernel->ports());
  if (!watch) return watch.error();
  auto flows = linux_net::FlowTable::open();
  if (!flows) return flows.error();
  return KernelParts{std::move(*kernel), std::move(*watch), std::move(*flows)};
}

Agent::Agent(io::EventLoop& loop, Options options, KernelParts parts, kube::Log log)
    : loop_(loop),
      options_(std::move(options)),
      log_(std::move(log)),
      enforcer_(loop, options_.policy, std::move(parts.kernel), std::move(parts.watch), log_,
                {.on_notice = [this](const Notice& notice) { on_notice(notice); },
                 .on_announcement = [this](const Announcement& pod) { mesh_news_.announce(pod); },
                 .on_changed =
                     [this](bool taken) {
                       if (enforcer_.policy().summary().ipv6) bridge_.need_ipv6();
                       cutter_.on_changed(taken);
                     }}),
      cutter_(loop, enforcer_.policy(), cut_bits(options_.policy),
              options_.cut_connections && options_.policy.mode == Mode::enforce,
              std::move(parts.flows), log_),
      bridge_(loop, options_.policy.bridge, log_),
      objects_(loop, options_.cluster, rng_, log_,
               {.on_object = [this](Kind kind, const std::string& key,
                                    const kube::Json& object) { on_object(kind, key, object); },
                .on_deleted = [this](Kind kind, const std::string& key) { on_deleted(kind, key); },
                .on_synced =
                    [this](Kind kind) {
                      on_synced(kind);
                    }}),
      saved_(
          loop, enforcer_, options_.directory + "/npc.state",
          [this] { return objects_.machines().api().trouble(); }, log_),
      mesh_news_(loop, options_.directory + "/weaver.sock", log_,
                 [this](const Announcement& pod) {
                   enforcer_.tell(
                       [&](NodePolicy& policy, TimePoint now) { policy.on_announced(now, pod); });
                 }),
      events_({.component = "weave-npc",
               .node = options_.policy.node_name,
               .wall = loop.wall_offset(),
               .shared = true},
              rng_),
      unsaid_(loop, [this] { send(events_.on_server(loop_.now())); }),
      ports_timer_(loop, [this] { look_at_ports(); }),
      log_timer_(loop, [this] { open_deny_log(); }),
      weave_rules_(loop,
                   {.outdated = [this] { return !weaves_runs_ && enforcer_.act(); },
                    .remove =
                        [bridge = options_.policy.bridge] {
                          return netfilter::remove_weave(bridge, netfilter::WeavePart::npc);
                        }},
                   log_),
      denials_(options_.policy.mode) {
  look_at_ports();
  open_deny_log();
  objects_.start();
}

void Agent::on_object(Kind kind, const std::string& key, const kube::Json& object) {
  const auto done = enforcer_.tell(
      [&](NodePolicy& policy, TimePoint now) { return policy.on_object(now, kind, object); });
  saved_.on_told(kind);
  if (done) return;
  log_(kube::line(LogLevel::warning, "kube",
                  "cannot read " + key + " of " + std::string(to_string(kind)) + ": " +
                      to_string(done.error())));
}

void Agent::on_deleted(Kind kind, const std::string& key) {
  enforcer_.tell([&](NodePolicy& policy, TimePoint now) { policy.on_deleted(now, kind, key); });
  saved_.on_told(kind);
}

void Agent::on_synced(Kind kind) {
  enforcer_.tell([&](NodePolicy& policy, TimePoint now) { policy.on_synced(now, kind); });
  if (!synced_.insert(kind).second || synced_.size() < kKinds) return;
  log_(kube::line(LogLevel::info, "policy", "all policies and pods are known"));
  saved_.on_synced();
  // Weave's rules protect pods until ours do; afterwards they would drop by policies that nobody
  // updates. On a node whose turn in a move has not come, Weave's weave-npc still runs and does so,
  // and it alone hears of new pods from Weave's plugin.
  weave_rules_.start();
}

void Agent::look_at_ports() {
  ports_timer_.arm(loop_.now() + kPortsEvery);
  const auto ports = find_pod_ports(enforcer_.kernel().nft(), options_.policy.bridge);
  ports_problem_ = ports ? "" : "interfaces of pods: " + to_string(ports.error());
  if (!ports) return;
  enforcer_.tell([&](NodePolicy& policy, TimePoint now) {
    policy.on_host_addresses(find_node_addresses());
    policy.on_ports(now, *ports);
  });
}

Readiness Agent::attach(const Attachment& attachment) {
  const Readiness readiness = enforcer_.tell(
      [&](NodePolicy& policy, TimePoint now) { return policy.on_attached(now, attachment); });
  if (readiness == Readiness::ready) saved_.on_attached();
  return readiness;
}

void Agent::settle(const OnAdmitted& done) {
  if (enforcer_.act()) return done({});
  done(Failure{with_reasons("the pod's policies are not installed in the kernel yet",
                            {enforcer_.trouble()})});
}

void Agent::admit(const Attachment& attachment, const OnAdmitted& done) {
  if (enforcer_.stopped()) return done({});
  switch (attach(attachment)) {
    case Readiness::ready:
      return settle(done);
    case Readiness::not_synced:
      return done(Failure{with_reasons("policies are not known yet", objects_.problems())});
    case Readiness::unknown_pod:
      break;
  }
  objects_.fetch_pod(
      attachment.pod, [this, attachment, done](const Result<void, Failure>& fetched) {
        if (!fetched) {
          return done(
              Failure{"pod " + attachment.pod.key() + " is not known: " + fetched.error().text});
        }
        if (attach(attachment) == Readiness::ready) return settle(done);
        done(Failure{"pod " + attachment.pod.key() +
                     " does not match the pod of that name at the API server"});
      });
}

void Agent::forget(const std::string& interface) {
  enforcer_.tell([&](NodePolicy& policy, TimePoint now) { policy.on_detached(now, interface); });
}

Result<> Agent::switch_off() {
  if (const auto gone = enforcer_.stop(); !gone) return gone.error();
  log_(kube::line(LogLevel::warning, "policy",
                  "policies are switched off: nothing is enforced until weave-npc restarts"));
  return {};
}

void Agent::switch_on() {
  if (!enforcer_.stopped()) return;
  log_(kube::line(LogLevel::info, "policy", "another weave-npc has started: enforcing again"));
  look_at_ports();  // pods that started meanwhile were not recorded
  enforcer_.resume();
}

void Agent::open_deny_log() {
  auto log = linux_net::PacketLog::open(kLogGroup);
  weaves_runs_ = !log && log.error().code == Errc::conflict;
  if (log) {
    packet_log_ = std::move(*log);
    denied_ = std::make_unique<io::ReadableFd>(loop_, packet_log_->fd(), [this] { on_denied(); });
    log_problem_.clear();
    return;
  }
  log_timer_.arm(loop_.now() + kLogRetry);
  const std::string why = "blocked connections are not logged: " + to_string(log.error());
  if (why != log_problem_) log_(kube::line(LogLevel::warning, "policy", why));
  log_problem_ = why;
}

void Agent::on_denied() {
  const linux_net::PacketLog::Taken taken = packet_log_->take();
  if (taken.lost) ++log_lost_;
  for (const linux_net::LoggedPacket& packet : taken.packets) {
    if (const auto text = denials_.on_packet(loop_.now(), packet, enforcer_.policy())) {
      log_(kube::line(LogLevel::warning, "npc", *text));
    }
  }
}

void Agent::on_notice(const Notice& notice) {
  const bool whole = notice.cluster_wide;
  const char* kind = whole ? "ClusterNetworkPolicy" : "NetworkPolicy";
  log_(kube::line(LogLevel::warning, "policy",
                  std::string(kind) + " " + (whole ? notice.policy.name : notice.policy.key()) +
                      ": " + notice.text));
  send(events_.on_event(loop_.now(),
                        {.kind = kind,
                         .name_space = notice.policy.name_space,
                         .name = notice.policy.name,
                         .uid = notice.policy.uid,
                         .api_version = whole ? objects_.policy_api() : "networking.k8s.io/v1"},
                        {.warning = true, .reason = notice.reason, .message = notice.text}));
}

void Agent::send(std::optional<kube::EventRequest> event) {
  unsaid_.arm(events_.next_deadline());
  if (!event) return;
  objects_.machines().request(
      std::move(event->request), [this, key = std::move(event->key)](const HttpResponse* answer) {
        const auto status = answer != nullptr ? std::optional(answer->status) : std::nullopt;
        send(events_.on_answer(loop_.now(), key, status));
      });
}

const BlockedPorts& Agent::count_blocked() {
  if (const auto elements = enforcer_.kernel().blocked()) blocked_.on_counted(*elements);
  return blocked_;
}

std::uint64_t Agent::packets(Table table, std::string_view chain) {
  return enforcer_.kernel().packets(table, chain);
}

std::vector<std::string> Agent::problems() const {
  std::vector<std::string> out;
  if (std::string open = enforcer_.open_because(); !open.empty()) out.push_back(std::move(open));
  for (const std::string* problem :
       {&bridge_.problem(), &enforcer_.trouble(), &log_problem_, &ports_problem_})
    if (!problem->empty()) out.push_back(*problem);
  const Summary summary = enforcer_.policy().summary();
  for (const std::string& name : summary.without_subject) {
    out.push_back("the subject of ClusterNetworkPolicy " + name +
                  " cannot be read, so at most an earlier version of it is enforced");
  }
  if (enforcer_.stopped()) {
    out.emplace_back("policies are switched off on this node by `weave policy off`");
  }
  return out;
}

std::vector<std::string> Agent::problems_of_kernel() const {
  const std::string& trouble = enforcer_.trouble();
  return trouble.empty() ? std::vector<std::string>() : std::vector{trouble};
}

std::string Agent::not_ready() const {
  if (enforcer_.stopped()) return "";
  if (!enforcer_.policy().summary().synced) {
    return with_reasons("policies are not known yet", objects_.problems());
  }
  if (const std::string open = enforcer_.open_because(); !open.empty()) {
    return with_reasons(open, problems_of_kernel());
  }
  if (!enforcer_.keeps_failing()) return "";
  return with_reasons("the kernel rejects the policy rules", problems_of_kernel());
}

}  // namespace weft::npc
