// SPDX-License-Identifier: Apache-2.0
// The living names, indexed for queries: addresses by name, names by address. A name may have an
// address from several containers, and loses it with the last of them.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ip_addr.h"
#include "router/dns/core/marks.h"

namespace weft::dns {

class Directory {
 public:
  // Each with the number of containers that give it. One name may have as many as the table holds.
  using Addresses = std::map<IpAddr, unsigned>;

  // `name` is in lower case.
  void add(std::string_view name, const IpAddr& address, Marks marks = {});
  void remove(std::string_view name, const IpAddr& address, Marks marks = {});

  // Null: there is no such name.
  const Addresses* addresses(std::string_view name) const;
  // The first name of an address by the alphabet, aliases last; null: it has none.
  const std::string* name_of(const IpAddr& address) const;
  bool is_internal(const IpAddr& address) const { return internal_.contains(address); }
  // Whether there are names below this one, so that it exists, too (RFC 8020).
  bool has_below(std::string_view name) const;

 private:
  // By their ends, so that the names below one stand together.
  struct FromTheEnd {
    using is_transparent = void;
    bool operator()(std::string_view a, std::string_view b) const {
      return std::lexicographical_compare(a.rbegin(), a.rend(), b.rbegin(), b.rend());
    }
  };
  using Counts = std::map<std::pair<bool, std::string>, unsigned>;  // by Marks::alias and name

  std::map<std::string, Addresses, FromTheEnd> names_;
  std::map<IpAddr, Counts> by_address_;
  std::multiset<IpAddr> internal_;
};

}  // namespace weft::dns
