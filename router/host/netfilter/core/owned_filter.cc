// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/core/owned_filter.h"

#include <vector>

#include "base/text.h"

namespace weft::netfilter {

std::string advice_for_owned(std::string_view table, std::string_view bridge) {
  const std::string name(bridge);
  if (table != "firewalld") {
    return "only its owner can change it; configure that program to accept traffic forwarded "
           "from " +
           name;
  }
  // Not the zone `trusted`, which opens the host to all containers. docs/install.md has the same.
  const std::string set = "firewall-cmd --permanent ";
  const std::string out = name + "-out";  // a policy and a zone cannot share a name
  const std::string policy = set + "--policy=" + out + " ";
  return "only firewalld can change its rules; allow outbound traffic from " + name +
         " with a zone of its own (with Docker, see docs/docker.md instead): " +
         join({set + "--new-zone=" + name, set + "--zone=" + name + " --add-interface=" + name,
               set + "--new-policy=" + out, policy + "--add-ingress-zone=" + name,
               policy + "--add-egress-zone=ANY", policy + "--set-target=ACCEPT",
               "firewall-cmd --reload"},
              " && ");
}

}  // namespace weft::netfilter
