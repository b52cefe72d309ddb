// SPDX-License-Identifier: Apache-2.0
#include "router/io/socket_store.h"

#include <algorithm>
#include <cstdlib>

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/text.h"
#include "router/io/internal/socket.h"
#include "router/io/service_manager.h"

namespace weft::io {
namespace {

constexpr int kFirstPassedFd = 3;
constexpr std::string_view kStoredPrefix = "weft-";

// A colon would separate two names.
std::string stored_name(Endpoint at) {
  std::string name = std::string(kStoredPrefix) + at.text();
  std::ranges::replace(name, ':', '_');
  return "FDNAME=" + name;
}

}  // namespace

SocketStore::SocketStore(std::string notify_socket) : notify_socket_(std::move(notify_socket)) {
  const bool for_us = take_variable("LISTEN_PID") == std::to_string(::getpid());
  const std::uint64_t count = parse_u64(take_variable("LISTEN_FDS")).value_or(0);
  const std::string all_names = take_variable("LISTEN_FDNAMES");
  const auto names = split(all_names, ':');
  for (std::size_t i = 0; for_us && i < count && i < names.size(); ++i) {
    const int fd = kFirstPassedFd + static_cast<int>(i);
    (void)::fcntl(fd, F_SETFD, FD_CLOEXEC);
    int type = 0;
    socklen_t size = sizeof type;
    if (!names[i].starts_with(kStoredPrefix) ||
        ::getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0) {
      continue;
    }
    if (!kept_.emplace(std::pair(local_endpoint(fd), type), fd).second) ::close(fd);
  }
}

SocketStore::~SocketStore() {
  for (const auto& [socket, fd] : kept_)
    ::close(fd);
}

int SocketStore::duplicate(int type, Endpoint at) const {
  const auto found = kept_.find({at, type});
  return found == kept_.end() ? -1 : ::fcntl(found->second, F_DUPFD_CLOEXEC, 0);
}

void SocketStore::keep(int type, Endpoint at, int fd) {
  const int copy = kept_.contains({at, type}) ? -1 : ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (copy < 0) return;
  kept_.emplace(std::pair(at, type), copy);
  notify_manager(notify_socket_, "FDSTORE=1\nFDPOLL=0\n" + stored_name(at), copy);
}

void SocketStore::drop(Endpoint at) {
  const auto dropped = std::erase_if(kept_, [at](const auto& entry) {
    if (entry.first.first == at) ::close(entry.second);
    return entry.first.first == at;
  });
  if (dropped != 0) notify_manager(notify_socket_, "FDSTOREREMOVE=1\n" + stored_name(at));
}

void SocketStore::drop_all_but(const std::vector<Endpoint>& wanted) {
  std::vector<Endpoint> unwanted;
  for (const auto& [socket, fd] : kept_)
    if (std::ranges::find(wanted, socket.first) == wanted.end()) unwanted.push_back(socket.first);
  for (const Endpoint at : unwanted)
    drop(at);
}

}  // namespace weft::io
