// SPDX-License-Identifier: Apache-2.0
// Replaces the provider on machines that intel-ipsec-mb does not support: OpenSSL serves there.
#include "crypto/internal/aead_makers.h"

namespace weft::crypto {

std::unique_ptr<PacketAead> make_ipsec_mb_aead(Cipher, const Secret<32>&) {
  return nullptr;
}

std::unique_ptr<PacketAead> make_ipsec_mb_vaes_aead(Cipher, const Secret<32>&) {
  return nullptr;
}

std::string ipsec_mb_version() {
  return "";
}

}  // namespace weft::crypto
