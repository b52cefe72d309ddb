// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/peers.h"

#include <algorithm>
#include <iterator>

#include "plugin/kube/core/node_condition.h"

namespace weft::kube {

namespace {

std::vector<std::string> difference(const std::set<std::string>& a,
                                    const std::set<std::string>& b) {
  std::vector<std::string> out;
  std::set_difference(a.begin(), a.end(), b.begin(), b.end(), std::back_inserter(out));
  return out;
}

}  // namespace

std::optional<IpAddr> peer_address(const Node& node, Family family) {
  const auto last_of = [](const auto& internal, const auto& external) -> std::optional<IpAddr> {
    if (!internal.empty()) return internal.back();
    if (!external.empty()) return external.back();
    return std::nullopt;
  };
  return family == Family::ipv4 ? last_of(node.internal_ips, node.external_ips)
                                : last_of(node.internal_ips6, node.external_ips6);
}

Peers::Peers(Config config, Rng& rng) : config_(std::move(config)), rng_(rng) {}

void Peers::on_node(const Node& node) {
  const std::string& name = node.meta.name;
  Addresses now{.ipv4 = peer_address(node, Family::ipv4),
                .ipv6 = peer_address(node, Family::ipv6),
                .started = was_ever_up(node),
                .reachability = Reachability(config_.remote_nodes.erase(name) != 0)};
  if (!node.external_ips.empty()) now.external4 = node.external_ips.back();
  if (!node.external_ips6.empty()) now.external6 = node.external_ips6.back();
  const auto known = nodes_.find(name);
  if (known != nodes_.end() && known->second.ipv4 == now.ipv4 && known->second.ipv6 == now.ipv6)
    now.reachability = known->second.reachability;
  nodes_.insert_or_assign(name, now);
}

// A report grows with the cluster, and one dead node keeps these conditions up on all others.
bool Peers::report_is_due(TimePoint now, const Conditions& conditions) {
  constexpr Duration kPausePerNode = std::chrono::milliseconds(200);
  const bool troubled = std::ranges::any_of(conditions, [](const Condition& condition) {
    return condition.code == "target-unreachable" || condition.code == "peer-unreachable";
  });
  if (!troubled || now < next_report_) return false;
  next_report_ = now + kPausePerNode * static_cast<Duration::rep>(nodes_.size());
  return true;
}

void Peers::on_report(TimePoint now, const MeshReport& report, Effects& out) {
  for (const Choice& choice : choices()) {
    Addresses& node = nodes_.at(choice.node);
    if (node.started) node.reachability.on_report(now, report, choice.node, choice.preferred);
  }
  tell(out);
}

std::set<std::string> Peers::remote_nodes() const {
  std::set<std::string> out = config_.remote_nodes;
  for (const auto& [name, node] : nodes_) {
    if (node.reachability.remote()) out.insert(name);
  }
  return out;
}

void Peers::on_node_gone(const std::string& name) {
  nodes_.erase(name);
}

void Peers::on_synced(Effects& out) {
  synced_ = true;
  config_.remote_nodes.clear();
  tell(out);
}

void Peers::on_changed(Effects& out) {
  tell(out);
}

void Peers::on_daemon_started(Effects& out) {
  acknowledged_.reset();
  awaiting_answer_ = false;
  tell(out);
}

void Peers::on_told(TimePoint now, bool well, Effects& out) {
  if (!awaiting_answer_) return;
  awaiting_answer_ = false;
  if (well) {
    acknowledged_ = in_flight_;
    back_off_.reset();
    return tell(out);
  }
  // The daemon may have acted without answering: only a list that replaces all makes its state
  // certain.
  acknowledged_.reset();
  retry_at_ = now + back_off_.next(rng_);
}

void Peers::on_deadline(TimePoint now, Effects& out) {
  if (!retry_at_ || now < *retry_at_) return;
  retry_at_.reset();
  tell(out);
}

bool Peers::is_own(const std::string& name, const Addresses& node) const {
  const auto ours = [this](const std::optional<IpAddr>& address) {
    return address && config_.own_addresses.contains(*address);
  };
  return name == config_.own_node || ours(node.ipv4) || ours(node.ipv6);
}

// A node with which this one shares no family is reached through those that have both.
std::vector<Peers::Choice> Peers::choices() const {
  const auto own = std::ranges::find_if(
      nodes_, [this](const auto& node) { return is_own(node.first, node.second); });
  const bool has_ipv6 = own != nodes_.end() && own->second.ipv6;
  const bool has_ipv4 = !has_ipv6 || own->second.ipv4;
  std::vector<Choice> out;
  for (const auto& [name, node] : nodes_) {
    if (is_own(name, node)) continue;
    if (has_ipv4 && node.ipv4) {
      out.push_back({name, *node.ipv4, node.external4});
    } else if (has_ipv6 && node.ipv6) {
      out.push_back({name, *node.ipv6, node.external6});
    }
  }
  return out;
}

std::set<std::string> Peers::wanted() const {
  std::set<std::string> out(config_.named.begin(), config_.named.end());
  for (const Choice& choice : choices()) {
    const Reachability& node = nodes_.at(choice.node).reachability;
    if (node.dials_internal()) out.insert(choice.preferred.text());
    if (node.dials_external() && encrypted_ && choice.fallback) out.insert(choice.fallback->text());
  }
  return out;
}

std::vector<std::string> Peers::addresses() const {
  std::vector<IpAddr> numbers;
  std::vector<std::string> out;
  for (const std::string& peer : wanted()) {
    if (auto addr = IpAddr::parse(peer)) {
      numbers.push_back(*addr);
    } else {
      out.push_back(peer);  // a name, or an address with a port
    }
  }
  std::sort(numbers.begin(), numbers.end());
  for (const IpAddr& addr : numbers)
    out.push_back(addr.text());
  return out;
}

// Sends one message at a time. Replacing makes the daemon dial every peer again at once, so that is
// only for when the daemon's list is not certain.
void Peers::tell(Effects& out) {
  if (!synced_ || awaiting_answer_ || retry_at_) return;
  const std::set<std::string> want = wanted();
  if (!acknowledged_) {
    out.emplace_back(Connect{addresses(), true});
    in_flight_ = want;
  } else if (auto more = difference(want, *acknowledged_); !more.empty()) {
    out.emplace_back(Connect{more, false});
    in_flight_ = *acknowledged_;
    in_flight_.insert(more.begin(), more.end());
  } else if (auto fewer = difference(*acknowledged_, want); !fewer.empty()) {
    out.emplace_back(Forget{fewer});
    in_flight_ = want;
  } else {
    return;
  }
  awaiting_answer_ = true;
}

}  // namespace weft::kube
