// SPDX-License-Identifier: Apache-2.0
#include "router/peer/peer.h"

#include <algorithm>
#include <utility>

#include "base/ensure.h"
#include "base/mix.h"
#include "base/overloaded.h"

namespace weft::peer {
namespace {

gossip::NodeConfig with_signed_config(gossip::NodeConfig config,
                                      const std::vector<StoreConfig>& stored) {
  config.signed_config = true;
  for (const auto& [document] : stored) {
    if (document.kind == trust::ConfigKind::roster) config.trust.roster = document;
  }
  return config;
}

// A lenient claim only records an address that is in use already.
bool brings_address(const ipam::Request& request) {
  const auto* claim = std::get_if<ipam::Claim>(&request);
  return std::holds_alternative<ipam::Allocate>(request) ||
         (claim != nullptr && !claim->no_error_on_unknown);
}

// 0 if there is no ring.
std::uint64_t hash_of_owners(const ipam::RingData& ring) {
  std::uint64_t hash = 0;
  for (const ipam::RingEntry& entry : ring.entries)
    hash = mix(mix(hash ^ entry.token.value) ^ entry.peer.value());
  return hash;
}

}  // namespace

ipam::effect::Refused untold() {
  return {.reason =
              "the address ring cannot be stored, so changes cannot be sent to other hosts: see "
              "weave status",
          .unstored = true};
}

Peer::Peer(PeerConfig config, Rng& rng)
    : pairs_(config.node.pairs),
      reconciliation_(config.reconciliation),
      invited_(config.node.secrets.empty() && trust::has_joined(config.node.trust)),
      is_admin_host_(std::move(config.is_admin_host)),
      node_(with_signed_config(std::move(config.node), config.documents), rng, *this),
      config_news_({.topology = node_.topology(),
                    .members = node_.members(),
                    .key = node_.own_keys(),
                    .stored = std::move(config.documents)}),
      leases_(node_.name(), node_.topology().self().uid, node_.members().guests(),
              std::move(config.suspended)),
      nicknames_(std::move(config.nicknames)),
      address_book_(std::move(config.address_book)),
      other_addresses_(std::move(config.other_addresses)) {
  const ipam::MeshView& view = *this;
  reconcilers_.try_emplace(gossip::Channel::config, node_.name(), config_news_);
  if (config.names) {
    name_news_.emplace(node_.name(), config.names->wall);
    name_replica_.emplace(*name_news_, known_peers());
    reconcilers_.try_emplace(gossip::Channel::nameserver, node_.name(), *name_replica_);
    stored_names_ = std::move(config.names->stored);
  }
  if (!config.allocator) return;
  pod_news_.emplace(node_.name(), config.allocator->wall);
  allocator_.emplace(std::move(*config.allocator), rng, view);
}

void Peer::start(TimePoint now, const ipam::StoredAllocator& stored,
                 const std::vector<std::string>& targets, PeerEffects& out) {
  if (allocator_) {
    ipam::Effects asked;
    allocator_->start(now, stored, asked);
    settle(now, asked, out);
  }
  if (name_news_) {
    gossip::Effects raised;
    tell_own_names(now, name_news_->restore(now, std::exchange(stored_names_, {}), holder()),
                   raised, out);
    settle(now, raised, out);
  }
  // Bad targets were refused when the options were parsed; stored ones were valid once.
  (void)on_mesh(now, out, &gossip::Node::connect, targets, true);
  on_mesh(now, out, &gossip::Node::restore_addresses, address_book_, other_addresses_);
  // No revision is this high, so the books are compared: the node may have dropped entries.
  book_revision_ = ~std::uint64_t{0};
  store_address_book(out);
}

std::string_view Peer::why_barred(TimePoint now) const {
  if (is_fenced(now)) return "this ephemeral host has no valid lease";
  if (node_.revoked())
    return "this host was revoked, and its addresses may now belong to another host";
  return node_.refused() ? "another host has this host's peer name, and so its addresses" : "";
}

// A revoked host is to stay out, whatever token it has. "Name taken" is no reason either: a host
// hears that after a reboot, while a neighbor still has its last connection.
bool Peer::should_rejoin(TimePoint now) const {
  const auto key = node_.host_key();
  return key && leases_.has_lapsed(now) && node_.revoked() &&
         !node_.members().knowledge().struck.contains(*key);
}

// Any permanent member may be the only one that a token's holder can reach. The admin's host is
// often a laptop, and an owner that is offline degrades the others.
bool Peer::wants_share() const {
  if (is_ephemeral(node_.name()) || (is_admin_host_ && is_admin_host_())) return false;
  const auto& invitations = node_.members().guests().roster().invitations;
  return invited_ || !std::ranges::all_of(invitations, &trust::Invitation::cancelled);
}

void Peer::on_request(TimePoint now, ipam::RequestId id, ipam::Request request, PeerEffects& out) {
  ensure(allocator_.has_value(), "an IPAM request while IPAM is off");
  const bool departs = std::holds_alternative<ipam::GiveAllAway>(request);
  if (muted_ && (departs || std::holds_alternative<ipam::TakeOver>(request))) {
    out.replies.push_back({.id = id, .outcome = untold()});
    return;
  }
  if (const std::string why(why_barred(now)); !why.empty() && brings_address(request)) {
    out.replies.push_back({.id = id, .outcome = ipam::effect::Refused{why + ": see weave status"}});
    return;
  }
  // Its keeper reclaims the addresses, and might not hear of a handover.
  if (departs && is_ephemeral(node_.name())) {
    MeshTurn turn{*this, now, out};
    Leases::Effects effects;
    leases_.leave(now, effects);
    carry_leases(now, effects, turn.raised);
    out.config_news = true;
    out.replies.push_back({.id = id, .outcome = ipam::effect::Done{}});
    return;
  }
  if (departs) out.departure = id;
  const auto* removal = std::get_if<ipam::TakeOver>(&request);
  const bool removes = removal != nullptr;
  if (removes) {
    keep_nicknames(out);
    // It may own nothing, and then the ring does not show its removal.
    const auto name = PeerName::parse(removal->peer);
    if (name && !node_.reachable(*name)) node_.forget_address_of(*name);
  }
  ipam::Effects asked;
  allocator_->on_request(now, id, std::move(request), asked);
  settle(now, asked, out);
  if (removes) keep_nicknames(out);
}

void Peer::cancel(TimePoint now, ipam::RequestId id, PeerEffects& out) {
  ensure(allocator_.has_value(), "an IPAM request while IPAM is off");
  ipam::Effects asked;
  allocator_->cancel(now, id, asked);
  settle(now, asked, out);
}

void Peer::keep_space(TimePoint now, PeerEffects& out) {
  ensure(allocator_.has_value(), "space is kept while IPAM is off");
  ipam::Effects asked;
  allocator_->keep_space(now, asked);
  settle(now, asked, out);
}

Result<> Peer::announce_pod(TimePoint now, const AnnouncedPod& pod, PeerEffects& out) {
  const bool ours =
      allocator_ && std::all_of(pod.addresses.begin(), pod.addresses.end(),
                                [&](Ipv4Addr address) { return allocator_->gave(address); });
  if (!ours) return Error{Errc::refused, 0, "weaver has not allocated this address"};
  auto message = pod_news_->announce(now, pod);
  if (!message) return message.error();
  on_mesh(now, out, &gossip::Node::broadcast_message, gossip::Channel::pods, node_.name(),
          std::move(*message));
  return {};
}

PodNews::News Peer::pod_news(TimePoint now, std::uint64_t since) const {
  return pod_news_ ? pod_news_->news(now, since, range_owner()) : PodNews::News{};
}

void Peer::mute_ipam(TimePoint now, bool muted, PeerEffects& out) {
  if (std::exchange(muted_, muted) == muted || muted || !allocator_) return;
  on_mesh(now, out, &gossip::Node::broadcast, gossip::Channel::ipam);
}

// An attempt from the other side is remembered for five minutes (gossip), so for some time after it
// the lack of any trace means that the name is gone.
bool is_settled(const ipam::SeedConflictStatus& conflict,
                const std::vector<gossip::LinkStatus>& links, TimePoint now) {
  constexpr Duration kRemembered = std::chrono::minutes(4);
  bool traced = false;
  for (const gossip::LinkStatus& link : links) {
    if (link.peer != conflict.holder) continue;
    if (link.link || link.answered) return false;
    traced = true;
  }
  return traced || now < conflict.heard + kRemembered;
}

void Peer::forget_settled_conflicts(TimePoint now) {
  if (!allocator_ || allocator_->load().seed_conflicts == 0) return;
  const auto links = node_.status(now).links;
  for (const ipam::SeedConflictStatus& conflict : allocator_->status().seed_conflicts)
    if (is_settled(conflict, links, now)) allocator_->forget_seeds_of(conflict.holder);
}

void Peer::on_deadline(TimePoint now, PeerEffects& out) {
  on_mesh(now, out, &gossip::Node::on_deadline);
  on_config_deadline(now, out);
  on_lease_deadline(now, out);
  if (name_news_) on_names_deadline(now, out);
  on_reconcile_deadline(now, out);
  path_sync_.on_deadline(now, out.path_messages);
  if (!allocator_) return;
  pod_news_->drop_old(now);
  ipam::Effects asked;
  allocator_->on_deadline(now, asked);
  settle(now, asked, out);
}

std::optional<TimePoint> Peer::next_deadline() const {
  auto next = earliest(node_.next_deadline(), config_news_.next_deadline());
  next = earliest(next, earliest(leases_.next_deadline(), path_sync_.next_deadline()));
  if (name_news_) next = earliest(next, name_news_->next_deadline());
  for (const auto& [channel, reconciler] : reconcilers_)
    next = earliest(next, reconciler.next_deadline());
  return allocator_ ? earliest(next, allocator_->next_deadline()) : next;
}

std::optional<Bytes> Peer::state(TimePoint now, gossip::Channel channel) const {
  if (!owns(channel)) return std::nullopt;
  if (channel == gossip::Channel::pairs) return std::nullopt;
  if (channel == gossip::Channel::config) return config_news_.state();
  if (channel == gossip::Channel::pods) return pod_news_->state(now);
  if (channel == gossip::Channel::nameserver) return name_news_->state(now);
  if (muted_) return std::nullopt;
  return allocator_->state(now);
}

std::optional<std::uint64_t> Peer::hash(TimePoint now, gossip::Channel channel) const {
  if (!owns(channel)) return std::nullopt;
  if (channel == gossip::Channel::pairs) return std::nullopt;
  if (channel == gossip::Channel::config) return config_news_.hash();
  if (channel == gossip::Channel::pods) return pod_news_->hash(now);
  if (channel == gossip::Channel::nameserver) return name_news_->hash();
  if (muted_) return std::nullopt;
  auto bytes = allocator_->state(TimePoint());
  if (bytes == hashed_) return hash_;
  auto common = allocator_->common_state();
  // FNV-1a: it need not be collision-resistant; at worst a forged collision delays a difference
  // until the next change.
  hash_ = 0xcbf29ce484222325;
  for (auto byte : common)
    hash_ = (hash_ ^ std::to_integer<std::uint64_t>(byte)) * 0x100000001b3;
  hashed_ = std::move(bytes);
  return hash_;
}

std::uint64_t Peer::ring_id() const {
  if (!allocator_ || !allocator_->has_ring()) return gossip::kNoRing;
  const IpRange range = allocator_->config().universe.range();
  std::uint64_t id = mix(mix(range.start.value) ^ range.end.value);
  for (const PeerName seed : allocator_->seeds())
    id = mix(id ^ seed.value());
  return id | 1U;
}

void Peer::store_address_book(PeerEffects& out) {
  if (!book_revision_ || *book_revision_ == node_.addresses_revision()) return;
  book_revision_ = node_.addresses_revision();
  gossip::OtherAddresses other = node_.other_addresses();
  if (node_.address_book().entries() == address_book_ && other == other_addresses_) return;
  address_book_ = node_.address_book().entries();
  other_addresses_ = std::move(other);
  out.store.emplace_back(StoreAddressBook{address_book_, other_addresses_});
}

bool Peer::finds_differences(gossip::Channel channel) const {
  return channel == gossip::Channel::ipam && allocator_ && !muted_ && allocator_->has_ring();
}

std::optional<Bytes> Peer::last_change(gossip::Channel channel, PeerName origin) const {
  return finds_differences(channel) ? allocator_->last_change(origin) : std::nullopt;
}

void Peer::settle(TimePoint now, gossip::Effects& raised, PeerEffects& out) {
  if (config_revision_ != node_.topology().revision()) review_config(now, raised, out);
  follow_guests(now, raised, out);
  // `raised` grows during the loop: handling a message may make the node send.
  for (std::size_t i = 0; i < raised.size(); ++i) {
    gossip::Effect effect = std::move(raised[i]);
    if (auto* message = std::get_if<gossip::ChannelMessage>(&effect);
        message != nullptr && message->channel != gossip::Channel::pairs) {
      deliver(now, *message, raised, out);
      follow_guests(now, raised, out);
      continue;
    }
    if (std::holds_alternative<gossip::TargetsChanged>(effect)) {
      out.store.emplace_back(StoreTargets{node_.targets()});
      continue;
    }
    if (auto* trust = std::get_if<gossip::TrustChanged>(&effect)) {
      std::visit([&](auto& change) { out.store.emplace_back(std::move(change)); }, trust->change);
      if (std::holds_alternative<trust::StoreSigner>(trust->change)) continue;
      const auto* met = std::get_if<trust::StoreMet>(&trust->change);
      if (met == nullptr) config_identity_revision_ = 0;  // Any host's report may be concerned.
      review_config(now, raised, out, met != nullptr ? std::optional(met->name) : std::nullopt);
      follow_guests(now, raised, out);
      continue;
    }
    if (auto* gone = std::get_if<gossip::PeerGone>(&effect); gone != nullptr) {
      if (allocator_) allocator_->on_peer_gone(now, gone->peer);
      if (name_news_) name_news_->on_peer_gone(now, gone->peer);
      path_sync_.end(gone->peer);  // it may have restarted since the last session
    }
    if (std::holds_alternative<gossip::RoutesChanged>(effect)) on_routes_change(now, raised, out);
    if (const auto* gone = std::get_if<gossip::LinkGone>(&effect)) {
      stop_reconciling_with(now, gone->peer, raised);
    }
    out.mesh.push_back(std::move(effect));
  }
  store_address_book(out);
}

void Peer::settle(TimePoint now, ipam::Effects& asked, PeerEffects& out) {
  gossip::Effects raised;
  carry(now, asked, raised, out);
  settle(now, raised, out);
}

void Peer::on_routes_change(TimePoint now, gossip::Effects& raised, PeerEffects& out) {
  if (allocator_) {
    ipam::Effects asked;
    allocator_->on_routes_change(now, asked);
    carry(now, asked, raised, out);
  }
  if (!name_news_) return;
  // Without a route, we would miss the broadcast that follows a correction of its clock.
  const auto& skew = name_news_->skew();
  if (skew && !node_.routes().unicast().contains(skew->peer)) name_news_->forget_skew();
  pass_on_names(now, node_.name(), name_news_->on_topology(now, known_peers()), raised, out);
  review_postponed(now, gossip::Channel::nameserver, raised);
}

void Peer::deliver(TimePoint now, gossip::ChannelMessage& message, gossip::Effects& raised,
                   PeerEffects& out) {
  ensure(owns(message.channel), "the node hands up messages of owned channels only");
  const bool reconciling = message.delivery == gossip::Delivery::comparison ||
                           message.delivery == gossip::Delivery::older_comparison ||
                           message.delivery == gossip::Delivery::neighbour;
  if (reconciling && reconciles(message.channel)) return reconcile(now, message, raised, out);
  if (message.channel == gossip::Channel::config) return hear_of_config(now, message, raised, out);
  if (message.channel == gossip::Channel::pods) {
    hear_of_pods(now, message, raised);
    return confirm_pods(now, out);
  }
  if (message.channel == gossip::Channel::nameserver) {
    return hear_of_names(now, message, raised, out);
  }
  // This may be a request for space. Its sender asks again, as for any lost message.
  if (muted_ && message.delivery == gossip::Delivery::unicast) return;
  const bool is_repair = (message.delivery == gossip::Delivery::gossip ||
                          message.delivery == gossip::Delivery::neighbour) &&
                         node_.topology().peers().size() <= gossip::LinkPlan::kFullMeshMax;
  const std::uint64_t owners = is_repair ? hash_of_owners(allocator_->ring_data()) : 0;
  ipam::Effects asked;
  ipam::Refusal refused;
  switch (message.delivery) {
    case gossip::Delivery::gossip:
      refused = allocator_->on_gossip(now, message.payload, asked);
      break;
    case gossip::Delivery::broadcast:
      refused = allocator_->on_broadcast(now, message.source, message.payload, asked);
      break;
    case gossip::Delivery::unicast:
      refused = allocator_->on_unicast(now, message.source, message.payload, asked);
      break;
    case gossip::Delivery::comparison:
      allocator_->on_other_ring(now, message.source, asked);
      break;
    case gossip::Delivery::neighbour:
      refused = allocator_->on_neighbour(now, message.source, message.payload, asked);
      break;
    case gossip::Delivery::older_comparison:
      break;
  }
  carry(now, asked, raised, out);
  if (refused) node_.on_channel_error(now, message.link, *refused, raised);
  if (owners == 0 || muted_ || owners == hash_of_owners(allocator_->ring_data())) return;
  // We had missed a donation, as in a partition, and so may our other neighbors have. Until their
  // next periodic comparison, one of them might allocate from that range.
  for (const auto& [neighbor, comparison] : node_.comparisons(gossip::Channel::ipam)) {
    if (neighbor != message.source) node_.compare(now, gossip::Channel::ipam, neighbor, raised);
  }
}

void Peer::hear_of_pods(TimePoint now, gossip::ChannelMessage& message, gossip::Effects& raised) {
  if (message.delivery == gossip::Delivery::gossip) {
    pod_news_->on_gossip(now, message.payload);
  } else if (message.delivery == gossip::Delivery::broadcast &&
             pod_news_->on_broadcast(now, message.payload)) {
    node_.broadcast_message(now, gossip::Channel::pods, message.source, std::move(message.payload),
                            raised);
  }
}

void Peer::confirm_pods(TimePoint now, PeerEffects& out) {
  if (pod_news_->confirm(now, range_owner())) out.pod_news = true;
}

void Peer::carry(TimePoint now, ipam::Effects& asked, gossip::Effects& raised, PeerEffects& out) {
  constexpr auto kIpam = gossip::Channel::ipam;
  for (ipam::Effect& effect : asked) {
    std::visit(Overloaded{
                   [&](ipam::effect::Broadcast&) {
                     if (!muted_) node_.broadcast(now, kIpam, raised);
                   },
                   [&](ipam::effect::RelayBroadcast& relay) {
                     if (!muted_) node_.relay_broadcast(now, kIpam, relay.origin, raised);
                   },
                   [&](ipam::effect::Unicast& unicast) {
                     if (muted_) return;
                     // Without a route the message is lost, like any other: the allocator asks
                     // again.
                     (void)node_.unicast(now, kIpam, unicast.destination, unicast.payload, raised);
                   },
                   [&](ipam::effect::Tell& tell) {
                     if (muted_) return;
                     node_.tell_owner(now, kIpam, tell.neighbour, std::move(tell.payload), raised);
                   },
                   [&](ipam::effect::StoreRing& ring) {
                     out.store.emplace_back(std::move(ring));
                     // A pod may have been announced before the ring said whose its address is.
                     confirm_pods(now, out);
                   },
                   [&](ipam::effect::StoreOwned& owned) {
                     if (name_news_) {
                       tell_own_names(now, name_news_->on_leases(now, owned.addresses, holder()),
                                      raised, out);
                     }
                     out.store.emplace_back(std::move(owned));
                   },
                   [&](ipam::effect::Reply& reply) { out.replies.push_back(std::move(reply)); },
                   [&](LogLine& line) { out.mesh.emplace_back(std::move(line)); },
               },
               effect);
  }
  asked.clear();
  if (denied_ == allocator_->denied()) return;
  denied_ = allocator_->denied();
  out.config_news = true;
  if (name_news_) tell_own_names(now, name_news_->withhold_own(now, denied_), raised, out);
}

}  // namespace weft::peer
