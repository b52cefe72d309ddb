// SPDX-License-Identifier: Apache-2.0
// Puts the rule that a trace has found into words.
#pragma once

#include <string>

#include "router/cli/ping/loss_locator.h"

namespace weft::cli {

// From iptables or nft, in the calling thread's namespace; empty if neither can tell.
std::string rule_source_text(const trace::Rule& rule);

// What one of Weft's own rules is for, with the policies' answer; empty for another's rule.
std::string own_rule_note(const Context& context, const LocatedLoss& loss);

// The command that lists the rule's chain; empty if its names are not safe to paste.
std::string rule_listing_command(const trace::Rule& rule);

}  // namespace weft::cli
