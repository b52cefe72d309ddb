// SPDX-License-Identifier: Apache-2.0
// The part of ConfigNews that describes its state to neighbors: as a hash, as digests of documents
// and reports, and as messages.
#include "base/mix.h"
#include "router/peer/config_news.h"

namespace weft::peer {
namespace {

// A document's key is this plus its kind. A report's key is its host's name, which is smaller.
constexpr std::uint64_t kDocumentKeyBase = std::uint64_t{1} << 48;

std::optional<trust::ConfigKind> kind_of_key(std::uint64_t key) {
  if (key <= kDocumentKeyBase || key > kDocumentKeyBase + trust::kConfigKindMax)
    return std::nullopt;
  return static_cast<trust::ConfigKind>(key - kDocumentKeyBase);
}

std::uint64_t document_hash(const trust::ConfigDocument& document) {
  return load_u64(document.signature);
}

std::uint64_t report_hash(PeerName name, PeerUid uid, std::uint64_t version) {
  return mix(mix(mix(name.value() + 1) ^ uid.value) ^ version);
}

}  // namespace

std::optional<Bytes> ConfigNews::state_behind(PeerName relay) const {
  std::set<PeerName> neighbors;
  if (const gossip::PeerRecord* record = topology_.find(relay)) {
    for (const gossip::ConnectionRecord& connection : record->connections)
      neighbors.insert(connection.peer);
  }
  neighbors.erase(topology_.self().name);
  return state_without(neighbors);
}

Bytes ConfigNews::own_state() const {
  std::set<PeerName> others;
  for (const auto& [name, held] : reports_)
    others.insert(name);
  others.erase(topology_.self().name);
  return state_without(others).value_or(Bytes());
}

std::uint64_t ConfigNews::own_hash() const {
  return mix(mix(document_revision_) ^ own_version_);
}

std::optional<Bytes> ConfigNews::state_without(const std::set<PeerName>& hosts) const {
  Bytes message;
  for (const auto& [kind, document] : documents_) {
    if (is_admin(document.admin)) trust::append_entry(message, document);
  }
  // Our own report always has room.
  const auto own = reports_.find(topology_.self().name);
  std::size_t size = own == reports_.end() ? 0 : entry_size(own->second.report);
  for (const auto& [name, held] : reports_) {
    if (held.stale_since || hosts.contains(name)) continue;
    const std::size_t more = name == topology_.self().name ? 0 : entry_size(held.report);
    if (size + more > kMessageReportBytesMax) continue;
    size += more;
    trust::append_entry(message, held.report);
  }
  if (message.empty()) return std::nullopt;
  return message;
}

std::optional<std::uint64_t> ConfigNews::hash() const {
  std::optional<std::uint64_t> out;
  const auto add = [&out](std::uint64_t part) {
    out = mix(out.value_or(0) ^ part);
  };
  for (const auto& [kind, document] : documents_) {
    if (is_admin(document.admin)) add(document_hash(document));
  }
  for (const auto& [name, held] : reports_) {
    if (held.stale_since) continue;
    add(held.report.uid.value);
    add(held.report.version);
  }
  return out;
}

std::vector<PartDigest> ConfigNews::digests() const {
  std::vector<PartDigest> out;
  for (const auto& [name, held] : reports_) {
    if (held.stale_since) continue;
    out.push_back({.key = name.value(),
                   .version = held.report.version,
                   .hash = report_hash(name, held.report.uid, held.report.version)});
  }
  for (const auto& [kind, document] : documents_) {
    if (!is_admin(document.admin)) continue;
    out.push_back({.key = kDocumentKeyBase + static_cast<std::uint64_t>(kind),
                   .version = document.number,
                   .hash = document_hash(document)});
  }
  return out;
}

Replica::Need ConfigNews::need(const PartDigest& theirs) const {
  if (const auto kind = kind_of_key(theirs.key)) return need_document(*kind, theirs);
  const auto name = PeerName::make(theirs.key);
  return name ? need_report(*name, theirs) : Need::no;
}

Replica::Need ConfigNews::need_document(trust::ConfigKind kind, const PartDigest& theirs) const {
  const trust::ConfigDocument* held = document(kind);
  if (key_ == nullptr || (held != nullptr && document_hash(*held) == theirs.hash)) return Need::no;
  const auto early = early_documents_.find(kind);
  if (early != early_documents_.end() && document_hash(early->second) == theirs.hash) {
    return Need::no;
  }
  if (held == nullptr || !is_admin(held->admin) || theirs.version >= held->number) return Need::yes;
  // A lower number wins if the admin key has been replaced, which we may be about to learn.
  return Need::later;
}

Replica::Need ConfigNews::need_report(PeerName name, const PartDigest& theirs) const {
  if (name == topology_.self().name) return Need::no;
  const gossip::PeerRecord* record = topology_.find(name);
  if (record == nullptr || report_hash(name, record->uid, theirs.version) != theirs.hash) {
    return Need::later;
  }
  for (const auto* among : {&reports_, &early_reports_}) {
    const auto held = among->find(name);
    if (held == among->end() || held->second.report.uid != record->uid) continue;
    if (held->second.report.version >= theirs.version) return Need::no;
  }
  const auto dropped = dropped_.find(name);
  const bool tried = dropped != dropped_.end() && dropped->second.version == theirs.version;
  return tried && !has_room(name, dropped->second.size) ? Need::no : Need::yes;
}

PartsPage ConfigNews::page(TimePoint /*now*/, std::span<const std::uint64_t> keys) const {
  PartsPage out;
  for (; out.key_count < keys.size() && out.message.size() < kPageBytes; ++out.key_count) {
    const std::uint64_t key = keys[out.key_count];
    if (const auto kind = kind_of_key(key)) {
      const trust::ConfigDocument* held = document(*kind);
      if (held != nullptr && is_admin(held->admin)) trust::append_entry(out.message, *held);
    } else if (const auto name = PeerName::make(key)) {
      const auto held = reports_.find(*name);
      if (held == reports_.end() || held->second.stale_since) continue;
      trust::append_entry(out.message, held->second.report);
    }
  }
  return out;
}

}  // namespace weft::peer
