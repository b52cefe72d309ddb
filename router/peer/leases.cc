// SPDX-License-Identifier: Apache-2.0
#include "router/peer/leases.h"

#include <algorithm>

namespace weft::peer {
namespace {

constexpr std::chrono::milliseconds kLapsedRetry{250};
constexpr std::chrono::seconds kLeaseCheck{2};
constexpr std::chrono::seconds kRenewalPauseMax{60};
constexpr int kRenewalsPerLease = 10;

Duration length_of(const trust::Lease& lease) {
  return std::chrono::seconds(lease.seconds);
}

}  // namespace

Bytes write(const LeaseMessage& message) {
  Bytes bytes;
  Writer out(bytes);
  out.u8(static_cast<std::uint8_t>(message.kind)).u48(message.holder.value());
  out.u64(message.run.value)
      .u64(static_cast<std::uint64_t>(message.asked_at.time_since_epoch().count()));
  return bytes;
}

std::optional<LeaseMessage> parse_lease_message(ByteView in) {
  Reader reader(in);
  const LeaseMessage out{.kind = static_cast<LeaseMessage::Kind>(reader.u8()),
                         .holder = PeerName::from_u48(reader.u48()),
                         .run = {reader.u64()},
                         .asked_at = TimePoint(Duration(static_cast<Duration::rep>(reader.u64())))};
  if (reader.failed()) return std::nullopt;
  return out;
}

void Leases::on_guests_change(TimePoint now, bool is_permanent) {
  if (!started_) started_ = now;
  was_ephemeral_ = (was_ephemeral_ && !is_permanent) || guests_.is_ephemeral(self_);
  for (const auto& [name, guest] : guests_.all()) {
    if (guest.lease.is_granted_by(self_)) granted_.try_emplace(name, Grant{now});
  }
  std::erase_if(granted_, [this](const auto& entry) { return !guests_.is_ephemeral(entry.first); });
  if (was_ephemeral_ || !granted_.empty() || !guests_.expiries().empty()) {
    deadline_ = earliest(deadline_, now + kLapsedRetry);
  }
}

void Leases::on_message(TimePoint now, PeerName from, const LeaseMessage& message, Effects& out) {
  const trust::Guest* guest = guests_.find(message.holder);
  if (guest == nullptr) return;
  const trust::Lease& lease = guest->lease;
  using Kind = LeaseMessage::Kind;
  if (message.kind == Kind::granted) {
    const bool ours = message.holder == self_ && message.run == run_;
    if (!ours || !lease.is_granted_by(from) || message.asked_at > elapsed(now)) return;
    TimePoint& last = received_.try_emplace(from, message.asked_at).first->second;
    last = std::max(last, message.asked_at);
    return;
  }
  if (!lease.is_granted_by(self_)) return;
  if (message.kind == Kind::renew && from == message.holder) {
    Grant& grant = granted_[from];
    if (grant.returned && grant.run == message.run) return;
    grant = {.at = now, .run = message.run};
    out.send.emplace_back(from, message).second.kind = Kind::granted;
  } else if (message.kind == Kind::propose_expiry && from == lease.keeper &&
             is_overdue(now, message.holder, lease)) {
    out.expire.push_back(message.holder);
  }
}

void Leases::on_deadline(TimePoint now, Effects& out) {
  deadline_ = now + kLeaseCheck;
  for (const auto& [name, guest] : guests_.all()) {
    if (name == self_ && guest.ephemeral()) renew(now, guest.lease, out);
    if (guest.lease.keeper != self_ || !is_overdue(now, name, guest.lease)) continue;
    if (guest.lease.witnesses.empty()) out.expire.push_back(name);
    for (const PeerName witness : guest.lease.witnesses)
      out.send.emplace_back(witness, LeaseMessage{LeaseMessage::Kind::propose_expiry, name});
  }
}

// The last request tells this run to a witness that has missed the earlier ones.
void Leases::leave(TimePoint now, Effects& out) {
  left_ = true;
  if (const trust::Guest* own = guests_.find(self_)) renew(now, own->lease, out);
}

// A grant to another run stays: the host may have been restarted instead of reset.
void Leases::on_left(PeerName holder, PeerUid run) {
  const auto found = granted_.find(holder);
  if (found != granted_.end() && found->second.run == run) found->second.returned = true;
}

void Leases::renew(TimePoint now, const trust::Lease& lease, Effects& out) {
  const LeaseMessage request{.holder = self_, .run = run_, .asked_at = elapsed(now)};
  if (has_lapsed(now)) {
    deadline_ = now + kLapsedRetry;
  } else if (request.asked_at < renew_at_) {
    return;
  }
  renew_at_ =
      request.asked_at + std::min<Duration>(length_of(lease) / kRenewalsPerLease, kRenewalPauseMax);
  out.send.emplace_back(lease.keeper, request);
  for (const PeerName witness : lease.witnesses)
    out.send.emplace_back(witness, request);
}

bool Leases::has_lapsed(TimePoint now) const {
  const trust::Guest* own = guests_.find(self_);
  if (own == nullptr) return was_ephemeral_ || guests_.is_ephemeral(self_);
  if (!own->ephemeral()) return false;
  if (left_) return true;
  const trust::Lease& lease = own->lease;
  const auto has_granted = [&, since = elapsed(now) - length_of(lease) / 2](PeerName grantor) {
    const auto found = received_.find(grantor);
    return found != received_.end() && found->second > since;
  };
  return !has_granted(lease.keeper) &&
         (lease.witnesses.empty() || !std::ranges::all_of(lease.witnesses, has_granted));
}

bool Leases::is_overdue(TimePoint now, PeerName holder, const trust::Lease& lease) const {
  const auto found = granted_.find(holder);
  if (found == granted_.end()) return now >= started_.value_or(now) + length_of(lease);
  return found->second.returned || now >= found->second.at + length_of(lease);
}

// The keeper may have granted a renewal while a witness signed the expiry.
bool Leases::may_reclaim(TimePoint now, PeerName holder) const {
  const auto found = guests_.expiries().find(holder);
  return found != guests_.expiries().end() && found->second.lease.keeper == self_ &&
         is_overdue(now, holder, found->second.lease);
}

}  // namespace weft::peer
