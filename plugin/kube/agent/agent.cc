// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/agent.h"

#include <csignal>
#include <utility>

#include "base/text.h"
#include "plugin/kube/agent/preflight.h"
#include "plugin/kube/agent/status_server.h"
#include "plugin/kube/core/replacement.h"
#include "plugin/kube/host/gateway_address.h"
#include "router/host/process/child.h"
#include "router/io/hang_up.h"

namespace weft::kube {
namespace {

constexpr std::string_view kDaemonDefault = "127.0.0.1:6784";
// weave-npc's socket on the host. This container sees its folder as the one that holds weaver's
// state.
constexpr const char* kPolicySocket = "/var/lib/weave/npc.sock";

std::string beside_state(const std::string& db_prefix, std::string_view file) {
  return db_prefix.substr(0, db_prefix.find_last_of('/') + 1) + std::string(file);
}

CniConfig cni_config(const AgentOptions& options) {
  const std::string at = options.daemon.text();
  return {options.cni_conf_dir,
          {.hairpin = options.launch.hairpin,
           .anti_spoofing = options.launch.anti_spoofing != AntiSpoofing::off,
           .opt_out_by_annotation = options.launch.anti_spoofing == AntiSpoofing::by_annotation,
           .chain = options.launch.cni_chain,
           .daemon_address = at == kDaemonDefault ? "" : at,
           .policy_socket = options.launch.expect_npc ? kPolicySocket : ""}};
}

}  // namespace

Agent::Agent(io::EventLoop& loop, AgentOptions options, std::vector<std::string> environment,
             LeaderElector& elector, Log log)
    : loop_(loop),
      options_(std::move(options)),
      environment_(std::move(environment)),
      elector_(elector),
      log_(std::move(log)),
      state_file_(options_.launch.db_prefix),
      state_(state_file_.load()),
      machines_(loop, options_.cluster, log_, [this](const Effect& e) { on_effect(e); }),
      daemon_(loop, options_.daemon),
      trust_(loop,
             io::HttpAddress{io::UnixPath{beside_state(options_.launch.db_prefix, "trust.sock")}}),
      status_(loop, machines_, options_.launch.node_name,
              {options_.name_space, options_.pod_name, options_.pod_uid}, rng_, log_),
      host_(loop, options_,
            {.note = [this](LogLevel level, const EventText& text) { note(level, text); },
             .log = log_}),
      network_(loop, daemon_, cni_config(options_), options_.expose, network_handlers()),
      notifier_(loop, daemon_, [this] { return notices(); }),
      supervisor_(loop, supervisor_handlers()),
      leadership_timer_(loop, [this] { look_at_leadership(); }),
      waiting_timer_(loop, [this] { report_waiting(); }),
      replacement_timer_(loop, [this] { ask_if_replaced(); }),
      mesh_probe_(loop, daemon_, [this](const Conditions& all) { on_conditions(all); }),
      mesh_(machines_, rng_, {.api = daemon_, .trust = trust_},
            {.node = options_.launch.node_name,
             .named_peers = options_.launch.named_peers,
             .join_policy = options_.join_policy,
             .name_space = options_.name_space,
             .remote_nodes = state_.remote_nodes},
            mesh_handlers()),
      policies_(
          machines_, rng_,
          {.enforced = options_.launch.expect_npc, .allowed = options_.launch.allow_unenforced},
          policy_handlers()),
      password_(loop, machines_, rng_,
                {.file = options_.password_file,
                 .secret = options_.password_secret,
                 .name_space = options_.name_space,
                 .given = options_.launch.has_password,
                 .history_file = password_history_file(options_.launch.db_prefix)},
                password_handlers()) {}

NodeNetwork::Handlers Agent::network_handlers() {
  return {.on_daemon_up = [this] { on_daemon_up(); },
          .on_hang = [this](const std::string& why) { supervisor_.kill_hanging(why); },
          .on_state = [this](bool up, const std::string& why) { on_state(up, why); },
          .on_event = [this](const EventText& text) { status_.event(text); },
          .obstacle = [this] { return host_.obstacle(); },
          .offer_cni_1_1 = [this] { return host_.chain_has_cni_1_1(); },
          .bridge_lacks =
              [this](Cidr address) {
                return bridge_lacks(options_.launch.bridge,
                                    options_.launch.mapping.first_of(address));
              },
          .log = log_};
}

Supervisor::Handlers Agent::supervisor_handlers() {
  return {.on_started = [this] { network_.on_daemon_started(); },
          .on_ended =
              [this](bool asked) {
                network_.on_daemon_ended();
                if (export_) export_->on_daemon_ended();
                if (asked) return;
                status_.event({true, "WeaverRestarted",
                               "weaver exited and is being restarted; see its log for the reason"});
              },
          .on_over =
              [this](int exit_code) {
                exit_code_ = exit_code;
                loop_.stop();
              },
          .another_would_serve = [this] { return elector_.another_would_serve(); },
          .log = log_};
}

MeshUpkeep::Handlers Agent::mesh_handlers() {
  return {.on_node =
              [this](const Node& node) {
                status_.on_node(node);
                if (node.meta.name == options_.launch.node_name) on_own_node(node);
              },
          .note = [this](LogLevel level, const EventText& text) { note(level, text); },
          .store_remote_nodes =
              [this](std::set<std::string> nodes) {
                AgentState state = state_;
                state.remote_nodes = std::move(nodes);
                store(state);
              },
          .log = log_};
}

PolicyWatch::Handlers Agent::policy_handlers() {
  return {.served_before = [this] { return state_.served; },
          .on_news = [this](const TakeoverDecision& decision,
                            bool turned) { on_takeover_news(decision, turned); },
          .on_decided =
              [this] {
                launch_if_settled();
              }};
}

PasswordSource::Handlers Agent::password_handlers() {
  return {.on_passwords =
              [this](std::vector<std::string> passwords) {
                mesh_.on_passwords(std::move(passwords));
                const std::string before = std::exchange(password_trouble_, password_.trouble());
                if (before.empty() && !password_trouble_.empty())
                  note(LogLevel::error, {true, "SecretMissing", password_trouble_});
              },
          .on_known = [this] { launch_if_settled(); },
          .log = log_};
}

int Agent::run() {
  for (const std::string& warning : options_.launch.warnings)
    log_(line(LogLevel::warning, "options", warning));
  const std::vector<int> signals{SIGTERM, SIGINT, SIGQUIT, SIGCHLD};
  if (auto watched = loop_.on_signals(signals, [this](int number) { on_signal(number); });
      !watched) {
    log_(line(LogLevel::error, "main", to_string(watched.error())));
    return 1;
  }
  // weaver writes to the same place.
  const io::HangUp hang_up(loop_, [this](const std::string& what) {
    log_(line(LogLevel::info, "main", what));
    supervisor_.signal(SIGHUP);
  });
  const auto pages =
      elector_.port().answer(loop_, [this](Page page) { return page_of(*this, page); });
  {
    const SignalsHeard heard;
    const auto own = own_name();
    if (!own) return 1;
    host_.run();
    if (options_.launch.expect_npc) {
      policy_probe_.emplace(loop_, beside_state(options_.launch.db_prefix, "npc.sock"),
                            [this](const std::string& why) {
                              status_.event({true, "PolicyDegraded", why});
                            });
    }
    start_machines(*own);
    leadership_timer_.arm(loop_.now());
    replacement_timer_.arm(loop_.now());
    waiting_timer_.arm(loop_.now() + NodeNetwork::kDownGrace);
    loop_.run();
  }
  loop_.run_for(Duration{0});  // deliver a signal that was taken, but not reported yet
  if (is_state_foreign_ && !leave_cluster()) exit_code_ = 1;
  const int exit_code = exit_code_;
  if (exit_code != 0 && !elector_.another_would_serve()) report_exit();
  return exit_code;
}

void Agent::on_signal(int number) {
  if (number == SIGCHLD) return supervisor_.on_child_signal();
  if (number == SIGQUIT) return supervisor_.signal(number);
  elector_.on_end_asked(loop_.now());  // also in the middle of a hand-over
  if (stopping_) return;
  look_at_leadership();
  if (stopping_) return;
  if (supervisor_.pid()) {
    log_(line(LogLevel::info, "main",
              "shutdown requested; continuing to serve until another pod can take over"));
  }
  supervisor_.end_with_weaver();
}

void Agent::look_at_leadership() {
  leadership_timer_.arm(loop_.now() + elector_.pause());
  if (stopping_) return;
  const LeaderElector::Verdict verdict = elector_.look(loop_.now());
  if (verdict == LeaderElector::Verdict::go_on) return;
  stopping_ = true;
  log_(line(LogLevel::info, "main",
            verdict == LeaderElector::Verdict::end
                ? "shutdown requested; stopping weaver first"
                : "the weave-net pod is back; stopping weaver to hand over"));
  supervisor_.stop();
}

// Asks weaver for its peer name, which it chooses and stores. The address ring is seeded with it.
std::optional<PeerName> Agent::own_name() const {
  auto end = process::run_child(
      {.program = options_.weaver,
       .arguments = {"--print-peer-name", "--db-prefix=" + options_.launch.db_prefix},
       .environment = environment_,
       .input = {},
       .capture_stderr = false});
  const auto name = end ? PeerName::parse(trim(end->out)) : std::nullopt;
  if (name) return name;
  const std::string why =
      end ? "it exited with status " + std::to_string(end->exit_code) : to_string(end.error());
  log_(line(LogLevel::error, "main",
            options_.weaver + " --print-peer-name: " + why + "; is " + options_.launch.db_prefix +
                "… in a writable directory?"));
  return std::nullopt;
}

void Agent::start_machines(PeerName own) {
  stand_in_ = stand_in_for_weaver(
      loop_, options_.daemon, options_.launch.node_name, [this] { return notices(); }, log_);
  const auto& launch = options_.launch;
  seed_.emplace(
      Seed::Config{.own = own,
                   .range = launch.range,
                   .forced_init = launch.forced_init,
                   .range_fault = options_.service_overlap,
                   .patience = elector_.fresh() ? kSeedPatienceFresh : kSeedPatience,
                   .name_space = options_.name_space},
      Seed::Stored{.ring = state_.ring,
                   .listed_in = state_.listed_in,
                   .from_weave = state_.from_weave,
                   .listed_by_weave = state_.listed_by_weave,
                   .cluster = state_.cluster,
                   .is_doubtful = state_.is_doubtful(authority_of(options_.cluster.ca_file)),
                   .listed_at = state_.listed_at},
      rng_, machines_.ids());
  machines_.add(*seed_);
  if (launch.needs_service_range)
    services_.emplace(loop_, machines_, state_.service_ranges, [this] { on_service_ranges(); });
  if (launch.export_services) export_.emplace(loop_, machines_, rng_, daemon_, launch.node_name);
  password_.start();
  machines_.run([this](TimePoint now, Effects& out) {
    mesh_.start(now, out);
    policies_.start(now, out);
    if (export_) export_->start(now, out);
    (*seed_)->start(now, out);
  });
  policies_.decide();
}

void Agent::on_seed_decided(const SeedDecided& decided) {
  seeding_ = decided;
  AgentState state = state_;
  state.from_weave = decided.from_weave;
  store(state);
  if (!password_.known() && decided.from_weave) {
    // A password of ours would cut this node off from those that still run Weave.
    password_.do_without();
    note(LogLevel::warning, {true, "NotEncrypted",
                             "Weave ran this mesh without a password, so it remains unencrypted. "
                             "Once Weft runs on all nodes, put a password into Secret " +
                                 options_.password_secret + " and restart the DaemonSet"});
  } else {
    password_.ask();
  }
  launch_if_settled();
}

void Agent::on_state_confirmed(const std::string& cluster) {
  AgentState state = state_;
  if (!cluster.empty()) state.cluster = cluster;
  state.authority = authority_of(options_.cluster.ca_file);
  store(state);
  is_state_confirmed_ = true;
  start_reclaim();
}

// It enters this node into the cluster's list of peers, which would make a foreign state count as
// this cluster's.
void Agent::start_reclaim() {
  if (own_ && is_state_confirmed_ && !reclaim()) mesh_.start_reclaim(*own_, loop_.wall_offset());
}

void Agent::on_foreign_state() {
  if (std::exchange(stopping_, true)) return;
  is_state_foreign_ = true;
  supervisor_.stop();
}

bool Agent::leave_cluster() {
  const auto gone = remove_bridge_addresses(options_.launch.bridge,
                                            {IpNet::all(Family::ipv4), IpNet::all(Family::ipv6)});
  const auto moved = gone ? state_file_.leave_cluster() : Result<std::string>(gone.error());
  const std::string found = "this node's state belongs to another cluster";
  log_(moved ? line(LogLevel::warning, "main",
                    found + ": moved it to " + *moved + ", and starting as a new peer")
             : line(LogLevel::error, "main",
                    found + ", but cannot be set aside: " + to_string(moved.error()) +
                        "; delete /var/lib/weave on the node, and reboot it"));
  return moved.has_value();
}

void Agent::on_takeover_news(const TakeoverDecision& decision, bool turned) {
  const bool go = is_go(decision.verdict);
  log_(line(go ? LogLevel::warning : LogLevel::error, "node", decision.reason));
  if (!go && !launched_) status_.on_state({.message = decision.reason});
  if (!turned) return;
  status_.event({true, go ? "NetworkPolicyNotEnforced" : "TakeoverRefused", decision.lasting});
}

void Agent::on_service_ranges() {
  if (services_ && services_->ranges() != state_.service_ranges) {
    AgentState state = state_;
    state.service_ranges = services_->ranges();
    store(state);
    if (!arguments_.empty()) {
      log_(line(LogLevel::info, "main",
                "restarting weaver, because the Service range is now " + state.service_ranges));
      supervisor_.restart_with(current_arguments());
    }
  }
  launch_if_settled();
}

std::vector<std::string> Agent::current_arguments() const {
  std::vector<std::string> out = arguments_;
  if (services_ && !services_->ranges().empty())
    out.insert(out.begin(), "--service-range=" + services_->ranges());
  return out;
}

void Agent::launch_if_settled() {
  if (services_ && !services_->is_settled()) return;
  if (launched_ || stopping_ || !seeding_ || !policies_.may_take_over() || !password_.known())
    return;
  launched_ = true;
  loop_.post([this] { launch(); });
}

// The bridge's addresses go first: without a state, weaver would adopt them, and another node may
// have them by now.
bool Agent::discard_state() {
  const LaunchSettings& launch = options_.launch;
  if (const auto gone = remove_bridge_addresses(launch.bridge, launch.mapping.of(launch.range));
      !gone) {
    log_(line(
        LogLevel::error, "main",
        "cannot remove the old addresses of " + launch.bridge + ": " + to_string(gone.error())));
    return false;
  }
  state_file_.set_aside();
  state_ = AgentState{.served = state_.served,
                      .from_weave = state_.from_weave,
                      .service_ranges = state_.service_ranges,
                      .cluster = state_.cluster,
                      .authority = state_.authority};
  return true;
}

void Agent::launch() {
  if (stopping_) return;
  password_.put_into(environment_);
  if (password_.encrypts()) mesh_.on_encrypted();
  const auto own = !seeding_->discard_state || discard_state() ? own_name() : std::nullopt;
  if (!own) {
    exit_code_ = 1;
    return loop_.stop();
  }
  log_(line(LogLevel::info, "seed",
            "--ipalloc-init=" + seeding_->ipalloc_init + ": " + seeding_->reason));
  stand_in_.reset();
  if (!options_.launch.expect_npc) host_.on_unenforced();
  // Without a list of nodes weaver keeps the peers that it has stored; arguments would replace
  // them.
  const bool stored = state_.served && !seeding_->discard_state;
  const auto peers =
      mesh_.peers().value_or(stored ? std::vector<std::string>() : options_.launch.named_peers);
  arguments_ = weaver_arguments(options_.launch, seeding_->ipalloc_init, peers);
  // A weave-net pod fails instead, which stops the rollout.
  if (role() == Role::standby) drop_unusable_listeners(loop_, arguments_, log_);
  supervisor_.start(
      {.path = options_.weaver, .arguments = current_arguments(), .environment = environment_});
  mesh_probe_.start(stored);
  (*seed_)->on_launched(loop_.now());
  own_ = own;
  start_reclaim();
}

void Agent::on_daemon_up() {
  notifier_.on_daemon_up();
  trust_.identity([this](std::string identity) { identity_ = std::move(identity); });
  mesh_.on_daemon_up();
  if (export_) export_->on_daemon_up();
}

void Agent::on_state(bool up, const std::string& why) {
  const std::optional<Cidr> bridge = network_.exposed();
  const auto spelt = [&](Family family) {
    const AddressMapping& mapping = options_.launch.mapping;
    return bridge && mapping.has(family) ? mapping.in(family, bridge->addr()).text() : "";
  };
  report_state({.up = up,
                .message = why,
                .bridge = spelt(Family::ipv4),
                .identity = identity_,
                .bridge6 = spelt(Family::ipv6)});
  // While weaver serves, only the plugin or the CNI configuration can be the reason.
  not_served_ = {.why = up ? "" : why, .is_problem = network_.serving()};
  if (!up || state_.served) return;
  AgentState served = state_;
  served.served = true;
  store(served);
  ask_report();
}

void Agent::store(const AgentState& state) {
  if (state == state_) return;
  state_ = state;
  auto stored = state_file_.store(state_);
  if (!stored) {
    log_(line(LogLevel::error, "main",
              state_file_.path() + " " + to_string(stored.error()) +
                  "; the next start will require the API server"));
  }
}

void Agent::note(LogLevel level, const EventText& text) {
  log_(line(level, "node", text.message));
  status_.event(text);
}

}  // namespace weft::kube
