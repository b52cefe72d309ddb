// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/effects.h"

namespace weft::kube {

std::string_view to_string(Resource resource) {
  switch (resource) {
    case Resource::nodes:
      return "nodes";
    case Resource::network_policies:
      return "network policies";
    case Resource::pods:
      return "pods";
    case Resource::namespaces:
      return "namespaces";
    case Resource::cluster_network_policies:
      return "cluster network policies";
    case Resource::services:
      return "services";
    case Resource::endpoint_slices:
      return "endpoint slices";
  }
  return "objects";
}

}  // namespace weft::kube
