// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/ip_forward.h"

#include "base/os/file.h"

namespace weft::kube {

std::string check_ip_forward(const std::string& proc_sys) {
  if (!os::text_or_empty(proc_sys + "/net/ipv4/ip_forward").starts_with('0')) return "";
  return "net.ipv4.ip_forward is 0, so pods cannot reach Services or external networks: set it to "
         "1 on the node, and persist it in /etc/sysctl.d";
}

}  // namespace weft::kube
