// SPDX-License-Identifier: Apache-2.0
#include "router/peer/config_news.h"

#include <algorithm>
#include <utility>

#include "base/mix.h"
#include "crypto/hash.h"
#include "gossip/trust/secret_text.h"

namespace weft::peer {
namespace {

using trust::ConfigDocument;
using trust::HostReport;

// A report's entry in a message, without its fields.
constexpr std::size_t kReportOverhead = 127;

std::size_t entry_size(const HostReport& report) {
  return kReportOverhead + trust::wire_size(report.fields);
}

bool outranks(const ConfigDocument& offered, const ConfigDocument& held) {
  if (offered.number != held.number) return offered.number > held.number;
  if (offered == held) return false;
  const auto ours = crypto::sha256(trust::write(held));
  const auto theirs = crypto::sha256(trust::write(offered));
  return std::ranges::lexicographical_compare(ours.reveal(), theirs.reveal());
}

}  // namespace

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
  if (!trust::is_signed(document)) {
    ++rejected_count_;
    return Error{.code = Errc::refused, .what = "the document has an invalid signature"};
  }
  documents_[document.kind] = document;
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
  Held* kept = keep(among, {.report = std::move(report), .at = now});
  if (kept != nullptr && believed) out.changed = true;
  if (kept != nullptr && !believed) expire_at_ = earliest(expire_at_, now + kReportGrace);
  return kept;
}

ConfigNews::Held* ConfigNews::keep(std::map<PeerName, Held>& among, Held held) {
  const PeerName name = held.report.name;
  const auto old = among.find(name);
  const bool grows = old == among.end() || entry_size(old->second.report) < entry_size(held.report);
  std::size_t size = entry_size(held.report);
  for (auto at = among.begin(); grows && at != among.end(); ++at)
    size += at == old ? 0 : entry_size(at->second.report);
  if (size > kReportBytesMax || (old == among.end() && among.size() >= trust::kHostsMax)) {
    ++rejected_count_;
    return nullptr;
  }
  return &among.insert_or_assign(name, std::move(held)).first->second;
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
  if (members_.on_member_list(report.name, report.key)) return true;
  const gossip::PeerRecord* record = topology_.find(report.name);
  if (record != nullptr && record->signer) return record->signer->key == report.key;
  // The host is gone, or its record has lost its signature at a Weave host.
  const trust::Knowledge known = members_.knowledge();
  if (const auto met = known.met.find(report.name); met != known.met.end()) {
    return met->second.key == report.key;
  }
  return known.document.join_policy == trust::JoinPolicy::weave;
}

void ConfigNews::on_mesh_change(TimePoint now, Effects& out) {
  for (auto at = early_documents_.begin(); at != early_documents_.end();) {
    const bool decided = is_admin(at->second.admin);
    if (decided && take_document(at->second, out)) trust::append_entry(out.broadcast, at->second);
    at = decided ? early_documents_.erase(at) : std::next(at);
  }
  const auto is_disowned = [this](const auto& entry) {
    return entry.first != topology_.self().name && !has_right_key(entry.second.report);
  };
  if (std::erase_if(reports_, is_disowned) != 0) out.changed = true;
  for (auto& [name, held] : reports_) {
    if (is_current(held.report) != held.stale_since.has_value()) continue;
    held.stale_since = held.stale_since ? std::nullopt : std::optional(now);
    expire_at_ = earliest(expire_at_, now + kReportGrace);
    out.changed = true;
  }
  for (auto at = early_reports_.begin(); at != early_reports_.end();) {
    const HostReport& report = at->second.report;
    if (!is_current(report) || !has_right_key(report)) {
      ++at;
      continue;
    }
    const auto held = reports_.find(report.name);
    const bool newer = held == reports_.end() || held->second.report.uid != report.uid ||
                       held->second.report.version < report.version;
    if (newer && keep(reports_, std::move(at->second)) != nullptr) out.changed = true;
    at = early_reports_.erase(at);
  }
  if (!documents_.empty() || !reports_.empty()) compare_soon(now);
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
  reports_.insert_or_assign(self.name, Held{.report = std::move(report), .at = now});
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
  std::erase_if(early_reports_, [&](const auto& entry) { return is_over(entry.second.at); });
  const auto dropped = std::erase_if(reports_, [&](const auto& entry) {
    return entry.second.stale_since && is_over(*entry.second.stale_since);
  });
  if (dropped != 0) out.changed = true;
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
  // A neighbor that relays the channel unread cannot compare for the hosts behind it.
  const auto relays_unread = [this](const gossip::ConnectionRecord& connection) {
    const gossip::PeerRecord* record = topology_.find(connection.peer);
    return record != nullptr && !announces_config(*record);
  };
  if (key_ != nullptr && std::ranges::any_of(topology_.self().connections, relays_unread)) {
    out.broadcast = state().value_or(Bytes());
  }
}

std::optional<TimePoint> ConfigNews::next_deadline() const {
  return earliest(publish_at_, earliest(expire_at_, compare_at_));
}

std::optional<Bytes> ConfigNews::state() const {
  Bytes message;
  for (const auto& [kind, document] : documents_) {
    if (is_admin(document.admin)) trust::append_entry(message, document);
  }
  for (const auto& [name, held] : reports_) {
    if (!held.stale_since) trust::append_entry(message, held.report);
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
    if (is_admin(document.admin)) add(load_u64(document.signature));
  }
  for (const auto& [name, held] : reports_) {
    if (held.stale_since) continue;
    add(held.report.uid.value);
    add(held.report.version);
  }
  return out;
}

}  // namespace weft::peer
