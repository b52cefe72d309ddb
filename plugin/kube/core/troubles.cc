// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/troubles.h"

namespace weft::kube {

std::vector<std::string> Troubles::on_report(TimePoint now, const Conditions& conditions,
                                             const std::set<IpAddr>& starting) {
  std::erase_if(told_at_, [&](TimePoint at) { return now >= at + kTroublesPeriod; });
  std::map<std::string, Standing> before;
  standing_.swap(before);
  std::vector<std::string> out;
  for (const Condition& condition : conditions) {
    if (condition.severity != Severity::problem || condition.code.starts_with(kOwnCodePrefix))
      continue;
    const auto address = IpAddr::parse(condition.subject);
    if (address && starting.contains(*address)) continue;
    const std::string key = condition.code + " " + condition.subject;
    const auto known = before.find(key);
    Standing& standing =
        standing_.emplace(key, known == before.end() ? Standing{.since = now} : known->second)
            .first->second;
    const bool due = !standing.told && now >= standing.since + kTroublePatience;
    if (!due || told_at_.size() >= kTroublesTold) continue;
    standing.told = true;
    told_at_.push_back(now);
    out.push_back(condition.text);
  }
  return out;
}

}  // namespace weft::kube
