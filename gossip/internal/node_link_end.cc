// SPDX-License-Identifier: Apache-2.0
// Closes the node's links, and carries out what decide_end() concludes.
#include <algorithm>
#include <utility>

#include "gossip/internal/node_limits.h"
#include "gossip/link_problem.h"
#include "gossip/node.h"

namespace weft::gossip {
namespace {

std::string_view log_text(RefusedSecret secret) {
  switch (secret) {
    case RefusedSecret::earlier:
      return "; it has an earlier password of this mesh";
    case RefusedSecret::foreign:
      return "; its password was never used in this mesh";
    case RefusedSecret::none:
    case RefusedSecret::unsure:
      break;
  }
  return "";
}

bool is_revoked(const trust::Members& members, const PeerLink& link) {
  if (!link.stream) return false;
  const auto unproved = link.stream->unproved();
  const auto key = unproved ? unproved->peer : link.stream->peer();
  return key && members.is_locked_out(*key);
}

// A revoked host lacks the new password, so it is turned away before anybody could say why.
void explain_password(const PeerLink& link, bool revoked, LinkEnding& ending) {
  if (!link.stream || !link.stream->lacks_common_secret()) return;
  ending.cause = revoked ? LinkCause::revoked : LinkCause::wrong_password;
  if (revoked) ending.reason = kRevoked;
}

// Refusing it is no problem of this host, and nobody must be advised to give it the password.
void explain_revocation(bool unproved, bool is_target, LinkEnding& ending) {
  if (unproved) ending.reason = "that host was revoked";
  if (is_target) ending.reason += "; run weave forget for it";
}

// A token that no longer works is no problem of this host. Nor is a neighbor that the roster drops
// before its revocation arrives; if it dials again, that is a refusal.
bool is_refused_guest(const trust::Members& members, const PeerLink& link) {
  if (const auto key = link.established ? link.stream->peer() : std::nullopt)
    return members.roster_number() != 0 && !trust::recognises(members.knowledge(), *key);
  return !link.ready && link.theirs && link.theirs->standing && link.theirs->standing->applies();
}

LinkStage stage_of(const PeerLink& link, TimePoint now) {
  if (link.established) return LinkStage::established;
  if (!link.ready)
    return link.stream && link.stream->greeted() ? LinkStage::greeted : LinkStage::opened;
  const bool standby = now - link.ready_since >= kRefusedWithin &&
                       std::ranges::count(link.theirs->overlays, "tcp") != 0;
  return standby ? LinkStage::standby : LinkStage::admitted;
}

// Of an address check.
bool has_found_stranger(const PeerLink& link) {
  return link.theirs ? link.theirs->name != link.checks : link.stream && link.stream->unproved();
}

// The stored public address would make the private one win the next tie-break too.
void forget_move(AddressBook& book, const PeerLink& link) {
  if (link.ready && book.public_address(link.theirs->name, link.remote.ip))
    book.forget_public_address(link.theirs->name);
}

// A dial that we no longer need has not failed.
std::string error_of(const LinkEnding& ending) {
  return ending.end == LinkEnd::spare ? std::string() : ending.reason;
}

}  // namespace

void Node::close_link(LinkId id, LinkEnding ending) {
  auto found = links_.take(id);
  if (!found) return;
  const PeerLink& link = *found;
  if (!is_by_peer(ending.end)) out_->emplace_back(Close{id});
  if (link.called_back) return end_call_back(link);
  if (link.checks.known()) {
    if (ending.end != LinkEnd::checked)
      on_check_failed({.peer = link.checks, .at = link.remote}, has_found_stranger(link));
    return log(LogLevel::debug, link, "connection closed: " + ending.reason);
  }
  const LinkStage stage = stage_of(link, now_);
  // A web client or a port scan says nothing about this host's health.
  if (!link.outbound && stage == LinkStage::opened) {
    ++stray_connections_;
    return log(LogLevel::debug, link, "stray connection closed: " + ending.reason);
  }
  explain_password(link, trust_.revoked(), ending);
  const bool unproved = link.stream && link.stream->unproved();
  const bool revoked = is_revoked(members(), link);
  if (revoked) explain_revocation(unproved, connector_.is_direct(link.remote), ending);
  const RefusedSecret refused = unproved && !revoked
                                    ? trust_.on_unproved(now_, *link.stream->unproved())
                                    : RefusedSecret::none;
  const EndedLink ended{.outbound = link.outbound,
                        .stage = stage,
                        .silent = link.silent,
                        .unwelcome = revoked || is_refused_guest(members(), link)};
  const EndDecision decision = decide_end(ending.end, ended);
  log(decision.logged ? LogLevel::info : LogLevel::debug, link,
      "connection closed: " + ending.reason + std::string(log_text(refused)));
  if (decision.counted) ++terminations_;
  if (link.ready) remove_from_table(link, ending.end);
  if (trust_.revoked()) book_.clear();
  if (decision.address_refused) book_.on_refused(link.remote);
  if (decision.address_unusable) {
    discovery_.lan().on_unusable(address_of(link));
    forget_move(book_, link);
  }
  if (link.outbound) {
    if (!link.established) discovery_.on_dial_failed();
    connector_.on_terminated(now_, link.remote,
                             {.error = error_of(ending),
                              .cause = ending.cause,
                              .retry = decision.retry,
                              .peer = link.theirs ? link.theirs->name : PeerName(),
                              .at_limit = is_at_limit(ending.end),
                              .greeted = stage >= LinkStage::greeted,
                              .refused_secret = refused});
  } else {
    report_inbound(link, ending, ended, refused);
  }
  connector_due_ = true;
}

void Node::report_inbound(const PeerLink& link, const LinkEnding& ending, const EndedLink& ended,
                          RefusedSecret refused) {
  // A connection that was reset while it waited to be accepted has no address.
  if (link.remote.ip.any()) return;
  const bool unproved = link.stream->unproved().has_value();
  LinkStatus status{
      .address = link.remote,
      .state = LinkState::failed,
      .peer = link.theirs ? link.theirs->name : PeerName(),
      .nickname = link.theirs ? link.theirs->nickname : std::string(),
      .error = ending.reason,
      .cause = ending.cause,
      .answered = link.theirs.has_value(),
      .at_limit = is_at_limit(ending.end) && (link.ready || reachable(link.theirs->name)),
      .hung_up = (is_by_peer(ending.end) || link.silent) && !link.theirs && !unproved,
      .refused_secret = refused,
      .end = ending.end,
      .ended = ended};
  // The list is short, so it takes none that could never be shown.
  if (!is_listed(status, {})) return;
  failed_inbound_.add(now_, std::move(status));
  if (unproved) call_back(link);
}

// Without discovery we dial only whom the operator names. And where we dial anyway, or have a
// neighbour behind the same router, a call tells nothing new.
void Node::call_back(const PeerLink& refused) {
  const auto& key = refused.stream->unproved()->peer;
  const Endpoint to = refused.remote.with_port(config_.port);
  if (!key || !config_.discovery || connector_.failed(to)) return;
  const bool in_touch = std::ranges::any_of(links_.all(), [&](const auto& one) {
    return one.second.remote.ip == to.ip && (one.second.outbound || one.second.ready);
  });
  if (in_touch || !trust_.calls_back(now_, *key)) return;
  out_->emplace_back(Dial{links_.add({.outbound = true, .remote = to, .called_back = key}).id, to});
}

void Node::end_call_back(const PeerLink& link) {
  const auto answered = link.stream ? link.stream->unproved() : std::nullopt;
  if (!answered || answered->peer != link.called_back) {
    return log(LogLevel::debug, link, "called back, but the refused host does not answer there");
  }
  const RefusedSecret found = trust_.on_unproved(now_, *answered);
  failed_inbound_.on_found(link.remote.ip, found);
  log(found == RefusedSecret::unsure ? LogLevel::debug : LogLevel::info, link,
      "called the refused host back" + std::string(log_text(found)));
}

// A neighbour is lost: removes its connection from the topology, and then the peers to which no
// other way is known. If the link was a duplicate, the surviving one takes its place instead.
void Node::remove_from_table(const PeerLink& link, LinkEnd end) {
  const PeerName peer = link.theirs->name;
  // A clone has yielded. Its original need not connect to this host again to end the collision.
  if (link.theirs->moved && collision_ && collision_->name == peer) {
    for (const auto& [address, nickname] : collision_->hosts)
      failed_inbound_.forget(address, peer, nickname);
    collision_.reset();
  }
  trust_.on_neighbour_gone(peer);
  exchange_.on_neighbour_gone(now_, peer);
  out_->emplace_back(LinkGone{.link = link.id, .peer = peer});
  // Such a peer may have dialed us by mistake, at an address that was another host's.
  const bool hung_up = !link.outbound && !link.established && is_by_peer(end);
  if (end != LinkEnd::duplicate && !hung_up && link.proxy_target.empty()) {
    discovery_.remember(now_, peer, address_of(link), link.conn_uid);
  }
  request_routes();
  if (end == LinkEnd::duplicate) {
    // The surviving link is about to take its place: do not drop our knowledge of the peer.
    if (!timers_.armed(Timer::collection)) schedule_collection();
  } else {
    collect_peers();
  }
}

}  // namespace weft::gossip
