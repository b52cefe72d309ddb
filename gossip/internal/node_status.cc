// SPDX-License-Identifier: Apache-2.0
// Status and load of the node, for operators and tests.
#include <algorithm>

#include "gossip/envelope_wire.h"
#include "gossip/internal/node_limits.h"
#include "gossip/link_problem.h"
#include "gossip/node.h"

namespace weft::gossip {

namespace {

LinkTrust link_trust(const PeerLink& link, const trust::Members& members) {
  if (!link.stream->encrypted()) return LinkTrust::none;
  if (!link.stream->peer()) return LinkTrust::keyless;
  const bool on_member_list = members.on_member_list(link.theirs->name, *link.stream->peer());
  return on_member_list ? LinkTrust::member_list : LinkTrust::secret;
}

LinkStatus status_of(const PeerLink& link, const TrustExchange& trust) {
  return {.link = link.id,
          .outbound = link.outbound,
          .address = link.remote,
          .state = link.established && !link.silent ? LinkState::established : LinkState::pending,
          .peer = link.theirs->name,
          .nickname = link.theirs->nickname,
          .encrypted = link.overlay_encrypted,
          .trust = link_trust(link, trust.members()),
          .older_secret = link.stream->encrypted() && !trust.has_newest(link.theirs->name),
          .target = link.remote.ip.any() ? link.proxy_target : "",
          .pods6 = link.theirs->pods6,
          .proxied = !link.proxy_target.empty(),
          .opened_at = link.established ? std::nullopt : std::optional(link.ready_since),
          .keys_since = link.stream->keys_since()};
}

std::optional<bool> answers_ping(const PeerRecord& record, const Links& links) {
  if (const auto link = links.table().find(record.name); link != links.table().end()) {
    return links.all().at(link->second).theirs->ping;
  }
  if (!record.signer) return std::nullopt;
  return (record.signer->abilities & Signer::kPing) != 0;
}

void add_join_policy(const Topology& topology, const trust::Members& members, MeshStatus& status) {
  const trust::MembershipDocument& document = members.document();
  bool all_sign = true;
  for (const auto& [name, record] : topology.peers()) {
    all_sign = all_sign && (record.signer || record.version == 0);
    // A cluster lists a new node only after it has started.
    if (record.signer && members.has_signed_document() &&
        members.is_unlisted(name, record.signer->key))
      status.unlisted.push_back(name);
  }
  status.tolerates_unlisted = members.tolerates_unlisted();
  const bool has_admin =
      members.has_signed_document() ||
      (!document.secrets.empty() && trust::named_admin(document.secrets.front().reveal()));
  status.needlessly_admits_weave = document.join_policy == trust::JoinPolicy::weave && has_admin &&
                                   !members.follows_cluster() && all_sign &&
                                   topology.peers().size() > 1;
}

}  // namespace

std::string_view to_string(LinkState state) {
  switch (state) {
    case LinkState::established:
      return "established";
    case LinkState::pending:
      return "pending";
    case LinkState::waiting:
      return "waiting";
    case LinkState::failed:
      return "failed";
    case LinkState::connecting:
      return "connecting";
    case LinkState::retrying:
      return "retrying";
  }
  return "";
}

std::string_view to_string(LinkTrust trust) {
  switch (trust) {
    case LinkTrust::none:
      return "none";
    case LinkTrust::keyless:
      return "keyless";
    case LinkTrust::secret:
      return "secret";
    case LinkTrust::member_list:
      return "roll";
  }
  return "";
}

bool Node::reachable(PeerName peer) const {
  return routes_.unicast_all().contains(peer) || links_.table().contains(peer) ||
         peer == config_.name;
}

Whereabouts Node::whereabouts(const LinkStatus& link,
                              const std::map<Endpoint, PeerName>& beside) const {
  if (link.link) return {};
  if (!link.outbound) {
    return {.within_reach = link.peer != config_.name && within_reach(link.address, link.peer),
            .partial_mesh = discovery_.is_partial()};
  }
  const auto dialed_for = beside.find(link.address);
  if (link.target.empty()) {
    return {
        .guessed = discovery_.is_from_book(link.address) || discovery_.lan().is_guess(link.address),
        .beside = dialed_for != beside.end()};
  }
  auto peers = target_peers_.peers_at(link.target, link.address.ip);
  // A peer that has only ever dialed us has not answered at its public address.
  if (peers.empty() && dialed_for != beside.end() &&
      discovery_.lan().last_public_address(dialed_for->second) == link.address) {
    peers.push_back(dialed_for->second);
  }
  return {.peer_connected = !peers.empty() && std::ranges::all_of(peers, [this](PeerName peer) {
            return links_.table().contains(peer);
          })};
}

std::vector<LinkStatus> Node::listed_links(TimePoint now) const {
  std::vector<LinkStatus> all;
  for (const auto* link : links_.connections()) {
    all.push_back(status_of(*link, trust_));
    const auto outside = public_address(*link);
    all.back().has_public_address = outside && may_dial(*outside) && has_left_public_address(*link);
  }
  connector_.report(all);
  failed_inbound_.report(now, all);
  auto beside = dials_beside();
  for (const auto& [id, link] : links_.all()) {
    if (!link.ready && links_.table().contains(link.beside))
      beside.emplace(link.remote, link.beside);
  }
  std::erase_if(
      all, [&](const LinkStatus& link) { return !is_listed(link, whereabouts(link, beside)); });
  for (LinkStatus& link : all) {
    if (!link.at_limit || !link.outbound) continue;
    const PeerName peer = link.peer.known() ? link.peer : discovery_.peer_at(link.address);
    link.at_limit = routes_.unicast().contains(peer);
  }
  return all;
}

MeshStatus Node::status(TimePoint now, Detail detail) const {
  MeshStatus status{.name = config_.name,
                    .nickname = config_.nickname,
                    .port = config_.port,
                    .encrypted = trust_.encrypts(),
                    .discovery = config_.discovery,
                    .conn_limit = config_.conn_limit,
                    .partial = discovery_.is_partial(),
                    .termination_count = terminations_,
                    .stray_connections = stray_connections_,
                    .targets = connector_.texts(),
                    .trusted_subnets = config_.trusted_subnets};
  auto add_peer = [&](const PeerRecord& record) {
    PeerStatus peer{.name = record.name,
                    .nickname = record.nickname,
                    .uid = record.uid,
                    .version = record.version,
                    .short_id = record.short_id,
                    .connections = {},
                    .answers_ping = answers_ping(record, links_)};
    if (detail == Detail::full) peer.connections = record.connections;
    status.peers.push_back(std::move(peer));
  };
  add_peer(topology_.self());
  for (const auto& [name, record] : topology_.peers()) {
    if (name != config_.name) add_peer(record);
  }
  status.links = listed_links(now);
  for (const auto& [peer, since] : unrouted_since_) {
    const bool lasts = now - since >= kUnroutedShownAfter;
    if (lasts && !links_.table().contains(peer)) status.unrouted.push_back(peer);
  }
  status.yielded = yielded();
  if (yielded()) {
    status.name_collision = kYielded;
    status.colliding_name = config_.name;
  } else if (collision_ && now - collision_->at < kCollisionShownFor) {
    status.name_collision = collision_->text;
    status.colliding_name = collision_->name;
  } else if (trust_.name_taken()) {
    status.name_collision = kNameTaken;
  }
  status.struck_on_roll = members().struck_on_roll();
  add_join_policy(topology_, members(), status);
  status.revoked = trust_.revoked();
  status.undone = trust_.undone(now);
  status.forged_records = signing_.forged_count();
  return status;
}

bool Node::name_collides(TimePoint now) const {
  return trust_.name_taken() || (collision_ && collision_->name == config_.name &&
                                 now - collision_->at < kCollisionShownFor);
}

NodeLoad Node::load() const {
  NodeLoad load{.links = links_.all().size(),
                .connections = links_.table().size(),
                .peers = topology_.peers().size(),
                .discovered = discovery_.found().size(),
                .candidates = connector_.candidate_count(),
                .failed_inbound = failed_inbound_.size(),
                .relays = exchange_.relay_count(),
                .own_news = exchange_.own_news_count(),
                .remembered = discovery_.remembered_count(),
                .digests = surrogates_.size()};
  for (const auto& [id, link] : links_.all()) {
    load.pending_news = std::max(load.pending_news, link.sender.pending_kinds());
    load.unsent_bytes = std::max(load.unsent_bytes, link.unsent + link.frames.bytes());
  }
  return load;
}

}  // namespace weft::gossip
