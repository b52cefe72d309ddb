// SPDX-License-Identifier: Apache-2.0
#include "router/cli/admin_key.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <fcntl.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/text.h"
#include "crypto/sodium_rng.h"
#include "router/config/text_file.h"

namespace weft::cli {
namespace {

constexpr std::size_t kKeyFileMax = 4096;

AdminKey no_key(const std::string& path, const std::string& why) {
  return {.key = {}, .problem = path + ": " + why};
}

// True once all of it is on disk: a charter signed by a key that is lost could never be replaced.
bool write_all(int fd, std::string_view text) {
  const bool whole = ::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  return whole && ::fsync(fd) == 0;
}

}  // namespace

AdminKey read_admin_key(const std::string& path) {
  std::error_code missing;
  if (!std::filesystem::exists(path, missing) && !missing) return {};
  auto content = os::read_file(path, kKeyFileMax);
  if (!content) return no_key(path, to_string(content.error()));
  auto seed = from_hex(trim(*content));
  if (!seed || seed->size() != crypto::Secret<32>::kSize) {
    return no_key(path, "this is no admin key: 64 hexadecimal digits are expected");
  }
  AdminKey out{.key = crypto::HostKeyPair::from_seed(
                   crypto::Secret<32>(std::span<const Byte, 32>(seed->data(), 32))),
               .problem = {}};
  crypto::wipe(*seed);
  crypto::wipe(std::as_writable_bytes(std::span(*content)));
  return out;
}

AdminKey make_admin_key(const std::string& path) {
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) return no_key(path, std::strerror(errno));
  crypto::SodiumRng rng;
  AdminKey out{.key = crypto::HostKeyPair::generate(rng), .problem = {}};
  std::string text = to_hex(out.key->seed().reveal()) + "\n";
  const bool written = write_all(fd, text);
  const int why = errno;
  ::close(fd);
  crypto::wipe(std::as_writable_bytes(std::span(text)));
  if (written) return out;
  ::unlink(path.c_str());
  return no_key(path, std::strerror(why));
}

}  // namespace weft::cli
