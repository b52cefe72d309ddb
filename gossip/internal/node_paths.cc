// SPDX-License-Identifier: Apache-2.0
// Collects the facts for choose_address() and AddressChecks, and carries out what they decide.
#include <algorithm>
#include <utility>

#include "base/private_address.h"
#include "gossip/address_choice.h"
#include "gossip/node.h"

namespace weft::gossip {

LinkPath Node::path_of(const PeerLink& link) const {
  const PeerName peer = link.theirs->name;
  const LanNeighbors& lan = discovery_.lan();
  return {
      .remote = link.remote.ip,
      .conn_uid = link.conn_uid,
      .run = link.theirs->uid,
      // After a restart, the reports take some seconds to return.
      .near = lan.is_near(peer, link.remote.ip) || book_.public_address(peer, link.remote.ip),
      .lacks_udp = link.has_sent_frames && public_address(link) && lan.is_guess(address_of(link)),
      .silent = link.silent,
      .cut = link.cut};
}

PeerPaths Node::paths_of(const PeerLink& link) const {
  const PeerName peer = link.theirs->name;
  const LanNeighbors& lan = discovery_.lan();
  PeerPaths paths{.current = path_of(link)};
  for (const LanNeighbor& one : lan.candidates(peer, book_)) {
    if (may_dial(one.inside) && lan.is_near(peer, one.inside.ip))
      paths.private_addresses.push_back({.at = one.inside, .outside = one.outside});
  }
  paths.public_addresses = public_addresses(link, lan.last_public_address(peer));
  // The search is slow, and this runs for every connection in each of the connector's turns.
  if (link.silent) paths.targets = target_peers_.addresses_of(peer);
  return paths;
}

bool Node::may_dial(Endpoint at) const {
  return discovery_.may_dial(at.ip) && !connector_.was_given_up(at);
}

std::vector<Endpoint> Node::public_addresses(const PeerLink& link,
                                             std::optional<Endpoint> known) const {
  auto out = discovery_.lan().public_addresses(link.theirs->name, link.remote.ip);
  if (known) {
    std::erase_if(out, [&](Endpoint at) { return at.ip == known->ip; });
    out.insert(out.begin(), *known);
  }
  std::erase_if(out, [this](Endpoint at) { return !may_dial(at); });
  return out;
}

std::map<Endpoint, PeerName> Node::dials_beside() const {
  std::map<Endpoint, PeerName> out;
  for (const PeerLink* link : links_.connections()) {
    for (const Endpoint at : choose_address(paths_of(*link)).dial)
      out.emplace(at, link->theirs->name);
  }
  return out;
}

void Node::on_overlay_cut(TimePoint now, LinkId id, bool rerouted, Effects& out) {
  const EventScope event(*this, now, out);
  auto* link = links_.find(id);
  if (link == nullptr || !link->ready || !link->silent) return;
  const bool is_news = !std::exchange(link->cut, true);
  PeerPaths paths = paths_of(*link);
  paths.current.rerouted = rerouted;
  const AddressChoice choice = choose_address(paths);
  if (is_news) {
    for (const Endpoint at : choice.dial)
      connector_.retry_now(now, at);
    connector_due_ = true;
  }
  if (choice.keep != Keep::neither) return;
  close_link(id, {.reason = "no answer, and the route to the peer has changed",
                  .end = LinkEnd::no_overlay});
}

bool Node::name_predecessor(PeerLink& dial) {
  if (dial.checks.known()) return true;
  if (const PeerLink* old = links_.neighbour(dial.beside)) {
    dial.replaces = old->conn_uid;
    return std::ranges::count(choose_address(paths_of(*old)).dial, dial.remote) != 0;
  }
  dial.replaces = discovery_.lost_link(dial.remote, dial.beside);
  return true;
}

// Only a link that has moved into the LAN counts. One over a VPN, or between hosts that have never
// had a public link, is the operator's choice, and some hosts may reach only that address.
bool Node::has_left_public_address(const PeerLink& link) const {
  const PeerName peer = link.theirs->name;
  const LanNeighbors& lan = discovery_.lan();
  return link.established && is_private_address(link.remote.ip) &&
         (book_.public_address(peer, link.remote.ip) ||
          (lan.was_met_publicly(peer) && !lan.public_addresses(peer, link.remote.ip).empty()));
}

void Node::keep_public_address(const PeerLink& link) {
  if (!has_left_public_address(link)) return;
  if (const auto outside = public_address(link))
    book_.set_public_address(link.theirs->name, link.remote.ip, *outside);
  // By then, a dial to the public address that began with this link has told it.
  timers_.arm_by(Timer::address_checks, now_ + std::chrono::seconds(1));
}

void Node::on_seen_at(const PeerLink& link, Endpoint at) {
  const PeerName peer = link.theirs->name;
  discovery_.lan().on_public_link(peer, link.theirs->uid, at);
  if (const PeerLink* connection = links_.neighbour(peer)) {
    exchange_.on_address(now_, peer, reported_address(*connection));
    keep_public_address(*connection);
  }
}

void Node::on_public_address_lost(TimePoint now, Effects& out) {
  const EventScope event(*this, now, out);
  checks_.repeat_all(now);
  timers_.arm_by(Timer::address_checks, checks_.next_deadline());
}

void Node::assign_checks() {
  AddressChecks::Subjects subjects;
  for (const PeerLink* link : links_.connections()) {
    if (!has_left_public_address(*link)) continue;
    const Introduction& theirs = *link->theirs;
    subjects[theirs.name] = {
        .run = theirs.uid,
        .seen = discovery_.lan().public_address(theirs.name, theirs.uid).has_value(),
        .addresses = public_addresses(*link, public_address(*link))};
  }
  checks_.assign(now_, subjects);
}

void Node::run_checks() {
  assign_checks();
  if (const auto due = checks_.take_due(now_)) {
    // An older peer would take the dial for a new connection, and might drop the one in use.
    if (links_.neighbour(due->peer)->theirs->replaces) {
      const PeerLink& link = links_.add(
          {.outbound = true, .remote = due->at, .accept_new = false, .checks = due->peer});
      out_->emplace_back(Dial{link.id, due->at});
    } else {
      on_check_failed(*due, false);
    }
  }
  timers_.arm_by(Timer::address_checks, checks_.next_deadline());
}

bool Node::finish_check(PeerLink& link) {
  if (link.outbound ? !link.checks.known() : !link.theirs->is_check) return false;
  const PeerName peer = link.theirs->name;
  // It ignores the word, and has applied the tie-break.
  if (!link.theirs->replaces) {
    const PeerName expected = std::exchange(link.checks, PeerName());
    on_check_failed({.peer = expected, .at = link.remote}, peer != expected);
    return false;
  }
  const PeerLink* connection = links_.neighbour(peer);
  const bool same_run = connection != nullptr && connection->theirs->uid == link.theirs->uid;
  if (same_run && link.checks == peer) {
    checks_.on_confirmed(now_, peer);
    on_seen_at(link, link.remote);
  } else if (link.outbound) {
    on_check_failed({.peer = link.checks, .at = link.remote}, peer != link.checks);
  } else if (same_run && !is_private_address(link.remote.ip)) {
    const auto known = public_address(*connection);
    assign_checks();
    if (known && known->ip == link.remote.ip) {
      on_seen_at(link, *known);  // its port is no guess
    } else if (!known || !checks_.on_other_source(now_, peer, address_of(link))) {
      on_seen_at(link, address_of(link));
    }
  }
  timers_.arm_by(Timer::address_checks, checks_.next_deadline());
  close_link(link.id, {.reason = "it only checked an address", .end = LinkEnd::checked});
  return true;
}

void Node::on_check_failed(const AddressChecks::Due& check, bool stranger) {
  const auto [moved_to, give_up] = checks_.on_failed(now_, check, stranger);
  timers_.arm_by(Timer::address_checks, checks_.next_deadline());
  const PeerLink* link = links_.neighbour(check.peer);
  if (link == nullptr) return;
  if (moved_to) return on_seen_at(*link, *moved_to);
  // What was seen in this run stays, because a firewall may admit other hosts there, but not us.
  if (discovery_.lan().public_address(check.peer, link->theirs->uid)) return;
  if (!give_up && !(stranger && public_address(*link) == check.at)) return;
  book_.forget_public_address(check.peer);
  exchange_.on_address(now_, check.peer, reported_address(*link));
}

}  // namespace weft::gossip
