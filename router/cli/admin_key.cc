// SPDX-License-Identifier: Apache-2.0
#include "router/cli/admin_key.h"

#include <filesystem>
#include <span>

#include "base/os/file.h"
#include "base/text.h"
#include "crypto/sodium_rng.h"
#include "gossip/trust/secret_text.h"

namespace weft::cli {
namespace {

constexpr std::size_t kKeyFileMax = 4096;

}  // namespace

Result<std::optional<crypto::HostKeyPair>, Failure> read_admin_key(const std::string& path) {
  std::error_code missing;
  if (!std::filesystem::exists(path, missing) && !missing) return std::nullopt;
  auto content = os::read_file(path, kKeyFileMax);
  if (!content) return Failure::of(content.error(), path);
  auto seed = from_hex(trim(*content));
  if (!seed || seed->size() != crypto::Secret<32>::kSize) {
    return Failure{path + ": not an admin key: expected 64 hexadecimal digits"};
  }
  auto key = crypto::HostKeyPair::from_seed(
      crypto::Secret<32>(std::span<const Byte, 32>(seed->data(), 32)));
  crypto::wipe(*seed);
  crypto::wipe(std::as_writable_bytes(std::span(*content)));
  return key;
}

Result<crypto::HostKeyPair, Failure> make_admin_key(const std::string& path) {
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  crypto::SodiumRng rng;
  auto key = crypto::HostKeyPair::generate(rng);
  std::string text = to_hex(key.seed().reveal()) + "\n";
  // Must be on disk first: a membership document signed by a lost key could never be replaced.
  const auto written = os::create_file(path, text, 0600);
  crypto::wipe(std::as_writable_bytes(std::span(text)));
  if (!written) return Failure::of(written.error(), path);
  return key;
}

std::string admin_key_path(const std::string& path, const std::string& fingerprint) {
  std::error_code ignored;
  const std::string aside = path + "." + fingerprint;
  return std::filesystem::exists(aside, ignored) ? aside : path;
}

Result<crypto::HostKeyPair, Failure> first_admin_key(const Context& context,
                                                     const std::string& path,
                                                     ExistingKey existing) {
  auto found = read_admin_key(path);
  if (!found) return found.error();
  if (auto& key = *found) {
    if (existing == ExistingKey::reuse) {
      context.err << "Using the existing admin key " << path
                  << ". If another mesh has it too, a member of both can take either over.\n";
      return std::move(*key);
    }
    const std::string aside = path + "." + trust::to_string(trust::fingerprint(key->public_key()));
    std::error_code error;
    std::filesystem::rename(path, aside, error);
    if (error) return Failure{"cannot move " + path + " aside: " + error.message()};
    context.err << "Each mesh needs its own admin key. The previous one is now " << aside << ".\n";
  }
  auto made = make_admin_key(path);
  if (made) {
    context.err << "Created the admin key " << path
                << ". Whoever has it controls the mesh; keep a backup off the hosts.\n";
  }
  return made;
}

}  // namespace weft::cli
