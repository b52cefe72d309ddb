// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/rules.h"

#include <algorithm>

#include "crypto/hash.h"
#include "gossip/trust/secret_text.h"

namespace weft::trust {
namespace {

constexpr std::string_view kPlaceholderPrefix = "weft reserved 1:";

std::set<SecretDigest> accepted(const MembershipDocument& document) {
  std::set<SecretDigest> digests;
  for (const auto& secret : document.secrets)
    digests.insert(digest_of(secret));
  return digests;
}

bool on_member_list(const MembershipDocument& document, PeerName name, const crypto::HostKey& key) {
  const auto entry = document.member_list.find(name);
  return entry != document.member_list.end() && entry->second == key;
}

// Whether the name belongs to another key. While nobody has signed a document it cannot: a host
// that lost its state comes back with a new key, and nobody could put that right.
bool belongs_to_another(const Knowledge& known, const Applicant& applicant) {
  if (known.document.number == 0) return false;
  if (known.guests != nullptr && known.guests->contains(applicant.name)) {
    return known.guests->at(applicant.name) != *applicant.key;
  }
  if (const auto entry = known.document.member_list.find(applicant.name);
      entry != known.document.member_list.end() && !known.struck.contains(entry->second)) {
    return entry->second != *applicant.key;
  }
  const auto noted = known.met.find(applicant.name);
  return noted != known.met.end() && noted->second.key != *applicant.key &&
         !has_ended(known, applicant.name, noted->second.key) && applicant.name_in_use;
}

Verdict judge_keyless(const Knowledge& known, const Applicant& applicant) {
  if (known.document.join_policy != JoinPolicy::weave) return Verdict::keyless;
  const auto entry = known.document.member_list.find(applicant.name);
  const bool listed = entry != known.document.member_list.end();
  if (listed && is_placeholder(entry->second)) return Verdict::taken;
  const bool has_key = listed || known.met.contains(applicant.name);
  if (known.document.number != 0 && has_key && applicant.name_in_use) return Verdict::taken;
  const bool proved = applicant.secret && accepts(known.document, *applicant.secret);
  return proved ? Verdict::admitted : Verdict::no_secret;
}

// Two holders of the admin key may sign the same number; then the hash decides everywhere alike.
bool is_greater(const MembershipDocument& offered, const MembershipDocument& held) {
  if (offered.number != held.number) return offered.number > held.number;
  return std::ranges::lexicographical_compare(crypto::sha256(write(held)).reveal(),
                                              crypto::sha256(write(offered)).reveal());
}

}  // namespace

SecretDigest digest_of(const crypto::Password& secret) {
  const auto digest = crypto::sha256(secret.reveal());
  SecretDigest out{};
  std::ranges::copy(digest.reveal(), out.begin());
  return out;
}

bool has_ended(const Knowledge& known, PeerName name, const crypto::HostKey& key) {
  if (known.struck.contains(key)) return true;
  if (known.expiries == nullptr) return false;
  const auto expiry = known.expiries->find(name);
  return expiry != known.expiries->end() && expiry->second.key == key;
}

bool accepts(const MembershipDocument& document, const SecretDigest& secret) {
  return accepted(document).contains(secret);
}

// The rest of the key stays, because a replacement revokes the placeholder of one name only.
crypto::HostKey placeholder_for(crypto::HostKey revoked) {
  std::ranges::copy(as_bytes(kPlaceholderPrefix), revoked.bytes.begin());
  return revoked;
}

bool is_placeholder(const crypto::HostKey& key) {
  return as_text(key.bytes).starts_with(kPlaceholderPrefix);
}

bool is_member(const Knowledge& known, PeerName name, const crypto::HostKey& key) {
  if (on_member_list(known.document, name, key)) return true;
  return known.guests != nullptr && known.guests->contains(name) && known.guests->at(name) == key;
}

Verdict judge(const Knowledge& known, const Applicant& applicant) {
  if (!applicant.key) return judge_keyless(known, applicant);
  const crypto::HostKey& key = *applicant.key;
  if (has_ended(known, applicant.name, key)) return Verdict::revoked;
  if (belongs_to_another(known, applicant)) return Verdict::taken;
  if (applicant.invited || is_member(known, applicant.name, key)) return Verdict::admitted;
  if (known.document.join_policy == JoinPolicy::invited) return Verdict::uninvited;
  if (applicant.secret && accepts(known.document, *applicant.secret)) return Verdict::admitted;
  const auto noted = known.met.find(applicant.name);
  const bool proved = noted != known.met.end() && noted->second.key == key &&
                      accepts(known.document, noted->second.secret);
  return proved ? Verdict::admitted : Verdict::no_secret;
}

bool recognises(const Knowledge& known, const crypto::HostKey& key) {
  if (known.struck.contains(key)) return false;
  const auto has_key = [&](const auto& host) {
    return host.second == key;
  };
  if (std::ranges::any_of(known.document.member_list, has_key)) return true;
  if (known.guests != nullptr && std::ranges::any_of(*known.guests, has_key)) return true;
  if (known.document.join_policy == JoinPolicy::invited) return false;
  return std::ranges::any_of(known.met, [&, secrets = accepted(known.document)](const auto& host) {
    return host.second.key == key && secrets.contains(host.second.secret) &&
           !has_ended(known, host.first, key);
  });
}

Result<> take(const MembershipDocument& held, const MembershipDocument& offered) {
  if (held.number != 0 && offered.admin != held.admin) {
    return Error{.code = Errc::refused,
                 .what = "the membership document is signed by another admin key"};
  }
  if (held.number == 0 && !held.secrets.empty()) {
    const auto named = named_admin(held.secrets.front().reveal());
    if (named && *named != fingerprint(offered.admin)) {
      return Error{
          .code = Errc::refused,
          .what = "the membership document is not signed by the admin key that our password names"};
    }
  }
  if (held.number != 0 && !is_greater(offered, held)) {
    return Error{.code = Errc::conflict,
                 .what = "this host already has the same or a newer membership document"};
  }
  if (!is_signed(offered)) {
    return Error{.code = Errc::refused, .what = "the membership document has an invalid signature"};
  }
  return {};
}

bool may_follow(const MembershipDocument& held, const MembershipDocument& next) {
  if (held.number == 0 || next.number > held.number + 1) return true;
  const bool same_secrets = std::ranges::equal(
      held.secrets, next.secrets,
      [](const auto& a, const auto& b) { return std::ranges::equal(a.reveal(), b.reveal()); });
  // Newcomers are added with each document; only who is revoked leaves the member list.
  const bool all_stay = std::ranges::all_of(held.member_list, [&](const auto& host) {
    return on_member_list(next, host.first, host.second);
  });
  if (next.number == held.number)
    return same_secrets && next.join_policy == held.join_policy && all_stay;
  if (next.join_policy != held.join_policy) return same_secrets;
  return !all_stay || accepts(next, digest_of(held.secrets.front()));
}

bool gives(const Knowledge& known, PeerName name, const crypto::HostKey& key) {
  if (has_ended(known, name, key) || known.document.secrets.empty()) return false;
  if (is_member(known, name, key)) return true;
  const auto noted = known.met.find(name);
  return noted != known.met.end() && noted->second.key == key &&
         noted->second.secret == digest_of(known.document.secrets.front());
}

MemberList next_member_list(const Knowledge& known, const std::set<SecretDigest>& newest) {
  MemberList member_list = known.document.member_list;
  std::erase_if(member_list, [&](const auto& host) { return known.struck.contains(host.second); });
  for (const auto& [name, met] : known.met) {
    if (member_list.size() >= kHostsMax) break;
    if (newest.contains(met.secret) && !has_ended(known, name, met.key))
      member_list.emplace(name, met.key);
  }
  return member_list;
}

}  // namespace weft::trust
