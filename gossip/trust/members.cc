// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/members.h"

#include <algorithm>
#include <bit>
#include <iterator>
#include <utility>

#include "crypto/hash.h"
#include "gossip/trust/secret_text.h"

namespace weft::trust {
namespace {

SecretDigest digest_of_all(const std::vector<crypto::Password>& secrets) {
  Bytes digests;
  for (const auto& secret : secrets)
    append(digests, digest_of(secret));
  const auto whole = crypto::sha256(digests);
  SecretDigest out{};
  std::ranges::copy(whole.reveal(), out.begin());
  return out;
}

// In the place of a document, until its host has one: | 0 | invitation |.
constexpr Byte kInvitationVersion{0};

std::optional<crypto::Password> invitation_in(ByteView text) {
  if (text.size() < 2 || text.front() != kInvitationVersion) return std::nullopt;
  return crypto::Password(as_text(text.subspan(1)));
}

// Secrets of before whose text is kept, to be compared with those of refused peers.
constexpr std::size_t kRetiredMax = 8;
// Versions and numbers grow by one. A member that says more wants nobody to be able to follow.
constexpr std::uint64_t kNumberBelieved = std::uint64_t{1} << 62;

bool same_content(const Statement& a, const Statement& b) {
  return a.key == b.key && a.secret == b.secret && a.older == b.older;
}

// A replacement revokes a placeholder, which then reserves nothing. It stays only for as long as
// that replacement's admission may still arrive.
crypto::HostKey next_placeholder(crypto::HostKey revoked, const Roster& roster) {
  const auto replaces_it = [&revoked](const Invitation& one) {
    return !one.cancelled && one.replaced_key == revoked;
  };
  if (is_placeholder(revoked) && std::ranges::none_of(roster.invitations, replaces_it))
    std::ranges::copy(crypto::sha256(revoked.bytes).reveal(), revoked.bytes.begin());
  return placeholder_for(revoked);
}

// A bucket costs 4 bytes, and each statement of one that differs about 120.
constexpr std::size_t kStatementsPerBucket = 4;

// The first bytes of a signature are as good as random numbers.
struct Mark {
  std::uint32_t place = 0;
  std::uint32_t value = 0;

  explicit Mark(const Statement& statement) {
    Reader reader(statement.signature);
    place = reader.u32();
    value = reader.u32();
  }
  std::size_t bucket(unsigned bits) const { return (std::uint64_t{place} << bits) >> 32; }
};

Sums sum_up(const std::vector<const Statement*>& statements, unsigned bits) {
  Sums sums{.bits = bits, .buckets = std::vector<std::uint32_t>(std::size_t{1} << bits)};
  for (const Statement* one : statements)
    sums.buckets[Mark(*one).bucket(bits)] += Mark(*one).value;
  return sums;
}

}  // namespace

StoreDocument joining(const crypto::Password& invitation) {
  Bytes text{kInvitationVersion};
  append(text, invitation.reveal());
  return {
      .document = std::move(text), .given = digest_of_all({}), .revocations = {}, .earlier = {}};
}

bool has_joined(const StoredTrust& stored) {
  if (!stored.document || stored.document->given != digest_of_all({})) return false;
  const Bytes& text = stored.document->document;
  return invitation_in(text) || parse_document(text);
}

std::optional<crypto::Password> pending_invitation(const StoredTrust& stored) {
  return has_joined(stored) ? invitation_in(stored.document->document) : std::nullopt;
}

bool has_left(const StoredTrust& stored) {
  return stored.document &&
         (stored.document->document.empty() || stored.document->given != digest_of_all({}));
}

Members::Members(Options options)
    : name_(options.name),
      host_(options.host),
      given_(digest_of_all(options.given)),
      newest_forms_(options.newest_forms),
      document_{.secrets = std::move(options.given)},
      met_(std::move(options.stored.met)) {
  if (options.stored.document && host_ != nullptr) take_stored(*options.stored.document);
  if (host_ != nullptr) restore_guests(options.stored);
  settle_secrets();
}

// A stored document counts as long as the host is started with the same passwords, or with one that
// this mesh has had. To write another one into the file is the way out if the admin key is lost.
void Members::take_stored(const StoreDocument& stored) {
  if (auto invitation = invitation_in(stored.document); invitation && stored.given == given_) {
    if (auto token = parse_token(as_text(invitation->reveal()))) token_ = std::move(*token);
    invited_at_ = numbers_in(invitation->reveal());
    document_.secrets = {token_ ? guest_secret(token_->admin) : std::move(*invitation)};
    invited_ = true;
    return;
  }
  auto document = parse_document(stored.document);
  if (!document) return;
  Past past(stored.earlier, stored.traces);
  for (const auto& secret : document->secrets)
    past.add(digest_of(secret));
  const auto ours = document_.secrets.empty() ? std::nullopt
                                              : std::optional(digest_of(document_.secrets.front()));
  if (stored.given != given_ && (!ours || !past.has_had(*ours, document->admin))) {
    // A number that nobody reaches by signing is a trick, by which no other document could follow.
    if (document->number < kNumberBelieved) last_number_ = document->number;
    return;
  }
  last_number_ = document->number;
  past_ = std::move(past);
  if (ours) past_.add(*ours);
  replace_document(std::move(*document));
  tolerates_unlisted_ = stored.tolerates_unlisted;
  revocations_ = stored.revocations;
  for (const Revocation& revocation : revocations_)
    struck_.insert(revocation.key);
}

void Members::settle_secrets() {
  secrets_.clear();
  for (const auto& secret : document_.secrets) {
    secrets_.push_back(digest_of(secret));
    if (!invited_) past_.add(secrets_.back());
  }
  const std::size_t forms = has_signed_document() ? 1 : newest_forms_;
  newest_ = {secrets_.begin(),
             secrets_.begin() + static_cast<std::ptrdiff_t>(std::min(forms, secrets_.size()))};
}

void Members::replace_document(MembershipDocument next) {
  if (!std::exchange(invited_, false)) {
    std::ranges::move(document_.secrets, std::back_inserter(retired_));
  }
  document_ = std::move(next);
  tolerates_unlisted_ = false;
  std::set<SecretDigest> seen;
  for (const auto& secret : document_.secrets)
    seen.insert(digest_of(secret));
  std::erase_if(retired_, [&seen](const auto& old) { return !seen.insert(digest_of(old)).second; });
  // The first one is the likeliest: it is in the password files.
  if (retired_.size() > kRetiredMax) retired_.erase(retired_.begin() + 1);
}

bool Members::remembers_all() const {
  return past_.secrets().size() == secrets_.size() + retired_.size() &&
         std::ranges::all_of(past_.traces(),
                             [](const auto& one) { return one.secret.has_value(); });
}

void Members::store_document() {
  changes_.emplace_back(StoreDocument{.document = write(document_),
                                      .given = given_,
                                      .revocations = revocations_,
                                      .earlier = past_.secrets(),
                                      .traces = past_.traces(),
                                      .tolerates_unlisted = tolerates_unlisted_});
}

std::uint64_t Members::next_number() const {
  const std::uint64_t last = std::max(document_.number, last_number_);
  return last < kNumberBelieved ? last + 1 : 1;
}

bool Members::on_member_list(PeerName name, const crypto::HostKey& key) const {
  const auto entry = document_.member_list.find(name);
  return entry != document_.member_list.end() && entry->second == key;
}

std::vector<PeerName> Members::newcomers() const {
  std::vector<PeerName> names;
  for (const auto& [name, key] : next_members()) {
    if (!on_member_list(name, key)) names.push_back(name);
  }
  return names;
}

std::vector<PeerName> Members::struck_on_roll() const {
  std::vector<PeerName> names;
  for (const auto& [name, key] : document_.member_list) {
    if (struck_.contains(key) && !guests_.is_replaced(key)) names.push_back(name);
  }
  return names;
}

std::size_t Members::age(const SecretDigest& secret) const {
  return static_cast<std::size_t>(std::ranges::find(secrets_, secret) - secrets_.begin());
}

Result<MembershipDocument> Members::draft() const {
  MembershipDocument next{.number = std::max(document_.number, last_number_) + 1,
                          .join_policy = document_.join_policy,
                          .admin = document_.admin,
                          .secrets = document_.secrets,
                          .member_list = next_members()};
  // Rules may mention a revoked host's name, so only `weave revoke` frees it, in its last step.
  for (const auto& [name, key] : document_.member_list) {
    if (struck_.contains(key) && guests_.find(name) == nullptr)
      next.member_list[name] = next_placeholder(key, guests_.roster());
  }
  // A new host gets the roster before the revocations, so it must not outrank them.
  for (const auto& [name, guest] : guests_.roster().hosts) {
    const auto listed = next.member_list.find(name);
    if (struck_.contains(guest.key) && !guests_.is_replaced(guest.key) &&
        guests_.find(name) == nullptr &&
        (listed == next.member_list.end() || is_placeholder(listed->second)))
      next.member_list[name] = placeholder_for(guest.key);
  }
  if (host_ != nullptr && !guests_.is_ephemeral(name_)) {
    next.member_list.insert_or_assign(name_, host_->public_key());
  }
  if (std::ranges::any_of(next.secrets, [](const auto& secret) {
        return secret.reveal().size() > kSecretSizeMax;
      })) {
    return Error{.code = Errc::too_large,
                 .what =
                     "the current password is longer than 255 bytes: put a shorter one into the "
                     "password files first"};
  }
  return next;
}

// An old proof does not take the place of a newer one: the host knows both secrets.
void Members::note(PeerName name, const Met& met) {
  const auto entry = met_.find(name);
  if (entry == met_.end() && met_.size() >= kHostsMax) return;
  if (entry != met_.end() && entry->second.key == met.key &&
      age(entry->second.secret) <= age(met.secret)) {
    return;
  }
  met_.insert_or_assign(name, met);
  changes_.emplace_back(StoreMet{.name = name, .met = met});
}

bool Members::follow(MembershipDocument document, std::size_t forms) {
  follows_cluster_ = true;
  // Without a member list, names are not protected, as while there is no document.
  document.number = document.join_policy == JoinPolicy::weave ? 0 : next_number();
  std::vector<SecretDigest> digests;
  digests.reserve(document.secrets.size());
  for (const auto& secret : document.secrets)
    digests.push_back(digest_of(secret));
  if (digests == secrets_ && document.join_policy == document_.join_policy &&
      document.member_list == document_.member_list && document_.admin == crypto::HostKey{}) {
    return false;
  }
  newest_forms_ = forms;
  const bool had_roll = document_.number != 0;
  replace_document(std::move(document));
  // Revocations are signed by an admin key, and a cluster has none.
  revocations_.clear();
  struck_.clear();
  guests_.review(knowledge());
  last_number_ = std::max(last_number_, document_.number);
  settle_secrets();
  if (document_.number != 0) {
    store_document();
  } else if (had_roll) {
    // Else the strict join policy would count again after a restart, until the cluster speaks.
    changes_.emplace_back(
        StoreDocument{.document = {}, .given = given_, .revocations = {}, .earlier = {}});
  }
  for (const auto& [name, statement] : statements_)
    learn_from(statement);
  return true;
}

Result<> Members::offer(MembershipDocument document) {
  if (follows_cluster_) {
    return Error{.code = Errc::conflict, .what = "the cluster decides who belongs to the mesh"};
  }
  if (auto taken = take(document_, document); !taken) return taken;
  if (document.number < invited_at_.members) {
    return Error{.code = Errc::refused, .what = "it is older than this host's invitation"};
  }
  replace_document(std::move(document));
  last_number_ = document_.number;
  guests_.review(knowledge());
  settle_secrets();
  store_document();
  for (const auto& [name, statement] : statements_)
    learn_from(statement);
  return {};
}

bool Members::undoes(const MembershipDocument& offered) const {
  if (!has_signed_document()) return false;
  const bool counts_again = std::ranges::any_of(offered.secrets, [this](const auto& secret) {
    const auto digest = digest_of(secret);
    return past_.has_seen(digest) && !std::ranges::contains(secrets_, digest);
  });
  return counts_again || !may_follow(document_, offered);
}

void Members::trace_past() {
  if (past_.make_traces(document_.admin, secrets_)) store_document();
}

Traces Members::traces() {
  if (!has_signed_document()) return {};
  trace_past();
  Traces out;
  for (const KnownTrace& known : past_.traces()) {
    if (out.all.size() < Traces::kMax) out.all.push_back(known.trace);
  }
  return out;
}

bool Members::offer(const Traces& told) {
  if (!has_signed_document()) return false;
  trace_past();
  if (!past_.learn(told.all)) return false;
  store_document();
  return true;
}

bool Members::offer(const Revocations& revocations) {
  bool news = false;
  for (const Revocation& revocation : revocations) {
    if (document_.number == 0 || revocations_.size() >= kRevocationsMax) break;
    if (struck_.contains(revocation.key) || !is_signed(revocation, document_.admin)) continue;
    struck_.insert(revocation.key);
    revocations_.push_back(revocation);
    news = true;
  }
  if (!news) return false;
  std::ranges::sort(revocations_, {}, &Revocation::key);
  guests_.review(knowledge());
  store_document();
  return true;
}

bool Members::is_unlisted(PeerName name, const crypto::HostKey& key) const {
  return document_.join_policy == JoinPolicy::invited && !is_member(knowledge(), name, key);
}

bool Members::may_have(PeerName name, const crypto::HostKey& key, bool in_use) const {
  if (has_ended(knowledge(), name, key)) return false;
  if (document_.number == 0) return true;
  if (!tolerates_unlisted_ && is_unlisted(name, key)) return false;
  if (guests_.keys().contains(name)) return guests_.keys().at(name) == key;
  if (const auto entry = document_.member_list.find(name); entry != document_.member_list.end()) {
    return entry->second == key || struck_.contains(entry->second);
  }
  const auto noted = met_.find(name);
  return !in_use || noted == met_.end() || noted->second.key == key ||
         has_ended(knowledge(), name, noted->second.key);
}

std::vector<PeerName> Members::offer(const Statements& statements, const Known& known) {
  std::vector<PeerName> news;
  for (const Statement& one : statements.all) {
    if (one.name == name_) {
      on_own_name(one);
      continue;
    }
    const auto held = statements_.find(one.name);
    if (held != statements_.end() &&
        std::pair(held->second.version, held->second.key) >= std::pair(one.version, one.key)) {
      continue;
    }
    if (!known(one.name) || !may_have(one.name, one.key) || !is_signed(one)) continue;
    statements_.insert_or_assign(one.name, one);
    learn_from(one);
    news.push_back(one.name);
  }
  return news;
}

// Whose ID is right has proved that secret, as if to us. Where only the invited are let in, that is
// not enough to belong to the mesh.
void Members::learn_from(const Statement& statement) {
  if (statement.name == name_) return;
  if (document_.join_policy == JoinPolicy::invited &&
      !on_member_list(statement.name, statement.key))
    return;
  for (std::size_t i = 0; i < document_.secrets.size(); ++i) {
    if (secret_id(document_.secrets[i], statement.name, statement.key) != statement.secret)
      continue;
    return note(statement.name, {.key = statement.key, .secret = secrets_[i]});
  }
}

// Ours from before a restart, or another host's that has our name.
void Members::on_own_name(const Statement& heard) {
  const auto ours = statements_.find(name_);
  if (ours == statements_.end() || heard.version < ours->second.version || heard == ours->second ||
      !is_signed(heard)) {
    return;
  }
  if (same_content(heard, ours->second)) {
    ours->second = heard;
  } else if (heard.version < kNumberBelieved) {
    outbid_ = heard.version;
  }
}

bool Members::state_own(std::uint8_t older) {
  if (host_ == nullptr || document_.secrets.empty()) return false;
  const auto held = statements_.find(name_);
  const std::uint64_t last = held == statements_.end() ? 0 : held->second.version;
  Statement ours{.name = name_,
                 .key = host_->public_key(),
                 .version = std::max(last, outbid_) + 1,
                 .secret = secret_id(document_.secrets.front(), name_, host_->public_key()),
                 .older = older};
  if (held != statements_.end() && same_content(held->second, ours) && outbid_ < last) return false;
  sign(ours, *host_);
  statements_.insert_or_assign(name_, ours);
  return true;
}

bool Members::has_newest(PeerName name) const {
  const auto held = statements_.find(name);
  return held != statements_.end() && !document_.secrets.empty() &&
         held->second.secret == secret_id(document_.secrets.front(), name, held->second.key);
}

State Members::state(const Known& known) const {
  State state;
  if (has_signed_document()) {
    state.number = document_.number;
    state.document = short_hash(write(document_));
  }
  Bytes text;
  for (const Revocation& revocation : revocations_)
    append(text, revocation.key.bytes);
  if (!revocations_.empty()) state.revocations = short_hash(text);
  text.clear();
  for (const Statement* one : compared(known)) {
    Writer(text).u48(one->name.value()).u64(one->version);
    ++state.statements;
  }
  state.statements_hash = short_hash(text);
  return state;
}

std::vector<const Statement*> Members::compared(const Known& known) const {
  std::vector<const Statement*> all;
  for (const auto& [name, statement] : statements_) {
    if (name == name_ || known(name)) all.push_back(&statement);
  }
  return all;
}

Sums Members::sums(const Known& known) const {
  const auto all = compared(known);
  const auto bits = static_cast<unsigned>(std::bit_width(all.size() / kStatementsPerBucket));
  return sum_up(all, std::min(bits, Sums::kBitsMax));
}

Statements Members::lacking(const Sums& theirs, const Known& known) const {
  const auto all = compared(known);
  const Sums ours = sum_up(all, theirs.bits);
  Statements out;
  for (const Statement* one : all) {
    const std::size_t bucket = Mark(*one).bucket(theirs.bits);
    if (ours.buckets[bucket] != theirs.buckets[bucket]) out.all.push_back(*one);
  }
  return out;
}

}  // namespace weft::trust
