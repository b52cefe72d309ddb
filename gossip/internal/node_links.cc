// SPDX-License-Identifier: Apache-2.0
// Life of the node's links: from accept or dial through the introduction into the connection table.
#include <algorithm>
#include <utility>

#include "gossip/address_choice.h"
#include "gossip/envelope_wire.h"
#include "gossip/internal/node_limits.h"
#include "gossip/node.h"

namespace weft::gossip {
namespace {

// Such a peer may have tried passwords beside it, so it counts as a stranger until it is admitted.
bool has_only_guest_secret(const trust::Members& members, const PeerLink& link) {
  const auto secret = link.stream->secret();
  return secret && members.has_signed_document() &&
         link.offered[*secret] == trust::digest_of(trust::guest_secret(members.document().admin));
}

// The peer of an introduced link, as the trust exchange knows it.
TrustExchange::Peer as_trusted(const PeerLink& link) {
  const auto secret = link.stream->secret();
  return {.link = link.id,
          .nickname = link.theirs->nickname,
          .address = link.remote.text(),
          .sums = link.signatures && link.theirs->sums,
          .who = {.name = link.theirs->name,
                  .key = link.stream->peer(),
                  .secret = secret ? std::optional(link.offered[*secret]) : std::nullopt},
          .standing = link.theirs->standing};
}

// A proxy does not pass on the end of a tunnel that has stalled. One that carries no frames yet is
// not checked, so only the next one shows that the peer has given it up.
bool is_redial(const PeerLink& link, const PeerLink& old, std::uint16_t extra_port, TimePoint now) {
  constexpr std::chrono::seconds kOneAttempt{3};
  return !link.outbound && !old.outbound && !old.established && old.local.port == extra_port &&
         link.local == old.local && now - old.ready_since > kOneAttempt;
}

}  // namespace

std::optional<LinkId> Node::on_accept(TimePoint now, Endpoint local, Endpoint remote,
                                      Effects& out) {
  const EventScope event(*this, now, out);
  start();
  if (yielded()) return std::nullopt;
  if (!accepts_.take(now, remote.ip)) {
    out.emplace_back(LogLine{LogLevel::debug, "mesh", "", remote.text(),
                             "connection not accepted: too many in a short time"});
    return std::nullopt;
  }
  limit_unfinished_links();
  auto& link = links_.add({.local = local, .remote = remote});
  open_stream(link);
  return link.id;
}

void Node::on_dialled(TimePoint now, LinkId id, Endpoint local, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr || !link->outbound || link->stream) return;
  link->local = local;
  if (!name_predecessor(*link))
    return close_link(id, {.reason = "the peer's connection works", .end = LinkEnd::spare});
  open_stream(*link);
}

void Node::on_dial_failed(TimePoint now, LinkId id, std::string_view reason, Effects& out) {
  on_dial_error(now, id, reason, LinkCause::dial_failed, out);
}

void Node::on_dial_error(TimePoint now, LinkId id, std::string_view reason, LinkCause cause,
                         Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link != nullptr && link->outbound && !link->stream) give_up_dial(*link, reason, cause);
}

void Node::give_up_dial(const PeerLink& link, std::string_view reason, LinkCause cause) {
  if (link.called_back) return end_call_back(*links_.take(link.id));
  if (link.checks.known()) {
    log(LogLevel::debug, link, "address check failed: " + std::string(reason));
    on_check_failed({.peer = link.checks, .at = link.remote}, false);
    return (void)links_.take(link.id);
  }
  const bool news =
      connector_.on_dial_failed(now_, link.remote, reason, book_.has(link.remote), cause);
  log(news ? LogLevel::info : LogLevel::debug, link, "dial failed: " + std::string(reason));
  discovery_.on_dial_failed();
  connector_due_ = true;
  (void)links_.take(link.id);
}

void Node::on_bytes(TimePoint now, LinkId id, ByteView bytes, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr || !link->stream) return;
  link->stream->feed(bytes);
  pump(id);
}

void Node::on_drained(TimePoint now, LinkId id, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link != nullptr) outbox_.on_drained(*link);
}

void Node::on_closed(TimePoint now, LinkId id, std::string_view reason, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr) return;
  if (!link->stream) return give_up_dial(*link, reason, LinkCause::dial_failed);
  auto text = link->stream->explain_close(reason);
  if (!link->proxy_target.empty() && !link->stream->greeted()) {
    text += "; the proxy may have closed the tunnel itself, as those do that allow only TLS";
  }
  const bool refused =
      link->ready && !link->established && now - link->ready_since < kRefusedWithin;
  if (refused) {
    text +=
        " (right after the introduction: perhaps its connection limit is reached, or it has "
        "another connection to us)";
  }
  // A peer does not say that it makes room for another. If it has exited, the next dial shows that.
  const bool at_limit = refused || (link->established && discovery_.is_partial());
  const LinkCause cause = link->stream->cause_of_close();
  close_link(id, LinkEnding{.reason = text,
                            .cause = cause,
                            .end = at_limit ? LinkEnd::peer_at_limit : LinkEnd::closed_by_peer});
}

void Node::on_overlay_established(TimePoint now, LinkId id, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr || !link->ready || link->established) return;
  link->established = true;
  remember_address(*link);
  keep_public_address(*link);
  request_routes();
  exchange_.on_established(now, link->theirs->name);
  carry_out_topology();
}

void Node::open_stream(PeerLink& link) {
  link.conn_id = rng_.next();
  // The peer sees the proxy's address, which it may trust although the path is not trustworthy.
  link.we_trust = link.proxy_target.empty() &&
                  std::ranges::any_of(config_.trusted_subnets, [&](const IpNet& subnet) {
                    return subnet.contains(link.remote.ip);
                  });
  LinkOptions options{
      .outbound = link.outbound,
      .security = link.called_back
                      ? trust_.call_back_security(now_)
                      : trust_.security(now_, link.outbound, connector_.was_rejected(link.remote)),
      .features = to_features(introduction(link))};
  if (options.security) {
    for (const auto& secret : options.security->secrets)
      link.offered.push_back(trust::digest_of(secret));
  }
  Bytes header;
  link.stream.emplace(now_, std::move(options), header);
  timers_.arm_by(Timer::links, link.stream->next_deadline());
  outbox_.send_framed(link, std::move(header));
}

void Node::pump(LinkId id) {
  // Look up the link anew for each step: any message may end it.
  for (auto* link = links_.find(id); link != nullptr; link = links_.find(id)) {
    Bytes reply;
    auto event = link->stream->next(now_, reply);
    if (!reply.empty()) outbox_.send_framed(*link, std::move(reply));
    if (link->stream->failed()) {
      return close_link(id, LinkEnding{.reason = link->stream->error()});
    }
    if (!event) {
      if (link->stream->asked_by_member() && !asking_.contains(id)) return answer(*link);
      if (link->stream->asked() && asking_.insert(id).second) answer_strangers();
      return;
    }
    if (const auto* introduced = std::get_if<Link::Introduced>(&*event)) {
      on_introduced(*link, introduced->features);
    } else if (const auto* message = std::get_if<Link::Message>(&*event)) {
      link->ready ? on_message(*link, message->body) : on_credentials(*link, message->body);
    }
  }
}

void Node::on_introduced(PeerLink& link, const FeatureMap& features) {
  if (!has_only_guest_secret(members(), link) && guesses_.on_proof(link.id) && !asking_.empty()) {
    timers_.arm(Timer::answers, now_);
  }
  auto read = read_introduction(features);
  if (const auto* refusal = std::get_if<Refusal>(&read)) {
    return close_link(link.id, LinkEnding{.reason = refusal->reason});
  }
  timers_.arm_by(Timer::links, link.stream->next_deadline());
  link.theirs = std::get<Introduction>(std::move(read));
  link.delta = config_.delta_gossip && link.theirs->delta;
  link.signatures = link.delta && signing_.active() && link.theirs->signatures;
  link.rings = link.delta && channels_.owns(Channel::ipam) && link.theirs->rings;
  link.conn_uid = link.conn_id ^ link.theirs->conn_id;
  if (link.outbound) book_.on_answer(link.theirs->name, link.remote);
  if (link.outbound) target_peers_.on_answer(link.remote, link.theirs->name);
  if (auto refused = refuse(link, *link.theirs)) {
    return close_link(link.id, *refused);
  }
  const auto decision = trust_.decide(now_, as_trusted(link));
  if (decision == TrustExchange::Decision::awaits_credentials) await_credentials(link);
  decision == TrustExchange::Decision::admitted ? on_admitted(link.id) : carry_out_trust();
}

// The first message decides, whatever it is. A silent peer runs into the link's time limit.
void Node::on_credentials(PeerLink& link, ByteView message) {
  const bool of_trust = static_cast<Tag>(message.front()) == Tag::trust;
  if (!trust_.admits_with(now_, as_trusted(link), of_trust ? message.subspan(1) : ByteView())) {
    return carry_out_trust();
  }
  on_admitted(link.id);
}

void Node::on_admitted(LinkId id) {
  if (guesses_.on_proof(id) && !asking_.empty()) timers_.arm(Timer::answers, now_);
  carry_out_trust();
  if (links_.find(id) == nullptr) return;
  PeerLink& link = *links_.find(id);
  if (finish_check(link)) return;
  link.stream->limit_messages(kMessageMax);
  const bool joining = config_.secrets.empty() && members().document().number == 0;
  if (link.stream->encrypted() && joining && !link.theirs->options.empty()) {
    inviter_options_ = link.theirs->options;
  }
  note_public_address(link);
  if (make_room(link)) add_to_table(link);
}

std::optional<LinkEnding> Node::refuse(PeerLink& link, const Introduction& theirs) {
  auto ours = introduction(link);
  auto refusal =
      check_encounter({.ours = ours, .theirs = theirs, .local = link.local, .remote = link.remote});
  if (refusal) {
    const bool is_twin = refusal->collision && host_key() && link.stream->peer() == host_key();
    if (is_twin && !theirs.moved) yield_to_original(link);
    if (is_twin && theirs.moved && config_.machine == MachineState::unchanged)
      return LinkEnding{.reason = "it is a clone of this host", .end = LinkEnd::duplicate};
    if (refusal->collision) {
      collision_ = {now_, refusal->reason, config_.name, {{link.remote.ip, theirs.nickname}}};
    }
    const LinkCause cause = refusal->ourselves ? LinkCause::own_address : LinkCause::other;
    return LinkEnding{.reason = refusal->reason,
                      .cause = refusal->collision ? LinkCause::name_collision : cause,
                      .end = refusal->ourselves ? LinkEnd::own_address : LinkEnd::failed};
  }
  if (config_.host_key && link.stream->peer() == config_.host_key->public_key()) {
    return LinkEnding{.reason = display_name(theirs.name, theirs.nickname) +
                                " has our host key: its state file is a copy of ours; run 'weave "
                                "reset --copy' there"};
  }
  if (!link.accept_new && link.beside != theirs.name &&
      !discovery_.remembers(theirs.name, link.remote) && !book_.has(theirs.name, link.remote) &&
      topology_.find(theirs.name) == nullptr) {
    return LinkEnding{.reason = "Found unknown remote name: " + theirs.name.text() + " at " +
                                link.remote.text()};
  }
  return std::nullopt;
}

bool Node::make_room(PeerLink& link) {
  const PeerName peer = link.theirs->name;
  PeerLink* other = links_.neighbour(peer);
  if (other == nullptr) return admit_at_limit(link);
  if (order_clone_out(link, *other)) return false;
  const auto is_public_address_of = [&](const PeerLink& one, const PeerLink& inside) {
    const auto outside = book_.public_address(peer, inside.remote.ip);
    return outside && outside->ip == one.remote.ip;
  };
  PeerPaths::Newcomer newcomer{
      .path = path_of(link),
      .same_host = discovery_.lan().is_one_host(peer, link.remote.ip, other->remote.ip) ||
                   is_public_address_of(link, *other) || is_public_address_of(*other, link),
      .is_redial = is_redial(link, *other, config_.extra_port, now_)};
  if (link.delta && link.theirs->replaces)
    newcomer.replaces = link.outbound ? link.replaces : *link.theirs->replaces;
  const Keep keep = choose_address({.current = path_of(*other), .newcomer = newcomer}).keep;
  if (keep == Keep::current_of_two_hosts) {
    refuse_double(link, *other);
    return false;
  }
  const LinkEnding duplicate{.reason = "Multiple connections to " +
                                       display_name(peer, link.theirs->nickname) + " added to " +
                                       display_name(config_.name, config_.nickname),
                             .end = LinkEnd::duplicate};
  if (keep == Keep::newcomer && other->silent) {
    const std::string reason = "no answer; replaced by the connection at " + link.remote.text();
    log(LogLevel::info, *other, reason);
    close_link(other->id, {.reason = reason, .end = LinkEnd::duplicate});
  } else if (keep != Keep::current) {
    close_link(other->id, duplicate);
  }
  if (keep == Keep::newcomer) return admit_at_limit(link);
  close_link(link.id, duplicate);
  return false;
}

// Two hosts have one name, or one host has moved. The first link stays as long as it answers.
void Node::refuse_double(PeerLink& link, PeerLink& other) {
  auto who = [](const PeerLink& which) {
    return "'" + which.theirs->nickname + "' at " + which.remote.text();
  };
  auto reason = "peer names collision: " + link.theirs->name.text() + " is used by both " +
                who(other) + " and " + who(link) + "; " + kCollisionCure +
                " (or wait, if the host has moved)";
  collision_ = {
      now_,
      reason,
      link.theirs->name,
      {{link.remote.ip, link.theirs->nickname}, {other.remote.ip, other.theirs->nickname}}};
  // If the old process is gone, its host answers this with a reset.
  outbox_.send(other, Tag::heartbeat, {});
  if (link.stream->peer())
    outbox_.send(link, Tag::trust, trust::write_message(trust::Refused{trust::Verdict::taken}));
  close_link(link.id, LinkEnding{.reason = reason, .cause = LinkCause::name_collision});
}

void Node::add_to_table(PeerLink& link) {
  const auto& theirs = *link.theirs;
  const auto* known = topology_.find(theirs.name);
  bool restarted = known != nullptr && known->uid != theirs.uid;
  bool was_reachable = routes_.unicast().contains(theirs.name);
  links_.connect(link, now_);
  request_routes();
  exchange_.on_neighbour(now_, {.link = link.id,
                                .introduced = {.name = theirs.name,
                                               .nickname = theirs.nickname,
                                               .uid = theirs.uid,
                                               .short_id = theirs.short_id},
                                .remote = reported_address(link),
                                .outbound = link.outbound,
                                .delta = link.delta,
                                .signatures = link.signatures});

  LinkReady ready = link_ready(link);
  link.overlay_encrypted = ready.overlay_key.has_value();
  if (ready.key_renewal) {
    link.stream->start_key_renewal(now_, *ready.key_renewal);
    timers_.arm_by(Timer::links, link.stream->next_deadline());
  }
  log(LogLevel::info, link, "connection added");
  out_->emplace_back(std::move(ready));
  if (link.outbound) {
    connector_.on_connected(link.remote, theirs.name);
  } else {
    connector_.on_came(link.remote.with_port(config_.port));
  }
  failed_inbound_.forget(link.remote.ip, theirs.name, theirs.nickname);
  // The other host has left, or one of the two has a new name.
  if (collision_ &&
      (collision_->name == theirs.name ||
       std::ranges::count(collision_->hosts, std::pair(link.remote.ip, theirs.nickname)) != 0)) {
    collision_.reset();
  }
  connector_due_ = true;
  trust_.on_neighbour(now_, as_trusted(link));
  carry_out_trust();
  check_ring_first(link);
  if (restarted || !was_reachable) outbox_.gossip_everything(link);
}

void Node::log(LogLevel level, const PeerLink& link, std::string text) const {
  out_->emplace_back(log_line(level, link, std::move(text)));
}

}  // namespace weft::gossip
