// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/mesh_agent.h"

#include "base/http/http_text.h"
#include "base/text.h"
#include "plugin/npc/core/base_rules.h"
#include "router/host/linux/bridge_netfilter.h"
#include "router/host/linux/policy_tables.h"
#include "router/host/linux/sysctl.h"
#include "router/host/netfilter/bridge_module.h"

namespace weft::npc {

namespace {

constexpr std::uint16_t kMeshLogGroup = 86;
constexpr Duration kWeaverRetry = std::chrono::milliseconds(250);
constexpr unsigned kViewChanged = 200;
constexpr unsigned kViewUnchanged = 204;

static_assert(kStampSet == linux_net::kRulesStampSet);

// The module turns filtering on for all bridges, where a FORWARD policy of DROP would cut off
// virtual machines. Our bridge has a switch of its own.
void load_bridge_module() {
  static_cast<void>(netfilter::request_bridge_module());
  for (const std::string filter : {"iptables", "ip6tables", "arptables"})
    static_cast<void>(linux_net::write_sysctl("net/bridge/bridge-nf-call-" + filter, "0"));
}

}  // namespace

MeshAgent::MeshAgent(io::EventLoop& loop, Options options, kube::Log log)
    : loop_(loop),
      options_(std::move(options)),
      log_(std::move(log)),
      weaver_(loop, {.server = io::UnixPath{options_.directory + "/weaver.sock"}, .filter = {}}),
      again_(loop, [this] { ask(); }),
      names_due_(loop, [this] { on_names_due(); }),
      listen_again_(loop, [this] { listen(); }) {
  listen();
  ask();
}

// Each request also tells weaver that this program runs, and what is wrong here.
void MeshAgent::ask() {
  HttpCall call{.target = "/access-rules/view?" +
                          form_text({{"since", since_}, {"problem", join(problems(), "; ")}})};
  call.body_max = rules::kViewBytesMax;
  call.timeout = std::nullopt;  // until there is news
  weaver_.start({.what = std::move(call)},
                {.on_response = [this](const HttpResponse& answer) { on_answer(answer); },
                 .on_open = {},
                 .on_bytes = {},
                 .on_end = {},
                 .on_failure =
                     [this](const Failure& why) {
                       on_failure(to_string(why.cause));
                     }});
}

void MeshAgent::on_answer(const HttpResponse& answer) {
  if (session_) open_log();
  if (answer.status == kViewUnchanged) return ask();
  const auto edition = answer.headers.find("etag");
  if (answer.status != kViewChanged || edition == answer.headers.end()) {
    return on_failure("it has no access rules");
  }
  const auto view = rules::parse_view(as_bytes(answer.body));
  const Result<> done = view ? on_view(*view) : Result<>(view.error());
  view_problem_ = done ? "" : "weave-npc cannot apply the rules: " + to_string(done.error());
  if (!done) return on_failure(to_string(done.error()));
  silent_.clear();
  since_ = edition->second;
  ask();
}

void MeshAgent::on_failure(const std::string& why) {
  since_.clear();
  again_.arm(loop_.now() + kWeaverRetry);
  if (std::exchange(silent_, why) == why) return;
  log_(kube::line(LogLevel::warning, "rules",
                  "cannot follow weaver at " + options_.directory + "/weaver.sock: " + why +
                      "; the kernel keeps any rules that it has"));
}

Result<> MeshAgent::on_view(const rules::MeshView& view) {
  auto next = std::make_shared<MeshRules>();
  next->set = rules::parse_rule_set(view.document);
  next->stamp = rules::stamp_of(view.document, next->set.mode);
  next->directory = rules::Directory(view);
  next->settling = view.settling;
  const Mode mode = next->set.mode == rules::Mode::audit ? Mode::audit : Mode::enforce;
  if (!session_ || session_->options().mode != mode || session_->options().bridge != view.bridge ||
      session_->options().node_name != view.self.text()) {
    if (const auto started = start_session(view, mode); !started) return started.error();
  }
  if (!mesh_ || mesh_->stamp != next->stamp) {
    log_(kube::line(LogLevel::info, "rules",
                    (mode == Mode::audit ? "auditing access rules: " : "enforcing access rules: ") +
                        std::to_string(next->set.file.count())));
  }
  mesh_ = std::move(next);
  session_->on_mesh(mesh_);
  listen();
  return {};
}

Result<> MeshAgent::start_session(const rules::MeshView& view, Mode mode) {
  auto parts = MeshSession::Parts::open();
  if (!parts) return parts.error();
  // The session reports it if the module stays away.
  if (!linux_net::bridge_netfilter_loaded()) load_bridge_module();
  session_.reset();
  session_ = std::make_unique<MeshSession>(
      loop_,
      NodePolicyOptions{
          .node_name = view.self.text(), .bridge = view.bridge, .mode = mode, .mesh = true},
      std::move(*parts), log_);
  open_log();
  return {};
}

void MeshAgent::open_log() {
  if (packet_log_) return;
  auto log = linux_net::PacketLog::open(kMeshLogGroup);
  log_problem_ = log ? "" : "denied connections are not logged: " + to_string(log.error());
  if (!log) return;
  packet_log_ = std::move(*log);
  logged_ = std::make_unique<io::ReadableFd>(loop_, packet_log_->fd(), [this] { on_logged(); });
}

void MeshAgent::on_logged() {
  linux_net::PacketLog::Taken taken = packet_log_->take();
  if (taken.lost) ++overflows_;
  for (linux_net::LoggedPacket& packet : taken.packets) {
    if (packet.continues) session_->cutter().on_denied_segment(packet.from, packet.to);
    denials_.on_packet(loop_.now(), std::move(packet), *mesh_);
  }
  names_due_.arm(denials_.next_deadline());
}

void MeshAgent::on_names_due() {
  for (const std::string& text : denials_.on_deadline(loop_.now(), *mesh_))
    log_(kube::line(LogLevel::warning, "npc", text));
  names_due_.arm(denials_.next_deadline());
}

std::vector<std::string> MeshAgent::problems() const {
  std::vector<std::string> out = session_ ? session_->problems() : std::vector<std::string>();
  for (const std::string* problem : {&view_problem_, &log_problem_}) {
    if (!problem->empty()) out.push_back(*problem);
  }
  return out;
}

}  // namespace weft::npc
