// SPDX-License-Identifier: Apache-2.0
// Made passwords: "weft1-", the first 16 bytes of SHA-256 of the admin key, "-", 16 random bytes,
// both in base32 (RFC 4648, lower case, no padding). So whoever is given one knows whose documents
// to believe. For Weave it is a password like any other.
#pragma once

#include <array>
#include <optional>
#include <string>

#include "base/rng.h"
#include "crypto/host_key.h"

namespace weft::trust {

using Fingerprint = std::array<Byte, 16>;
Fingerprint fingerprint(const crypto::HostKey& admin);
// As it stands in a made secret: 26 characters.
std::string to_string(const Fingerprint& fingerprint);

std::string make_secret(const crypto::HostKey& admin, Rng& rng);
// The admin key that a secret names; nothing: people chose the secret.
std::optional<Fingerprint> named_admin(ByteView secret);

// A guest refuses documents with lower numbers.
struct DocumentNumbers {
  std::uint64_t members = 0, routes = 0, rules = 0, roster = 0;
  friend bool operator==(const DocumentNumbers&, const DocumentNumbers&) = default;
};
// The secret of a one-time invitation. Older versions take it for a generated password, so there is
// room only for numbers up to 4,095; greater ones are written as that.
std::string make_invitation(const crypto::HostKey& admin, const DocumentNumbers& numbers, Rng& rng);
// All zero for a password, and for an invitation from an older version.
DocumentNumbers numbers_in(ByteView invitation);

// Completes the handshake between a member and the holder of a token. It admits nobody.
crypto::Password guest_secret(const crypto::HostKey& admin);

std::string base32(ByteView bytes);
std::optional<Bytes> from_base32(std::string_view text);

}  // namespace weft::trust
