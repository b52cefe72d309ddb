// SPDX-License-Identifier: Apache-2.0
// Weft ignores a Node's podCIDR. But it shows the cluster's pod CIDR, by which kube-proxy decides
// whether a connection comes from a pod. Pure.
#pragma once

#include <optional>
#include <string>

#include "base/address_mapping.h"

namespace weft::kube {

// The effect of a podCIDR outside Weft's range, and the values to set; empty if there is none.
std::string pod_cidr_mismatch(const std::optional<Cidr>& pod_cidr, const AddressMapping& mapping,
                              Cidr range);

}  // namespace weft::kube
