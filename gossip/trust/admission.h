// SPDX-License-Identifier: Apache-2.0
// The signed records by which a host joins with a stored invitation, and by which an ephemeral one
// expires. They need no admin key. docs/wire/invitations.md.
#pragma once

#include <vector>

#include "gossip/trust/token.h"

namespace weft::trust {

struct Admission {
  // The application, which the guest signs with its token.
  PeerName name;
  crypto::HostKey key, ticket;
  crypto::Signature retirement{};  // see Token
  crypto::Signature by_ticket{};
  // What the admitting member adds.
  std::uint64_t at = 0;  // in seconds since 1970
  PeerName sponsor{};    // unknown: it is only an application
  crypto::HostKey sponsor_key{};
  Lease lease{};
  crypto::Signature by_sponsor{};
  friend bool operator==(const Admission&, const Admission&) = default;
};
Admission apply_with(const Token& token, PeerName name, const crypto::HostKey& key);
bool has_ticket_signature(const Admission& admission);
void countersign(Admission& admission, PeerName sponsor, const crypto::HostKeyPair& keys);
bool is_signed(const Admission& admission);

// A guest's admission, then its sponsor's, and so on up to a host that the admin key has listed.
using Chain = std::vector<Admission>;
inline constexpr std::size_t kChainMax = 6;  // in hexadecimal, it fits an introduction
void write_chain(Writer& out, const Chain& chain);
Chain read_chain(Reader& in);

struct Expiry {
  PeerName name;
  crypto::HostKey key;
  Lease lease{};
  std::uint64_t at = 0;
  PeerName signer{};  // the keeper or a witness
  crypto::HostKey signer_key{};
  crypto::Signature signature{};
};
void sign(Expiry& expiry, const crypto::HostKeyPair& keys);
bool is_signed(const Expiry& expiry);

struct GuestRecords {
  // Of each kind in one message, which bounds the signatures that it makes a host check.
  static constexpr std::size_t kMax = 256;

  std::vector<Chain> chains{};  // none is empty
  std::vector<Expiry> expiries{};
  bool empty() const { return chains.empty() && expiries.empty(); }
};
Bytes write(const GuestRecords& records);
Result<GuestRecords> parse_guest_records(ByteView in);

}  // namespace weft::trust
