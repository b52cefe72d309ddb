// SPDX-License-Identifier: Apache-2.0
// ARP and neighbor discovery suppression (compare RFC 9161): decides whether a request goes only to
// the host that owns its target address, or is flooded. Each thread has one, in its Forwarding.
// See docs/wire/flooding.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/time_point.h"
#include "gossip/token_bucket.h"
#include "router/dataplane/forwarding/address_owners.h"
#include "router/dataplane/forwarding/address_query.h"
#include "router/dataplane/forwarding/forward_table.h"

namespace weft::overlay {

struct RequestCounts {
  std::uint64_t directed = 0;  // sent to their owner alone, which may be this host
  std::uint64_t flooded = 0;
};

class RequestRouter {
 public:
  // The same request within this time is a repeat. Linux repeats one after a second.
  static constexpr std::chrono::seconds kRepeatWindow{3};
  // Among more hosts, floods of requests are rationed. Replies are late when the mesh is
  // overloaded, and each flood then adds a packet for every host.
  static constexpr std::size_t kSmallMeshMax = 64;
  // The limit on requests, and separately on replies, that are reported to RequestFallback. They
  // share the control thread's queue with heartbeats, and must not fill it.
  static constexpr std::uint32_t kReportBurst = 256;
  static constexpr std::chrono::milliseconds kReportEvery{1};

  explicit RequestRouter(PeerName us) : us_(us) {}

  // Null: every request is flooded.
  void set_owners(std::shared_ptr<const AddressOwners> owners) { owners_ = std::move(owners); }
  const std::shared_ptr<const AddressOwners>& owners() const { return owners_; }

  struct Route {
    PeerName owner;       // may be this host
    bool report = false;  // to RequestFallback
  };
  // For a frame from the bridge that would otherwise be flooded. Returns nothing if it must be.
  std::optional<Route> route(TimePoint now, ByteView frame, const ForwardTable& routes);
  // Whether a frame for the bridge is a reply to report to RequestFallback.
  bool reports_reply(TimePoint now, ByteView frame);

  // The owner of a packet's destination address in the ring, or the unknown peer.
  PeerName destination_owner(ByteView frame) const;

  const RequestCounts& counts() const { return counts_; }

 private:
  // A collision forgets a request, so that its repeat goes to the owner again.
  static constexpr unsigned kSlotBits = 10;

  struct Asked {
    std::uint64_t hash = 0;
    TimePoint until;
    std::uint64_t repeats = 0;
  };

  std::optional<PeerName> owner_for(const AddressRequest& request,
                                    const ForwardTable& routes) const;
  // Also remembers the request.
  std::uint64_t count_repeats(TimePoint now, const AddressQuery& query);

  PeerName us_;
  std::shared_ptr<const AddressOwners> owners_;
  std::vector<Asked> asked_ = std::vector<Asked>(std::size_t{1} << kSlotBits);
  gossip::TokenBucket request_reports_{kReportBurst, kReportEvery};
  gossip::TokenBucket reply_reports_{kReportBurst, kReportEvery};
  RequestCounts counts_;
};

}  // namespace weft::overlay
