// SPDX-License-Identifier: Apache-2.0
#include "crypto/internal/ipsec_mb_library.h"

#include <cstddef>
#include <cstdint>

#include <dlfcn.h>

namespace weft::crypto {
namespace {

// What is used of the header is the same in versions 1.3 and 2.0, except the size of a GCM key.
static_assert(offsetof(IMB_MGR, features) == 8 && offsetof(IMB_MGR, gcm256_enc) == 272 &&
              offsetof(IMB_MGR, gcm256_pre) == 464 &&
              offsetof(IMB_MGR, chacha20_poly1305_init) == 920 && sizeof(gcm_context_data) == 88 &&
              sizeof(chacha20_poly1305_context_data) == 192);
constexpr unsigned kIpsecMbVersionMin = IMB_VERSION(1, 3, 0);

template <class Function>
Function find_function(void* library, const char* name) {
  return reinterpret_cast<Function>(::dlsym(library, name));
}

bool has_features(const IMB_MGR& manager, std::uint64_t features) {
  return (manager.features & features) == features;
}

// Version 2.0 selects these only on processors that have GFNI too, which they do not use. Its
// header does not declare them.
std::optional<GcmFunctions> find_vaes_gcm(void* library, const IMB_MGR& manager) {
  constexpr std::uint64_t kNeeded =
      IMB_FEATURE_AVX2 | IMB_FEATURE_BMI2 | IMB_FEATURE_VAES | IMB_FEATURE_VPCLMULQDQ;
  if (!has_features(manager, kNeeded) || has_features(manager, IMB_FEATURE_AVX512_SKX))
    return std::nullopt;
  const GcmFunctions found{
      .expand_key = find_function<aes_gcm_pre_t>(library, "aes_gcm_pre_256_vaes_avx2"),
      .encrypt = find_function<aes_gcm_enc_dec_t>(library, "aes_gcm_enc_256_vaes_avx2"),
      .decrypt = find_function<aes_gcm_enc_dec_t>(library, "aes_gcm_dec_256_vaes_avx2")};
  if (found.expand_key == nullptr || found.encrypt == nullptr || found.decrypt == nullptr)
    return std::nullopt;
  return found;
}

IpsecMbLibrary load_ipsec_mb() {
  void* library = ::dlopen("libIPSec_MB.so.2", RTLD_NOW);
  if (library == nullptr) library = ::dlopen("libIPSec_MB.so.1", RTLD_NOW);
  if (library == nullptr) return {};
  const auto version = find_function<decltype(&imb_get_version)>(library, "imb_get_version");
  if (version == nullptr || version() < kIpsecMbVersionMin) return {};
  IMB_MGR* manager = find_function<decltype(&alloc_mb_mgr)>(library, "alloc_mb_mgr")(0);
  if (manager == nullptr) return {};
  find_function<decltype(&init_mb_mgr_auto)>(library, "init_mb_mgr_auto")(manager, nullptr);
  if (!has_features(*manager, IMB_FEATURE_AESNI | IMB_FEATURE_PCLMULQDQ) ||
      find_function<decltype(&imb_get_errno)>(library, "imb_get_errno")(manager) != 0) {
    find_function<decltype(&free_mb_mgr)>(library, "free_mb_mgr")(manager);
    return {};
  }
  return {
      .manager = manager,
      .version = find_function<decltype(&imb_get_version_str)>(library, "imb_get_version_str")(),
      .gcm = {manager->gcm256_pre, manager->gcm256_enc, manager->gcm256_dec},
      .vaes_gcm = find_vaes_gcm(library, *manager)};
}

}  // namespace

const IpsecMbLibrary* ipsec_mb_library() {
  static const IpsecMbLibrary kLibrary = load_ipsec_mb();
  return kLibrary.manager == nullptr ? nullptr : &kLibrary;
}

}  // namespace weft::crypto
