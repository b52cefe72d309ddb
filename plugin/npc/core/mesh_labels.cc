// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/mesh_labels.h"

#include <utility>
#include <vector>

namespace weft::npc {

namespace {

constexpr const char* kMeshNamespace = "mesh";
// No container's name has an '@', so these labels are never one.
constexpr const char* kOnHost = "@on";
constexpr const char* kIsHost = "@is";

Requirement label_is(std::string key, std::string value) {
  return {.key = std::move(key), .op = Requirement::Operator::in, .values = {std::move(value)}};
}

PodSelection mesh_selection(std::vector<Requirement> requirements) {
  return {
      .name_space = kMeshNamespace, .namespaces = {}, .pods = Selector(std::move(requirements))};
}

}  // namespace

std::string mesh_pod_key(const IpAddr& address) {
  return std::string(kMeshNamespace) + "/" + address.text();
}

Pod mesh_pod(const rules::End& end) {
  std::vector<std::pair<std::string, std::string>> labels{
      {end.is_host ? kIsHost : kOnHost, end.host.text()}};
  for (const std::string& name : end.names)
    labels.emplace_back(name, "");
  for (const std::string& tag : end.tags)
    labels.emplace_back((end.is_host ? kIsHost : kOnHost) + tag_word(tag), "");
  return {.name_space = kMeshNamespace,
          .name = end.address.text(),
          .node = end.host.text(),
          .labels = Labels(std::move(labels)),
          .addresses = {end.address}};
}

bool is_named(const rules::Party& party) {
  return party.kind == rules::Party::Kind::containers || party.kind == rules::Party::Kind::host;
}

PodSelection selection_of(const rules::Party& party) {
  std::vector<Requirement> all;
  if (!party.name.empty()) all.push_back(label_is(party.name, ""));
  if (!party.host.empty()) {
    const char* key = party.kind == rules::Party::Kind::host ? kIsHost : kOnHost;
    all.push_back(tag_in(party.host).empty() ? label_is(key, party.host)
                                             : label_is(key + party.host, ""));
  }
  return mesh_selection(std::move(all));
}

Peers reported_by_others(PeerName self) {
  Peers out;
  for (const char* label : {kOnHost, kIsHost}) {
    out.pods.push_back(mesh_selection(
        {{.key = label, .op = Requirement::Operator::exists, .values = {}},
         {.key = label, .op = Requirement::Operator::not_in, .values = {self.text()}}}));
  }
  return out;
}

}  // namespace weft::npc
