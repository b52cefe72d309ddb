// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/exported_services.h"

#include "base/ip_addr.h"

namespace weft::kube {
namespace {

bool is_dns_label(const std::string& text) {
  constexpr std::size_t kLabelMax = 63;
  return !text.empty() && text.size() <= kLabelMax &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
}

// The API says that a missing value means ready.
bool is_ready(const Json& endpoint) {
  const Json& conditions = object_of(endpoint, "conditions");
  return member(conditions, "ready") == nullptr || flag_of(conditions, "ready");
}

}  // namespace

void ExportedServices::on_slice(const std::string& key, const Json& slice) {
  lines_.erase(key);
  const Json& meta = object_of(slice, "metadata");
  const std::string service = text_of(object_of(meta, "labels"), "kubernetes.io/service-name");
  const std::string name_space = text_of(meta, "namespace");
  if (!is_dns_label(service) || !is_dns_label(name_space)) return;
  const std::string prefix = service + "." + name_space + " ";
  for (const Json& endpoint : array_of(slice, "endpoints")) {
    if (text_of(endpoint, "nodeName") != node_ || !is_ready(endpoint)) continue;
    // Only the first address has a meaning.
    const Json& addresses = array_of(endpoint, "addresses");
    if (addresses.empty() || !addresses.front().is_string()) continue;
    if (const auto address = IpAddr::parse(addresses.front().get<std::string>()))
      lines_[key].insert(prefix + address->text());
  }
}

void ExportedServices::on_service(const std::string& key, const Json& service) {
  services_.erase(key);
  const Json& spec = object_of(service, "spec");
  if (text_of(spec, "type") == "ExternalName" || object_of(spec, "selector").empty()) return;
  const Json& meta = object_of(service, "metadata");
  services_[key] = text_of(meta, "name") + "." + text_of(meta, "namespace");
}

std::string ExportedServices::endpoints() const {
  std::set<std::string> exported;
  for (const auto& [key, name] : services_)
    exported.insert(name);
  std::set<std::string> all;
  for (const auto& [key, lines] : lines_)
    all.insert(lines.begin(), lines.end());
  std::string out;
  for (const std::string& line : all) {
    if (exported.contains(line.substr(0, line.find(' ')))) out.append(line).append("\n");
  }
  return out;
}

}  // namespace weft::kube
