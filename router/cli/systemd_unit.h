// SPDX-License-Identifier: Apache-2.0
// weaver.service as systemd has it: asked and told by systemctl. Without systemd, or without the
// unit, there is no text, and every property is empty.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "router/cli/context.h"

namespace weft::cli {

inline constexpr std::string_view kUnit = "weaver.service";

// The unit as installed, with its drop-ins; nothing if there is none.
std::optional<std::string> unit_text();
std::string unit_property(const std::string& name);
// Between two starts of a weaver that fails, systemd has no process of it but will start the next.
bool systemd_restarts_it();

// Applies "start", "stop" … to the unit. The failure of a start quotes what weaver logged.
Result<void, Failure> systemctl(const std::string& verb);
// The last lines that weaver wrote to the journal since it was last started; empty: unknown.
std::string written_at_last_start();

// Leaves the unit enabled, and tells so if it was not. Without a unit it tells that nothing starts
// weaver at boot, and that `command` would.
void start_at_boot(const Context& context, const std::string& command);
// Takes back what start_at_boot() has changed. A unit that somebody else enabled stays enabled.
void forget_boot(const Context& context);

}  // namespace weft::cli
