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

// Completes the handshake between a member and the holder of a token. It admits nobody.
crypto::Password guest_secret(const crypto::HostKey& admin);

std::string base32(ByteView bytes);
std::optional<Bytes> from_base32(std::string_view text);

}  // namespace weft::trust
