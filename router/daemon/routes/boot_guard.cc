// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/boot_guard.h"

#include <cerrno>

#include <unistd.h>

#include "base/os/file.h"
#include "base/os/root_helper.h"

namespace weft::daemon {
namespace {

Result<> store_guard(const std::string& path, const std::string& text) {
  if (os::text_or_empty(path) == text) return {};
  if (!text.empty()) return os::replace_file(path, text, {});
  if (!os::remove_file(path)) return Error{Errc::system, errno, "cannot be removed"};
  return {};
}

}  // namespace

void BootGuard::keep(std::string text) {
  wanted_ = std::move(text);
  if (writing_ || stored_ == wanted_) return;
  stored_.reset();
  writing_ = helper_.run([this, path = path_, written = wanted_] {
    return [this, written, done = store_guard(path, written)] {
      writing_ = false;
      problem_ = done ? ""
                      : "the guard for the next boot is outdated: " + path_ + " " +
                            to_string(done.error());
      if (!done) return;
      stored_ = written;
      keep(wanted_);
    };
  });
}

}  // namespace weft::daemon
