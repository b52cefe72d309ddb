// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/files/files.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/os/unique_fd.h"

namespace weft::kube {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kPiece = 64 * 1024;

// Returns a free name beside `path`.
std::string temporary_for(const fs::path& path) {
  std::string temporary = path.parent_path() / ("." + path.filename().string() + ".new");
  ::unlink(temporary.c_str());
  return temporary;
}

Error discard(const std::string& temporary, int error, std::string_view what) {
  ::unlink(temporary.c_str());
  return {error == ENOENT ? Errc::not_found : Errc::system, error, what};
}

}  // namespace

Result<> install_file(const std::string& from, const std::string& path, mode_t mode) {
  const std::string temporary = temporary_for(path);
  std::error_code failed;
  // The signal of a child process that exits can interrupt it.
  do {
    fs::copy_file(from, temporary, fs::copy_options::overwrite_existing, failed);
  } while (failed == std::errc::interrupted);
  if (failed) return discard(temporary, failed.value(), "cannot copy the file");
  const UniqueFd copy(::open(temporary.c_str(), O_RDONLY | O_CLOEXEC));
  if (!copy.valid() || ::fchmod(copy.value(), mode) != 0 || ::fsync(copy.value()) != 0 ||
      std::rename(temporary.c_str(), path.c_str()) != 0) {
    return discard(temporary, errno, "cannot replace the file");
  }
  os::sync_directory(fs::path(path).parent_path());
  return {};
}

Result<> replace_link(const std::string& path, const std::string& target) {
  const std::string temporary = temporary_for(path);
  if (::symlink(target.c_str(), temporary.c_str()) != 0 ||
      std::rename(temporary.c_str(), path.c_str()) != 0) {
    return discard(temporary, errno, "cannot create a symbolic link");
  }
  return {};
}

bool same_content(const std::string& a, const std::string& b) {
  const UniqueFd left(::open(a.c_str(), O_RDONLY | O_CLOEXEC));
  const UniqueFd right(::open(b.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat left_stat {};
  struct stat right_stat {};
  if (::fstat(left.value(), &left_stat) != 0 || ::fstat(right.value(), &right_stat) != 0) {
    return false;
  }
  if (left_stat.st_size != right_stat.st_size) return false;
  std::array<char, kPiece> x{};
  std::array<char, kPiece> y{};
  while (true) {
    const ssize_t n = ::read(left.value(), x.data(), x.size());
    const ssize_t m = ::read(right.value(), y.data(), y.size());
    if (n != m || n < 0) return false;
    if (n == 0) return true;
    if (!std::equal(x.begin(), x.begin() + n, y.begin())) return false;
  }
}

std::string link_target(const std::string& path) {
  std::error_code failed;
  return fs::read_symlink(path, failed).string();
}

}  // namespace weft::kube
