// SPDX-License-Identifier: Apache-2.0
// Messages of the gossip channel "nameserver", in Weave's gob: docs/wire/names.md.
#pragma once

#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "router/dns/core/table.h"

namespace weft::dns {

// Versions above it are nobody's: their owners could outbid them no more.
inline constexpr std::int64_t kVersionMax = std::int64_t{1} << 62;

struct TableMessage {
  UnixTime sent = 0;  // by the sender's clock
  std::vector<Entry> entries;
  friend bool operator==(const TableMessage&, const TableMessage&) = default;
};

// Leaves out entries beyond our limits, and names that nobody can ask for. Refuses more than
// kMessageEntriesMax entries.
Result<TableMessage> parse_table(ByteView in);
// Sorts the entries, and writes one of those that differ in case alone: a Weave host ends at the
// second.
Bytes write_table(TableMessage message);

}  // namespace weft::dns
