// SPDX-License-Identifier: Apache-2.0
// A Docker container's default hostname, which is the start of its ID. It resolves, but lists for
// people and the access rules leave it out.
#pragma once

#include <cstddef>
#include <string_view>

#include "router/dns/core/marks.h"

namespace weft::dns {

inline constexpr std::size_t kShortIdSize = 12;

// `name` may have a domain.
constexpr bool is_short_id(std::string_view name, std::string_view id) {
  const std::string_view label = name.substr(0, name.find('.'));
  return label.size() == kShortIdSize && id.starts_with(label);
}

// For a DNS entry's name and container. With other runtimes, the short ID may be the only name.
constexpr bool is_default_hostname(std::string_view name, std::string_view container) {
  return container.ends_with(kOfDocker) && is_short_id(name, container);
}

}  // namespace weft::dns
