// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/trace_slots.h"

#include <utility>

namespace weft::trace {

TraceSlots::Order TraceSlots::on_request(TimePoint now, PeerName asker,
                                         const TraceRequest& request) {
  if (now >= window_ends_) {
    window_ends_ = now + std::chrono::seconds(1);
    requests_ = 0;
  }
  if (requests_ == kRequestsPerSecond) return {};
  ++requests_;
  const bool stops = request.attempt == TraceRequest::kStop;
  std::optional<std::size_t> vacant;
  for (std::size_t i = 0; i < slots_.size(); ++i) {
    std::optional<Slot>& slot = slots_[i];
    if (!slot) vacant = i;
    if (!slot || slot->asker != asker || slot->probe != request.probe) continue;
    if (stops) {
      slot.reset();
      return {Action::stop, i};
    }
    if (request.attempt < slot->attempt) return {};
    const bool is_new = std::exchange(slot->attempt, request.attempt) != request.attempt;
    return {is_new ? Action::restart : Action::report, i};
  }
  if (stops) return {};
  if (!vacant || now < next_start_) return {Action::refuse};
  next_start_ = now + kStartInterval;
  slots_[*vacant] = Slot{asker, request.probe, request.attempt, now + kLifetime};
  return {Action::start, *vacant};
}

std::vector<std::size_t> TraceSlots::on_deadline(TimePoint now) {
  std::vector<std::size_t> out;
  for (std::size_t i = 0; i < slots_.size(); ++i) {
    if (!slots_[i] || now < slots_[i]->ends) continue;
    slots_[i].reset();
    out.push_back(i);
  }
  return out;
}

std::optional<TimePoint> TraceSlots::next_deadline() const {
  std::optional<TimePoint> out;
  for (const std::optional<Slot>& slot : slots_) {
    if (slot) out = earliest(out, slot->ends);
  }
  return out;
}

}  // namespace weft::trace
