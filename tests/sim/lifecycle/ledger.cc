// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/lifecycle/ledger.h"

#include <algorithm>

namespace weft::sim::lifecycle {
namespace {

void set_once(std::uint64_t& field, std::uint64_t number) {
  if (field == 0) field = number;
}

bool lists(const trust::MemberList& members, const Machine& host) {
  return members.contains(host.name) && members.at(host.name) == host.key;
}

bool admits(const trust::Members& viewer, const Machine& host) {
  return trust::judge(viewer.knowledge(), {host.name, host.key}) == trust::Verdict::admitted;
}

}  // namespace

void Ledger::require(bool holds, const std::string& invariant, std::size_t host) {
  if (!holds && breach_.empty()) breach_ = invariant + ": host " + std::to_string(host);
}

void Ledger::on_signed(const trust::MembershipDocument& document) {
  password_ = trust::digest_of(document.secrets.front());
  for (std::size_t host = 0; host < kHostCount; ++host) {
    if (lists(document.member_list, fleet_.machines.at(host)))
      set_once(hosts.at(host).listed, document.number);
  }
}

void Ledger::on_signed(const trust::Roster& roster, std::uint64_t number) {
  for (std::size_t host = 0; host < kHostCount; ++host) {
    const Machine& machine = fleet_.machines.at(host);
    if (roster.hosts.contains(machine.name) && roster.hosts.at(machine.name).key == machine.key)
      set_once(hosts.at(host).on_roster, number);
    if (fleet_.departed.contains(machine.name)) hosts.at(host).unheard = true;
    for (const auto& [id, one] : tokens) {
      if (one.token.replaces == machine.name &&
          (one.cancelled || fleet_.true_time() >= one.token.expires))
        hosts.at(host).unheard = true;
    }
    // An expired invitation is closed without waiting for a sponsor that was replaced.
    for (const std::size_t sponsor : hosts.at(host).sponsors) {
      if (hosts.at(sponsor).named && fleet_.true_time() >= hosts.at(host).token->token.expires)
        hosts.at(host).late = true;
    }
  }
}

void Ledger::on_new_password(std::uint64_t number, const trust::MemberList& members, bool swept) {
  for (const auto& [id, token] : tokens) {
    if (token.cancelled) barred_tokens_.try_emplace(&token, number);
  }
  for (std::size_t host = 1; host < kHostCount; ++host) {
    HostRecord& record = hosts.at(host);
    const Machine& machine = fleet_.machines.at(host);
    const bool is_new = record.listed == 0 && record.on_roster == 0;
    if (machine.installed && !fleet_.world.node(0).reachable(machine.name))
      record.missed_password = true;
    if (machine.installed && is_new && record.token == nullptr && !lists(members, machine))
      record.unheard = true;
    const bool replaced = record.named && record.listed != 0 && !lists(members, machine);
    const bool uninvited = record.token == nullptr || record.token->cancelled;
    if (machine.installed && (record.revoked || replaced || (swept && is_new && uninvited)))
      set_once(record.barred, number);
  }
}

void Ledger::on_installed(std::size_t host) {
  HostRecord& record = hosts.at(host);
  const auto& given = fleet_.machines.at(host).password_file;
  record.unheard = !given.empty() && trust::digest_of(given.front()) != password_;
  if (barred_tokens_.contains(record.token)) record.barred = barred_tokens_.at(record.token);
  for (std::size_t other = 0; other < kHostCount; ++other) {
    const Machine& machine = fleet_.machines.at(other);
    if (other != host && machine.installed && machine.name == fleet_.machines.at(host).name &&
        hosts.at(other).listed == 0) {
      record.displaced = hosts.at(other).displaced = true;
    }
  }
}

void Ledger::on_taken_over(std::size_t host, std::size_t heir) {
  const Machine& machine = fleet_.machines.at(host);
  const auto& known = fleet_.machines.at(heir).ring;
  for (std::size_t other = 0; other < kHostCount; ++other) {
    // While it has company, it can go on donating.
    outdated_ring_ = outdated_ring_ || (other != host && fleet_.connected(host, other));
  }
  outdated_ring_ =
      outdated_ring_ || std::ranges::any_of(machine.ring, [&](const auto& entry) {
        const auto same = std::ranges::find(known, entry.token, &ipam::RingEntry::token);
        return same == known.end() || (same->peer != entry.peer && same->version < entry.version);
      });
}

bool Ledger::rings_may_conflict() const {
  return outdated_ring_ || std::ranges::any_of(hosts, &HostRecord::displaced);
}

void Ledger::on_event(std::size_t host, const peer::PeerEffects& out) {
  for (const peer::StoreOp& op : out.store) {
    const auto* guest = std::get_if<trust::StoreGuest>(&op);
    if (guest != nullptr && !guest->record.chains.empty())
      note_admission(host, guest->record.chains.front().front());
  }
  for (const ipam::effect::Reply& reply : out.replies) {
    require(!std::holds_alternative<ipam::effect::Allocated>(reply.outcome) || is_active(host),
            "8, it allocates although it has ended or is refused", host);
  }
  if (!out.store.empty() || out.config_news) check_fence(host);
  // Every change of membership is stored.
  if (!out.store.empty()) check_view(host);
}

void Ledger::note_admission(std::size_t viewer, const trust::Admission& admission) {
  if (admission.sponsor_key != fleet_.machines.at(viewer).key) return;
  for (std::size_t host = 0; host < kHostCount; ++host) {
    HostRecord& record = hosts.at(host);
    if (fleet_.machines.at(host).key != admission.key || record.token == nullptr) continue;
    record.sponsors.insert(viewer);
    record.late = record.late || fleet_.true_time() >= record.token->token.expires;
  }
}

bool Ledger::is_protected(std::size_t host) const {
  return hosts.at(host).listed != 0 && !hosts.at(host).named && !hosts.at(host).displaced;
}

void Ledger::check_view(std::size_t viewer) {
  const trust::Members& view = fleet_.members(viewer);
  const std::uint64_t number = view.document().number;
  const HostRecord& own = hosts.at(viewer);
  require(own.barred == 0 || own.displaced || number < own.barred, "3, it has the new password",
          viewer);
  if (own.hostile) return;
  for (std::size_t host = 0; host < kHostCount; ++host) {
    const HostRecord& record = hosts.at(host);
    const Machine& machine = fleet_.machines.at(host);
    if (const auto from = reserved.find(machine.name);
        from != reserved.end() && number >= from->second)
      require(!admits(view, machine), "4, it has a name that rules mention", host);
    if (!is_protected(host) || number < record.listed) continue;
    require(admits(view, machine) && !view.guests().is_ephemeral(machine.name),
            "1, a listed host is ended", host);
    if (record.tagged == 0 || view.roster_number() < record.tagged) continue;
    const trust::Guest* guest = view.guests().find(machine.name);
    require(guest != nullptr && guest->tags.contains("set"), "1, it has lost its tag", host);
  }
}

bool Ledger::is_active(std::size_t host) const {
  const ScaleWorld& world = fleet_.world;
  return !hosts.at(host).left && !world.node(host).revoked() && !world.node(host).refused();
}

void Ledger::check_fence(std::size_t host) {
  const peer::Peer& peer = fleet_.world.peer_of(host);
  const TimePoint now = fleet_.world.now();
  require(!is_active(host) || (!peer.is_fenced(now) && peer.why_barred(now).empty()),
          "8, it is stopped although it has not ended", host);
  const Machine& machine = fleet_.machines.at(host);
  for (const Ipv4Addr address : peer.denied()) {
    require(peer.allocator()->range_owner(address) != machine.name &&
                machine.addresses().contains(address),
            "8, it fences an address that is its own, or that it has released", host);
  }
}

std::set<Ipv4Addr> Ledger::unfenced(std::size_t host) const {
  if (!fleet_.world.up(host)) return {};
  const peer::Peer& peer = fleet_.world.peer_of(host);
  if (peer.is_fenced(fleet_.world.now())) return {};
  std::set<Ipv4Addr> out = fleet_.machines.at(host).addresses();
  for (const Ipv4Addr address : peer.denied())
    out.erase(address);
  return out;
}

std::optional<std::size_t> Ledger::find_duplicate() const {
  std::map<Ipv4Addr, std::vector<std::size_t>> users;
  for (std::size_t host = 0; host < kHostCount; ++host) {
    const auto meets = std::bind_front(&Fleet::connected, &fleet_, host);
    for (const Ipv4Addr address : unfenced(host)) {
      if (std::ranges::any_of(users[address], meets)) return host;
      users[address].push_back(host);
    }
  }
  return std::nullopt;
}

std::set<std::string> Ledger::excuses() const {
  std::set<std::string> out;
  for (std::size_t host = 0; host < kHostCount; ++host) {
    const HostRecord& one = hosts.at(host);
    const std::map<std::string, bool> all{{"displaced", one.displaced},
                                          {"forged", one.forged},
                                          {"name_expired", one.name_expired},
                                          {"key_spared", one.key_spared},
                                          {"late", one.late},
                                          {"missed_password", one.missed_password},
                                          {"unheard", one.unheard},
                                          {"has_unknown_sponsor", has_unknown_sponsor(host)},
                                          {"outdated_ring", outdated_ring_}};
    for (const auto& [name, applies] : all) {
      if (applies) out.insert(name);
    }
  }
  return out;
}

void Ledger::check_directory() {
  if (!fleet_.world.up(0)) return;
  const trust::Directory directory = fleet_.directory();
  for (std::size_t host = 0; host < kHostCount; ++host) {
    if (!is_protected(host)) continue;
    const auto found = directory.resolve(Fleet::nickname_of(fleet_.machines.at(host).name));
    require(found.size() == 1 && found.front().belongs(), "5, commands do not find it", host);
  }
}

// Only the members that have met such a sponsor know that it had the password.
bool Ledger::has_unknown_sponsor(std::size_t host) const {
  return std::ranges::any_of(hosts.at(host).sponsors, [this](std::size_t sponsor) {
    const HostRecord& one = hosts.at(sponsor);
    return fleet_.machines.at(sponsor).lost && one.token == nullptr && one.listed == 0;
  });
}

// Whether a command or a documented limit concerns the host or its chain of sponsors.
bool Ledger::may_be_evicted(std::size_t host) const {
  const HostRecord& own = hosts.at(host);
  if (own.on_roster != 0 && !own.ephemeral()) return own.named || own.displaced;
  std::vector<std::size_t> chain{host};
  for (std::size_t at = 0; at < chain.size(); ++at) {
    const HostRecord& one = hosts.at(chain[at]);
    const bool gone = one.named || fleet_.machines.at(chain[at]).lost;
    if ((gone && one.missed_password) || one.revoked || one.late || one.displaced || one.hostile ||
        one.ephemeral() || (one.token != nullptr && one.token->cancelled) ||
        has_unknown_sponsor(chain[at]) || (at == 0 ? one.named : one.unheard)) {
      return true;
    }
    for (const std::size_t sponsor : one.sponsors) {
      if (std::ranges::count(chain, sponsor) == 0) chain.push_back(sponsor);
    }
  }
  return false;
}

void Ledger::check_guests() {
  for (std::size_t host = 1; host < kHostCount; ++host) {
    if (hosts.at(host).token == nullptr || !fleet_.world.up(host) || fleet_.members(host).token())
      continue;
    const HostRecord& record = hosts.at(host);
    require(!record.ephemeral() || record.listed != 0 || record.named || record.displaced ||
                record.hostile ||
                fleet_.members(host).guests().is_ephemeral(fleet_.machines.at(host).name),
            "8, it has forgotten that it needs a lease", host);
    const trust::Guest* guest = fleet_.members(0).guests().find(fleet_.machines.at(host).name);
    const bool stays = guest != nullptr && guest->key == fleet_.machines.at(host).key;
    require(stays || may_be_evicted(host), "2, it has joined properly, and is evicted", host);
  }
}

bool Ledger::agrees_on_guests(std::size_t viewer) const {
  auto ours = fleet_.members(0).guests().all(), theirs = fleet_.members(viewer).guests().all();
  const bool forgeable = std::ranges::any_of(hosts, [](const HostRecord& one) {
    return one.hostile && one.token != nullptr && !one.token->cancelled;
  });
  const bool spared = std::ranges::any_of(hosts, &HostRecord::key_spared);
  for (std::size_t host = 0; host < kHostCount; ++host) {
    const HostRecord& one = hosts.at(host);
    const bool is_new = one.listed == 0 && one.on_roster == 0;
    const bool disputed = forgeable ? one.forged || one.displaced : one.name_expired && is_new;
    const bool unprovable = has_unknown_sponsor(host) || (spared && one.ephemeral());
    if (!disputed && !(unprovable && one.on_roster == 0)) continue;
    ours.erase(fleet_.machines.at(host).name);
    theirs.erase(fleet_.machines.at(host).name);
  }
  return ours == theirs;
}

std::string Ledger::unsettled() const {
  const trust::Members& admin = fleet_.members(0);
  for (std::size_t host = 1; host < kHostCount; ++host) {
    if (!fleet_.world.up(host) || !is_protected(host) || fleet_.members(host).token()) continue;
    const trust::Members& view = fleet_.members(host);
    if (view.document().number != admin.document().number || !agrees_on_guests(host))
      return "6, it disagrees with the admin's host: host " + std::to_string(host);
    const auto owner = [](const ipam::RingEntry& entry) {
      return std::pair(entry.token, entry.peer);
    };
    if (!rings_may_conflict() &&
        (!fleet_.connected(0, host) ||
         !std::ranges::equal(fleet_.machines[0].ring, fleet_.machines.at(host).ring, {}, owner,
                             owner)))
      return "6, it is disconnected, or has another ring: host " + std::to_string(host);
  }
  return "";
}

}  // namespace weft::sim::lifecycle
