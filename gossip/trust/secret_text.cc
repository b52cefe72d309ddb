// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/secret_text.h"

#include <algorithm>

#include "crypto/hash.h"

namespace weft::trust {
namespace {

constexpr std::string_view kPrefix = "weft1-";
constexpr std::string_view kDigits = "abcdefghijklmnopqrstuvwxyz234567";
constexpr std::size_t kTextSize = 26;  // of 16 bytes
constexpr std::size_t kSecretSize = 59;
constexpr std::size_t kInvitationRandomSize = 10;
constexpr unsigned kNumberBits = 12;
constexpr std::uint64_t kNumberMask = (1U << kNumberBits) - 1;
// In the two bits of the last digit that 16 bytes leave unused.
constexpr std::size_t kHasNumbers = 1;

}  // namespace

std::string base32(ByteView bytes) {
  std::string text;
  unsigned held = 0;
  unsigned bits = 0;
  for (const Byte byte : bytes) {
    held = held << 8 | std::to_integer<unsigned>(byte);
    for (bits += 8; bits >= 5; bits -= 5)
      text += kDigits[held >> (bits - 5) & 31];
  }
  if (bits != 0) text += kDigits[held << (5 - bits) & 31];
  return text;
}

std::optional<Bytes> from_base32(std::string_view text) {
  Bytes out;
  unsigned held = 0;
  unsigned bits = 0;
  for (const char digit : text) {
    const std::size_t value = kDigits.find(digit);
    if (value == kDigits.npos) return std::nullopt;
    held = held << 5 | static_cast<unsigned>(value);
    bits += 5;
    if (bits < 8) continue;
    bits -= 8;
    out.push_back(static_cast<Byte>(held >> bits & 0xff));
  }
  return out;
}

Fingerprint fingerprint(const crypto::HostKey& admin) {
  const auto digest = crypto::sha256(admin.bytes);
  Fingerprint out{};
  std::copy_n(digest.reveal().begin(), out.size(), out.begin());
  return out;
}

std::string to_string(const Fingerprint& fingerprint) {
  return base32(fingerprint);
}

std::string make_secret(const crypto::HostKey& admin, Rng& rng) {
  crypto::Secret<16> random;
  rng.fill(random.fill());
  return std::string(kPrefix) + to_string(fingerprint(admin)) + "-" + base32(random.reveal());
}

std::optional<Fingerprint> named_admin(ByteView secret) {
  const std::string_view text = as_text(secret);
  if (text.size() != kSecretSize || !text.starts_with(kPrefix) ||
      text[kPrefix.size() + kTextSize] != '-') {
    return std::nullopt;
  }
  if (!from_base32(text.substr(kPrefix.size() + kTextSize + 1))) return std::nullopt;
  const auto named = from_base32(text.substr(kPrefix.size(), kTextSize));
  if (!named) return std::nullopt;
  Fingerprint out{};
  std::copy_n(named->begin(), out.size(), out.begin());
  return out;
}

std::string make_invitation(const crypto::HostKey& admin, const DocumentNumbers& numbers,
                            Rng& rng) {
  std::uint64_t packed = 0;
  for (const std::uint64_t one : {numbers.members, numbers.routes, numbers.rules, numbers.roster})
    packed = packed << kNumberBits | std::min(one, kNumberMask);
  Bytes body(kInvitationRandomSize);
  rng.fill(body);
  Writer(body).u48(packed);
  std::string text = std::string(kPrefix) + to_string(fingerprint(admin)) + "-" + base32(body);
  text.back() = kDigits[kDigits.find(text.back()) | kHasNumbers];
  return text;
}

DocumentNumbers numbers_in(ByteView invitation) {
  const std::string_view text = as_text(invitation);
  if (!named_admin(invitation) || kDigits.find(text.back()) % 4 != kHasNumbers) return {};
  const Bytes body = from_base32(text.substr(kSecretSize - kTextSize)).value_or(Bytes());
  Reader in(body);
  in.skip(kInvitationRandomSize);
  const std::uint64_t packed = in.u48();
  return {.members = packed >> 3 * kNumberBits,
          .routes = packed >> 2 * kNumberBits & kNumberMask,
          .rules = packed >> kNumberBits & kNumberMask,
          .roster = packed & kNumberMask};
}

crypto::Password guest_secret(const crypto::HostKey& admin) {
  const auto digest = crypto::hmac_sha256(admin.bytes, as_bytes("weft guest secret 1"));
  return crypto::Password(std::string(kPrefix) + to_string(fingerprint(admin)) + "-" +
                          base32(digest.reveal().first(16)));
}

}  // namespace weft::trust
