// SPDX-License-Identifier: Apache-2.0
// One node's ready endpoints of the Services that are exported to the mesh. Format: the Kubernetes
// API reference, Service in v1 and EndpointSlice in discovery.k8s.io/v1.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "plugin/kube/core/json_text.h"

namespace weft::kube {

// Kubernetes copies a Service's labels to its EndpointSlices.
inline constexpr const char* kExportSelector = "weave.works/export=true";
inline constexpr const char* kServicesPath = "/api/v1/services";
inline constexpr const char* kEndpointSlicesPath = "/apis/discovery.k8s.io/v1/endpointslices";

class ExportedServices {
 public:
  explicit ExportedServices(std::string node) : node_(std::move(node)) {}

  // Whatever is invalid in a slice is left out, so that it cannot affect other Services.
  void on_slice(const std::string& key, const Json& slice);
  void on_slice_deleted(const std::string& key) { lines_.erase(key); }
  // Kubernetes abandons the slices of a Service that loses its selector or becomes an ExternalName.
  // They keep their label and their addresses, so only the Service tells whether they are current.
  void on_service(const std::string& key, const Json& service);
  void on_service_deleted(const std::string& key) { services_.erase(key); }

  // One "SERVICE.NAMESPACE ADDRESS" per line, sorted.
  std::string endpoints() const;

 private:
  std::string node_;
  std::map<std::string, std::set<std::string>> lines_;  // by slice; none is empty
  std::map<std::string, std::string> services_;         // "SERVICE.NAMESPACE", by key
};

}  // namespace weft::kube
