// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/password_history.h"

#include <algorithm>

#include "base/http/base64.h"
#include "base/text.h"

namespace weft::kube {

// Each line is "current|replaced UNIX-TIME BASE64".
PasswordHistory PasswordHistory::parse(std::string_view text) {
  PasswordHistory out;
  for (const std::string_view line : split(text, '\n')) {
    const auto words = split(line, ' ');
    if (words.size() != 3) continue;
    const auto until = parse_u64(words[1]);
    const auto password = from_base64(words[2]);
    if (!until || !password || password->empty()) continue;
    out.entries_.push_back({.password = *password,
                            .until = std::chrono::sys_seconds(std::chrono::seconds(*until)),
                            .current = words[0] == "current"});
  }
  return out;
}

std::string PasswordHistory::text() const {
  std::string out;
  for (const Entry& entry : entries_) {
    out += entry.current ? "current " : "replaced ";
    out += std::to_string(entry.until.time_since_epoch().count()) + " " + base64(entry.password) +
           "\n";
  }
  return out;
}

void PasswordHistory::update(std::chrono::sys_seconds now, std::vector<std::string> current) {
  if (current.empty()) {
    for (const Entry& entry : entries_)
      if (entry.current) current.push_back(entry.password);
  }
  std::vector<Entry> next;
  const auto add = [&](Entry entry) {
    const bool known = std::ranges::count(next, entry.password, &Entry::password) != 0;
    if (!known && now < entry.until && next.size() < kPasswordsMax)
      next.push_back(std::move(entry));
  };
  const auto renewal = now - now.time_since_epoch() % kRenewal + kRenewal;
  for (const std::string& password : current)
    add({.password = password, .until = renewal + kGrace, .current = true});
  for (const Entry& entry : entries_)
    add({.password = entry.password, .until = std::min(entry.until, now + kGrace)});
  entries_ = std::move(next);
}

std::vector<std::string> PasswordHistory::accepted() const {
  std::vector<std::string> out;
  out.reserve(entries_.size());
  for (const Entry& entry : entries_)
    out.push_back(entry.password);
  return out;
}

}  // namespace weft::kube
