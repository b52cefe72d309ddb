// SPDX-License-Identifier: Apache-2.0
// Declaration of a command: its row in the table, and a function that declares its options and
// returns the action. One file per group of commands.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "router/cli/context.h"
#include "router/cli/help.h"

namespace weft::cli {

// Headings in `weave help`.
inline constexpr std::string_view kStartGroup = "Get started";
inline constexpr std::string_view kStatusGroup = "Inspect";
inline constexpr std::string_view kMeshGroup = "Mesh";
inline constexpr std::string_view kRemovalGroup = "Remove a host";
inline constexpr std::string_view kContainerGroup = "Containers";
inline constexpr std::string_view kDnsGroup = "DNS";
inline constexpr std::string_view kPolicyGroup = "Access control";
inline constexpr std::string_view kOtherGroup = "Other";
inline constexpr std::string_view kWeaveGroup = "Manual setup, as in Weave Net";
inline constexpr std::array kGroupOrder{kStartGroup,   kStatusGroup,    kMeshGroup,
                                        kRemovalGroup, kContainerGroup, kDnsGroup,
                                        kPolicyGroup,  kOtherGroup,     kWeaveGroup};

using Action = std::function<ExitCode(const Context&)>;

struct Command {
  std::string_view name;
  std::string_view group;  // heading in the help; empty: not listed
  std::string_view summary;
  Action (*declare)(CLI::App& app);
  Help help;
};

std::vector<Command> status_commands();
std::vector<Command> hosts_commands();
std::vector<Command> ping_commands();
std::vector<Command> map_commands();
std::vector<Command> support_commands();
std::vector<Command> init_commands();
std::vector<Command> mesh_commands();
std::vector<Command> address_commands();
std::vector<Command> pod_commands();
std::vector<Command> name_commands();
std::vector<Command> setup_commands();
std::vector<Command> proxy_commands();
std::vector<Command> ipam_commands();
std::vector<Command> policy_commands();
std::vector<Command> secret_commands();
std::vector<Command> member_commands();
std::vector<Command> tag_commands();
std::vector<Command> route_commands();
std::vector<Command> host_commands();

// Weave's commands that were removed: one line says what replaces each.
struct RemovedCommand {
  std::string_view name;
  std::string_view advice;
};
const std::vector<RemovedCommand>& removed_commands();

}  // namespace weft::cli
