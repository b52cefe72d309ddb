// SPDX-License-Identifier: Apache-2.0
// The membership document, signed by the mesh's admin key, says which passwords
// ("secrets" here) count, who may enter, and which key each host has. Also revocations, by which a
// host's key is shut out for good. docs/wire/trust.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/peer_name.h"
#include "crypto/secret.h"
#include "crypto/signature.h"

namespace weft::trust {

inline constexpr std::size_t kSecretsMax = 3;
inline constexpr std::size_t kSecretSizeMax = 255;
inline constexpr std::size_t kHostsMax = 20'000;
inline constexpr std::size_t kRevocationsMax = 4'096;

// Who may enter beside the hosts on the member list.
enum class JoinPolicy : std::uint8_t {
  weave = 0,    // who has a secret, with a host key or without
  secret = 1,   // who has a secret and a host key
  invited = 2,  // nobody
};
std::string_view to_string(JoinPolicy join_policy);
std::optional<JoinPolicy> parse_join_policy(std::string_view text);

// Names and keys of the hosts that belong to the mesh.
using MemberList = std::map<PeerName, crypto::HostKey>;

struct MembershipDocument {
  std::uint64_t number = 0;  // 0: nobody has signed any; the secrets are those of the command line
  JoinPolicy join_policy = JoinPolicy::weave;
  crypto::HostKey admin;
  std::vector<crypto::Password> secrets;  // newest first
  MemberList member_list;
  crypto::Signature signature{};
};

// | version 1 (=1) | number 8 | join policy 1 | admin key 32 | n 1 | n × (length 1, secret) |
// | hosts 4 | hosts × (name 6, key 32), by name | signature 64 |
// The signature is over "weft charter 1" and all before it; see is_signed().
Result<MembershipDocument> parse_document(ByteView in);
Bytes write(const MembershipDocument& document);
// Signs it, and enters the signer as its admin key.
void sign(MembershipDocument& document, const crypto::HostKeyPair& admin);
bool is_signed(const MembershipDocument& document);

struct Revocation {
  crypto::HostKey key;
  crypto::Signature signature{};  // over "weft strike 1" and the key
  friend bool operator==(const Revocation&, const Revocation&) = default;
};

// | n 2 | n × (key 32, signature 64) |
Result<std::vector<Revocation>> parse_revocations(ByteView in);
Bytes write(const std::vector<Revocation>& revocations);
Revocation revocation(const crypto::HostKey& key, const crypto::HostKeyPair& admin);
bool is_signed(const Revocation& revocation, const crypto::HostKey& admin);

}  // namespace weft::trust
