// SPDX-License-Identifier: Apache-2.0
// Loads intel-ipsec-mb at run time, so that one program works with version 1 (Debian 12) and
// version 2 (Debian 13), whose file names differ.
#pragma once

#include <optional>
#include <string>

#include <intel-ipsec-mb.h>

namespace weft::crypto {

struct GcmFunctions {
  aes_gcm_pre_t expand_key = nullptr;
  aes_gcm_enc_dec_t encrypt = nullptr;
  aes_gcm_enc_dec_t decrypt = nullptr;
};

struct IpsecMbLibrary {
  // Serves only as a table of functions. It holds no state of a call, so all workers share it.
  const IMB_MGR* manager = nullptr;
  std::string version;
  GcmFunctions gcm;                      // the library's own choice for AES-256-GCM
  std::optional<GcmFunctions> vaes_gcm;  // if the library has them, and its choice may be slower
};

// Null if it is not installed, or if the processor lacks AES-NI and PCLMULQDQ: without them it is
// no faster than libsodium, and its emulation is less tested. It stays loaded.
const IpsecMbLibrary* ipsec_mb_library();

}  // namespace weft::crypto
