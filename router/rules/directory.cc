// SPDX-License-Identifier: Apache-2.0
#include "router/rules/directory.h"

#include <algorithm>

namespace weft::rules {

Directory::Directory(const MeshView& view)
    : self_(view.self), range_(view.range), routes_(view.routes) {
  not_internet_ = range_;
  for (const char* special :
       {"0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16",
        "172.16.0.0/12", "192.168.0.0/16", "224.0.0.0/3", "::/3", "4000::/2", "8000::/1"}) {
    if (const auto net = IpNet::parse(special)) not_internet_.push_back(*net);
  }
  for (const RoutedPrefix& route : routes_) {
    if (route.prefix.prefix_len() != 0) not_internet_.push_back(route.prefix);
  }
  std::map<std::string, std::size_t> uses;
  for (const Host& host : view.hosts)
    ++uses[host.nickname];
  for (const Host& host : view.hosts) {
    const bool plain = uses[host.nickname] == 1 && is_host_word(host.nickname) &&
                       !PeerName::parse(host.nickname) && tag_in(host.nickname).empty();
    words_[host.name] = plain ? host.nickname : host.name.text();
    if (!host.tags.empty()) tags_[host.name] = host.tags;
    for (const IpAddr& address : host.inventory.bridge) {
      ends_.emplace(address,
                    End{.address = address, .host = host.name, .is_host = true, .tags = host.tags});
    }
    for (const Container& container : host.inventory.containers) {
      for (const IpAddr& address : container.addresses) {
        ends_.emplace(address, End{.address = address,
                                   .host = host.name,
                                   .names = container.names,
                                   .tags = host.tags});
      }
    }
  }
  for (auto& [address, end] : ends_)
    end.on_internet = is_on_internet(address);
}

bool Directory::is_on_internet(const IpAddr& address) const {
  return std::ranges::none_of(not_internet_,
                              [&](const IpNet& net) { return net.contains(address); });
}

End Directory::at(const IpAddr& address) const {
  const auto found = ends_.find(address);
  return found == ends_.end() ? End{.address = address, .on_internet = is_on_internet(address)}
                              : found->second;
}

bool Directory::in_range(const IpAddr& address) const {
  return std::ranges::any_of(range_, [&](const IpNet& net) { return net.contains(address); });
}

const RoutedPrefix* Directory::route_to(const IpAddr& address) const {
  if (in_range(address)) return nullptr;
  const RoutedPrefix* best = nullptr;
  for (const RoutedPrefix& route : routes_) {
    if (!route.prefix.contains(address)) continue;
    if (best == nullptr || route.prefix.prefix_len() > best->prefix.prefix_len()) best = &route;
  }
  return best;
}

std::string Directory::host_word(PeerName host) const {
  const auto found = words_.find(host);
  return found == words_.end() ? host.text() : found->second;
}

PeerName Directory::host_named(const std::string& word) const {
  if (const auto name = PeerName::parse(word)) return *name;
  const auto found =
      std::ranges::find_if(words_, [&](const auto& entry) { return entry.second == word; });
  return found == words_.end() ? PeerName() : found->first;
}

Tags Directory::tags_of(PeerName host) const {
  const auto found = tags_.find(host);
  return found == tags_.end() ? Tags() : found->second;
}

std::string Directory::word_for(const End& end) const {
  if (end.is_host) return "@" + host_word(end.host);
  return end.names.empty() ? end.address.text() : end.names.front();
}

std::string Directory::label_of(const End& end) const {
  if (!end.host.known()) return "";
  const std::string name = end.names.empty() ? "*" : end.names.front();
  return (end.is_host ? "" : name) + "@" + host_word(end.host);
}

}  // namespace weft::rules
