// SPDX-License-Identifier: Apache-2.0
// What hosts tell one another on open links of version 3 about document, revocations and secrets.
// Each begins with its kind; the link's tag 9 goes before it. docs/wire/trust.md.
#pragma once

#include <compare>
#include <variant>
#include <vector>

#include "gossip/trust/admission.h"
#include "gossip/trust/config_wire.h"
#include "gossip/trust/past.h"
#include "gossip/trust/rules.h"

namespace weft::trust {

// The first 8 bytes of a SHA-256.
using ShortHash = std::array<Byte, 8>;
ShortHash short_hash(ByteView text);

// | 0 | reason 1 |: why the link is about to be closed.
struct Refused {
  Verdict why = Verdict::no_secret;
};

// | 4 | number 8 | hash of document 8 | of revocations 8 | statements 4 | hash of them 8 |
// What the sender has, for the receiver to ask for what it lacks.
struct State {
  std::uint64_t number = 0;
  ShortHash document{};
  ShortHash revocations{};
  std::uint32_t statements = 0;
  ShortHash statements_hash{};
  friend auto operator<=>(const State&, const State&) = default;
};

// | 5 | what 1 |
struct Wanted {
  enum class What : std::uint8_t { document = 1, statements = 2 };
  What what = What::document;
};

// A host's own word on which secret is the newest it has. | name 6 | key 32 | version 8 |
// | secret ID 8 | older 1 | signature 64 |, signed over "weft statement 1" and all before it.
struct Statement {
  PeerName name;
  crypto::HostKey key;
  std::uint64_t version = 0;  // the greater one counts
  ShortHash secret{};         // secret_id() of the newest secret the host accepts
  std::uint8_t older = 0;     // keyless peers that came to it by an older one; 255: or more
  crypto::Signature signature{};
  friend bool operator==(const Statement&, const Statement&) = default;
};
// Tells which secret a host has to those who have it, too. Nobody can use another host's.
ShortHash secret_id(const crypto::Password& secret, PeerName name, const crypto::HostKey& key);
void sign(Statement& statement, const crypto::HostKeyPair& host);
bool is_signed(const Statement& statement);

// | 6 | document |, | 7 | revocations |, | 8 | n 4 | n × statement |
struct Statements {
  std::vector<Statement> all;
};
using Revocations = std::vector<Revocation>;

// | 10 | bits 1 | 2^bits × sum 4 |
// The statements that the sender has, summed up by buckets, for the receiver to answer with its own
// of those buckets that differ. Only for peers that have offered to understand it.
struct Sums {
  static constexpr unsigned kBitsMax = 12;

  unsigned bits = 0;
  std::vector<std::uint32_t> buckets;
};

// | 11 | n 1 | n × trace 32 |
// Of the secrets that the mesh has had; sent after each document.
struct Traces {
  static constexpr std::size_t kMax = Past::kSecretsMax + Past::kToldMax;

  std::vector<Trace> all;
};

// | 12 | length 4 | membership document | length 4 | roster | chain |
// The first message to a peer whose documents are older: what it needs to admit the sender.
struct Credentials {
  std::optional<MembershipDocument> members{};
  std::optional<ConfigDocument> roster{};
  Chain chain{};  // the receiver's, if it has applied with a token
};

// | 13 | n 2 | n × (name 6 | first 2 bytes of the countersignature) |
// The receiver answers with what the sender lacks: | 14 | guest records |.
struct GuestDigests {
  std::vector<std::uint64_t> all;
};

using Message = std::variant<Refused, State, Wanted, MembershipDocument, Revocations, Statements,
                             Sums, Traces, Credentials, GuestDigests, GuestRecords>;
Result<Message> parse_message(ByteView in);
Bytes write_message(const Message& message);

}  // namespace weft::trust
