// SPDX-License-Identifier: Apache-2.0
// The report as JSON: Weave's structure under Go's field names, in its order, plus what Weft adds
// (docs/wire/http-api.md). Numbers are exact to 64 bits; an absent service is left out.
#pragma once

#include <string>

#include <nlohmann/json_fwd.hpp>

#include "router/daemon/status/report_parts.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

// The lists that grow with the whole mesh are null, unless `parts` touch them.
nlohmann::ordered_json report(const Snapshot& snapshot, const ReportParts& parts = {});
// What report() needs in its snapshot for these parts.
gossip::Detail detail_for(const ReportParts& parts);
// The report with the hosts and the address ring, but without names, MAC addresses and routes. Of
// the hosts' connections, it has one for each address at which a host is seen.
nlohmann::ordered_json mesh_report(const Snapshot& snapshot);
// The overview of `weave status` for programs: counts instead of lists.
nlohmann::ordered_json overview(const Snapshot& snapshot);
// As Weave prints it: four blanks, no newline at the end. Bytes that are not UTF-8 are replaced.
std::string json_text(const nlohmann::ordered_json& json);
std::string compact_json_text(const nlohmann::ordered_json& json);

}  // namespace weft::daemon
