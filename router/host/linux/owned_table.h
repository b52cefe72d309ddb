// SPDX-License-Identifier: Apache-2.0
// An nftables table that is replaced as a whole, and restored if another program changes it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "router/host/linux/nft.h"

namespace weft::linux_net {

class OwnedTable {
 public:
  enum class Change : std::uint8_t { none, replaced, rules_restored, table_restored };

  // `name` outlives this.
  OwnedTable(NftFamily family, std::string_view name) : family_(family), name_(name) {}

  // `text` has the commands that replace the table; empty: there is to be none.
  // If the kernel lacks a module that they need, `fallback` takes their place.
  Result<Change, Failure> keep(const std::string& text, const std::string& fallback = "");

 private:
  NftFamily family_;
  std::string_view name_;
  std::optional<std::string> text_;  // none: unknown, an earlier run may have left the table
  std::optional<Bytes> listed_;
};

}  // namespace weft::linux_net
