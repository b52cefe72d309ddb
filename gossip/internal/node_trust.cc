// SPDX-License-Identifier: Apache-2.0
// The node's part in the exchange of trust: carries out its orders.
#include <map>
#include <utility>

#include "base/overloaded.h"
#include "gossip/node.h"

namespace weft::gossip {

Result<> Node::take_document(TimePoint now, trust::MembershipDocument document, Effects& out) {
  const EventScope event(*this, now, out);
  return trust_.take_document(std::move(document));
}

void Node::on_undone_told(TimePoint now, Effects& out) {
  const EventScope event(*this, now, out);
  trust_.on_undone_told();
}

void Node::follow_cluster(TimePoint now, trust::MembershipDocument document, std::size_t forms,
                          Effects& out) {
  const EventScope event(*this, now, out);
  trust_.follow_cluster(std::move(document), forms);
}

bool Node::take_revocations(TimePoint now, const trust::Revocations& revocations, Effects& out) {
  const EventScope event(*this, now, out);
  return trust_.take_revocations(revocations);
}

Result<> Node::invite(TimePoint now, crypto::Password secret, Duration valid, Effects& out) {
  const EventScope event(*this, now, out);
  return trust_.invite(now, std::move(secret), valid);
}

void Node::withdraw_invitation(TimePoint now, Effects& out) {
  const EventScope event(*this, now, out);
  trust_.withdraw_invitation();
}

void Node::set_roster(TimePoint now, const trust::ConfigDocument& roster, Effects& out) {
  const EventScope event(*this, now, out);
  trust_.set_roster(roster);
  review_unlisted();
  out.emplace_back(RoutesChanged{});
  if (!members().guests().awaits_replacement(members().knowledge().struck)) return;
  connector_.retry_now(now);
  run_connector_now();
}

void Node::expire(TimePoint now, PeerName guest, Effects& out) {
  const EventScope event(*this, now, out);
  trust_.expire(now, guest);
}

void Node::forget_keys(TimePoint now, PeerName host, Effects& out) {
  const EventScope event(*this, now, out);
  if (pairing_.forget(host) && find_pairing_hosts()) out.emplace_back(RoutesChanged{});
}

bool Node::find_pairing_hosts() {
  const bool changed = config_.pairs && signing_.active() && pairing_.update(topology_, members());
  for (const trust::StoreSigner& change : pairing_.take_changes())
    out_->emplace_back(TrustChanged{change});
  return changed;
}

// The members have changed, so dropped records may count now, and stored ones may not.
void Node::review_unlisted() {
  if (signing_.take_excluded()) exchange_.note_change(now_);
  if (members().document().join_policy == trust::JoinPolicy::invited) schedule_collection();
}

void Node::carry_out_trust() {
  while (auto next = trust_.next()) {
    std::visit(Overloaded{
                   [&](TrustExchange::Tell& order) {
                     const Bytes message = trust::write_message(order.message);
                     for (const LinkId id : order.to) {
                       if (auto* link = links_.find(id)) outbox_.send(*link, Tag::trust, message);
                     }
                   },
                   [&](TrustExchange::End& order) {
                     close_link(order.link,
                                {.reason = std::move(order.reason), .cause = order.cause});
                   },
                   [&](TrustExchange::PassOn& order) { pass_on_statements(order.statements); },
                   [&](TrustChanged& effect) {
                     const auto* guest = std::get_if<trust::StoreGuest>(&effect.change);
                     const bool expired = guest != nullptr && !guest->record.expiries.empty();
                     if (expired) forget_address_of(guest->name);
                     const bool all =
                         expired || std::holds_alternative<trust::StoreDocument>(effect.change);
                     if (all || guest != nullptr) review_unlisted();
                     out_->emplace_back(std::move(effect));
                     // A host that has just been revoked may have a path that needs no route.
                     if (all) out_->emplace_back(RoutesChanged{});
                     if (all) forget_revoked();
                   },
                   [&](auto& effect) { out_->emplace_back(std::move(effect)); },
               },
               *next);
  }
}

void Node::pass_on_statements(const std::vector<trust::Statement>& statements) {
  for (const auto& statement : statements)
    unsent_statements_.insert_or_assign(statement.name, statement);
  if (are_routes_held_back()) return;  // recalculate_routes() sends them
  settle_routes();
  send_statements();
}

void Node::send_statements() {
  std::map<PeerName, trust::Statements> to;
  for (const auto& [name, statement] : std::exchange(unsent_statements_, {})) {
    for (const auto hop : routes_.broadcast_all(name))
      to[hop].all.push_back(statement);
  }
  for (const auto& [hop, theirs] : to) {
    auto* link = links_.neighbour(hop);
    if (link == nullptr || !link->stream->peer()) continue;
    outbox_.send(*link, Tag::trust, trust::write_message(theirs));
  }
}

}  // namespace weft::gossip
