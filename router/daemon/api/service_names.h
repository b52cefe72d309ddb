// SPDX-License-Identifier: Apache-2.0
// The DNS names of a cluster's exported Services, which a node's agent sets as a whole. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/address_mapping.h"
#include "base/result.h"
#include "ipam-crdt/owned_table.h"
#include "router/dns/core/table.h"

namespace weft::daemon {

struct ServiceEndpoint {
  std::string service;  // "web.default"
  IpAddr address;
};
// One "SERVICE.NAMESPACE ADDRESS" per line.
Result<std::vector<ServiceEndpoint>, Failure> parse_service_endpoints(std::string_view text);

struct ServiceNameChanges {
  std::vector<dns::Entry> add, remove;
};
struct NodeNames {
  std::string domain;
  std::vector<dns::Entry> registered;  // by this host
  const ipam::OwnedMap& owned;
  AddressMapping mapping;
};
// An entry belongs to the pod that holds its address, so it ends with that pod even while the API
// server is unreachable. An address that no pod here holds gets no name.
ServiceNameChanges plan_service_names(const std::vector<ServiceEndpoint>& wanted,
                                      const NodeNames& node);

}  // namespace weft::daemon
