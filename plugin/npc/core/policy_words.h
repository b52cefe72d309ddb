// SPDX-License-Identifier: Apache-2.0
// Answers for people: which policies apply to a pod and what they allow, and whether a connection
// may start. Each as text and as JSON.
#pragma once

#include <string>
#include <string_view>

#include "plugin/npc/core/evaluator.h"

namespace weft::npc {

struct Answer {
  std::string text;  // lines, each with its end
  Json json;
};

// `pod` is "NAMESPACE/POD". An error says what to write instead.
Result<Answer> show_policies(const Cluster& cluster, std::string_view pod);

// Resolves "NAMESPACE/POD" or an address. An error says what is wrong with it.
Result<std::vector<IpAddr>> addresses_meant(const Cluster& cluster, std::string_view text);

// `from` and `to` are as for addresses_meant; `what` is "tcp/80", "udp/53", "icmp". json["allowed"]
// is the verdict. Between two pods that both have both families it is that of IPv4, and
// json["ipv6"] is the answer for IPv6.
Result<Answer> test_connection(const Cluster& cluster, const EvaluatorOptions& options,
                               std::string_view from, std::string_view to, std::string_view what);

}  // namespace weft::npc
