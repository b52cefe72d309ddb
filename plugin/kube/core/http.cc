// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/http.h"

#include <algorithm>

#include "base/text.h"

namespace weft::kube {

HttpCall api_request(HttpCall call, Duration timeout) {
  call.headers.emplace("Accept", "application/json");
  if (!call.body.empty()) call.headers.emplace("Content-Type", "application/json");
  call.timeout = timeout;
  call.body_max = kResponseBodyMax;
  return call;
}

std::optional<std::chrono::seconds> retry_after_of(const HttpResponse& response) {
  const auto header = response.headers.find("retry-after");
  if (header == response.headers.end()) return std::nullopt;
  const auto seconds = parse_u64(trim(header->second));
  if (!seconds) return std::nullopt;
  const auto most = static_cast<std::uint64_t>(kRetryAfterMax.count());
  return std::chrono::seconds(std::min(*seconds, most));
}

}  // namespace weft::kube
