// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/node_status.h"

namespace weft::kube {

NodeStatus::NodeStatus(io::EventLoop& loop, Machines& machines, const std::string& node, Pod pod,
                       Rng& rng, Log log)
    : loop_(loop),
      log_(std::move(log)),
      machines_(machines),
      node_(node),
      pod_(std::move(pod)),
      events_({.component = "weave-kube", .node = node, .wall = loop.wall_offset()}, rng),
      retry_(loop, [this] { write(); }),
      unsaid_(loop, [this] { send(events_.on_server(loop_.now())); }) {}

void NodeStatus::on_state(const NetworkState& state) {
  if (state_ == state) return;
  const bool turned = !state_ || state_->up != state.up;
  if (turned) changed_at_ = loop_.now();
  // Other nodes' policies and member lists depend on the annotations.
  const bool urgent = turned || state.up;
  state_ = state;
  written_ = false;
  if (!urgent) return retry_.arm(sent_at_ + kReasonPeriod);
  if (!writing_) write();
}

void NodeStatus::on_node(const Node& node) {
  if (node.meta.name != node_) return;
  send(events_.on_server(loop_.now()));
  const NodeCondition* ready = node.condition("Ready");
  plugin_not_ready_ =
      ready != nullptr && ready->message.find("reason:NetworkPluginNotReady") != std::string::npos;
  if (!state_) return;
  const bool says_so = condition_says(node, *state_);
  if (says_so) {
    written_ = true;
    refusal_.clear();  // no further write would
  }
  // The watch may be behind our own write, so check once more before writing again.
  if (!says_so && written_ && !writing_) retry_.arm(loop_.now() + kRetry);
  if (!says_so) written_ = false;
}

bool NodeStatus::runtime_lacks_network() const {
  constexpr Duration kKubeletDelay = std::chrono::seconds(30);
  return plugin_not_ready_ && state_ && state_->up && loop_.now() - changed_at_ >= kKubeletDelay;
}

void NodeStatus::write() {
  if (!state_ || written_ || writing_) return;
  writing_ = true;
  sent_at_ = loop_.now();
  const WallOffset wall = loop_.wall_offset();
  machines_.request(
      patch_network_condition(node_, *state_, wall.wall(loop_.now()), wall.wall(changed_at_)),
      [this, sent = *state_](const HttpResponse* response) {
        writing_ = false;
        if (response != nullptr) on_answer(*response);
        const bool well = response != nullptr && response->status == kOk;
        const bool urgent = *state_ != sent && (state_->up || sent.up);
        written_ = well && *state_ == sent;
        if (written_) return;
        retry_.arm(urgent ? loop_.now() : loop_.now() + (well ? kReasonPeriod : kRetry));
      });
}

// By the status other nodes know this one's weaver, and schedulers whether it has a network.
void NodeStatus::on_answer(const HttpResponse& response) {
  std::string refusal;
  if (response.status != kOk)
    refusal = "the API server rejected the update: " + refusal_text(response.status, response.body);
  if (!refusal.empty() && refusal != refusal_) {
    log_(line(LogLevel::warning, "node", "this node's status: " + refusal));
  }
  refusal_ = std::move(refusal);
}

void NodeStatus::event(const EventText& text) {
  std::vector<EventSubject> subjects{node_subject(node_)};
  if (!pod_.uid.empty()) {
    subjects.push_back(
        {.kind = "Pod", .name_space = pod_.name_space, .name = pod_.name, .uid = pod_.uid});
  }
  for (const EventSubject& subject : subjects)
    send(events_.on_event(loop_.now(), subject, text));
}

void NodeStatus::send(std::optional<EventRequest> event) {
  unsaid_.arm(events_.next_deadline());
  if (!event) return;
  machines_.request(std::move(event->request), [this, key = std::move(event->key)](
                                                   const HttpResponse* response) {
    send(events_.on_answer(loop_.now(), key,
                           response != nullptr ? std::optional(response->status) : std::nullopt));
  });
}

}  // namespace weft::kube
