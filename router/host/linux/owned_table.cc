// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/owned_table.h"

#include <cerrno>
#include <utility>

namespace weft::linux_net {

Result<OwnedTable::Change, Failure> OwnedTable::keep(const std::string& text,
                                                     const std::string& fallback) {
  const bool same = text_ == text;
  auto nft = Nft::open();
  if (!nft) return Failure{to_string(nft.error())};
  const auto list = [&] {
    auto listed = nft->snapshot(family_, name_);
    return listed ? std::optional(std::move(*listed)) : std::nullopt;
  };
  const std::optional<Bytes> before = list();
  if (same && (before || text.empty()) && before == listed_) return Change::none;
  text_.reset();
  auto done = nft->apply(text);
  if (!done && done.error().cause.sys_errno == ENOENT && !fallback.empty())
    done = nft->apply(fallback);
  if (!done) return done.error();
  if (text.empty() && before) {
    const auto gone = nft->delete_table(family_, name_);
    if (!gone) return Failure{to_string(gone.error())};
  }
  text_ = text;
  listed_ = list();
  if (!same) return Change::replaced;
  return before ? Change::rules_restored : Change::table_restored;
}

}  // namespace weft::linux_net
