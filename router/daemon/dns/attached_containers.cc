// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/attached_containers.h"

namespace weft::daemon {
namespace {

// A name that was taken has got another last character. Two holders whose names differ in no more
// than that end together: too late is better than too early.
bool is_there(std::string port, const std::set<std::string>& interfaces) {
  port.pop_back();
  const auto at = interfaces.lower_bound(port);
  return at != interfaces.end() && at->starts_with(port);
}

}  // namespace

AttachedContainers::AttachedContainers(PortOf port_of, const std::set<std::string>& known)
    : port_of_(port_of) {
  for (const std::string& holder : known)
    known_.emplace(holder, std::nullopt);
}

AttachedContainers::Ended AttachedContainers::on_look(TimePoint now,
                                                      const std::set<std::string>& holders,
                                                      const std::set<std::string>& interfaces) {
  std::erase_if(known_, [&](const auto& known) { return !holders.contains(known.first); });
  Ended out;
  for (const std::string& holder : holders) {
    const auto known = known_.find(holder);
    if (is_there(port_of_(holder), interfaces)) {
      known_[holder].reset();
    } else if (known == known_.end()) {
      continue;  // a CNI plugin's, or of somebody who uses it elsewhere
    } else if (!known->second) {
      known->second = now;
      out.now.push_back(holder);
    } else if (*known->second + kAddressKeptFor <= now) {
      out.long_ago.push_back(holder);
    }
  }
  return out;
}

std::set<std::string> AttachedContainers::known() const {
  std::set<std::string> out;
  for (const auto& [holder, gone] : known_)
    out.insert(holder);
  return out;
}

}  // namespace weft::daemon
