// SPDX-License-Identifier: Apache-2.0
// The token of a stored invitation: all that a new host needs to join. docs/wire/invitations.md.
#pragma once

#include <map>
#include <string>

#include "gossip/trust/roster.h"

namespace weft::trust {

inline constexpr std::string_view kTokenPrefix = "weft2-";
// Begins the error of a link on which a member has refused the token.
inline constexpr std::string_view kTokenRefused = "the token was refused: ";
inline constexpr std::size_t kTokenSizeMax = 4'096;
inline constexpr std::size_t kTokenFileMax = 64UL * 1024;

struct Token {
  crypto::HostKey admin;
  std::array<Byte, 32> ticket_seed{};
  std::uint64_t expires = 0;
  std::uint64_t members_number = 0, roster_number = 0;  // the guest refuses older documents
  std::map<std::string, std::string> options{};         // of weaver
  PeerName replaces{};
  crypto::Signature retirement{};  // of the revocation of that host's key

  crypto::HostKeyPair ticket() const;
  friend bool operator==(const Token&, const Token&) = default;
};

// Whether an option's name or value needs no quoting in a configuration file.
bool is_plain_option(std::string_view text);
std::string token_text(const Token& token);
Result<Token> parse_token(std::string_view text);

// SECRET@HOST, where the secret is a token, a one-time invitation or a password.
struct JoinLine {
  std::string secret, peer;
};
// Also takes the whole `weave join` command, quotes, comment lines, and line breaks within it.
JoinLine split_join_line(std::string_view text);

}  // namespace weft::trust
