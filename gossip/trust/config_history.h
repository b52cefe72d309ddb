// SPDX-License-Identifier: Apache-2.0
// Of two documents that were signed on both sides of a partition, only one wins. A history names
// the predecessors of a document, so that the host whose change has lost can tell. It is a document
// of its own, because older versions reject unknown lines among the routes. docs/wire/config.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "gossip/trust/config_wire.h"

namespace weft::trust {

inline constexpr std::size_t kHistoryMax = 256;

// Nothing if that kind has no history.
std::optional<ConfigKind> history_kind(ConfigKind kind);

// The text of the history of `next`. `history` is the newest one, which may be of another document
// than `previous`. Number 0 stands for no document.
std::string extend_history(const ConfigDocument& history, const ConfigDocument& previous,
                           const ConfigDocument& next);

// The last document of each kind that was signed on this host.
class OwnChanges {
 public:
  OwnChanges() = default;
  // Of what write() has returned.
  explicit OwnChanges(ByteView stored);

  void on_signed(const ConfigDocument& document);
  // `history` may be null. A loss is reported until the next document.
  void on_held(const ConfigDocument& document, const ConfigDocument* history);
  bool is_lost(ConfigKind kind) const;
  Bytes write() const;

 private:
  struct Change {
    std::uint64_t admin = 0, number = 0, id = 0, text = 0;
    std::uint64_t winner = 0;  // 0: it has not lost
  };
  std::map<ConfigKind, Change> changes_;
};

}  // namespace weft::trust
