// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/service_range.h"

#include "base/endpoint.h"

namespace weft::kube {

std::optional<IpAddr> api_service_address(std::string_view url) {
  constexpr std::string_view kScheme = "tcp://";
  if (!url.starts_with(kScheme)) return std::nullopt;
  const auto endpoint = Endpoint::parse(url.substr(kScheme.size()));
  return endpoint ? std::optional(endpoint->ip) : std::nullopt;
}

std::string service_overlap(const std::optional<IpAddr>& service, const AddressMapping& mapping,
                            Cidr range) {
  if (!service || !mapping.has(service->family())) return "";
  const IpNet pods = mapping.in(service->family(), range);
  if (!pods.contains(*service)) return "";
  return "the Service address " + service->text() + " is inside the pod range " + pods.text() +
         ", so pods cannot reach Services. Set the chart value " +
         (service->is_ipv4() ? "ipam.range (IPALLOC_RANGE) to the cluster's pod CIDR, which is "
                               "10.42.0.0/16 by default on k3s and RKE2"
                             : "ipam.range6 (IPALLOC_RANGE6) to the cluster's IPv6 pod CIDR");
}

}  // namespace weft::kube
