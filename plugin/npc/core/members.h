// SPDX-License-Identifier: Apache-2.0
// The members of the kernel's sets of pods, updated as pods come and go. Each set records its
// differences from the kernel's, so the cost of a change does not grow with the sets.
#pragma once

#include <compare>
#include <map>
#include <string>
#include <vector>

#include "plugin/npc/core/definition.h"

namespace weft::npc {

struct Member {
  IpAddr address;
  Protocol protocol = Protocol::any;  // protocol and number of a port; none in sets of addresses
  std::uint16_t number = 0;
  friend auto operator<=>(const Member&, const Member&) = default;
};

class Members {
  struct Set;

 public:
  // Membership of some pods: a set and the member in it. It holds until the next keep().
  struct Entry {
    Set* set = nullptr;
    Member member;
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };
  using Share = std::vector<Entry>;

  // Keeps exactly the sets of `wanted`, and fills the new ones.
  void keep(const Definitions& wanted, const Cluster& cluster);

  // Call around a change of the cluster: share_of() before it and after it, then replace().
  Share share_of(const Cluster& cluster, const std::vector<std::string>& pods) const;
  void replace(const Share& before, const Share& after);

  // Adds the changes that bring the kernel's set up to date, and assumes that they succeed.
  void take_changes(const std::string& name, std::vector<ElementChange>& out);
  // Compares with what the kernel was found to hold. nullptr: nothing.
  void compare(const std::string& name, const Elements* kernel);
  void compare(const std::map<std::string, Elements>& kernel);
  std::vector<std::string> changed() const;

  std::size_t size() const { return sets_.size(); }

 private:
  struct Set {
    std::shared_ptr<const Definition> definition;
    // Sorted keys in the kernel's form: there may be millions, and one of IPv4 needs 4 bytes.
    Elements members;
    Elements differs;  // members that the kernel lacks, and others that it has
  };
  // Finds the sets that may hold a changed pod, by labels and namespaces.
  using Index = std::map<std::string, std::vector<Set*>, std::less<>>;

  void add(const std::string& name, const std::shared_ptr<const Definition>& definition,
           const Cluster& cluster);
  void rebuild_index();

  std::map<std::string, Set, std::less<>> sets_;
  Index index_;
};

}  // namespace weft::npc
