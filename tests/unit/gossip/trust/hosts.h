// SPDX-License-Identifier: Apache-2.0
// Keys, names and secrets that the tests of documents share; those of the worked example in
// docs/wire/trust.md.
#pragma once

#include <algorithm>
#include <string>

#include "gossip/trust/members.h"
#include "tests/unit/result_text.h"

namespace weft::trust::testing {

inline crypto::HostKeyPair key_of(unsigned byte) {
  crypto::Secret<32> seed;
  std::ranges::fill(seed.fill(), static_cast<Byte>(byte));
  return crypto::HostKeyPair::from_seed(std::move(seed));
}
inline const crypto::HostKeyPair& dialler() {
  static const auto kPair = key_of(1);
  return kPair;
}
inline const crypto::HostKeyPair& acceptor() {
  static const auto kPair = key_of(2);
  return kPair;
}
inline const crypto::HostKeyPair& admin() {
  static const auto kPair = key_of(10);
  return kPair;
}
inline PeerName name_of(unsigned host) {
  return PeerName::from_u48(std::uint64_t{0x7a} << 40 | host);
}

inline constexpr std::string_view kMade =
    "weft1-kbxpdb45osgoa4j3bxib3izk2i-bmfqwcylbmfqwcylbmfqwcylbm";

inline MembershipDocument document(std::uint64_t number, const std::vector<std::string>& secrets,
                                   MemberList member_list = {}) {
  MembershipDocument out{.number = number, .member_list = std::move(member_list)};
  for (const auto& secret : secrets)
    out.secrets.emplace_back(secret);
  sign(out, admin());
  return out;
}
inline SecretDigest digest(std::string_view secret) {
  return digest_of(crypto::Password(secret));
}

}  // namespace weft::trust::testing
