// SPDX-License-Identifier: Apache-2.0
#include "router/peer/config_news.h"

#include <algorithm>
#include <set>
#include <utility>

#include "crypto/hash.h"
#include "gossip/trust/members.h"
#include "gossip/trust/secret_text.h"

namespace weft::peer {
namespace {

using trust::ConfigDocument;
using trust::HostReport;

// A report's entry in a message, without its fields.
constexpr std::size_t kReportOverhead = 127;

bool outranks(const ConfigDocument& offered, const ConfigDocument& held) {
  if (offered.number != held.number) return offered.number > held.number;
  if (offered == held) return false;
  const auto ours = crypto::sha256(trust::write(held));
  const auto theirs = crypto::sha256(trust::write(offered));
  return std::ranges::lexicographical_compare(ours.reveal(), theirs.reveal());
}

}  // namespace

std::size_t entry_size(const HostReport& report) {
  return kReportOverhead + trust::wire_size(report.fields);
}

bool announces_config(const gossip::PeerRecord& record) {
  return record.signer && (record.signer->abilities & gossip::Signer::kConfig) != 0;
}

ConfigNews::ConfigNews(Options options)
    : topology_(options.topology), members_(options.members), key_(options.key) {
  if (key_ == nullptr) return;
  for (StoreConfig& stored : options.stored)
    documents_[stored.document.kind] = std::move(stored.document);
}

const ConfigDocument* ConfigNews::document(trust::ConfigKind kind) const {
  const auto found = documents_.find(kind);
  return found == documents_.end() ? nullptr : &found->second;
}

// The membership document does not cross Weave hosts, but a generated password names the key.
bool ConfigNews::is_admin(const crypto::HostKey& key) const {
  const trust::MembershipDocument& membership = members_.document();
  if (members_.has_signed_document()) return membership.admin == key;
  if (members_.follows_cluster() || membership.secrets.empty()) return false;
  return trust::named_admin(membership.secrets.front().reveal()) == trust::fingerprint(key);
}

Result<> ConfigNews::take_document(const ConfigDocument& document, Effects& out) {
  if (!is_admin(document.admin)) {
    return Error{.code = Errc::refused, .what = "the document is not signed by the admin key"};
  }
  const ConfigDocument* held = this->document(document.kind);
  if (held != nullptr && held->admin == document.admin && !outranks(document, *held)) {
    return Error{.code = Errc::conflict,
                 .what = "this host already has the same or a newer document"};
  }
  if (held == nullptr && members_.predates_invitation(document)) {
    return Error{.code = Errc::conflict,
                 .what = "the mesh has a newer document, which has not reached this host"};
  }
  if (!trust::is_signed(document)) {
    ++rejected_count_;
    return Error{.code = Errc::refused, .what = "the document has an invalid signature"};
  }
  documents_[document.kind] = document;
  ++document_revision_;
  out.store.push_back({document});
  out.changed = true;
  return {};
}

Result<> ConfigNews::offer(const ConfigDocument& document, Effects& out) {
  if (auto taken = take_document(document, out); !taken) return taken;
  trust::append_entry(out.broadcast, document);
  return {};
}

// The first document may overtake the membership document that names its key.
bool ConfigNews::hear_document(ConfigDocument& document, Effects& out) {
  if (key_ == nullptr) return false;
  if (is_admin(document.admin)) return take_document(document, out).has_value();
  early_documents_[document.kind] = std::move(document);
  return false;
}

void ConfigNews::on_broadcast(TimePoint now, ByteView message, Effects& out) {
  // Whoever sent it may only have relayed it, so the link is not to blame.
  auto heard = trust::parse_config_message(message);
  if (!heard) return;
  for (ConfigDocument& document : heard->documents) {
    if (hear_document(document, out)) trust::append_entry(out.relay, document);
  }
  for (HostReport& report : heard->reports) {
    // It is forwarded once, even if gossip has brought it here before.
    Held* held = hear_report(now, std::move(report), out);
    if (held != nullptr && !std::exchange(held->passed_on, true)) {
      trust::append_entry(out.relay, held->report);
    }
  }
  // A comparison would find the differences that are under way.
  if (compare_at_ && out.changed) compare_soon(now);
}

void ConfigNews::on_gossip(TimePoint now, ByteView message, Effects& out) {
  auto heard = trust::parse_config_message(message);
  if (!heard) return;
  for (ConfigDocument& document : heard->documents) {
    if (hear_document(document, out)) trust::append_entry(out.broadcast, document);
  }
  for (HostReport& report : heard->reports)
    hear_report(now, std::move(report), out);
  // Other neighbors may lack what we lacked.
  if (out.changed) compare_soon(now);
}

void ConfigNews::on_page(TimePoint now, ByteView message, Effects& out) {
  on_gossip(now, message, out);
  // The comparison passes a fetched document on. A broadcast would come from every host.
  out.broadcast.clear();
}

ConfigNews::Held* ConfigNews::hear_report(TimePoint now, HostReport report, Effects& out) {
  if (report.name == topology_.self().name) return nullptr;
  const bool believed = is_current(report) && has_right_key(report);
  auto& among = believed ? reports_ : early_reports_;
  if (const auto found = among.find(report.name); found != among.end()) {
    const HostReport& held = found->second.report;
    if (held.uid == report.uid && held.key == report.key && held.version >= report.version) {
      return held.version == report.version ? &found->second : nullptr;
    }
  }
  if (!is_authentic(report)) {
    ++rejected_count_;
    return nullptr;
  }
  Held held{.report = std::move(report), .at = now};
  Held* kept = believed ? believe(std::move(held)) : keep_waiting(std::move(held));
  if (kept != nullptr && believed) out.changed = true;
  if (kept != nullptr && !believed) expire_at_ = earliest(expire_at_, now + kReportGrace);
  return kept;
}

bool ConfigNews::has_room(PeerName name, std::size_t size) const {
  const auto old = reports_.find(name);
  if (old == reports_.end()) {
    return reports_.size() < trust::kHostsMax && report_bytes_ + size <= kReportBytesMax;
  }
  const std::size_t old_size = entry_size(old->second.report);
  return size <= old_size || report_bytes_ - old_size + size <= kReportBytesMax;
}

ConfigNews::Held* ConfigNews::believe(Held held) {
  const HostReport& report = held.report;
  const Dropped offered{.uid = report.uid, .version = report.version, .size = entry_size(report)};
  const auto dropped = dropped_.find(report.name);
  const bool newest = dropped == dropped_.end() || dropped->second.version <= report.version;
  if (has_room(report.name, offered.size)) {
    if (newest) dropped_.erase(report.name);
    return &put_report(std::move(held));
  }
  ++rejected_count_;
  if (newest) dropped_[report.name] = offered;
  return nullptr;
}

ConfigNews::Held* ConfigNews::keep_waiting(Held held) {
  const PeerName name = held.report.name;
  const auto old = early_reports_.find(name);
  const bool is_new = old == early_reports_.end();
  const std::size_t size =
      early_report_bytes_ + entry_size(held.report) - (is_new ? 0 : entry_size(old->second.report));
  if (size > kMessageReportBytesMax || (is_new && early_reports_.size() >= trust::kHostsMax)) {
    ++rejected_count_;
    return nullptr;
  }
  early_report_bytes_ = size;
  return &early_reports_.insert_or_assign(name, std::move(held)).first->second;
}

ConfigNews::Held& ConfigNews::put_report(Held held) {
  const auto [at, is_new] = reports_.try_emplace(held.report.name);
  Held& slot = at->second;
  if (!is_new) report_bytes_ -= entry_size(slot.report);
  report_bytes_ += entry_size(held.report);
  // Readers tell a stale report from a current one with the same fields.
  if (slot.stale_since) count_changes({}, held.report.fields);
  count_changes(slot.report.fields, held.report.fields);
  slot = std::move(held);
  return slot;
}

bool ConfigNews::erase_reports(const std::function<bool(const Held&)>& goes) {
  const std::size_t erased = std::erase_if(reports_, [&](const auto& entry) {
    if (!goes(entry.second)) return false;
    report_bytes_ -= entry_size(entry.second.report);
    count_changes(entry.second.report.fields, {});
    return true;
  });
  return erased != 0;
}

void ConfigNews::count_changes(const trust::ReportFields& before,
                               const trust::ReportFields& after) {
  for (const auto& [tag, value] : before) {
    const auto found = after.find(tag);
    if (found == after.end() || found->second != value) ++revisions_[tag];
  }
  for (const auto& [tag, value] : after) {
    if (!before.contains(tag)) ++revisions_[tag];
  }
}

bool ConfigNews::is_authentic(const HostReport& report) const {
  return key_ == nullptr || trust::is_signed(report);
}

bool ConfigNews::is_current(const HostReport& report) const {
  const gossip::PeerRecord* record = topology_.find(report.name);
  return record != nullptr && record->uid == report.uid;
}

bool ConfigNews::has_right_key(const HostReport& report) const {
  if (key_ == nullptr) return true;
  if (!members_.may_have(report.name, report.key, false)) return false;
  if (trust::is_member(members_.knowledge(), report.name, report.key)) return true;
  const gossip::PeerRecord* record = topology_.find(report.name);
  if (record != nullptr && record->signer) return record->signer->key == report.key;
  // The host is gone, or its record has lost its signature at a Weave host.
  const trust::Knowledge known = members_.knowledge();
  if (const auto met = known.met.find(report.name); met != known.met.end()) {
    return met->second.key == report.key;
  }
  return known.document.join_policy == trust::JoinPolicy::weave;
}

void ConfigNews::review_report(TimePoint now, PeerName host, Effects& out) {
  const auto found = reports_.find(host);
  if (found == reports_.end()) return;
  Held& held = found->second;
  const bool is_disowned = host != topology_.self().name && !has_right_key(held.report);
  if (!is_disowned && is_current(held.report) != held.stale_since.has_value()) return;
  count_changes(held.report.fields, {});
  out.changed = true;
  if (is_disowned) {
    report_bytes_ -= entry_size(held.report);
    reports_.erase(found);
    return;
  }
  held.stale_since = held.stale_since ? std::nullopt : std::optional(now);
  expire_at_ = earliest(expire_at_, now + kReportGrace);
}

void ConfigNews::on_mesh_change(TimePoint now, Effects& out,
                                const std::optional<std::set<PeerName>>& only) {
  for (auto at = early_documents_.begin(); at != early_documents_.end();) {
    const bool decided = is_admin(at->second.admin);
    if (decided && take_document(at->second, out)) trust::append_entry(out.broadcast, at->second);
    at = decided ? early_documents_.erase(at) : std::next(at);
  }
  if (only) {
    for (const PeerName host : *only)
      review_report(now, host, out);
  } else {
    for (auto next = reports_.begin(); next != reports_.end();)
      review_report(now, (next++)->first, out);
  }
  std::erase_if(dropped_, [this](const auto& entry) {
    const gossip::PeerRecord* record = topology_.find(entry.first);
    return record == nullptr || record->uid != entry.second.uid;
  });
  promote_early_reports(out);
  on_connections_change(now);
}

void ConfigNews::on_connections_change(TimePoint now) {
  if (!documents_.empty() || !reports_.empty()) compare_soon(now);
}

void ConfigNews::promote_early_reports(Effects& out) {
  for (auto at = early_reports_.begin(); at != early_reports_.end();) {
    const HostReport& report = at->second.report;
    if (!is_current(report) || !has_right_key(report)) {
      ++at;
      continue;
    }
    const auto held = reports_.find(report.name);
    const bool newer = held == reports_.end() || held->second.report.uid != report.uid ||
                       held->second.report.version < report.version;
    early_report_bytes_ -= entry_size(report);
    if (newer && believe(std::move(at->second)) != nullptr) out.changed = true;
    at = early_reports_.erase(at);
  }
}

Result<> ConfigNews::set_field(TimePoint now, std::uint8_t tag, std::optional<Bytes> value) {
  trust::ReportFields fields = own_fields_;
  fields.erase(tag);
  if (value) fields.emplace(tag, std::move(*value));
  if (trust::wire_size(fields) > trust::kReportFieldsSizeMax) {
    return Error{.code = Errc::too_large, .what = "this host's report would exceed 256 KiB"};
  }
  if (fields == own_fields_) return {};
  own_fields_ = std::move(fields);
  publish_at_ = published_at_ ? std::max(now, *published_at_ + kReportPause) : now;
  return {};
}

void ConfigNews::publish(TimePoint now, Effects& out) {
  const gossip::PeerRecord& self = topology_.self();
  HostReport report{
      .name = self.name, .uid = self.uid, .version = ++own_version_, .fields = own_fields_};
  if (key_ != nullptr) trust::sign(report, *key_);
  trust::append_entry(out.broadcast, report);
  put_report({.report = std::move(report), .at = now});
  publish_at_.reset();
  published_at_ = now;
  out.changed = true;
}

void ConfigNews::expire(TimePoint now, Effects& out) {
  expire_at_.reset();
  const auto is_over = [&](TimePoint since) {
    if (since + kReportGrace <= now) return true;
    expire_at_ = earliest(expire_at_, since + kReportGrace);
    return false;
  };
  std::erase_if(early_reports_, [&](const auto& entry) {
    if (!is_over(entry.second.at)) return false;
    early_report_bytes_ -= entry_size(entry.second.report);
    return true;
  });
  if (erase_reports(
          [&](const Held& held) { return held.stale_since && is_over(*held.stale_since); }))
    out.changed = true;
}

void ConfigNews::retain(TimePoint now, PeerName host) {
  const auto held = reports_.find(host);
  if (held != reports_.end() && held->second.stale_since) held->second.stale_since = now;
}

void ConfigNews::on_path_state(TimePoint now, PeerName host, ByteView message, Effects& out) {
  auto heard = trust::parse_config_message(message);
  const auto held = reports_.find(host);
  if (!heard || held == reports_.end()) return;
  for (ConfigDocument& document : heard->documents) {
    if (hear_document(document, out)) trust::append_entry(out.broadcast, document);
  }
  if (heard->reports.size() != 1) return;
  HostReport& report = heard->reports.front();
  const HostReport& before = held->second.report;
  const bool follows = report.name == host && report.uid == before.uid &&
                       report.key == before.key && report.version > before.version;
  if (!follows || !is_authentic(report)) return;
  if (believe({.report = std::move(report), .at = now, .stale_since = held->second.stale_since}) !=
      nullptr)
    out.changed = true;
}

void ConfigNews::compare_soon(TimePoint now) {
  if (!compare_by_) compare_by_ = now + kConfigCompareMax;
  compare_at_ = std::min<TimePoint>(now + kConfigQuiet, *compare_by_);
}

void ConfigNews::on_deadline(TimePoint now, Effects& out) {
  if (publish_at_ && *publish_at_ <= now) publish(now, out);
  if (expire_at_ && *expire_at_ <= now) expire(now, out);
  if (!compare_at_ || *compare_at_ > now) return;
  compare_at_.reset();
  compare_by_.reset();
  out.compare = true;
  if (key_ != nullptr) out.state_through = unread_relays();
}

std::optional<TimePoint> ConfigNews::next_deadline() const {
  return earliest(publish_at_, earliest(expire_at_, compare_at_));
}

}  // namespace weft::peer
