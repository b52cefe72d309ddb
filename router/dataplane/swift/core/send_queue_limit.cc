// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/send_queue_limit.h"

#include <algorithm>

namespace weft::swift {
namespace {

constexpr std::int64_t kBytesPerTimestamp = SendQueueLimit::kDestinationBytes / 4;
constexpr std::size_t kAwaitedTimestampsMax = 1024;  // enough for a full socket buffer
// A datagram that the kernel drops gets no timestamp, so a destination that seems full is probed.
// The interval doubles while nothing departs.
constexpr std::chrono::milliseconds kProbeInterval{100};
constexpr int kProbeDoublingsMax = 3;
constexpr std::int64_t kProbeBytes = 2500;  // one datagram, as the kernel counts it
// Network cards take packets in batches, so a shorter time shows no rate.
constexpr std::chrono::milliseconds kMeasurementMin{5};
constexpr std::chrono::seconds kMeasurementMax{1};

}  // namespace

void SendQueueLimit::Destination::advance_measurement(TimePoint now) {
  // A queue that runs empty does not show how fast it could drain.
  if (backlog() < kDestinationBytes / 2) {
    measured_since = now;
    measured_from = departed;
  } else if (now - measured_since > kMeasurementMax) {
    measured_since += (now - measured_since) / 2;
    measured_from += (departed - measured_from) / 2;
  }
}

bool SendQueueLimit::Destination::is_full(TimePoint now) const {
  const auto elapsed = now - measured_since;
  const double delays = std::chrono::duration<double>(elapsed) / kDelay;
  const auto excess = static_cast<double>(backlog() - kDestinationBytes);
  return elapsed >= kMeasurementMin &&
         excess * delays > static_cast<double>(departed - measured_from);
}

SendQueueLimit::SendQueueLimit() {
  destinations_.reserve(kDestinationsMax);
  awaited_.reserve(kAwaitedTimestampsMax);
}

SendQueueLimit::Verdict SendQueueLimit::admit(TimePoint now, std::int64_t queued, const IpAddr& to,
                                              std::int64_t size) {
  if (queued < kSocketBytes / 2) {
    destinations_.clear();
    awaited_.clear();
    return Verdict::send;
  }
  Destination& destination = find_or_add(to);
  // This is all that is known behind a driver that gives no timestamps.
  note_departure(destination, destination.sent - queued);
  destination.advance_measurement(now);
  const bool full = queued > kSocketBytes && destination.is_full(now);
  if (full) {
    if (now - destination.stamped_at < kProbeInterval * (1 << destination.probes))
      return Verdict::drop;
    destination.probes = std::min(destination.probes + 1, kProbeDoublingsMax);
  }
  destination.sent += full ? std::min(size, kProbeBytes) : size;
  if (!full && destination.sent - destination.stamped < kBytesPerTimestamp) return Verdict::send;
  destination.stamped = destination.sent;
  destination.stamped_at = now;
  if (awaited_.size() == kAwaitedTimestampsMax) awaited_.erase(awaited_.begin());
  awaited_.push_back({.number = next_number_++, .to = to, .position = destination.sent});
  return full ? Verdict::probe : Verdict::send_with_timestamp;
}

void SendQueueLimit::on_timestamp(std::uint32_t number) {
  const auto found = std::ranges::find(awaited_, number, &AwaitedTimestamp::number);
  if (found == awaited_.end()) return;
  const AwaitedTimestamp arrived = *found;
  note_departure(find_or_add(arrived.to), arrived.position);
}

void SendQueueLimit::restart_numbering() {
  awaited_.clear();
  next_number_ = 0;
}

SendQueueLimit::Destination& SendQueueLimit::find_or_add(const IpAddr& address) {
  const auto found = std::ranges::find(destinations_, address, &Destination::address);
  if (found != destinations_.end()) return *found;
  if (destinations_.size() == kDestinationsMax) {
    const auto smallest = std::ranges::min_element(destinations_, {}, &Destination::backlog);
    note_departure(*smallest, smallest->sent);
    destinations_.erase(smallest);
  }
  Destination& added = destinations_.emplace_back();
  added.address = address;
  return added;
}

void SendQueueLimit::note_departure(Destination& destination, std::int64_t position) {
  if (position <= destination.departed) return;
  destination.departed = position;
  destination.probes = 0;
  std::erase_if(awaited_, [&](const AwaitedTimestamp& awaited) {
    return awaited.position <= position && awaited.to == destination.address;
  });
}

}  // namespace weft::swift
