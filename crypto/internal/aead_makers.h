// SPDX-License-Identifier: Apache-2.0
// Factories of the AEAD providers; null if this machine (or this build) does not support one.
#pragma once

#include <memory>

#include "crypto/packet_aead.h"

namespace weft::crypto {

std::unique_ptr<PacketAead> make_ipsec_mb_vaes_aead(Cipher cipher, const Secret<32>& key);
std::unique_ptr<PacketAead> make_ipsec_mb_aead(Cipher cipher, const Secret<32>& key);
std::unique_ptr<PacketAead> make_openssl_aead(Cipher cipher, const Secret<32>& key);
std::unique_ptr<PacketAead> make_sodium_aead(Cipher cipher, const Secret<32>& key);

// Of the library that is loaded; empty: none is.
std::string ipsec_mb_version();

}  // namespace weft::crypto
