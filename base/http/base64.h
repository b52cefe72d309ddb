// SPDX-License-Identifier: Apache-2.0
// Base64 with padding (RFC 4648), as in HTTP Basic authentication and Kubernetes Secrets.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace weft {

std::string base64(std::string_view text);
// Returns nothing if the text is invalid.
std::optional<std::string> from_base64(std::string_view text);

}  // namespace weft
