// SPDX-License-Identifier: Apache-2.0
// Health conditions as the JSON list `Conditions` of the HTTP API.
#pragma once

#include <cstddef>

#include "base/condition.h"
#include "base/json/json.h"

namespace weft {

// weaver sends a few of each code.
inline constexpr std::size_t kConditionsReadMax = 1000;

nlohmann::ordered_json conditions_json(const Conditions& conditions);
// Reads the member `Conditions` of an object. An older weaver has only `Degraded`, whose sentences
// become problems without a code. Texts are made printable.
Conditions conditions_in(const nlohmann::json& object);

}  // namespace weft
