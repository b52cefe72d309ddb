// SPDX-License-Identifier: Apache-2.0
#include "router/name_server/server.h"

#include <utility>

#include "router/name_server/listener.h"

namespace weft::name_server {

Server::Server(Parts parts) : parts_(std::move(parts)) {}
Server::~Server() = default;

Result<> Server::open(Endpoint at, std::optional<IpNet> clients) {
  auto listener = std::make_shared<Listener>(parts_, counters_, clients);
  if (auto opened = listener->open(at); !opened) return opened;
  if (!held_) listener->start();
  listeners_[at] = std::move(listener);
  return {};
}

void Server::close(Endpoint at) {
  listeners_.erase(at);
  if (parts_.sockets != nullptr) parts_.sockets->drop(at);
}

void Server::release() {
  if (!std::exchange(held_, false)) return;
  for (const auto& [at, listener] : listeners_)
    listener->start();
}

std::vector<Endpoint> Server::endpoints() const {
  std::vector<Endpoint> out;
  for (const auto& [at, listener] : listeners_)
    out.push_back(at);
  return out;
}

}  // namespace weft::name_server
