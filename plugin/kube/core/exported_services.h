// SPDX-License-Identifier: Apache-2.0
// One node's ready endpoints of the Services that are exported to the mesh. Format: the Kubernetes
// API reference, EndpointSlice in discovery.k8s.io/v1.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "plugin/kube/core/json_text.h"

namespace weft::kube {

// Kubernetes copies a Service's labels to its EndpointSlices.
inline constexpr const char* kExportSelector = "weave.works/export=true";
inline constexpr const char* kEndpointSlicesPath = "/apis/discovery.k8s.io/v1/endpointslices";

class ExportedServices {
 public:
  explicit ExportedServices(std::string node) : node_(std::move(node)) {}

  // Whatever is invalid in a slice is left out, so that it cannot affect other Services.
  void on_slice(const std::string& key, const Json& slice);
  void on_deleted(const std::string& key) { lines_.erase(key); }

  // One "SERVICE.NAMESPACE ADDRESS" per line, sorted.
  std::string endpoints() const;

 private:
  std::string node_;
  std::map<std::string, std::set<std::string>> lines_;  // by slice; none is empty
};

}  // namespace weft::kube
