// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust_exchange.h"

#include <algorithm>
#include <array>
#include <utility>

namespace weft::gossip {
namespace {

// How long a change that was undone is shown on the host where it was signed.
constexpr std::chrono::hours kUndoneShownFor{24};

std::string why_refused(const TrustExchange::Peer& peer, trust::Verdict verdict) {
  const std::string who = peer.text();
  if (const std::string_view refusal = token_refusal(verdict); !refusal.empty())
    return who + " cannot join: " + std::string(refusal);
  if (verdict == trust::Verdict::revoked) return who + " was revoked";
  if (verdict == trust::Verdict::taken) {
    return peer.who.key ? who + " uses a name that belongs to another host's key"
                        : "a peer without a host key uses the name " + who +
                              ", whose host has one and is alive";
  }
  if (verdict == trust::Verdict::uninvited) {
    return who +
           " is not on the member list, and the join policy admits only members "
           "(weave secret join-policy)";
  }
  if (verdict == trust::Verdict::keyless) return kKeylessRefused;
  return peer.who.key ? kNoCommonSecret : "the password differs from ours";
}

void list_members(const trust::MemberList& members, const Topology& topology,
                  SecretStatus& status) {
  for (const auto& [name, key] : members) {
    if (trust::is_placeholder(key)) continue;
    status.member_list.push_back(name);
    if (topology.find(name) == nullptr) status.away.push_back(name);
  }
}

}  // namespace

TrustExchange::TrustExchange(const trust::Members::Options& options, Rng& rng,
                             const Topology& topology, const Routes& routes, GuestChecks checks)
    : name_(options.name),
      host_(options.host),
      rng_(rng),
      topology_(topology),
      routes_(routes),
      checks_(std::move(checks)),
      own_verdict_(options.stored.revoked ? trust::Verdict::revoked : trust::Verdict::admitted),
      members_(options),
      refused_hosts_(members_) {
  // Which of the admin's hosts has signed it is not stored.
  if (options.stored.signed_with == members_.document().admin)
    signed_here_ = members_.document().number;
}

std::optional<TrustExchange::Order> TrustExchange::next() {
  while (orders_.empty() && !steps_.empty()) {
    const Step step = steps_.front();
    steps_.pop_front();
    take(step);
  }
  if (orders_.empty()) return std::nullopt;
  Order order = std::move(orders_.front());
  orders_.pop_front();
  return order;
}

void TrustExchange::take(Step step) {
  switch (step) {
    case Step::ask_for_document:
      return ask_for_document();
    case Step::pass_on_statements:
      return pass_on_statements();
    case Step::compare:
      return compare();
    case Step::tell_state:
      return tell_all(state());
    case Step::tell_guests:
      return tell_guests(neighbors_with_standing(PeerName()));
    case Step::tell_revocations:
      return tell_all(members_.revocations());
  }
}

void TrustExchange::on_deadline(TimePoint now) {
  now_ = now;
  timers_.run_expired(now, [this](Timer timer) {
    if (timer == Timer::document) steps_.push_back(Step::ask_for_document);
    if (timer == Timer::statements) steps_.push_back(Step::pass_on_statements);
    if (timer == Timer::comparison) steps_.push_back(Step::compare);
  });
}

void TrustExchange::on_event_end() {
  if (std::exchange(own_secret_due_, false)) state_own_secret();
  for (auto& change : members_.take_changes())
    orders_.emplace_back(TrustChanged{std::move(change)});
}

std::optional<LinkSecurity> TrustExchange::security(TimePoint now, bool outbound,
                                                    bool was_rejected) {
  if (!encrypts()) return std::nullopt;
  auto secrets = members_.document().secrets;
  if (!outbound && invites(now)) secrets.push_back(invitation_->secret);
  // After a rejection, the guest secret has a better chance than the middle one of three.
  if (outbound && was_rejected && members_.has_signed_document() &&
      secrets.size() == trust::kSecretsMax)
    secrets.erase(secrets.begin() + 1);
  if (offers_guest_secret(outbound, was_rejected))
    secrets.push_back(trust::guest_secret(members_.document().admin));
  return LinkSecurity{
      .secrets = std::move(secrets),
      .keys = crypto::KeyPair::generate(rng_),
      .host = host_,
      .rng = &rng_,
      .recognises =
          [this](const crypto::HostKey& key) {
            // An expired host must hear of that even after a password change. It is then refused.
            const trust::Knowledge known = members_.knowledge();
            return trust::recognises(known, key) ||
                   (members_.is_locked_out(key) && !known.struck.contains(key));
          },
      .retired = [this](const std::optional<crypto::HostKey>& peer,
                        std::size_t room) { return refused_hosts_.to_try(peer, room); },
      .admits_keyless = members_.document().join_policy == trust::JoinPolicy::weave};
}

// A handshake needs a secret. One that nobody has gives the stranger no guesses at ours.
std::optional<LinkSecurity> TrustExchange::call_back_security(TimePoint now) {
  auto made = security(now, true);
  if (!made) return made;
  std::array<std::byte, 16> nobodys{};
  rng_.fill(nobodys);
  made->secrets = {crypto::Password(as_text(nobodys))};
  made->recognises = nullptr;
  return made;
}

// An invitation counts for a host with a key alone: another one could not be given the secrets.
void TrustExchange::recognise_guest(TimePoint now, Peer& peer) const {
  auto& who = peer.who;
  who.invited = invites(now) && who.secret == invitation_->digest && who.key;
  if (who.invited) who.secret = trust::digest_of(members_.document().secrets.front());
  if (members_.has_signed_document() &&
      who.secret == trust::digest_of(trust::guest_secret(members_.document().admin))) {
    who.secret.reset();
  }
}

bool TrustExchange::revoked() const {
  return own_verdict_ == trust::Verdict::revoked ||
         (host_ != nullptr && trust::has_ended(members_.knowledge(), name_, host_->public_key()));
}

void TrustExchange::turn_away(const Peer& peer, trust::Verdict verdict) {
  // While the peer has other neighbors, it believes only the signed record. A holder of a token
  // could not check it.
  if (verdict == trust::Verdict::revoked && peer.standing && !peer.standing->applies()) {
    const trust::Revocations& all = members_.revocations();
    const auto found =
        std::ranges::find_if(all, [&peer](const auto& one) { return one.key == peer.who.key; });
    const auto& expiries = members_.guests().expiries();
    if (found != all.end()) {
      orders_.emplace_back(Tell{{peer.link}, trust::Revocations{*found}});
    } else if (const auto expiry = expiries.find(peer.who.name); expiry != expiries.end()) {
      orders_.emplace_back(Tell{{peer.link}, trust::GuestRecords{.expiries = {expiry->second}}});
    }
  }
  if (peer.who.key) orders_.emplace_back(Tell{{peer.link}, trust::Refused{verdict}});
  orders_.emplace_back(End{peer.link, why_refused(peer, verdict)});
}

void TrustExchange::on_neighbour(TimePoint now, Peer peer) {
  now_ = now;
  // A peer with a key may still refuse us, so on_state() decides.
  if (!peer.who.key) own_verdict_ = trust::Verdict::admitted;
  recognise_guest(now, peer);
  const auto name = peer.who.name;
  const auto& neighbour =
      neighbours_.insert_or_assign(name, Neighbour{.peer = std::move(peer), .since = now})
          .first->second;
  if (!encrypts()) return;
  own_secret_due_ = true;
  const auto& who = neighbour.peer.who;
  if (!who.key) return;
  if (who.invited) {
    invitation_.reset();
    orders_.emplace_back(Joined{.peer = name, .nickname = neighbour.peer.nickname});
  }
  // Where the password admits nobody, it must not keep a guest whose admission ends.
  const bool only_guest = members_.document().join_policy == trust::JoinPolicy::invited &&
                          members_.guests().keys().contains(name) &&
                          !members_.on_member_list(name, *who.key);
  if (who.secret && !only_guest) members_.note(name, {.key = *who.key, .secret = *who.secret});
  state_own_secret();
  const auto ours = members_.statements().find(name_);
  if (ours != members_.statements().end()) {
    tell(neighbour, trust::Statements{.all = {ours->second}});
  }
  tell(neighbour, state());
  if (neighbour.peer.standing) tell_guests({neighbour.peer.link});
}

void TrustExchange::on_neighbour_gone(PeerName peer) {
  neighbours_.erase(peer);
  own_secret_due_ = true;
}

// A document is drafted, then signed by another program. If one that it does not know of has come
// meanwhile, it would undo that, whose signer has been told that all is well.
Result<> TrustExchange::take_document(trust::MembershipDocument document) {
  if (members_.has_signed_document() && document.number <= members_.document().number) {
    return Error{.code = Errc::conflict,
                 .what =
                     "another change was signed a moment ago, and this one does not include it: "
                     "check weave secret, then run this command again if it is still needed"};
  }
  const std::uint64_t number = document.number;
  if (auto taken = members_.offer(std::move(document)); !taken) return taken;
  signed_here_ = number;
  undone_.reset();
  on_members_changed();
  return {};
}

void TrustExchange::follow_cluster(trust::MembershipDocument document, std::size_t forms) {
  if (members_.follow(std::move(document), forms)) on_members_changed();
}

// New ones go on to all neighbors that are not revoked.
bool TrustExchange::take_revocations(const trust::Revocations& revocations) {
  if (!members_.offer(revocations)) return false;
  revoked_under_ = members_.document().number;
  on_members_changed();
  steps_.push_back(Step::tell_revocations);
  return true;
}

Result<> TrustExchange::invite(TimePoint now, crypto::Password secret, Duration valid) {
  const auto refused = [](std::string_view why) -> Result<> {
    return Error{.code = Errc::refused, .what = why};
  };
  const auto& document = members_.document();
  if (document.number == 0) return refused("there is no admin key yet: run weave secret change");
  if (document.secrets.size() >= trust::kSecretsMax) {
    return refused("too many passwords are accepted: run weave secret finish first");
  }
  if (invites(now)) {
    return refused("another invitation is open on this host: wait for it, or stop that command");
  }
  const auto digest = trust::digest_of(secret);
  invitation_ = Invitation{.secret = std::move(secret),
                           .digest = digest,
                           .until = now + valid,
                           .made_under = document.join_policy};
  return {};
}

// Until the mesh became invite-only, an invitation needed no admin key.
bool TrustExchange::invites(TimePoint now) const {
  return invitation_ && now < invitation_->until &&
         (members_.document().join_policy != trust::JoinPolicy::invited ||
          invitation_->made_under == trust::JoinPolicy::invited);
}

void TrustExchange::on_members_changed() {
  const auto& document = members_.document();
  orders_.emplace_back(
      LogLine{LogLevel::info, "mesh", "", "",
              "membership document " + std::to_string(document.number) +
                  ": secrets accepted: " + std::to_string(document.secrets.size()) +
                  ", join policy: " + std::string(trust::to_string(document.join_policy)) +
                  ", hosts: " + std::to_string(document.member_list.size())});
  timers_.cancel(Timer::document);
  ask_again_after_ = {};
  review_neighbors();
  steps_.push_back(Step::tell_state);
  steps_.push_back(Step::tell_guests);
  own_secret_due_ = true;
}

void TrustExchange::review_neighbors() {
  for (const auto& [name, neighbour] : neighbours_) {
    const auto verdict = trust::judge(members_.knowledge(), neighbour.peer.who);
    if (verdict != trust::Verdict::admitted) turn_away(neighbour.peer, verdict);
  }
}

void TrustExchange::compare() {
  const auto links = neighbours_with_key();
  if (links.empty()) return;
  const LinkId partner = links[rng_.below(links.size())];
  orders_.emplace_back(Tell{{partner}, state()});
  tell_guests({partner});
}

// Neighbours hear it at once, and pass it on.
void TrustExchange::state_own_secret() {
  if (!encrypts()) return;
  const auto older = std::ranges::count_if(neighbours_, [this](const auto& one) {
    return !one.second.peer.who.key && !has_newest(one.second);
  });
  if (!members_.state_own(static_cast<std::uint8_t>(std::min<std::ptrdiff_t>(older, UINT8_MAX)))) {
    return;
  }
  tell_all(trust::Statements{.all = {members_.statements().at(name_)}});
}

void TrustExchange::tell(const Neighbour& to, trust::Message message) {
  orders_.emplace_back(Tell{{to.peer.link}, std::move(message)});
}

void TrustExchange::tell_all(trust::Message message) {
  orders_.emplace_back(Tell{neighbours_with_key(), std::move(message)});
}

std::vector<LinkId> TrustExchange::neighbours_with_key() const {
  std::vector<LinkId> links;
  for (const auto& [name, neighbour] : neighbours_) {
    if (neighbour.peer.who.key) links.push_back(neighbour.peer.link);
  }
  return links;
}

std::optional<crypto::HostKey> TrustExchange::key_of(PeerName neighbour) const {
  const auto found = neighbours_.find(neighbour);
  return found == neighbours_.end() ? std::nullopt : found->second.peer.who.key;
}

bool TrustExchange::may_see_document(const Neighbour& neighbour) const {
  const auto& who = neighbour.peer.who;
  return trust::gives(members_.knowledge(), who.name, *who.key);
}

// A host with a key says itself what it has; of others we know what they came in by.
bool TrustExchange::has_newest(const Neighbour& neighbour) const {
  const auto& who = neighbour.peer.who;
  if (who.key && members_.document().number != 0) return members_.has_newest(who.name);
  return who.secret && members_.is_newest(*who.secret);
}

// Each host forgets one that has gone in its own time. Meanwhile its statement is nothing that
// others lack.
trust::Members::Known TrustExchange::in_reach() const {
  return [this](PeerName name) {
    return routes_.unicast_all().contains(name) || neighbours_.contains(name) || name == name_;
  };
}

bool TrustExchange::undone(TimePoint now) const {
  return undone_ && now - undone_->at < kUndoneShownFor;
}

SecretStatus TrustExchange::status() const {
  const auto& document = members_.document();
  SecretStatus status{.number = document.number,
                      .join_policy = document.join_policy,
                      .secrets = document.secrets.size()};
  if (document.secrets.empty()) return status;
  // The newest password can be there in two forms: cleaned, and as it was given.
  const auto newest = std::ranges::count_if(document.secrets, [&](const crypto::Password& secret) {
    return members_.is_newest(trust::digest_of(secret));
  });
  status.secrets -= static_cast<std::size_t>(newest) - 1;
  if (members_.has_signed_document()) {
    status.admin = trust::fingerprint(document.admin);
  } else {
    status.admin = trust::named_admin(document.secrets.front().reveal());
  }
  for (const auto& [name, record] : topology_.peers()) {
    const auto statement = members_.statements().find(name);
    const bool ours = name == name_;
    if (!ours && statement == members_.statements().end()) {
      status.keyless.push_back(name);
      continue;
    }
    ++status.hosts;
    if (ours || members_.has_newest(name)) {
      ++status.holders;
    } else {
      status.behind.push_back(name);
    }
    if (!ours && statement->second.older != 0) {
      status.need_older_elsewhere[name] = statement->second.older;
    }
  }
  list_members(document.member_list, topology_, status);
  status.newcomers = members_.newcomers();
  status.undone = undone_ ? undone_->number : 0;
  status.struck_on_roll = members_.struck_on_roll();
  const auto ours = state();
  for (const auto& [name, neighbour] : neighbours_) {
    const bool has_key = neighbour.peer.who.key.has_value();
    ++status.connections;
    if (has_key && may_see_document(neighbour) && neighbour.told.document != ours.document) {
      ++status.spreading;
    }
    if (has_newest(neighbour)) {
      ++status.connections_newest;
    } else if (!has_key) {
      status.need_older.push_back(name);
    }
  }
  return status;
}

}  // namespace weft::gossip
