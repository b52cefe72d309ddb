// SPDX-License-Identifier: Apache-2.0
// The rules of membership, as pure functions: who is let in, which membership document counts, who
// is given it, and who gets onto the next one's member list.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>

#include "gossip/trust/admission.h"
#include "gossip/trust/membership_document.h"

namespace weft::trust {

// SHA-256 of a secret, by which hosts remember which one a peer has proved.
using SecretDigest = std::array<Byte, 32>;
SecretDigest digest_of(const crypto::Password& secret);

// What this host has noted of a peer that once got in.
struct Met {
  crypto::HostKey key;
  SecretDigest secret{};  // the last one it has proved
  friend bool operator==(const Met&, const Met&) = default;
};
using Notes = std::map<PeerName, Met>;
using Struck = std::set<crypto::HostKey>;

// What a host knows when it decides.
struct Knowledge {
  const MembershipDocument& document;
  const Struck& struck;
  const Notes& met;
  const MemberList* guests = nullptr;  // see Guests::keys
  const std::map<PeerName, Expiry>* expiries = nullptr;
};
// A revocation ends a key under every name. An expiry ends only one pair of name and key, because
// it needs no admin key, and an admission can claim anybody's key.
bool has_ended(const Knowledge& known, PeerName name, const crypto::HostKey& key);
bool accepts(const MembershipDocument& document, const SecretDigest& secret);

// Takes the place of a revoked key on the member list, so that no other host gets the name.
// Nobody has its private key.
crypto::HostKey placeholder_for(crypto::HostKey revoked);
bool is_placeholder(const crypto::HostKey& key);

// By the member list, the roster or an admission. It does not look at revocations.
bool is_member(const Knowledge& known, PeerName name, const crypto::HostKey& key);

// Who asks to be let in, or to stay.
struct Applicant {
  PeerName name;
  std::optional<crypto::HostKey> key{};  // none: a keyless peer
  std::optional<SecretDigest> secret{};  // the one it has proved on this link
  bool name_in_use = false;              // a host of that name is alive elsewhere
  bool invited = false;                  // it has proved an invitation of ours
};

enum class Verdict : std::uint8_t {
  admitted = 0,
  no_secret = 1,  // it has proved none that counts
  revoked = 2,    // its key was revoked
  taken = 3,      // the name belongs to another key, or to a host that is alive
  uninvited = 4,  // the join policy admits listed members only
  keyless = 5,    // and not to peers without a key
  // For the holder of a token:
  token_unknown = 6,
  token_expired = 7,
  token_cancelled = 8,
  token_used = 9,
  nickname_taken = 10,
  not_gone = 11,    // the host that it would replace is reachable
  no_sponsor = 12,  // this host's countersignature would not count
};
Verdict judge(const Knowledge& known, const Applicant& applicant);
// Whether a peer may go on without a secret in common, until it has told its name.
bool recognises(const Knowledge& known, const crypto::HostKey& key);

// Whether `offered` replaces the held document. Error: its signature or its admin key is not the
// right one, or there is a newer one.
Result<> take(const MembershipDocument& held, const MembershipDocument& offered);
// Whether who signed `next` may have known `held`. If not, what `held` changed is undone by it: two
// were signed at once, or in two parts of the mesh. Each command changes one thing, so this can be
// said of neighbouring numbers only.
bool may_follow(const MembershipDocument& held, const MembershipDocument& next);
// Whether a peer may see the document, and so its secrets: never one that was let in by an older
// secret, which may have leaked.
bool gives(const Knowledge& known, PeerName name, const crypto::HostKey& key);
// The member list of the next document: this one's, and all that have proved the newest secret,
// whether they are online or not, except the revoked. `newest` are the forms of that secret.
MemberList next_member_list(const Knowledge& known, const std::set<SecretDigest>& newest);

}  // namespace weft::trust
