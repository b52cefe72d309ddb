// SPDX-License-Identifier: Apache-2.0
// Floods an ARP request or neighbor solicitation after all, if the host that owns its target does
// not answer. An address in use elsewhere is then found long before the container asks again. The
// control thread has the only one, because a request and its reply may pass different workers.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "base/time_point.h"
#include "router/dataplane/forwarding/address_query.h"

namespace weft::overlay {

class RequestFallback {
 public:
  // Longer than most round trips, including a key exchange through a relay.
  static constexpr std::chrono::milliseconds kPatience{100};
  // By this time the container has repeated its request.
  static constexpr std::chrono::seconds kGiveUp{1};
  static constexpr std::size_t kWaitingMax = 256;
  // Floods pause while this many have had no reply, each for at most kUnansweredFor. A scan of
  // unused addresses therefore adds two floods a second, however fast it is.
  static constexpr std::size_t kUnansweredMax = 4;
  static constexpr std::chrono::seconds kUnansweredFor{2};
  // In a large mesh, all hosts together flood at most one request in this time, after a burst each.
  static constexpr std::chrono::milliseconds kMeshFloodEvery{100};
  static constexpr int kFloodBurst = 4;

  struct Request {
    AddressQuery query;
    TimePoint sent;
    std::size_t size = 0;
    std::array<Byte, AddressRequest::kSizeMax + 1> bytes{};

    // Has one byte of padding, so that no flood filter takes it for a copy of the first request.
    ByteView frame() const { return ByteView(bytes).first(size + 1); }
  };

  void set_mesh_size(std::size_t hosts);
  // `frame`, from which `request` was parsed, has gone to one host only.
  void on_request(TimePoint now, const AddressRequest& request, ByteView frame);
  void on_reply(TimePoint now, const AddressQuery& query);
  // Returns a request to flood now. Call it until it returns nothing.
  std::optional<Request> take_due(TimePoint now);
  std::optional<TimePoint> next_deadline() const;

 private:
  struct Recent {
    AddressQuery query;
    TimePoint until;
  };

  TimePoint ration_free_at() const { return burst_full_at_ - (kFloodBurst - 1) * flood_cost_; }

  Duration flood_cost_{};
  TimePoint burst_full_at_;
  std::vector<Request> waiting_;  // oldest first
  std::array<Recent, kUnansweredMax> unanswered_{};
  // One worker's report of a reply can overtake another's report of the request.
  std::array<Recent, 32> early_replies_{};
  std::size_t next_early_ = 0;
};

}  // namespace weft::overlay
