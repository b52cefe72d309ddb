// SPDX-License-Identifier: Apache-2.0
// The leases of ephemeral hosts, as their holder, keeper or witness sees them.
//
// A lease is current for half its length from the moment at which the holder asked, if its keeper
// or all its witnesses grant that. It expires when the keeper and one witness have granted nothing
// for the whole lease, and only the keeper reclaims its addresses. Only durations are compared, and
// nothing is stored: after a start, a holder has no lease, and the others wait a whole one.
// docs/wire/invitations.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/time_point.h"
#include "gossip/trust/guests.h"

namespace weft::peer {

struct LeaseMessage {
  enum class Kind : std::uint8_t { renew = 1, granted = 2, propose_expiry = 3 };
  Kind kind = Kind::renew;
  PeerName holder;
  PeerUid run{};
  TimePoint asked_at{};  // by the holder's clock
};
Bytes write(const LeaseMessage& message);
std::optional<LeaseMessage> parse_lease_message(ByteView in);

class Leases {
 public:
  // How long the machine has been suspended, which the monotonic clock leaves out.
  using Suspended = std::function<Duration()>;
  struct Effects {
    std::vector<std::pair<PeerName, LeaseMessage>> send;
    std::vector<PeerName> expire;
  };

  // `guests` outlives this.
  Leases(PeerName self, PeerUid run, const trust::Guests& guests, Suspended suspended)
      : self_(self), run_(run), guests_(guests), suspended_(std::move(suspended)) {}

  // `is_permanent`: the admin key has put this host on the member list.
  void on_guests_change(TimePoint now, bool is_permanent);
  void on_message(TimePoint now, PeerName from, const LeaseMessage& message, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  // This host gives up its lease for the rest of this run.
  void leave(TimePoint now, Effects& out);
  // That run of the holder has signed that it leaves, so our grants to it are void.
  void on_left(PeerName holder, PeerUid run);
  std::optional<TimePoint> next_deadline() const { return deadline_; }

  // This host is ephemeral, and its renewal is late, so it may expire.
  bool has_lapsed(TimePoint now) const;
  bool has_left() const { return left_; }
  bool may_reclaim(TimePoint now, PeerName holder) const;

 private:
  struct Grant {
    TimePoint at;  // without a run: when we learned of the holder
    std::optional<PeerUid> run{};
    bool returned = false;
  };

  TimePoint elapsed(TimePoint now) const { return suspended_ ? now + suspended_() : now; }
  bool is_overdue(TimePoint now, PeerName holder, const trust::Lease& lease) const;
  void renew(TimePoint now, const trust::Lease& lease, Effects& out);

  PeerName self_;
  PeerUid run_;
  const trust::Guests& guests_;
  Suspended suspended_;
  bool was_ephemeral_ = false, left_ = false;
  std::optional<TimePoint> started_, deadline_;
  TimePoint renew_at_{};
  std::map<PeerName, TimePoint> received_;  // by grantor: when we asked for its last grant
  std::map<PeerName, Grant> granted_;       // by holder: our last one
};

}  // namespace weft::peer
