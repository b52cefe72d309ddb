// SPDX-License-Identifier: Apache-2.0
// What neighbours say of document, revocations and statements, and what they are asked.
#include <algorithm>
#include <utility>

#include "base/overloaded.h"
#include "gossip/trust_exchange.h"

namespace weft::gossip {
namespace {

// A neighbour with a greater document is asked for it at once, and again after this time, which
// doubles: not everybody may be given it.
constexpr std::chrono::seconds kAskForDocumentFirst{1};
constexpr std::chrono::seconds kAskForDocumentMax{30};
// A host asks a neighbour which secrets the mesh has had, less and less often: some neighbours know
// only a part, or are of an older version and do not answer.
constexpr std::chrono::seconds kAskForPastFirst{30};
constexpr std::chrono::hours kAskForPastMax{1};
// News of a host's secret is passed on a little later, so that it travels in batches, and a
// newcomer's after the news of the newcomer, since nobody believes words of unknown hosts.
constexpr std::chrono::milliseconds kStatementDelay{100};
constexpr std::chrono::milliseconds kNewcomersStatementDelay{1500};
constexpr std::chrono::milliseconds kStatementsAskedAfter{500};
constexpr std::chrono::seconds kAskForStatementsPause{1};
// After such news, when to compare with a neighbour whether any has missed us.
constexpr std::chrono::seconds kTrustComparisonDelay{3};

// Whether the neighbour's document is greater, as far as it has told.
bool holds_greater(const trust::State& theirs, const trust::State& ours) {
  return std::pair(theirs.number, theirs.document) > std::pair(ours.number, ours.document);
}

LogLine warning(const TrustExchange::Peer& about, std::string text) {
  return {LogLevel::warning, "mesh", about.text(), about.address, std::move(text)};
}

}  // namespace

TrustExchange::End TrustExchange::our_refusal(LinkId link, trust::Verdict why) {
  if (const std::string_view refusal = token_refusal(why); !refusal.empty()) {
    return {
        link, std::string(trust::kTokenRefused).append(refusal),
        why == trust::Verdict::token_expired ? LinkCause::token_expired : LinkCause::token_refused};
  }
  if (why == trust::Verdict::revoked) return {link, kRevoked, LinkCause::revoked};
  if (why == trust::Verdict::taken) return {link, kNameTaken, LinkCause::not_admitted};
  if (why == trust::Verdict::uninvited) {
    return {link, "the peer admits only hosts on the member list (weave secret join-policy)",
            LinkCause::not_admitted};
  }
  return {link,
          "the peer no longer accepts our password: it was changed; put the current one into the "
          "password file and restart weaver",
          LinkCause::wrong_password};
}

void TrustExchange::on_message(TimePoint now, PeerName from, ByteView body) {
  now_ = now;
  auto& link = neighbours_.at(from);
  const auto message = trust::parse_message(body);
  if (!message) {
    if (message.error().code == Errc::unsupported) return;  // a newer version's
    orders_.emplace_back(
        End{link.peer.link, "unreadable message about secrets: " + to_string(message.error())});
    return;
  }
  std::visit(Overloaded{
                 [&](const trust::Refused& told) { on_refused(link, told); },
                 [&](const trust::State& told) { on_state(link, told); },
                 [&](const trust::Wanted& told) { on_wanted(link, told); },
                 [&](const trust::MembershipDocument& told) { on_document(link, told); },
                 [&](const trust::Revocations& told) { (void)take_revocations(told); },
                 [&](const trust::Statements& told) { on_statements(link, told); },
                 [&](const trust::Sums& told) { on_sums(link, told); },
                 [&](const trust::Traces& told) { on_traces(link, told); },
                 [&](const trust::Credentials& told) { on_credentials(told); },
                 [&](const trust::GuestDigests& told) { on_guest_digests(link, told); },
                 [&](const trust::GuestRecords& told) { take_guest_records(told, from); },
             },
             *message);
}

void TrustExchange::on_refused(const Neighbour& from, const trust::Refused& refused) {
  // It is not signed, so one neighbor's word does not count against the others'. But who grants our
  // lease could sign its expiry too, which older versions do not send.
  const trust::Guest* own = members_.guests().find(name_);
  const bool expired = refused.why == trust::Verdict::revoked && own != nullptr &&
                       own->lease.is_granted_by(from.peer.who.name);
  if (expired || neighbours_with_key().size() == 1) own_verdict_ = refused.why;
  orders_.emplace_back(our_refusal(from.peer.link, refused.why));
}

void TrustExchange::on_state(Neighbour& from, const trust::State& theirs) {
  from.told = theirs;
  // Hosts that have expired together still accept each other.
  const trust::Guests& guests = members_.guests();
  if (!revoked() || !guests.is_ephemeral(name_) || !guests.is_ephemeral(from.peer.who.name))
    own_verdict_ = trust::Verdict::admitted;
  const auto ours = state();
  if (theirs.revocations != ours.revocations && !members_.revocations().empty()) {
    tell(from, members_.revocations());
  }
  if (holds_greater(theirs, ours) && !timers_.armed(Timer::document)) ask_for_document();
  if (theirs.document == ours.document) ask_for_past(from);
  // Who knows of fewer hosts asks; with as many, one of the two.
  const auto knowledge = [](const trust::State& state) {
    return std::pair(state.statements, state.statements_hash);
  };
  if (knowledge(theirs) > knowledge(ours)) ask_for_statements(from);
  if (knowledge(theirs) < knowledge(ours)) tell(from, ours);
}

void TrustExchange::on_wanted(const Neighbour& from, const trust::Wanted& wanted) {
  if (wanted.what == trust::Wanted::What::document) {
    const bool given = members_.has_signed_document() && may_see_document(from);
    if (!given) return;
    // With an older roster, the neighbor would give the new password to a cancelled token.
    if (from.peer.standing && members_.roster_number() != 0 &&
        from.told.document != state().document) {
      tell(from, trust::Credentials{.roster = members_.guests().document()});
    }
    tell(from, members_.document());
    tell(from, members_.traces());
    return;
  }
  trust::Statements all;
  for (const auto& [name, statement] : members_.statements()) {
    if (knows(name)) all.all.push_back(statement);
  }
  tell(from, std::move(all));
}

void TrustExchange::on_document(const Neighbour& from, const trust::MembershipDocument& document) {
  const std::uint64_t held = members_.document().number;
  // Revoking an unlisted host changes only the password, which would look like a missed change.
  const bool ends_revocation = revoked_under_ == held && document.number == held + 1 &&
                               document.secrets.size() == 1 &&
                               document.join_policy == members_.document().join_policy;
  const bool undoes = !ends_revocation && members_.undoes(document);
  if (auto taken = members_.offer(document); !taken) {
    if (taken.error().code == Errc::refused) {
      orders_.emplace_back(
          warning(from.peer, "membership document rejected: " + to_string(taken.error())));
    }
    return;
  }
  if (undoes) note_undone(from, held);
  on_members_changed();
}

// The membership document is requested as usual, so that it follows the revocations: a roster that
// an older version has signed still lists the revoked host.
void TrustExchange::on_credentials(const trust::Credentials& credentials) {
  if (members_.offer(trust::Credentials{.roster = credentials.roster})) review_neighbors();
}

void TrustExchange::on_statements(Neighbour& from, const trust::Statements& statements) {
  const auto news = members_.offer(statements, [this](PeerName name) { return knows(name); });
  const bool newcomer = now_ - from.since < kNewcomersStatementDelay;
  for (const auto name : news) {
    const bool early = newcomer && name == from.peer.who.name;
    statements_due_[name] = now_ + (early ? kNewcomersStatementDelay : kStatementDelay);
    timers_.arm_by(Timer::statements, statements_due_[name]);
  }
  if (!news.empty()) timers_.arm_unless_armed(Timer::comparison, now_ + kTrustComparisonDelay);
  remind_of_own(from, statements);
  own_secret_due_ = true;  // somebody may have made a statement in our name
  // Now it may find that it lacks some of ours.
  if (std::exchange(from.asked, false)) tell(from, state());
}

void TrustExchange::on_sums(const Neighbour& from, const trust::Sums& theirs) {
  tell(from, members_.lacking(theirs, in_reach()));
}

// News is passed on: a neighbour may have asked before we knew.
void TrustExchange::on_traces(const Neighbour& from, const trust::Traces& traces) {
  if (!members_.has_signed_document() || !may_see_document(from)) return;
  if (!members_.offer(traces)) return;
  std::vector<LinkId> others;
  for (const auto& [name, other] : neighbours_) {
    if (&other != &from && other.peer.who.key && may_see_document(other)) {
      others.push_back(other.peer.link);
    }
  }
  orders_.emplace_back(Tell{std::move(others), members_.traces()});
}

void TrustExchange::note_undone(const Neighbour& by, std::uint64_t number) {
  orders_.emplace_back(
      warning(by.peer, "membership document " + std::to_string(members_.document().number) +
                           " was signed without knowledge of " + std::to_string(number) +
                           ", and replaces it: the changes of that document are undone"));
  if (number == signed_here_) undone_ = Undone{.at = now_, .number = number};
}

// A host begins to count its statements again when it restarts. It outbids the one of before as
// soon as it hears of it; until then others take its new ones for old.
void TrustExchange::remind_of_own(const Neighbour& host, const trust::Statements& told) {
  const auto held = members_.statements().find(host.peer.who.name);
  if (held == members_.statements().end()) return;
  const auto own = std::ranges::find(told.all, held->first, &trust::Statement::name);
  if (own == told.all.end() || *own == held->second || own->version > held->second.version) return;
  tell(host, trust::Statements{.all = {held->second}});
}

void TrustExchange::ask_for_document() {
  const auto ours = state();
  std::vector<LinkId> holders;
  for (const auto& [name, neighbour] : neighbours_) {
    const bool holds = neighbour.peer.who.key && holds_greater(neighbour.told, ours);
    if (holds) holders.push_back(neighbour.peer.link);
  }
  if (holders.empty()) return;
  orders_.emplace_back(
      Tell{{holders[rng_.below(holders.size())]}, trust::Wanted{trust::Wanted::What::document}});
  ask_again_after_ =
      std::clamp<Duration>(2 * ask_again_after_, kAskForDocumentFirst, kAskForDocumentMax);
  timers_.arm(Timer::document, now_ + ask_again_after_);
}

// It comes with the document, so who has that already asks for it once more.
void TrustExchange::ask_for_past(const Neighbour& from) {
  if (!members_.has_signed_document() || now_ < ask_for_past_at_) return;
  ask_for_past_after_ =
      std::clamp<Duration>(2 * ask_for_past_after_, kAskForPastFirst, kAskForPastMax);
  ask_for_past_at_ = now_ + ask_for_past_after_;
  tell(from, trust::Wanted{trust::Wanted::What::document});
}

// Not right after the link has opened, since statements of unknown hosts are dropped, and the
// topology may still be on its way.
void TrustExchange::ask_for_statements(Neighbour& from) {
  const auto at = std::max(from.since + kStatementsAskedAfter, ask_for_statements_at_);
  if (now_ < at) return timers_.arm_by(Timer::comparison, at);
  ask_for_statements_at_ = now_ + kAskForStatementsPause;
  from.asked = true;
  if (from.peer.sums) return tell(from, members_.sums(in_reach()));
  tell(from, trust::Wanted{trust::Wanted::What::statements});
}

void TrustExchange::pass_on_statements() {
  PassOn due;
  for (auto it = statements_due_.begin(); it != statements_due_.end();) {
    const auto [name, at] = *it;
    if (at > now_) {
      timers_.arm_by(Timer::statements, at);
      ++it;
      continue;
    }
    it = statements_due_.erase(it);
    const auto statement = members_.statements().find(name);
    if (statement != members_.statements().end()) due.statements.push_back(statement->second);
  }
  orders_.emplace_back(std::move(due));
}

}  // namespace weft::gossip
