// SPDX-License-Identifier: Apache-2.0
#include "router/host/privsep/root_service.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>

#include <fcntl.h>

#include "base/os/root_helper.h"
#include "router/io/unix_socket.h"

namespace weft::privsep {
namespace {

using os::RootMessage;

constexpr mode_t kStateMode = 0600;
constexpr mode_t kLogModeMax = 0666;

RootMessage outcome(bool done) {
  return {.code = done ? 0 : errno};
}

// Links are refused, in case the directory is one that other users can write.
RootMessage open_regular(const std::string& path, int flags, mode_t mode) {
  UniqueFd fd = os::open_file(path, flags | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, mode);
  struct stat info {};
  if (!fd.valid() || ::fstat(fd.value(), &info) != 0) return {.code = errno};
  if (!S_ISREG(info.st_mode)) return {.code = EACCES};
  return RootMessage::of(std::move(fd));
}

RootMessage open_state(const std::string& path, int flags) {
  std::error_code not_made;
  if ((flags & O_CREAT) != 0) {
    std::filesystem::create_directories(std::filesystem::path(path).parent_path(), not_made);
  }
  RootMessage reply = open_regular(path, flags & (O_ACCMODE | O_CREAT | O_EXCL), kStateMode);
  if (reply.code == ENOENT && not_made) reply.code = not_made.value();
  if (reply.code == 0) ::fchmod(reply.fds.front().value(), kStateMode);
  return reply;
}

RootMessage serve_open(const PathRules& paths, const RootMessage& request) {
  const std::string& path = request.texts[0];
  const auto flags = static_cast<int>(request.numbers[0]);
  if (paths.allows(PathUse::state, path)) return open_state(path, flags);
  if (paths.allows(PathUse::log, path)) {
    return open_regular(path, O_WRONLY | O_APPEND | O_CREAT,
                        static_cast<mode_t>(request.numbers[1]) & kLogModeMax);
  }
  if (paths.allows(PathUse::device, path)) {
    return RootMessage::of(os::open_file(path, O_RDWR | O_NONBLOCK));
  }
  if ((flags & O_ACCMODE) != O_RDONLY || !paths.allows(PathUse::read, path)) {
    return {.code = EACCES};
  }
  return RootMessage::of(os::open_file(path, O_RDONLY | O_NONBLOCK | O_NOCTTY));
}

bool allows_any(const PathRules& paths, std::initializer_list<PathUse> uses,
                const std::string& path) {
  return std::ranges::any_of(uses, [&](PathUse use) { return paths.allows(use, path); });
}

RootMessage serve_stat(const PathRules& paths, const RootMessage& request) {
  const std::string& path = request.texts[0];
  if (!allows_any(paths, {PathUse::read, PathUse::state, PathUse::log}, path)) {
    return {.code = EACCES};
  }
  const auto info = os::stat_file(path);
  if (!info) return {.code = errno};
  return {.texts = {std::string(as_text(std::as_bytes(std::span(&*info, 1))))}};
}

RootMessage serve_remove(const PathRules& paths, const RootMessage& request) {
  const std::string& path = request.texts[0];
  if (!allows_any(paths, {PathUse::state, PathUse::remove, PathUse::listen}, path)) {
    return {.code = EACCES};
  }
  return outcome(os::remove_file(path));
}

RootMessage serve_rename(const PathRules& paths, const RootMessage& request) {
  for (const std::string& path : request.texts) {
    if (!paths.allows(PathUse::state, path)) return {.code = EACCES};
  }
  return outcome(os::rename_file(request.texts[0], request.texts[1]));
}

// The kernel requires a descriptor that is open for writing.
RootMessage serve_reserve(const RootMessage& request) {
  constexpr std::uint64_t kFileSizeMax = 256UL << 20U;
  if (request.numbers[0] > kFileSizeMax) return {.code = EFBIG};
  const auto size = static_cast<off_t>(request.numbers[0]);
  return outcome(::fallocate(request.fds[0].value(), FALLOC_FL_KEEP_SIZE, 0, size) == 0);
}

RootMessage serve_listen(const PathRules& paths, const RootMessage& request) {
  if (!paths.allows(PathUse::listen, request.texts[0])) return {.code = EACCES};
  return RootMessage::of(io::bind_unix(request.texts[0]));
}

RootMessage serve_connect(const PathRules& paths, const RootMessage& request) {
  if (!paths.allows(PathUse::connect, request.texts[0])) return {.code = EACCES};
  // Through a descriptor, so that a symbolic link cannot lead to another of root's sockets.
  const UniqueFd file = os::open_file(request.texts[0], O_PATH | O_NOFOLLOW);
  struct stat info {};
  if (!file.valid() || ::fstat(file.value(), &info) != 0) return {.code = errno};
  if (!S_ISSOCK(info.st_mode)) return {.code = EACCES};
  return RootMessage::of(io::connect_unix("/proc/self/fd/" + std::to_string(file.value())));
}

}  // namespace

RootService::RootService(const PathRules& paths) {
  using os::RootRequest;
  const auto with_paths = [shared = std::make_shared<const PathRules>(paths)](auto serve) {
    return [shared, serve](const RootMessage& request) {
      return serve(*shared, request);
    };
  };
  add(RootRequest::open_file, {.numbers = 2, .texts = 1}, with_paths(serve_open));
  add(RootRequest::stat_file, {.texts = 1}, with_paths(serve_stat));
  add(RootRequest::remove_file, {.texts = 1}, with_paths(serve_remove));
  add(RootRequest::rename_file, {.texts = 2}, with_paths(serve_rename));
  add(RootRequest::reserve_space, {.numbers = 1, .fds = 1}, serve_reserve);
  add(RootRequest::ping, {}, [](const RootMessage&) { return RootMessage{}; });
  add(RootRequest::listen_unix, {.texts = 1}, with_paths(serve_listen));
  add(RootRequest::connect_unix, {.texts = 1}, with_paths(serve_connect));
}

void RootService::add(os::RootRequest request, Shape shape, Handler handler) {
  entries_[static_cast<int>(request)] = {.shape = shape, .handler = std::move(handler)};
}

void RootService::add_proxy(const std::string& path, const std::function<UniqueFd()>& connect) {
  Handler& handler = entries_[static_cast<int>(os::RootRequest::connect_unix)].handler;
  handler = [path, connect, others = handler](const RootMessage& request) {
    return request.texts[0] == path ? RootMessage::of(connect()) : others(request);
  };
}

RootMessage RootService::answer(const RootMessage& request) const {
  const auto found = entries_.find(request.code);
  if (found == entries_.end()) return {.code = EPERM};
  const Shape& shape = found->second.shape;
  if (request.numbers.size() != shape.numbers || request.texts.size() != shape.texts ||
      request.fds.size() != shape.fds) {
    return {.code = EINVAL};
  }
  return found->second.handler(request);
}

}  // namespace weft::privsep
