// SPDX-License-Identifier: Apache-2.0
// Client of weave-npc, which enforces NetworkPolicy on this node. ADD has it enforce a pod's
// policies before the pod's first packet. HTTP on a unix socket, parameters as a form:
//
//   POST /pod    namespace, name, uid, address (each), link, router=true for a pod without
//                anti-spoofing                                200: in force; 503: not yet, and why
//   DELETE /pod  link                                         200, also if it is not known
#pragma once

#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "plugin/cni/core/fault.h"
#include "plugin/cni/deadline.h"
#include "router/io/http_address.h"
#include "router/io/http_client.h"

namespace weft::cni {

struct PolicyPod {
  std::string host_link;              // the host's end of its interface
  std::string name_space, name, uid;  // as the runtime gives them; the uid may be empty
  std::vector<IpAddr> addresses;
  bool router = false;  // frames for other addresses than its own reach it, too
};

class PolicyClient {
 public:
  // `timeouts` outlives this.
  PolicyClient(const std::string& socket, const Timeouts& timeouts)
      : address_{io::UnixPath{socket}}, timeouts_(timeouts) {}

  // Repeats the request while weave-npc is away or not ready, until Timeouts::policy is over:
  // try_again.
  Result<void, Fault> enforce(const PolicyPod& pod) const;
  // Reports that the link is gone. If that fails, the next container with the address corrects it.
  void withdraw(const std::string& host_link) const;

 private:
  Result<void, Failure> ask(HttpCall call) const;

  io::HttpAddress address_;
  const Timeouts& timeouts_;
};

}  // namespace weft::cni
