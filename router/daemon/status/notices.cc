// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/notices.h"

#include "router/daemon/status/format.h"

namespace weft::daemon {

std::optional<Notice> Notice::make(ConditionCode code, Severity severity, std::string_view text) {
  if (text.empty() || text.size() > kBytesMax) return std::nullopt;
  if (severity == Severity::advice) return Notice(Condition::advice(code, printable(text)));
  return Notice(Condition::problem(code, printable(text)));
}

void Notices::set(TimePoint now, std::vector<Notice> notices) {
  notices_ = std::move(notices);
  set_at_ = now;
}

Conditions Notices::conditions(TimePoint now) const {
  Conditions out;
  if (now >= set_at_ + kLife) return out;
  for (const Notice& notice : notices_)
    out.push_back(notice.condition());
  return out;
}

Result<std::vector<Notice>, Failure> parse_notices(
    const std::vector<std::pair<std::string, std::string>>& parameters) {
  std::vector<Notice> out;
  ConditionCode code = "notice"_code;
  for (const auto& [name, value] : parameters) {
    if (name == "code" && !is_condition_code(value)) {
      return Failure{"a code has 1 to 40 lowercase letters, digits and hyphens"};
    }
    if (name == "code") code = {value};
    if (name != "notice" && name != "advice") continue;
    if (out.size() == Notices::kCountMax) {
      return Failure{"more than " + std::to_string(Notices::kCountMax) + " notices"};
    }
    auto notice =
        Notice::make(code, name == "advice" ? Severity::advice : Severity::problem, value);
    if (!notice) {
      return Failure{"a notice has 1 to " + std::to_string(Notice::kBytesMax) + " bytes, not " +
                     std::to_string(value.size())};
    }
    out.push_back(std::move(*notice));
  }
  return out;
}

}  // namespace weft::daemon
