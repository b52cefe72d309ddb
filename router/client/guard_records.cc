// SPDX-License-Identifier: Apache-2.0
#include "router/client/guard_records.h"

#include <algorithm>
#include <utility>

#include "base/address_mapping.h"
#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/os/root_helper.h"

namespace weft::attachments {
namespace {

using nlohmann::json;

// The plugin writes some 300 bytes, and 20 for each address.
constexpr std::size_t kRecordBytesMax = 64UL * 1024;

std::string text_of(const json& object, const char* field) {
  const auto at = object.find(field);
  return at != object.end() && at->is_string() ? at->get<std::string>() : std::string();
}

std::optional<linux_net::PodGuard> read_guard(const json& object) {
  const auto mac = MacAddr::parse(text_of(object, "mac"));
  if (!mac || !object.contains("addresses")) return std::nullopt;
  linux_net::PodGuard guard{.host_name = text_of(object, "hostLink"), .mac = *mac, .addresses = {}};
  for (const char* field : {"addresses", "addresses6"}) {
    const json addresses = object.value(field, json::array());
    if (!addresses.is_array()) return std::nullopt;
    for (const json& text : addresses) {
      const auto address = text.is_string() ? IpAddr::parse(text.get<std::string>()) : std::nullopt;
      if (!address) return std::nullopt;
      guard.addresses.push_back(*address);
    }
  }
  return guard;
}

}  // namespace

std::vector<GuardRecord> effective_guards(std::vector<GuardRecord> records) {
  const std::vector<GuardRecord> own = records;
  for (GuardRecord& record : records) {
    if (!record.guard) continue;
    std::vector<IpAddr>& addresses = record.guard->addresses;
    // An interface that was given no IPv6 is not held to another's.
    const bool ipv6 = of_family(addresses, Family::ipv6).has_value();
    addresses.clear();
    for (const GuardRecord& other : own) {
      if (other.container != record.container || !other.guard) continue;
      addresses.insert(addresses.end(), other.guard->addresses.begin(),
                       other.guard->addresses.end());
    }
    std::erase_if(addresses, [&](const IpAddr& address) { return !ipv6 && !address.is_ipv4(); });
    std::sort(addresses.begin(), addresses.end());
    addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  }
  return records;
}

std::optional<GuardRecord> parse_guard_record(const std::string& text) {
  const json object = parse_json(text);
  if (!object.is_object()) return std::nullopt;
  GuardRecord record{.container = text_of(object, "containerID"),
                     .host_name = text_of(object, "hostLink"),
                     .guard = {}};
  if (record.container.empty() || record.host_name.empty()) return std::nullopt;
  const auto guard = object.find("guard");
  if (guard == object.end()) return record;
  if (guard->is_object()) record.guard = read_guard(*guard);
  // Half a guard would let the container send anything.
  if (!record.guard || record.guard->host_name != record.host_name) return std::nullopt;
  return record;
}

std::vector<GuardRecord> read_guard_records(const std::string& directory) {
  std::vector<std::pair<std::pair<time_t, long>, GuardRecord>> found;
  const std::string attached = directory + "/attached/";
  for (const std::string& name : os::names_in(attached)) {
    if (name.starts_with(".")) continue;  // unfinished
    const auto info = os::stat_file(attached + name);
    if (!info) continue;
    const std::pair written(info->st_mtim.tv_sec, info->st_mtim.tv_nsec);
    if (auto record = parse_guard_record(os::text_or_empty(attached + name, kRecordBytesMax))) {
      found.emplace_back(written, std::move(*record));
    }
  }
  std::sort(found.begin(), found.end(),
            [](const auto& a, const auto& b) { return a.first < b.first; });
  std::vector<GuardRecord> out;
  out.reserve(found.size());
  for (auto& [written, record] : found)
    out.push_back(std::move(record));
  return out;
}

}  // namespace weft::attachments
