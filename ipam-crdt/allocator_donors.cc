// SPDX-License-Identifier: Apache-2.0
// Transfer of address ranges between peers: choosing a donor when ours are used up, the refusal
// when nobody has a free address, choosing an heir for ours, and taking over a dead peer's.
#include <algorithm>
#include <bit>
#include <limits>

#include "base/namesakes.h"
#include "ipam-crdt/allocator.h"
#include "ipam-crdt/internal/limits.h"
#include "ipam-crdt/range_wire.h"
#include "ipam-crdt/wire_limits.h"

namespace weft::ipam {
namespace {

// Owners named in a refusal; a subnet of a large cluster may have hundreds.
constexpr std::size_t kOwnersNamedMax = 8;
// These have room for the bridge's address, and for Docker's largest or its default block.
constexpr std::uint64_t kEphemeralGrantMax = 2048;
constexpr std::uint64_t kDockerGrant = 512;
// The last eighth of a range is not spent on blocks that may never be used.
constexpr std::uint64_t kReserveDivisor = 8;
// Each block that ephemeral hosts take turns in adds an entry to the ring.
constexpr std::size_t kRotatedBlocksMax = 128;
// With fewer, Space::donate() decides how much the donor must keep.
constexpr std::size_t kRotatedBlocksMin = 4;
// Grants double, so eight lead from the smallest to Docker's largest block. Each adds ring entries.
constexpr unsigned kBlockAsksMax = 12;
// Free space of this many blocks without a whole one shows that the range is too fragmented.
constexpr std::uint64_t kFragmentedBlocksMax = 4;

bool has_block(IpRange range, std::uint64_t size) {
  return !range.empty() && biggest_cidr(range).size() >= size;
}

// An expired host that returns needs its addresses again, so its block is given out last.
std::optional<IpRange> least_reclaimed_block(const Ring& ring, std::vector<IpRange> free,
                                             std::uint32_t size) {
  std::vector<IpRange> blocks;
  std::ranges::reverse(free);
  for (const IpRange& chunk : free) {
    for (std::uint32_t end = chunk.end.value / size * size;
         end >= std::uint64_t{chunk.start.value} + size && blocks.size() < kRotatedBlocksMax;
         end -= size) {
      blocks.push_back({{end - size}, {end}});
    }
  }
  if (blocks.size() < kRotatedBlocksMin) return std::nullopt;
  return std::ranges::min(blocks, {},
                          [&ring](IpRange block) { return ring.transfer_count(block.start); });
}

// A removed permanent host may return as well, and an ephemeral owner would give nothing back.
std::optional<IpRange> ephemeral_block(const Ring& ring, const std::vector<IpRange>& free,
                                       std::uint32_t size) {
  std::vector<IpRange> reclaimed;
  for (const RangeOwner& part : ranges(ring.data())) {
    if (part.range.size() > kEphemeralGrantMax && ring.transfer_count(part.range.start) != 0)
      reclaimed.push_back(part.range);
  }
  const auto block =
      least_reclaimed_block(ring, difference(IntervalSet(free), IntervalSet(reclaimed)), size);
  return block ? block : least_reclaimed_block(ring, free, size);
}

}  // namespace

Allocator::Verdict Allocator::ask_for_space(Cidr subnet) {
  if (auto known = verdicts_.find(subnet); known != verdicts_.end()) return known->second;
  Ask& ask = asks_[subnet];
  const bool on_its_way = ask.peer.known() && now_ < ask.at + kRetryInterval;
  if (ask.peer.known() && !on_its_way) {
    ++ask.unanswered[ask.peer];
    ask.peer = PeerName();
  }
  auto free = ring_.others_free(subnet.range());
  std::map<PeerName, std::uint64_t> candidates;
  // A donor that was asked in vain comes last: its disk may be full, and then it says nothing.
  unsigned fewest = std::numeric_limits<unsigned>::max();
  for (const auto& [peer, count] : donors(subnet.range())) {
    if (ask.denied.contains(peer)) continue;
    const auto tries = ask.unanswered.find(peer);
    const unsigned in_vain = tries == ask.unanswered.end() ? 0 : tries->second;
    if (in_vain < fewest) candidates.clear();
    fewest = std::min(fewest, in_vain);
    if (in_vain == fewest) candidates[peer] = count;
  }
  Verdict verdict;
  if (candidates.empty()) {
    verdict = refusal(subnet, free);
  } else if (!ask.peer.known() && awaits_richer_donor(free, subnet.range())) {
    verdict = {.wait = true, .text = "a peer with more space to be reachable"};
  } else {
    if (!candidates.contains(ask.peer)) {
      ask.peer = choose_donor(candidates, subnet.range());
      ask.at = now_;
      unicast(ask.peer, write_space_request(subnet.range()));
    }
    verdict = {.wait = true, .text = display(ask.peer) + " to give space"};
  }
  verdicts_[subnet] = verdict;
  return verdict;
}

// The peers that can give us space now, with their free addresses.
std::map<PeerName, std::uint64_t> Allocator::donors(IpRange range) const {
  auto free = ring_.others_free(range);
  std::erase_if(free, [this](const auto& owner) {
    return owner.second == 0 || !mesh_.reachable(owner.first) || mesh_.is_ephemeral(owner.first);
  });
  return free;
}

bool Allocator::lacks_share() const {
  return !ring_.empty() && !shut_down_ &&
         !space_.owned().intersects(config_.default_subnet.range()) && mesh_.wants_share() &&
         !mesh_.is_barred(now_);
}

// Without the minimum, idle hosts would pass the last free address around forever.
void Allocator::ask_for_share() {
  if (std::ranges::any_of(donors(config_.default_subnet.range()),
                          [](const auto& donor) { return donor.second >= kGrantMin; })) {
    ask_for_space(config_.default_subnet);
  }
}

void Allocator::serve(RequestId id, const AwaitBlock& wanted) {
  if (shut_down_) return reply(id, effect::Cancelled{});
  if (ring_.empty() || mesh_.is_barred(now_) || blocks_.size() >= kPendingMax)
    return reply(id, effect::Refused{"this host cannot ask for addresses now"});
  PendingBlock request{.id = id, .size = wanted.size};
  if (try_block(request) == Progress::waiting) blocks_.push_back(std::move(request));
}

Allocator::Progress Allocator::try_block(PendingBlock& request) {
  const Cidr subnet = config_.default_subnet;
  if (std::ranges::any_of(space_.free().ranges_in(subnet.host_range()),
                          [&request](IpRange free) { return has_block(free, request.size); })) {
    reply(request.id, effect::Done{});
    return Progress::done;
  }
  if (request.asked.known()) {
    if (now_ < request.asked_at + kRetryInterval) return Progress::waiting;
    // A paused donor would later grant every repeated request.
    request.silent.insert(request.asked);
  }
  const auto candidates = block_donors(request);
  if (candidates.empty() || ++request.asks > kBlockAsksMax ||
      space_.free_in(subnet.range()) >= kFragmentedBlocksMax * request.size) {
    reply(request.id, effect::Refused{"no peer gives a free block of that size"});
    return Progress::done;
  }
  request.asked = choose_donor(candidates, subnet.range());
  request.asked_at = now_;
  unicast(request.asked, write_space_request(subnet.range()));
  return Progress::waiting;
}

// Those whose ring entries have room for the block. A donor keeps half of its free addresses.
std::map<PeerName, std::uint64_t> Allocator::block_donors(const PendingBlock& request) const {
  const auto all = donors(config_.default_subnet.range());
  std::map<PeerName, std::uint64_t> out;
  for (const RangeOwner& part : ranges(ring_.data())) {
    const RingEntry& entry = ring_.entries()[part.entry];
    const auto donor = all.find(entry.peer);
    if (donor != all.end() && donor->second >= 2 * request.size && entry.free >= request.size &&
        !request.silent.contains(entry.peer) &&
        has_block(part.range.intersection(config_.default_subnet.host_range()), request.size)) {
      out.insert(*donor);
    }
  }
  return out;
}

// Chooses at random, in proportion to free space, so that peers which ask at the same time spread
// over the donors. It skips those that have neither a fair share nor half as much as the richest.
PeerName Allocator::choose_donor(const std::map<PeerName, std::uint64_t>& free,
                                 IpRange range) const {
  const std::uint64_t most =
      std::ranges::max_element(free, {}, [](const auto& entry) { return entry.second; })->second;
  const std::uint64_t least = std::min(most / 2, fair_share(range));
  PeerName chosen;
  std::uint64_t total = 0;
  for (const auto& [peer, count] : free) {
    if (count <= least) continue;
    total += count;
    if (rng_.below(total) < count) chosen = peer;
  }
  return chosen;
}

// While a large mesh is forming, the few owners in reach may have only their own small grant, which
// they would halve for each of us.
bool Allocator::awaits_richer_donor(const std::map<PeerName, std::uint64_t>& free,
                                    IpRange range) const {
  if (!large_mesh() || now_ >= *ring_known_at_ + kSettleTime) return false;
  bool out_of_reach = false;
  for (const auto& [peer, count] : free) {
    if (count <= fair_share(range)) continue;
    if (mesh_.reachable(peer)) return false;
    out_of_reach = true;
  }
  return out_of_reach;
}

std::uint64_t Allocator::fair_share(IpRange range) const {
  return range.intersection(ring_.universe()).size() / std::max<std::size_t>(mesh_.peer_count(), 1);
}

// What an ephemeral host gets is lost to others until it expires. Those that have vanished are no
// peers any more, so the owners are counted.
std::uint64_t Allocator::ephemeral_share(IpRange range) const {
  const std::uint64_t size = range.intersection(ring_.universe()).size();
  std::uint64_t free = space_.free_in(range);
  for (const auto& [peer, count] : donors(range))
    free = std::min(free + count, size);
  const std::uint64_t owners = ring_.others_free(range).size() + 2;  // with us and the new one
  const std::uint64_t least = free >= kDockerGrant + size / kReserveDivisor ? kDockerGrant : 0;
  return std::clamp(free / owners / 2, least, kEphemeralGrantMax);
}

// Halving the donor's block would leave nothing after 20 requests. Half of a fair share leaves
// enough even if all peers ask at once. A peer that asks again can double what it has.
std::uint64_t Allocator::grant_size_max(PeerName to, IpRange range) const {
  if (!large_mesh() && !mesh_.is_ephemeral(to)) return Space::kAnySize;
  const std::uint64_t held = IntervalSet(ring_.ranges_of(to)).size_in(range);
  const std::uint64_t share =
      mesh_.is_ephemeral(to) ? ephemeral_share(range) : fair_share(range) / 2;
  return std::bit_floor(std::max({share, held, kGrantMin}));
}

// The refusal when there is no peer to ask: it lists the owners with their shares, and the cure.
Allocator::Verdict Allocator::refusal(Cidr subnet,
                                      const std::map<PeerName, std::uint64_t>& free) const {
  std::map<PeerName, std::uint64_t> held;
  for (const RangeOwner& part : ranges(ring_.data())) {
    IpRange in_subnet = part.range.intersection(subnet.range());
    if (!in_subnet.empty()) held[ring_.entries()[part.entry].peer] += in_subnet.size();
  }
  std::string unreachable;
  std::string owners;
  std::size_t named = 0;
  for (const auto& [peer, count] : held) {
    bool away = peer != config_.name && !mesh_.reachable(peer);
    auto spare = free.find(peer);
    bool has_free = spare != free.end() && spare->second > 0;
    if (away && has_free) unreachable += (unreachable.empty() ? "" : ", ") + display(peer);
    if (++named > kOwnersNamedMax) continue;
    owners += (owners.empty() ? "" : ", ") + display(peer) + " holds " + std::to_string(count);
    owners += !has_free ? " with none free" : away ? " but is unreachable" : " but donates none";
  }
  if (named > kOwnersNamedMax) {
    owners += " and " + std::to_string(named - kOwnersNamedMax) + " others";
  }
  if (!unreachable.empty() && now_ < *ring_known_at_ + kSettleTime) {
    return {.wait = true, .text = unreachable + " to be reachable"};
  }
  std::string text = "no free address in " + subnet.text() + ": " + owners;
  if (!unreachable.empty())
    text += "; if a peer is gone for good, 'weave rmpeer' reclaims its space";
  return {.wait = false, .text = std::move(text)};
}

void Allocator::note_shortage(Cidr subnet) {
  shortages_[subnet] = {.refused = now_, .others_free = ring_.others_free(subnet.range())};
  if (shortages_.size() <= kShortagesMax) return;
  shortages_.erase(std::ranges::min_element(
      shortages_, {}, [](const auto& entry) { return entry.second.refused; }));
}

// The ring does not say where in its ranges a peer has free addresses. So any that it has gained
// may be in the subnet.
std::vector<ShortageStatus> Allocator::shortages() const {
  std::vector<ShortageStatus> out;
  for (const auto& [subnet, shortage] : shortages_) {
    const auto has_gained = [&before = shortage.others_free](const auto& now) {
      const auto then = before.find(now.first);
      return now.second > (then == before.end() ? 0 : then->second);
    };
    if (space_.free().first_in(subnet.host_range()) ||
        std::ranges::any_of(ring_.others_free(subnet.range()), has_gained)) {
      continue;
    }
    out.push_back({.subnet = subnet, .refused = shortage.refused});
  }
  return out;
}

void Allocator::drop_unused_asks() {
  if (asks_.empty()) return;
  std::set<Cidr> wanted;
  if (lacks_share()) wanted.insert(config_.default_subnet);
  for (const PendingAllocate& request : allocates_)
    wanted.insert(request.wanted.subnet);
  std::erase_if(asks_, [&](const auto& ask) { return !wanted.contains(ask.first); });
}

void Allocator::donate(PeerName to, IpRange range) {
  if (ring_.empty()) return;
  // A grant splits an entry in three at most.
  const bool room =
      ring_.entries().size() + 2 <= kRingEntriesMax && !mesh_.is_ephemeral(config_.name);
  const std::uint64_t size_max = grant_size_max(to, range);
  IpRange offered = range;
  // With the broadcast address in one half and the bridge's in the other, no block would fit.
  if (mesh_.is_ephemeral(to) && size_max == kDockerGrant) --offered.end.value;
  std::optional<IpRange> chunk;
  if (room && mesh_.is_ephemeral(to)) {
    chunk = ephemeral_block(ring_, space_.free().ranges_in(offered),
                            static_cast<std::uint32_t>(size_max));
  }
  if (room && !chunk) chunk = space_.donate(offered, size_max);
  if (chunk) {
    ring_.grant(*chunk, to);
    space_.set_ranges(ring_.ranges_of(config_.name));
    ranges_changed_ = true;
    ring_stored_ = false;
    log(LogLevel::debug, "gave " + chunk->text(), to);
    broadcast();
  } else {
    unicast(to, write_space_denied(range));
  }
  send_state(to);
}

void Allocator::on_denied(PeerName source, IpRange range) {
  for (auto& [subnet, ask] : asks_) {
    if (subnet.range() != range) continue;
    ask.denied.insert(source);
    if (ask.peer == source) ask.peer = PeerName();
  }
  std::vector<PendingClaim> waiting;
  for (PendingClaim& claim : claims_) {
    Ipv4Addr addr = claim.wanted.address.addr();
    if (range.contains(addr) && ring_.owner(addr) == source && !claim.denied) {
      refuse(claim, "address " + claim.wanted.address.text() + " is owned by other peer " +
                        display(source));
      if (!keep_as_stray(claim)) continue;
    }
    waiting.push_back(std::move(claim));
  }
  claims_ = std::move(waiting);
  retry_pending();
}

// Returns whether the address is in use here although its claim was denied. The owner must then not
// give it to yet another container, so the claim goes on, once for each address.
bool Allocator::keep_as_stray(PendingClaim& claim) {
  const Ipv4Addr addr = claim.wanted.address.addr();
  if (owned_.holder(addr) == nullptr && claim.wanted.in_use) {
    record(claim.wanted.owner, claim.wanted.address);
  }
  const std::string* holder = owned_.holder(addr);
  const auto is_kept = [addr](const PendingClaim& other) {
    return other.denied && other.wanted.address.addr() == addr;
  };
  if (holder == nullptr || std::ranges::any_of(claims_, is_kept)) return false;
  claim.wanted.owner = *holder;
  claim.answered = claim.denied = true;
  return true;
}

// A peer that hears of it; one that owns a part already, if possible.
PeerName Allocator::heir() const {
  const auto hears = [this](PeerName peer) {
    return peer != config_.name && mesh_.reachable(peer) && !mesh_.is_ephemeral(peer);
  };
  for (const RingEntry& entry : ring_.entries())
    if (hears(entry.peer)) return entry.peer;
  for (const auto& [peer, nickname] : nicknames_)
    if (hears(peer)) return peer;
  return {};
}

void Allocator::serve(RequestId id, const GiveAllAway&) {
  const PeerName to = heir();
  const bool shared = ring_.has_entries_of(config_.name) &&
                      std::any_of(ring_.entries().begin(), ring_.entries().end(),
                                  [this](const RingEntry& e) { return e.peer != config_.name; });
  if (shared && !to.known() && !shut_down_) {
    return reply(id, effect::Refused{"no other host that owns addresses can be reached, so this "
                                     "host cannot hand over its addresses"});
  }
  reply(id, effect::Done{});
  if (std::exchange(shut_down_, true)) return before_departure_.reset();
  cancel_all();
  if (ring_.empty()) return;
  if (!to.known()) {
    log(LogLevel::info, "no peer is available to take over our address ranges");
    return;
  }
  log(LogLevel::info, "shutting down: handing all our address ranges over to this peer", to);
  before_departure_ = ring_;
  ring_.transfer(config_.name, to);
  follow_ring();
  broadcast();
}

void Allocator::keep_space(TimePoint now, Effects& out) {
  const EventScope event(*this, now, out);
  shut_down_ = false;
  if (!before_departure_) return;
  ring_ = std::move(*before_departure_);
  before_departure_.reset();
  follow_ring();
  // Those were cancelled, too.
  claim_back(
      difference(IntervalSet({ring_.universe()}), IntervalSet(ring_.ranges_of(config_.name))));
}

void Allocator::serve(RequestId id, const TakeOver& wanted) {
  const std::vector<PeerName> meant = find_peers(wanted.peer);
  if (meant.size() > 1) return reply(id, ask_which(wanted.peer, meant));
  if (!meant.empty() && !wanted.force && mesh_.reachable(meant.front())) {
    return reply(id, effect::Refused{"peer " + wanted.peer +
                                     " is alive: its addresses may be in use, and allocating them "
                                     "again would create duplicates"});
  }
  if (meant.empty() || ring_.empty() || shut_down_) {
    log(LogLevel::warning, "no space can be taken over from '" + wanted.peer + "'");
    return reply(id, effect::TakenOver{});
  }
  if (!wanted.force && mesh_.is_ephemeral(config_.name) && ring_.has_entries_of(meant.front())) {
    return reply(id, effect::Refused{"this host is ephemeral, and could not pass the addresses on: "
                                     "run weave rmpeer on a permanent host"});
  }
  std::uint64_t before = space_.free_count();
  if (ring_.transfer(meant.front(), config_.name).empty()) return reply(id, effect::TakenOver{});
  ring_known();
  follow_ring();
  std::uint64_t gained = space_.free_count() - before;
  log(LogLevel::info, "took over " + std::to_string(gained) + " addresses", meant.front());
  reply(id, effect::TakenOver{gained});
  retry_pending();
  broadcast();
}

// The other peers of that name, or else of that nickname: several hosts may share one. Those that
// the mesh has forgotten, and that own nothing, are not meant.
std::vector<PeerName> Allocator::find_peers(std::string_view peer) const {
  const auto exists = [this](PeerName name) {
    return name != config_.name && (ring_.has_entries_of(name) || mesh_.known(name));
  };
  if (const auto name = PeerName::parse(peer); name && exists(*name)) return {*name};
  std::vector<PeerName> out;
  for (const auto& [name, nickname] : nicknames_) {
    if (nickname == peer && exists(name)) out.push_back(name);
  }
  return out;
}

// Whose addresses are given out again is not to be guessed: one of the hosts may only be rebooting.
effect::Refused Allocator::ask_which(std::string_view nickname,
                                     const std::vector<PeerName>& peers) const {
  std::vector<Namesake> hosts;
  for (const PeerName peer : peers) {
    std::uint64_t owned = 0;
    for (const IpRange& range : ring_.ranges_of(peer))
      owned += range.size();
    const bool alive = mesh_.reachable(peer);
    hosts.push_back({.name = peer,
                     .alive = alive,
                     .state = std::string(alive ? "alive" : "unreachable") + ", owns " +
                              std::to_string(owned) + " addresses"});
  }
  return {.reason = which_namesake(nickname, "weave rmpeer", std::move(hosts)), .ambiguous = true};
}

}  // namespace weft::ipam
