// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/directory.h"

#include "base/ensure.h"

namespace weft::dns {
namespace {

constexpr const char* kNotListed = "names: the directory lacks what the table holds";

}  // namespace

void Directory::add(std::string_view name, const IpAddr& address, Marks marks) {
  auto found = names_.find(name);
  if (found == names_.end()) found = names_.emplace(name, Addresses()).first;
  ++found->second[address];
  ++by_address_[address][{marks.alias, std::string(name)}];
  if (marks.internal) internal_.insert(address);
}

void Directory::remove(std::string_view name, const IpAddr& address, Marks marks) {
  const auto found = names_.find(name);
  ensure(found != names_.end(), kNotListed);
  const auto at = found->second.find(address);
  ensure(at != found->second.end(), kNotListed);
  if (--at->second == 0) found->second.erase(at);
  const auto names = by_address_.find(address);
  ensure(names != by_address_.end(), kNotListed);
  const auto count = names->second.find({marks.alias, std::string(name)});
  ensure(count != names->second.end(), kNotListed);
  if (--count->second == 0) names->second.erase(count);
  if (names->second.empty()) by_address_.erase(names);
  if (marks.internal) internal_.extract(address);
  if (found->second.empty()) names_.erase(found);
}

const Directory::Addresses* Directory::addresses(std::string_view name) const {
  const auto found = names_.find(name);
  return found == names_.end() ? nullptr : &found->second;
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
