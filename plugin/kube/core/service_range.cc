// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/service_range.h"

#include <algorithm>
#include <set>

#include "base/endpoint.h"
#include "base/http/http_text.h"
#include "base/text.h"
#include "plugin/kube/core/json_text.h"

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

bool limits_forwarding(std::string_view forward_from, const AddressMapping& mapping) {
  std::set<std::string> words;
  for (const std::string_view word : split(forward_from, ','))
    words.insert(lower_case(std::string(trim(word))));
  return !words.contains("any") && std::ranges::any_of(kFamilies, [&](Family family) {
    return mapping.has(family) && !words.contains(IpNet::all(family).text());
  });
}

HttpCall list_service_cidrs() {
  return api_request(
      {.method = "GET", .target = "/apis/networking.k8s.io/v1/servicecidrs?resourceVersion=0"});
}

Result<std::string, Failure> service_ranges_in(const HttpResponse& response) {
  constexpr std::size_t kRangesMax = 512;  // so that they fit into the agent's state file
  if (response.status != kOk && response.status != kNotFound)
    return Failure{"listing ServiceCIDRs failed with status " + std::to_string(response.status)};
  std::set<std::string> ranges;
  if (const auto list = parse_json_object(response.body, json_limits(kResponseBodyMax))) {
    for (const Json& item : array_of(*list, "items")) {
      for (const Json& cidr : array_of(object_of(item, "spec"), "cidrs")) {
        if (const auto range = IpNet::parse(cidr.is_string() ? cidr.get<std::string>() : ""))
          ranges.insert(range->subnet().text());
      }
    }
  }
  if (ranges.empty()) return Failure{"the cluster has no ServiceCIDR objects"};
  if (ranges.size() > kRangesMax) return Failure{"the cluster has too many ServiceCIDR objects"};
  return join(std::vector(ranges.begin(), ranges.end()), ",");
}

}  // namespace weft::kube
