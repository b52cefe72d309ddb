// SPDX-License-Identifier: Apache-2.0
// The reply of GET /hosts: its parser, its texts, and its verdict. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "router/cli/health_check.h"

namespace weft::cli {

// All texts are printable.
struct ListedHost {
  std::string name, nickname, address, version, state, path;
  std::string via;  // a nickname, or else a peer name
  std::optional<std::uint64_t> last_seen_seconds, report_age_seconds, containers;
  bool permanent = false, removable = false, replaceable = false, vanishing = false;
  std::vector<std::string> roles;
  Conditions conditions;
  std::uint64_t omitted_problems = 0, omitted_advice = 0;
  std::vector<std::string> mesh_addresses{};
  std::string json;  // its object, as weaver has sent it

  const std::string& label() const { return nickname.empty() ? name : nickname; }
  bool is_absent() const { return state == "offline" || state == "unreachable"; }
};

// Ordered by nickname, with numbers by their value. Nothing if the text is not such a reply.
std::optional<std::vector<ListedHost>> parse_host_list(std::string_view text);

// By peer name or nickname.
std::vector<ListedHost> hosts_called(const std::vector<ListedHost>& hosts, const std::string& text);
// Those whose reported version has known gaps in tokens and revocation, as "h2 (VERSION)".
std::vector<std::string> hosts_with_older_membership(const std::vector<ListedHost>& hosts);

std::string hosts_table(const std::vector<ListedHost>& hosts);
std::string host_details(const ListedHost& host);
Verdict judge_hosts(const std::vector<ListedHost>& hosts, const CheckOptions& options);

}  // namespace weft::cli
