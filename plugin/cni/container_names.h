// SPDX-License-Identifier: Apache-2.0
// The container's names in the mesh, and where it finds others'. Kubernetes' pods have the
// cluster's DNS instead. No failure here is one of ADD or DEL.
#pragma once

#include <vector>

#include "plugin/cni/verbs.h"

namespace weft::cni {

// Gives names to `addresses`, and fills the result's `dns` if nobody else has.
void name_container(const Call& call, const DaemonClient& client,
                    const std::vector<IpNet>& addresses, CniResult& result);
// `addresses` of the interface that is gone; empty: nobody knows them any more.
void unname_container(const Call& call, const DaemonClient& client,
                      const std::vector<Cidr>& addresses);

}  // namespace weft::cni
