// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/mesh_members.h"

#include <utility>

namespace weft::kube {

void MeshMembers::on_passwords(std::vector<std::string> passwords, Effects& out) {
  passwords_ = std::move(passwords);
  tell(out);
}

void MeshMembers::on_node(const Node& node) {
  nodes_[node.meta.name] = node.identity;
}

void MeshMembers::on_synced(Effects& out) {
  synced_ = true;
  tell(out);
}

void MeshMembers::on_daemon_started(Effects& out) {
  running_ = true;
  acknowledged_.reset();
  in_flight_.reset();
  tell(out);
}

void MeshMembers::on_told(TimePoint now, bool well, Effects& out) {
  auto told = std::exchange(in_flight_, std::nullopt);
  if (!told) return;
  if (!well) {
    retry_at_ = now + back_off_.next(rng_);
    return;
  }
  acknowledged_ = std::move(told);
  back_off_.reset();
  tell(out);
}

void MeshMembers::on_deadline(TimePoint now, Effects& out) {
  if (retry_at_ && now >= *retry_at_) retry_at_.reset();
  tell(out);
}

std::optional<Admit> MeshMembers::wanted() const {
  if (passwords_.empty()) return std::nullopt;
  Admit admit{.passwords = passwords_, .join_policy = config_.join_policy, .hosts = {}};
  if (config_.join_policy == "weave") return admit;
  if (!synced_) return std::nullopt;
  for (const auto& [name, identity] : nodes_) {
    if (!identity.empty()) admit.hosts.push_back(identity);
  }
  return admit;
}

void MeshMembers::tell(Effects& out) {
  if (!running_ || in_flight_ || retry_at_) return;
  auto want = wanted();
  if (!want || want == acknowledged_) return;
  in_flight_ = want;
  out.emplace_back(std::move(*want));
}

}  // namespace weft::kube
