// SPDX-License-Identifier: Apache-2.0
// What the CNI plugin has recorded of each attachment's anti-spoofing rules: what a container may
// send, whatever the kernel's table says. The plugin writes attached/<id>:<interface> whole or not
// at all, and before the rules.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "router/host/linux/pod_guard.h"

namespace weft::attachments {

struct GuardRecord {
  std::string container;
  std::string host_name;  // the host's end of its interface
  // With the addresses of this interface alone. None: it may send anything.
  std::optional<linux_net::PodGuard> guard;
};

// The guards that hold: a container may use each of its addresses on each of its interfaces.
// A record without one keeps none.
std::vector<GuardRecord> effective_guards(std::vector<GuardRecord> records);

// Parses one record; nullopt: damaged, or of addresses without an interface.
std::optional<GuardRecord> parse_guard_record(const std::string& text);
// Those in the plugin's state directory, the newest last; a missing directory has none.
std::vector<GuardRecord> read_guard_records(const std::string& directory);

}  // namespace weft::attachments
