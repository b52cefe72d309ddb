// SPDX-License-Identifier: Apache-2.0
#include "router/io/unix_socket.h"

#include <cerrno>

#include "base/os/root_helper.h"
#include "router/io/internal/socket.h"

namespace weft::io {
namespace {

UniqueFd new_unix_socket() {
  return UniqueFd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

// Returns an errno.
int remove_stale_socket(const std::string& path) {
  struct stat there {};
  if (::lstat(path.c_str(), &there) != 0) return 0;
  if (!S_ISSOCK(there.st_mode)) return EEXIST;
  if (connect_unix(path).valid() || errno == EAGAIN) return EADDRINUSE;
  ::unlink(path.c_str());
  return 0;
}

}  // namespace

UniqueFd bind_unix(const std::string& path) {
  if (os::has_root_helper()) {
    return os::ask_root(os::RootRequest::listen_unix, {.texts = {path}}).take_fd();
  }
  errno = remove_stale_socket(path);
  if (errno != 0) return {};
  UniqueFd fd = new_unix_socket();
  const SocketAddress address = to_socket_address(HttpAddress{UnixPath{path}});
  // The file gets the socket's mode, so it is private from the start.
  if (!fd.valid() || ::fchmod(fd.value(), S_IRUSR | S_IWUSR) != 0 ||
      ::bind(fd.value(), address.get(), address.size) != 0 || ::listen(fd.value(), kBacklog) != 0) {
    return {};
  }
  return fd;
}

UniqueFd connect_unix(const std::string& path) {
  if (os::has_root_helper()) {
    return os::ask_root(os::RootRequest::connect_unix, {.texts = {path}}).take_fd();
  }
  UniqueFd fd = new_unix_socket();
  const SocketAddress address = to_socket_address(HttpAddress{UnixPath{path}});
  if (!fd.valid() || ::connect(fd.value(), address.get(), address.size) != 0) return {};
  return fd;
}

}  // namespace weft::io
