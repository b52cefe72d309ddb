// SPDX-License-Identifier: Apache-2.0
#include "base/os/file.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/os/root_helper.h"
#include "base/os/unique_fd.h"

namespace weft::os {
namespace {

namespace fs = std::filesystem;

constexpr int kCreateNew = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;

Error last_error(std::string_view what) {
  return {errno == ENOENT ? Errc::not_found : Errc::system, errno, what};
}

bool write_all(int fd, std::string_view text) {
  for (std::size_t done = 0; done < text.size();) {
    const ssize_t n = write_at(fd, &text[done], text.size() - done, static_cast<off_t>(done));
    if (n < 0 && errno != EINTR) return false;
    if (n > 0) done += static_cast<std::size_t>(n);
  }
  return true;
}

Error discard(const std::string& unfinished) {
  const Error error = last_error("cannot be written");
  remove_file(unfinished);
  return error;
}

}  // namespace

Result<std::string> read_file(const std::string& path, std::size_t size_max, Pipe pipe) {
  // A socket, which Node.js and ksh give their children, cannot be opened by this path.
  const UniqueFd in = path == "/dev/stdin" && pipe != Pipe::skip
                          ? UniqueFd(::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0))
                          : open_file(path, O_RDONLY | (pipe == Pipe::skip ? O_NONBLOCK : 0));
  if (!in.valid()) return last_error("cannot be read");
  std::string out;
  std::array<char, 16UL * 1024> piece{};
  while (out.size() <= size_max) {
    const ssize_t n = ::read(in.value(), piece.data(), piece.size());
    if (n == 0) return out;
    if (n < 0 && errno != EINTR) return last_error("cannot be read");
    if (n > 0) out.append(piece.data(), static_cast<std::size_t>(n));
  }
  return Error{Errc::too_large, 0, "is too large"};
}

std::string text_or_empty(const std::string& path, std::size_t size_max) {
  auto text = read_file(path, size_max, Pipe::skip);
  return text ? std::move(*text) : std::string();
}

Result<> replace_file(const std::string& path, std::string_view text, const WriteOptions& options) {
  std::error_code unresolved;
  fs::path target =
      options.keep_attributes ? fs::weakly_canonical(path, unresolved) : fs::path(path);
  if (unresolved) target = path;
  struct stat before {};
  const bool keep = options.keep_attributes && ::stat(target.c_str(), &before) == 0;
  const mode_t mode = keep ? before.st_mode & 07777 : options.mode;
  const std::string suffix = options.concurrent ? ":" + std::to_string(::getpid()) : ".new";
  const std::string temporary = target.parent_path() / ("." + target.filename().string() + suffix);
  remove_file(temporary);
  UniqueFd out = open_file(temporary, kCreateNew, mode);
  const int fd = out.value();
  // The root helper sets the mode of the files that it creates.
  if (!out.valid() || (keep && ::fchown(fd, before.st_uid, before.st_gid) != 0) ||
      (!has_root_helper() && ::fchmod(fd, mode) != 0) || !write_all(fd, text) ||
      (options.sync && ::fsync(fd) != 0) || ::close(out.release()) != 0 ||
      !rename_file(temporary, target)) {
    return discard(temporary);
  }
  if (options.sync) sync_directory(target.parent_path());
  return {};
}

Result<> create_file(const std::string& path, std::string_view text, mode_t mode) {
  const UniqueFd out = open_file(path, kCreateNew, mode);
  if (!out.valid()) return last_error("cannot be written");
  if (!write_all(out.value(), text) || ::fsync(out.value()) != 0) return discard(path);
  sync_directory(fs::path(path).parent_path());
  return {};
}

void sync_directory(const std::string& path) {
  const UniqueFd directory = open_file(path.empty() ? "." : path, O_RDONLY | O_DIRECTORY);
  if (directory.valid()) ::fsync(directory.value());
}

std::vector<std::string> names_in(const std::string& directory) {
  std::vector<std::string> out;
  UniqueFd fd = open_file(directory, O_RDONLY | O_DIRECTORY);
  DIR* listing = fd.valid() ? ::fdopendir(fd.value()) : nullptr;
  if (listing == nullptr) return out;
  fd.release();
  while (const dirent* entry = ::readdir(listing)) {
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") out.emplace_back(name);
  }
  ::closedir(listing);
  std::ranges::sort(out);
  return out;
}

}  // namespace weft::os
