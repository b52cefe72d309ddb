// SPDX-License-Identifier: Apache-2.0
// The part of TrustExchange that decides about a new link, admits the holders of tokens, and
// spreads their records. docs/wire/invitations.md.
#include <algorithm>
#include <utility>

#include "gossip/trust_exchange.h"

namespace weft::gossip {

using trust::Verdict;

std::string_view token_refusal(Verdict verdict) {
  switch (verdict) {
    case Verdict::token_unknown:
      return "the invitation has not reached that member, or was removed; see weave invite --list "
             "there";
    case Verdict::token_expired:
      return "the invitation has expired";
    case Verdict::token_cancelled:
      return "the invitation was cancelled";
    case Verdict::token_used:
      return "the host of that invitation has been replaced or revoked already";
    case Verdict::nickname_taken:
      return "another host has this nickname; set another nickname in weaver.conf, or remove that "
             "host with weave rmpeer if it is gone for good";
    case Verdict::not_gone:
      return "the host to be replaced is still reachable; shut it down first";
    case Verdict::no_sponsor:
      return "that member cannot admit more hosts; join through one that was in the mesh when the "
             "invitation was made, or remove hosts if the mesh has thousands";
    case Verdict::admitted:
    case Verdict::no_secret:
    case Verdict::revoked:
    case Verdict::taken:
    case Verdict::uninvited:
    case Verdict::keyless:
      break;
  }
  return "";
}

std::optional<Standing> TrustExchange::standing() const {
  if (!encrypts() || members_.follows_cluster()) return std::nullopt;
  return Standing{.members_number = members_.has_signed_document() ? members_.document().number : 0,
                  .roster_number = members_.roster_number(),
                  .chain = members_.own_chain()};
}

// A replacement may be unable to dial anybody. A member that has missed a password change may reach
// only hosts that joined later, and needs their credentials to recognize them.
bool TrustExchange::offers_guest_secret(bool outbound, bool was_rejected) const {
  const trust::Guests& guests = members_.guests();
  return members_.has_signed_document() &&
         (!outbound || was_rejected ||
          (guests.is_current() && guests.awaits_replacement(members_.knowledge().struck)));
}

TrustExchange::Decision TrustExchange::decide(TimePoint now, Peer peer) {
  if (!encrypts()) return Decision::admitted;
  now_ = now;
  const Verdict verdict = judge_peer(peer);
  if (verdict == Verdict::admitted) {
    send_credentials(peer);
    return Decision::admitted;
  }
  const bool knows_more =
      peer.standing && (peer.standing->members_number > members_.document().number ||
                        peer.standing->roster_number > members_.roster_number());
  if (knows_more && peer.who.key && verdict != Verdict::revoked)
    return Decision::awaits_credentials;
  // A newer member lacks old expiries. The roster shows an expired host that it is out.
  if (verdict == Verdict::uninvited && peer.standing && peer.standing->roster_number != 0 &&
      peer.standing->roster_number < members_.roster_number() && peer.who.secret &&
      trust::accepts(members_.document(), *peer.who.secret)) {
    orders_.emplace_back(
        Tell{{peer.link}, trust::Credentials{.roster = members_.guests().document()}});
  }
  turn_away(peer, verdict);
  return Decision::refused;
}

bool TrustExchange::admits_with(TimePoint now, Peer peer, ByteView message) {
  now_ = now;
  const auto told = trust::parse_message(message);
  // The peer is not admitted, so it cannot make us believe that we were revoked.
  if (const auto* refused = told ? std::get_if<trust::Refused>(&*told) : nullptr) {
    orders_.emplace_back(our_refusal(peer.link, refused->why));
    return false;
  }
  if (const auto* revocations = told ? std::get_if<trust::Revocations>(&*told) : nullptr)
    take_revocations(*revocations);
  if (const auto* credentials = told ? std::get_if<trust::Credentials>(&*told) : nullptr) {
    if (members_.token() ? members_.accept_admission(*credentials, peer.who)
                         : members_.offer(*credentials)) {
      on_members_changed();
    }
  }
  if (members_.token()) {
    orders_.emplace_back(End{
        peer.link, peer.text() + " has no valid admission for us, or its documents are older than "
                                 "the invitation"});
    return false;
  }
  const Verdict verdict = judge_peer(peer);
  if (verdict != Verdict::admitted) turn_away(peer, verdict);
  return verdict == Verdict::admitted;
}

Verdict TrustExchange::judge_peer(Peer& peer) {
  // The guest secret proves nothing about the peer.
  if (members_.token()) return Verdict::token_unknown;
  recognise_guest(now_, peer);
  trust::Applicant& who = peer.who;
  who.name_in_use = routes_.unicast_all().contains(who.name);
  if (who.key && peer.standing && !peer.standing->chain.empty()) {
    const trust::Chain& chain = peer.standing->chain;
    if (!peer.standing->applies()) {
      take_guest_records({.chains = {chain}}, who.name);
    } else if (!trust::is_member(members_.knowledge(), who.name, *who.key)) {
      return sponsor(peer, chain.front());
    }
  }
  return trust::judge(members_.knowledge(), who);
}

Verdict TrustExchange::sponsor(const Peer& peer, trust::Admission application) {
  if (application.name != peer.who.name || application.key != peer.who.key) {
    return Verdict::token_unknown;
  }
  if (revoked()) return Verdict::no_sponsor;
  const trust::Guests& guests = members_.guests();
  application.at = unix_now();
  const Verdict verdict =
      guests.check_application(members_.knowledge(), application, application.at);
  if (verdict != Verdict::admitted) return verdict;
  const trust::Invitation& invitation = *guests.roster().find(application.ticket);
  if (peer.who.name_in_use) return invitation.replaces.known() ? Verdict::not_gone : Verdict::taken;
  if (checks_.is_reserved && checks_.is_reserved(peer.who.name, peer.nickname))
    return Verdict::nickname_taken;
  application.lease = new_lease(invitation.lease_seconds);
  trust::countersign(application, name_, *host_);
  trust::Chain chain = members_.own_chain();
  chain.insert(chain.begin(), application);
  if (chain.size() > trust::kChainMax || !take_guest_records({.chains = {chain}}, peer.who.name)) {
    return Verdict::no_sponsor;
  }
  orders_.emplace_back(
      LogLine{LogLevel::info, "mesh", peer.text(), peer.address,
              "admitted by invitation " +
                  trust::invitation_text(trust::invitation_id(application.ticket))});
  return Verdict::admitted;
}

// The witnesses are the permanent members that have been connected the longest.
trust::Lease TrustExchange::new_lease(std::uint32_t seconds) const {
  if (seconds == 0) return {};
  const trust::Guests& guests = members_.guests();
  if (const trust::Guest* own = guests.find(name_); own != nullptr && own->ephemeral()) {
    return {.seconds = seconds, .keeper = own->lease.keeper, .witnesses = own->lease.witnesses};
  }
  std::vector<std::pair<TimePoint, PeerName>> candidates;
  for (const auto& [name, neighbor] : neighbours_) {
    const auto& key = neighbor.peer.who.key;
    if (key && neighbor.peer.standing && !guests.is_ephemeral(name) &&
        trust::is_member(members_.knowledge(), name, *key)) {
      candidates.emplace_back(neighbor.since, name);
    }
  }
  std::ranges::sort(candidates);
  trust::Lease out{.seconds = seconds, .keeper = name_};
  for (const auto& [since, name] : candidates) {
    if (out.witnesses.size() < trust::kWitnessesMax) out.witnesses.push_back(name);
  }
  return out;
}

// The membership document has the passwords.
void TrustExchange::send_credentials(const Peer& peer) {
  if (!peer.standing || !peer.who.key || !members_.has_signed_document() ||
      !trust::gives(members_.knowledge(), peer.who.name, *peer.who.key)) {
    return;
  }
  trust::Credentials out;
  if (peer.standing->members_number < members_.document().number) out.members = members_.document();
  if (peer.standing->roster_number < members_.roster_number()) {
    out.roster = members_.guests().document();
  }
  if (peer.standing->applies()) out.chain = members_.guests().chain_of(peer.who.name);
  if (out.members || out.roster) orders_.emplace_back(Tell{{peer.link}, std::move(out)});
}

void TrustExchange::set_roster(const trust::ConfigDocument& roster) {
  if (!members_.set_roster(roster)) return;
  review_neighbors();
  steps_.push_back(Step::tell_guests);
}

void TrustExchange::expire(TimePoint now, PeerName guest) {
  now_ = now;
  const trust::Guest* found = members_.guests().find(guest);
  if (found == nullptr) found = members_.guests().overtaken(members_.knowledge(), guest);
  if (found == nullptr) return;
  trust::Expiry expiry{
      .name = guest, .key = found->key, .lease = found->lease, .at = unix_now(), .signer = name_};
  trust::sign(expiry, *host_);
  take_guest_records({.expiries = {expiry}}, name_);
}

bool TrustExchange::take_guest_records(const trust::GuestRecords& records, PeerName from) {
  const std::size_t revoked = members_.revocations().size();
  trust::GuestRecords news = members_.offer(records);
  if (news.empty()) return false;
  for (const trust::Expiry& expiry : news.expiries) {
    orders_.emplace_back(
        LogLine{LogLevel::info, "mesh", expiry.name.text(), "", "ephemeral host expired"});
  }
  orders_.emplace_back(Tell{neighbors_with_standing(from), std::move(news)});
  review_neighbors();
  if (members_.revocations().size() != revoked) steps_.push_back(Step::tell_revocations);
  return true;
}

void TrustExchange::on_guest_digests(const Neighbour& from, const trust::GuestDigests& theirs) {
  for (trust::GuestRecords& records : members_.guests().lacking(theirs))
    tell(from, std::move(records));
}

void TrustExchange::tell_guests(std::vector<LinkId> links) {
  if (members_.roster_number() == 0) return;
  orders_.emplace_back(Tell{std::move(links), members_.guests().digests()});
}

std::vector<LinkId> TrustExchange::neighbors_with_standing(PeerName except) const {
  std::vector<LinkId> links;
  for (const auto& [name, neighbor] : neighbours_) {
    if (name != except && neighbor.peer.standing) links.push_back(neighbor.peer.link);
  }
  return links;
}

std::uint64_t TrustExchange::unix_now() const {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(checks_.wall().unix_seconds(now_), 0));
}

}  // namespace weft::gossip
