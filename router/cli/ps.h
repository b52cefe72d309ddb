// SPDX-License-Identifier: Apache-2.0
// Lists the containers on this host's bridge: interfaces found in namespaces, joined with the
// daemon's allocations.
#pragma once

#include <string>
#include <vector>

#include "base/mac.h"
#include "router/cli/api.h"

namespace weft::cli {

struct PodRow {
  std::string ident;           // owner of the addresses; the namespace's file name if nobody is
  std::optional<MacAddr> mac;  // none: allocated, and no interface found
  std::vector<IpNet> addresses;
  std::string interface;
  std::string netns;
  std::optional<std::vector<std::string>> names{};  // in DNS; none: nobody has asked
};

Result<std::vector<PodRow>, Failure> list_pods(const Context& context, const std::string& bridge);
// Those that have an interface; also without a daemon, which alone knows who owns an address.
std::vector<PodRow> living_pods(const Context& context, const std::string& bridge);

// Fills in the DNS names of each row's addresses.
void add_dns_names(const Context& context, std::vector<PodRow>& rows);

// Rows whose ident begins with one of `prefixes`; all rows if there are none.
std::vector<PodRow> filter_pods(std::vector<PodRow> rows, const std::vector<std::string>& prefixes);
// Weave's columns: the ID's first 12 characters, MAC, addresses. Ours, as "weave:expose", are not
// shortened.
std::string pods_text(const std::vector<PodRow>& rows);
std::string pods_json(const std::vector<PodRow>& rows);

}  // namespace weft::cli
