// SPDX-License-Identifier: Apache-2.0
// Binds the DNS names in access rules. Any member can change the DNS table, so the signed rules
// have the addresses that the names mean now.
#pragma once

#include "base/json/json.h"
#include "router/rules/rule_set.h"

namespace weft::cli {

// Sets `addresses` and `domain` from weaver's report. Pure.
void bind_dns_names(const nlohmann::json& report, rules::RuleSet& set);

}  // namespace weft::cli
