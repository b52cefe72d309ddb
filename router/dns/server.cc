// SPDX-License-Identifier: Apache-2.0
#include "router/dns/server.h"

#include <utility>

#include "router/dns/listener.h"

namespace weft::dns {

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
  out.reserve(listeners_.size());
  for (const auto& [at, listener] : listeners_)
    out.push_back(at);
  return out;
}

}  // namespace weft::dns
