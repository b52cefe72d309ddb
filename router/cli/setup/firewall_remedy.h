// SPDX-License-Identifier: Apache-2.0
// The command that lets traffic into a host. An accept in one table does not override a drop in
// another, so the command follows from the chain in which a trace has seen the drop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "router/trace/core/sightings.h"

namespace weft::cli {

// Fields that are not set match everything.
struct FirewallOpening {
  std::string interface {};
  std::optional<IpAddr> source{}, destination{};
  std::vector<std::string> protocols;  // "tcp", "udp"
  std::uint16_t port = 0;
};

struct Remedy {
  std::string command;
  std::string note{};  // a sentence, such as how to keep it after a reboot

  // The command ends its line, so that it can be copied.
  std::string text() const { return command + (note.empty() ? "" : "\n" + note); }
};

// What the dropping host runs, as far as this one can tell.
struct FirewallManager {
  bool ufw = false, firewalld = false;
};
FirewallManager local_firewall_manager();
bool ufw_runs();

// Whether the rule looks like part of an operator's filter for traffic to the host itself.
bool is_input_filter(const trace::Rule& rule);

// Without a rule, the drop is assumed to be in iptables-legacy, which cannot be traced. Nothing:
// the chain's name cannot be put into a command.
std::optional<Remedy> remedy_for(const std::optional<trace::Rule>& rule,
                                 const FirewallOpening& opening, FirewallManager manager);

// "iptables" or "ip6tables"; empty unless the table is one of theirs.
std::string iptables_of(const trace::Rule& rule);
bool has_plain_names(const trace::Rule& rule);

}  // namespace weft::cli
