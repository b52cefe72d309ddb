// SPDX-License-Identifier: Apache-2.0
// The output side of NodePolicy: an update compiles what has changed and returns the steps by which
// the kernel's tables follow. Also decides when updates are due, and what follows a refused one.
#include <algorithm>

#include "plugin/npc/core/internal/node_state.h"

namespace weft::npc {

namespace {

// Changes come in groups: an update waits for the rest of its group, and there are at most ten
// updates a second.
constexpr std::chrono::milliseconds kGather{20};
constexpr std::chrono::milliseconds kBetweenUpdates{100};
// The same where a pod of another node is about to speak.
constexpr std::chrono::milliseconds kBetweenHurried{10};
// How often the kernel's tables are checked without a report of a change: their names each time,
// and their elements every tenth time.
constexpr std::chrono::seconds kCheckEvery{30};
constexpr int kElementsEvery = 10;
constexpr std::chrono::seconds kFailurePauseMax{10};
constexpr int kFailuresToRemake = 3;
// The same while others' changes are being repaired, since pods may not be isolated.
constexpr std::chrono::seconds kRepairPauseMax{1};
constexpr int kRepairFailuresToRemake = 1;
constexpr std::chrono::minutes kReasonsKept{1};

std::string key_of(const IpAddr& address) {
  return std::string(as_text(address.wire()));
}

std::string interface_key(const std::string& name) {
  std::string out = name.substr(0, 15);
  out.resize(16);
  return out;
}

}  // namespace

void NodePolicy::State::due_by(TimePoint when) {
  due = earliest(due, when);
}

void NodePolicy::State::touch(TimePoint now) {
  TimePoint when = now + kGather;
  if (last_update) when = std::max(when, *last_update + kBetweenUpdates);
  due_by(when);
}

void NodePolicy::State::hurry(TimePoint now) {
  due_by(last_update ? std::max(now, *last_update + kBetweenHurried) : now);
}

void NodePolicy::State::recompile(TimePoint now) {
  if (mesh) return recompile_mesh();
  Wanted next;
  std::vector<std::shared_ptr<const PodClass>> classes;
  std::set<std::string> without_dns;
  counts.isolated_ingress = counts.isolated_egress = 0;
  counts.ipv6 = false;
  const Unclaimed more = unclaimed();
  const auto use = [&](std::shared_ptr<const PodClass> rules) {
    if (std::find(classes.begin(), classes.end(), rules) != classes.end()) return;
    next.definitions.insert(rules->definitions.begin(), rules->definitions.end());
    without_dns.insert(rules->without_dns.begin(), rules->without_dns.end());
    classes.push_back(std::move(rules));
  };
  for (const std::string& key : cluster.local_pods()) {
    const KnownPod& pod = *cluster.find(key);
    const std::vector<IpAddr> ipv4 = addresses_here(pod, Family::ipv4, more);
    const std::vector<IpAddr> ipv6 = addresses_here(pod, Family::ipv6, more);
    std::shared_ptr<const PodClass> rules;
    // The chains of a pod without addresses are made ahead, so that its start does not wait.
    if (!ipv4.empty() || ipv6.empty()) {
      rules = compiler.class_of(pod, Family::ipv4);
      place(ipv4, *rules, next.local);
      use(rules);
    }
    if (!ipv6.empty()) {
      rules = compiler.class_of(pod, Family::ipv6);
      place(ipv6, *rules, next.local);
      use(rules);
      counts.ipv6 = true;
    }
    counts.isolated_ingress += rules->isolated_ingress;
    counts.isolated_egress += rules->isolated_egress;
  }
  members.keep(next.definitions, cluster);
  hint_dns(without_dns);
  retire_reasons(now, next.definitions);
  next.edition = wanted.edition + 1;
  wanted = std::move(next);
  stale = false;
}

// A cluster that is not dual-stack names a pod's IPv4 address alone, and so does what an older
// version has saved. The pod has the other one all the same.
NodePolicy::State::Unclaimed NodePolicy::State::unclaimed() const {
  Unclaimed out;
  for (const auto& [address, port] : ports) {
    if (address.is_ipv4() || port.router) continue;
    const KnownPod* owner = cluster.owner(address);
    if (owner == nullptr || !cluster.local(*owner)) out.emplace(port.interface, address);
  }
  return out;
}

std::vector<IpAddr> NodePolicy::State::addresses_here(const KnownPod& pod, Family family,
                                                      const Unclaimed& more) const {
  std::vector<IpAddr> out;
  for (const IpAddr& address : cluster.addresses_of(pod)) {
    if (address.family() == family) out.push_back(address);
    const auto port = ports.find(address);
    if (family == Family::ipv4 || port == ports.end()) continue;
    for (auto [at, end] = more.equal_range(port->second.interface); at != end; ++at)
      out.push_back(at->second);
  }
  return out;
}

// `addresses` are of the family of `rules`.
void NodePolicy::State::place(const std::vector<IpAddr>& addresses, const PodClass& rules,
                              LocalElements& into) const {
  if (rules.ingress.empty() && rules.egress.empty() && rules.own_node.empty()) return;
  for (const IpAddr& address : addresses) {
    const std::string key = key_of(address);
    const std::string six = address.is_ipv4() ? "" : "6";
    for (const IpAddr& other : addresses)
      into[(rules.judges_itself ? "itself_judged" : "itself") + six][key + key_of(other)];
    if (address.is_ipv4() && !rules.own_node.empty()) into["node_of"][key] = rules.own_node;
    if (!rules.ingress.empty()) {
      into["ingress_of" + six][key] = rules.ingress;
      into["ingress_closed" + six][key];
    }
    if (!rules.egress.empty()) {
      into["egress_of" + six][key] = rules.egress;
      into["egress_closed" + six][key];
    }
    place_port(address, rules, into);
  }
}

void NodePolicy::State::place_port(const IpAddr& address, const PodClass& rules,
                                   LocalElements& into) const {
  const auto port = ports.find(address);
  if (port == ports.end()) return;
  const std::string interface = interface_key(port->second.interface);
  if (!rules.egress.empty()) into["closed_out"][interface];
  if (!rules.own_node.empty()) into["closed_node"][interface];
  if (!rules.ingress.empty()) into["closed_in"][interface];
  if (!address.is_ipv4()) {
    // Rules of both directions look at these.
    into["with6"][interface];
    into["own6"][interface + key_of(address)];
    if (port->second.router) into["routers6"][interface];
  } else if (!rules.ingress.empty()) {
    into["own"][interface + key_of(address)];
    if (port->second.router) into["routers"][interface];
  }
}

// Hints once for each policy, until it lets DNS out or isolates no pod here any more.
void NodePolicy::State::hint_dns(const std::set<std::string>& without) {
  for (const std::string& title : without) {
    auto policy = cluster.network_policies().find(title);
    if (told_of_dns.contains(title) || policy == cluster.network_policies().end()) continue;
    notices.push_back(
        {.policy = {policy->second.name_space, policy->second.name, policy->second.uid},
         .reason = "EgressWithoutDNS",
         .text = "it isolates egress, and no policy of its pods allows port 53: they cannot "
                 "resolve names. If they need to, allow egress to UDP and TCP port 53"});
  }
  told_of_dns = without;
}

// Packets that a chain has logged may still be on their way when it is deleted.
void NodePolicy::State::retire_reasons(TimePoint now, const Definitions& next) {
  std::erase_if(retired,
                [&](const auto& entry) { return entry.second.second + kReasonsKept < now; });
  for (const auto& [name, definition] : wanted.definitions) {
    const auto* chain = std::get_if<Chain>(definition.get());
    if (chain != nullptr && chain->reason && !next.contains(name)) {
      retired.insert_or_assign(name, std::pair(*chain->reason, now));
    }
  }
}

KernelUpdate NodePolicy::update(TimePoint now) {
  State& s = *state_;
  KernelUpdate out{.notices = std::exchange(s.notices, {}),
                   .announcements = std::exchange(s.announcements, {})};
  const bool check = s.next_check && *s.next_check <= now;
  if (!s.synced() || s.listing || !((s.due && *s.due <= now) || check)) return out;
  if (!s.kernel.known() || check) {
    s.listing = true;
    s.listing_elements = !s.kernel.known() || (check && ++s.check_count % kElementsEvery == 0);
    out.steps.emplace_back(ListTables{s.listing_elements});
    return out;
  }
  s.due.reset();
  if (std::exchange(s.changing, false)) {
    s.failure_count = 0;
    s.repairing = false;
  }
  // Pods that are open because the tables are gone are closed by what is known.
  const bool restoring = !s.kernel.based() && !s.wanted.local.empty();
  if (s.stale && !restoring) s.recompile(now);
  const bool base_only = !s.kernel.based();
  out.steps = s.kernel.steps(s.wanted, s.members, out.permissions_taken);
  out.notices.insert(out.notices.end(), s.notices.begin(), s.notices.end());
  s.notices.clear();
  if (base_only) {
    s.due_by(now);
    return out;
  }
  if (s.kernel.unfinished()) s.due_by(now + kBetweenUpdates);
  if (out.steps.empty()) return out;
  s.changing = true;
  s.last_update = now;
  return out;
}

std::optional<TimePoint> NodePolicy::next_deadline() const {
  const State& s = *state_;
  if (!s.synced() || s.listing) return std::nullopt;
  return earliest(s.due, s.next_check);
}

void NodePolicy::on_listed(TimePoint now, KernelTables tables) {
  State& s = *state_;
  if (!std::exchange(s.listing, false)) return;
  // Compile first, so that newly wanted sets have members to compare with; not while pods are open.
  const bool restoring = !s.kernel.has_base(tables) && !s.wanted.local.empty();
  if (s.stale && s.listing_elements && !restoring) s.recompile(now);
  s.kernel.on_listed(std::move(tables), s.listing_elements, s.wanted, s.members);
  const int enough = s.repairing ? kRepairFailuresToRemake : kFailuresToRemake;
  if (s.failure_count >= enough) s.kernel.distrust(s.failure_count > enough);
  s.next_check = now + kCheckEvery;
  s.due_by(now);
}

void NodePolicy::on_refused(TimePoint now) {
  State& s = *state_;
  s.listing = s.changing = false;
  s.kernel.doubt();
  ++s.failure_count;
  const auto pause = kBetweenUpdates * (1 << std::min(s.failure_count, 7));
  s.due = now + std::min<Duration>(pause, s.repairing ? kRepairPauseMax : kFailurePauseMax);
  s.next_check.reset();
}

void NodePolicy::on_tables_changed(TimePoint now) {
  State& s = *state_;
  s.kernel.doubt();
  s.changing = false;
  s.repairing = true;
  s.due_by(now);
}

void NodePolicy::on_tables_unsure(TimePoint now) {
  state_->kernel.forget();
  state_->due_by(now);
}

}  // namespace weft::npc
