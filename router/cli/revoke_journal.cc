// SPDX-License-Identifier: Apache-2.0
#include "router/cli/revoke_journal.h"

#include <algorithm>
#include <cstdio>

#include "base/os/file.h"
#include "base/printable.h"
#include "base/text.h"

namespace weft::cli {

// Each line has a peer name and a nickname.
RevokeJournal::RevokeJournal(const std::string& key_file) : path_(key_file + ".revoking") {
  const std::string text = os::text_or_empty(path_);
  for (const std::string_view line : split(text, '\n')) {
    const std::size_t blank = line.find(' ');
    if (const auto name = PeerName::parse(line.substr(0, blank)))
      hosts_.push_back({name->text(), printable(line.substr(blank + 1))});
  }
}

void RevokeJournal::add(const std::vector<NamedHost>& hosts) {
  for (const NamedHost& host : hosts) {
    if (std::ranges::count(hosts_, host.name, &NamedHost::name) == 0) hosts_.push_back(host);
  }
  store();
}

void RevokeJournal::remove(const NamedHost& host) {
  std::erase_if(hosts_, [&host](const NamedHost& one) { return one.name == host.name; });
  store();
}

void RevokeJournal::store() const {
  if (hosts_.empty()) return static_cast<void>(std::remove(path_.c_str()));
  std::string text;
  for (const NamedHost& host : hosts_)
    text += host.name + " " + printable(host.label) + "\n";
  static_cast<void>(os::replace_file(path_, text, {.concurrent = true}));
}

}  // namespace weft::cli
