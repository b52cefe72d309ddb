// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/directory.h"

#include <algorithm>

#include "base/ensure.h"

namespace weft::dns {
namespace {

constexpr const char* kNotListed = "names: the directory lacks what the table holds";

}  // namespace

void Directory::add(std::string_view name, const IpAddr& address, Marks marks) {
  auto found = names_.find(name);
  if (found == names_.end()) found = names_.emplace(name, Name()).first;
  Name& entry = found->second;
  const auto at = std::lower_bound(entry.addresses.begin(), entry.addresses.end(), address);
  const auto index = at - entry.addresses.begin();
  if (at != entry.addresses.end() && *at == address) {
    ++entry.holders[static_cast<std::size_t>(index)];
  } else {
    entry.addresses.insert(at, address);
    entry.holders.insert(entry.holders.begin() + index, 1);
  }
  ++by_address_[address][{marks.alias, std::string(name)}];
  if (marks.internal) internal_.insert(address);
}

void Directory::remove(std::string_view name, const IpAddr& address, Marks marks) {
  const auto found = names_.find(name);
  ensure(found != names_.end(), kNotListed);
  Name& entry = found->second;
  const auto at = std::lower_bound(entry.addresses.begin(), entry.addresses.end(), address);
  ensure(at != entry.addresses.end() && *at == address, kNotListed);
  const auto index = at - entry.addresses.begin();
  if (--entry.holders[static_cast<std::size_t>(index)] == 0) {
    entry.addresses.erase(at);
    entry.holders.erase(entry.holders.begin() + index);
  }
  const auto names = by_address_.find(address);
  ensure(names != by_address_.end(), kNotListed);
  const auto count = names->second.find({marks.alias, std::string(name)});
  ensure(count != names->second.end(), kNotListed);
  if (--count->second == 0) names->second.erase(count);
  if (names->second.empty()) by_address_.erase(names);
  if (marks.internal) internal_.extract(address);
  if (entry.addresses.empty()) names_.erase(found);
}

const std::vector<IpAddr>* Directory::addresses(std::string_view name) const {
  const auto found = names_.find(name);
  return found == names_.end() ? nullptr : &found->second.addresses;
}

const std::string* Directory::name_of(const IpAddr& address) const {
  const auto found = by_address_.find(address);
  return found == by_address_.end() ? nullptr : &found->second.begin()->first.second;
}

bool Directory::has_below(std::string_view name) const {
  const std::string end = "." + std::string(name);
  const auto at = names_.lower_bound(end);
  return at != names_.end() && at->first.ends_with(end);
}

}  // namespace weft::dns
