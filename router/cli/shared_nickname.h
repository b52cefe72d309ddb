// SPDX-License-Identifier: Apache-2.0
// Nicknames that several hosts have, found in the daemon's report: an older daemon would take one
// of the hosts without asking.
#pragma once

#include <string>

#include "base/json/json.h"
#include "base/result.h"

namespace weft::cli {

// Fails if `peer` is the nickname of several other hosts. `report` is the body of GET /report.
Result<void, Failure> check_nickname(const nlohmann::json& report, const std::string& peer);

}  // namespace weft::cli
