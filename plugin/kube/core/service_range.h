// SPDX-License-Identifier: Apache-2.0
// Reads the cluster's Service range, and detects one that overlaps the pod CIDR. Pods then look for
// Services on their own link instead of sending to their gateway. The one address known to be in
// that range is the API server's. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/address_mapping.h"
#include "plugin/kube/core/http.h"

namespace weft::kube {

// From the kubelet's KUBERNETES_PORT, such as "tcp://[fd96::1]:443". Unlike
// KUBERNETES_SERVICE_HOST, the chart never overrides it.
std::optional<IpAddr> api_service_address(std::string_view url);

// The problem and the value to change; empty if there is none.
std::string service_overlap(const std::optional<IpAddr>& service, const AddressMapping& mapping,
                            Cidr range);

// Whether this value of --forward-from keeps any source away from the pods.
bool limits_forwarding(std::string_view forward_from, const AddressMapping& mapping);

HttpCall list_service_cidrs();
// The ranges in the response to that, as a value of --service-range; or why there are none.
Result<std::string, Failure> service_ranges_in(const HttpResponse& response);

}  // namespace weft::kube
