// SPDX-License-Identifier: Apache-2.0
#include "base/os/root_helper.h"

#include <cerrno>
#include <cstdio>
#include <cstring>

#include <fcntl.h>

namespace weft::os {
namespace {

using RootExchange = std::function<RootMessage(const RootMessage&)>;

// Never destroyed, because other threads may still ask while the process exits.
const RootExchange* root_exchange = nullptr;

bool succeeded(const RootMessage& reply) {
  errno = reply.code;
  return reply.code == 0;
}

}  // namespace

void set_root_helper(RootExchange exchange) {
  root_exchange = new RootExchange(std::move(exchange));
}

bool has_root_helper() {
  return root_exchange != nullptr;
}

RootMessage ask_root(RootRequest request, RootMessage arguments, int fd) {
  arguments.code = static_cast<int>(request);
  if (write_root_message(arguments).size() > kRootRequestMax) return {.code = ENAMETOOLONG};
  if (fd >= 0 && !arguments.fds.emplace_back(::fcntl(fd, F_DUPFD_CLOEXEC, 0)).valid()) {
    return {.code = errno};
  }
  return (*root_exchange)(arguments);
}

bool root_helper_stalls() {
  return has_root_helper() && ask_root(RootRequest::ping).code == ETIMEDOUT;
}

UniqueFd open_file(const std::string& path, int flags, mode_t mode) {
  if (!has_root_helper() || (flags & (O_ACCMODE | O_CREAT)) == O_RDONLY) {
    UniqueFd fd(::open(path.c_str(), flags | O_CLOEXEC, mode));
    if (fd.valid() || errno != EACCES || !has_root_helper()) return fd;
  }
  return ask_root(RootRequest::open_file,
                  {.numbers = {static_cast<unsigned>(flags), mode}, .texts = {path}})
      .take_fd();
}

std::optional<struct stat> stat_file(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) == 0) return info;
  if (errno != EACCES || !has_root_helper()) return std::nullopt;
  const RootMessage reply = ask_root(RootRequest::stat_file, {.texts = {path}});
  if (!succeeded(reply)) return std::nullopt;
  std::memcpy(&info, reply.texts.front().data(), sizeof info);
  return info;
}

bool remove_file(const std::string& path) {
  if (!has_root_helper()) return ::unlink(path.c_str()) == 0;
  return succeeded(ask_root(RootRequest::remove_file, {.texts = {path}}));
}

bool rename_file(const std::string& from, const std::string& to) {
  if (!has_root_helper()) return std::rename(from.c_str(), to.c_str()) == 0;
  return succeeded(ask_root(RootRequest::rename_file, {.texts = {from, to}}));
}

ssize_t write_at(int fd, const void* data, std::size_t size, off_t offset) {
  const ssize_t n = ::pwrite(fd, data, size, offset);
  if (n >= 0 || errno != ENOSPC || !has_root_helper()) return n;
  // Also what lies before it: SQLite writes one byte of each page of a file that it then maps.
  const std::uint64_t end = static_cast<std::uint64_t>(offset) + size;
  ask_root(RootRequest::reserve_space, {.numbers = {end}}, fd);
  return ::pwrite(fd, data, size, offset);
}

}  // namespace weft::os
