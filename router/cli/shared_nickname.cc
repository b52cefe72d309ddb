// SPDX-License-Identifier: Apache-2.0
#include "router/cli/shared_nickname.h"

#include <cstdint>
#include <map>

#include "base/namesakes.h"

namespace weft::cli {
namespace {

using Report = nlohmann::json;

struct CalledSo {
  bool alive = false;
  std::uint64_t addresses = 0;
};

template <class T>
T value_of(const Report& entry, const char* key, T otherwise) {
  const auto found = entry.find(key);
  if (found == entry.end()) return otherwise;
  try {
    return found->template get<T>();
  } catch (const Report::exception&) {
    return otherwise;
  }
}

// Calls `take(entry, name)` for each entry of the list at `path` whose nickname is `nickname`.
template <class Take>
void each_called(const Report& report, const char* path, const char* name_key,
                 const char* nickname_key, const std::string& nickname, Take take) {
  const Report::json_pointer at(path);
  if (!report.contains(at)) return;
  for (const Report& entry : report.at(at)) {
    if (!entry.is_object() || value_of(entry, nickname_key, std::string()) != nickname) continue;
    if (const auto name = PeerName::parse(value_of(entry, name_key, std::string()))) {
      take(entry, *name);
    }
  }
}

}  // namespace

Result<void, Failure> check_nickname(const Report& report, const std::string& peer) {
  if (!report.is_object()) return {};
  std::map<PeerName, CalledSo> found;
  each_called(report, "/Router/Peers", "Name", "NickName", peer,
              [&](const Report&, PeerName name) { found[name].alive = true; });
  each_called(report, "/IPAM/Entries", "Peer", "Nickname", peer,
              [&](const Report& entry, PeerName name) {
                CalledSo& host = found[name];
                host.alive = host.alive || value_of(entry, "IsKnownPeer", false);
                host.addresses += value_of(entry, "Size", std::uint64_t{0});
              });
  const Report::json_pointer own("/Router/Name");
  if (report.contains(own) && report.at(own).is_string()) {
    if (const auto name = PeerName::parse(report.at(own).get<std::string>())) found.erase(*name);
  }
  if (found.size() < 2) return {};
  std::vector<Namesake> hosts;
  hosts.reserve(found.size());
  for (const auto& [name, host] : found) {
    hosts.push_back({.name = name,
                     .alive = host.alive,
                     .state = std::string(host.alive ? "alive" : "unreachable") + ", owns " +
                              std::to_string(host.addresses) + " addresses"});
  }
  return Failure{which_namesake(peer, "weave rmpeer", std::move(hosts))};
}

}  // namespace weft::cli
