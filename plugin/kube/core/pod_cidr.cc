// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/pod_cidr.h"

#include <algorithm>

namespace weft::kube {

std::string pod_cidr_mismatch(const std::optional<Cidr>& pod_cidr, const AddressMapping& mapping,
                              Cidr range) {
  constexpr unsigned kUsualPrefixLen = 16;
  if (!pod_cidr || !mapping.has(Family::ipv4) || IpNet(range).overlaps(*pod_cidr)) return "";
  const unsigned length = std::min<unsigned>(pod_cidr->prefix_len(), kUsualPrefixLen);
  const IpNet cluster = IpNet::make(pod_cidr->addr(), length)->subnet();
  return "this Node's podCIDR " + pod_cidr->text() +
         " is outside Weft's range, so kube-proxy may " +
         "masquerade pods' connections to Services, and policies then block them. Set clusterCIDR "
         "to " +
         range.text() +
         " in kube-proxy's configuration, and restart kube-proxy. Or uninstall Weft, and install "
         "it with the cluster's pod CIDR as ipam.range (IPALLOC_RANGE), probably " +
         cluster.text();
}

}  // namespace weft::kube
