// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/sqlite_files.h"

#include <filesystem>

#include <fcntl.h>
#include <sqlite3.h>

#include "base/ensure.h"
#include "base/os/root_helper.h"

namespace weft::daemon {
namespace {

// SQLite's hooks have no argument for a context.
const char* helped_database = nullptr;

// Others are temporary files.
bool is_helped(std::string_view path) {
  return path.starts_with(helped_database);
}

int helped_path(sqlite3_vfs* /*vfs*/, const char* /*path*/, int size, char* out) {
  sqlite3_snprintf(size, out, "%s", helped_database);
  return is_helped(out) ? SQLITE_OK : SQLITE_CANTOPEN;
}

int helped_open(const char* path, int flags, int mode) {
  if ((flags & O_CREAT) != 0 && !is_helped(path)) return ::open(path, flags, mode);
  return os::open_file(path, flags).release();
}

int helped_stat(const char* path, struct stat* out) {
  const auto info = os::stat_file(path);
  if (info) *out = *info;
  return info ? 0 : -1;
}

int helped_access(const char* path, int mode) {
  if (!is_helped(path)) return ::access(path, mode);
  return os::stat_file(path) ? 0 : -1;
}

int helped_unlink(const char* path) {
  if (!is_helped(path)) return ::unlink(path);
  return os::remove_file(path) ? 0 : -1;
}

}  // namespace

std::string resolved_state_path(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code error;
  const fs::path resolved = fs::weakly_canonical(fs::absolute(path, error), error);
  return error ? path : resolved.string();
}

void open_database_by_helper(const std::string& resolved) {
  helped_database = sqlite3_mprintf("%s", resolved.c_str());
  sqlite3_vfs* vfs = sqlite3_vfs_find(nullptr);
  vfs->xFullPathname = helped_path;
  const auto replace = [vfs](const char* name, auto* call) {
    const int code = vfs->xSetSystemCall(vfs, name, reinterpret_cast<sqlite3_syscall_ptr>(call));
    ensure(code == SQLITE_OK, "SQLite does not let us replace its system calls");
  };
  replace("open", helped_open);
  replace("stat", helped_stat);
  replace("access", helped_access);
  replace("pwrite", os::write_at);
  replace("pwrite64", os::write_at);
  replace("unlink", helped_unlink);
}

}  // namespace weft::daemon
