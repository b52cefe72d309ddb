// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/joined_note.h"

#include <cerrno>

#include <fcntl.h>

#include "base/os/root_helper.h"
#include "base/os/unique_fd.h"
#include "gossip/trust/secret_text.h"

namespace weft::daemon {
namespace {

Result<> write_note(const std::string& path) {
  const UniqueFd note = os::open_file(path, O_WRONLY | O_CREAT, 0600);
  if (note.valid()) return {};
  return Error{
      .code = Errc::system, .sys_errno = errno, .what = "the marker file cannot be written"};
}

}  // namespace

Result<std::optional<LogLine>> keep_joined_note(const std::string& db_prefix,
                                                const std::string& marker, Store& store, Rng& rng) {
  const std::string path = db_prefix + "weft.joined";
  const auto stored = store.load();
  if (!stored) return stored.error();
  const bool noted = os::stat_file(path).has_value();
  if (trust::has_joined(stored->trust)) {
    if (auto written = noted ? Result<>() : write_note(path); !written) return written.error();
    return std::optional<LogLine>();
  }
  if (!os::stat_file(marker) && (!noted || trust::has_left(stored->trust))) {
    os::remove_file(path);
    return std::optional<LogLine>();
  }
  const auto nobody = crypto::HostKeyPair::generate(rng);
  const crypto::Password alone(trust::make_secret(nobody.public_key(), rng));
  if (auto kept = store.commit({trust::joining(alone)}); !kept) return kept.error();
  return std::optional(
      LogLine{.level = LogLevel::warning,
              .component = "store",
              .text = "this host had joined an encrypted mesh by invitation, but lost the password "
                      "with its state: it stays encrypted and disconnected until it is invited "
                      "again (weave reset, then weave join)"});
}

}  // namespace weft::daemon
