// SPDX-License-Identifier: Apache-2.0
// Who has which address in a mesh, and the words by which rules and people know them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/rules/language.h"
#include "router/rules/mesh_view.h"

namespace weft::rules {

// One end of a connection.
struct End {
  IpAddr address;
  PeerName host{};       // that reports the address; unknown: none does
  bool is_host = false;  // it is the bridge's own
  std::vector<std::string> names{};
  bool on_internet = false;
  Tags tags{};  // of its host
  bool is_container() const { return host.known() && !is_host; }
  friend bool operator==(const End&, const End&) = default;
};

class Directory {
 public:
  Directory() = default;
  // Of a view whose claims are settled.
  explicit Directory(const MeshView& view);

  End at(const IpAddr& address) const;
  const std::map<IpAddr, End>& ends() const { return ends_; }
  PeerName self() const { return self_; }
  const std::vector<IpNet>& range() const { return range_; }
  bool in_range(const IpAddr& address) const;
  // The most specific one that leads to an address outside the range; nullptr: none.
  const RoutedPrefix* route_to(const IpAddr& address) const;
  // Special and private addresses, the containers' range and the routed networks.
  const std::vector<IpNet>& not_internet() const { return not_internet_; }

  // A word that means this host and no other: its nickname, or else its peer name.
  std::string host_word(PeerName host) const;
  // The unknown peer if the word means none, or several.
  PeerName host_named(const std::string& word) const;
  Tags tags_of(PeerName host) const;
  // "web", "@h1", or the address: as a rule would say it.
  std::string word_for(const End& end) const;
  // "web@h1", "@h1", "*@h1" for a container without a name; empty: no host reports it.
  std::string label_of(const End& end) const;

 private:
  bool is_on_internet(const IpAddr& address) const;

  PeerName self_;
  std::vector<IpNet> range_, not_internet_;
  std::vector<RoutedPrefix> routes_;
  std::map<IpAddr, End> ends_;
  std::map<PeerName, std::string> words_;
  std::map<PeerName, Tags> tags_;
};

}  // namespace weft::rules
