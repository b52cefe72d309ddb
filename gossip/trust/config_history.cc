// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/config_history.h"

#include "crypto/hash.h"

namespace weft::trust {
namespace {

constexpr std::size_t kDocumentIdSize = 8;

std::uint64_t document_id(const ConfigDocument& document) {
  return load_u64(document.signature);
}

std::uint64_t text_digest(const ConfigDocument& document) {
  return load_u64(crypto::sha256(as_bytes(document.text)).reveal());
}

// The IDs of the document and its predecessors, the newest first.
Bytes lineage_of(const ConfigDocument& document, const ConfigDocument* history) {
  Bytes own;
  Writer(own).u64(document_id(document));
  if (history == nullptr || !history->text.starts_with(as_text(own))) return own;
  return to_bytes(as_bytes(history->text));
}

}  // namespace

std::optional<ConfigKind> history_kind(ConfigKind kind) {
  if (kind == ConfigKind::routes) return ConfigKind::routes_history;
  if (kind == ConfigKind::rules) return ConfigKind::rules_history;
  if (kind == ConfigKind::roster) return ConfigKind::roster_history;
  return std::nullopt;
}

std::string extend_history(const ConfigDocument& history, const ConfigDocument& previous,
                           const ConfigDocument& next) {
  Bytes out = lineage_of(next, nullptr);
  if (next.number > 1) append(out, lineage_of(previous, &history));
  return std::string(as_text(out).substr(0, kHistoryMax * kDocumentIdSize));
}

OwnChanges::OwnChanges(ByteView stored) {
  for (Reader in(stored); !in.failed();) {
    const auto kind = static_cast<ConfigKind>(in.u8());
    const Change change{in.u64(), in.u64(), in.u64(), in.u64(), in.u64()};
    if (!in.failed()) changes_[kind] = change;
  }
}

Bytes OwnChanges::write() const {
  Bytes out;
  for (const auto& [kind, one] : changes_) {
    Writer writer(out);
    writer.u8(static_cast<std::uint8_t>(kind));
    writer.u64(one.admin).u64(one.number).u64(one.id).u64(one.text).u64(one.winner);
  }
  return out;
}

void OwnChanges::on_signed(const ConfigDocument& document) {
  if (!history_kind(document.kind)) return;
  changes_[document.kind] = {.admin = load_u64(document.admin.bytes),
                             .number = document.number,
                             .id = document_id(document),
                             .text = text_digest(document)};
}

void OwnChanges::on_held(const ConfigDocument& document, const ConfigDocument* history) {
  const auto found = changes_.find(document.kind);
  if (found == changes_.end()) return;
  Change& own = found->second;
  if (own.winner == document_id(document)) return;
  if (own.winner != 0 || own.admin != load_u64(document.admin.bytes)) {
    changes_.erase(found);
    return;
  }
  // The change stays on record while it is among the predecessors, because they may all lose.
  const Bytes lineage = lineage_of(document, history);
  const std::uint64_t steps = document.number - own.number;
  if (document.number < own.number || steps >= lineage.size() / kDocumentIdSize) return;
  if (load_u64(ByteView(lineage).subspan(steps * kDocumentIdSize)) == own.id) return;
  if (text_digest(document) == own.text) return on_signed(document);
  own.winner = document_id(document);
}

bool OwnChanges::is_lost(ConfigKind kind) const {
  const auto found = changes_.find(kind);
  return found != changes_.end() && found->second.winner != 0;
}

}  // namespace weft::trust
