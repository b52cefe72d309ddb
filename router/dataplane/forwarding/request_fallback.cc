// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/request_fallback.h"

#include <algorithm>

#include "router/dataplane/forwarding/request_router.h"

namespace weft::overlay {

void RequestFallback::set_mesh_size(std::size_t hosts) {
  const bool large = hosts > RequestRouter::kSmallMeshMax;
  flood_cost_ = kMeshFloodEvery * static_cast<Duration::rep>(large ? hosts : 0);
}

void RequestFallback::on_request(TimePoint now, const AddressRequest& request, ByteView frame) {
  const bool answered = std::ranges::any_of(early_replies_, [&](const Recent& reply) {
    return now < reply.until && reply.query == request.query;
  });
  if (answered || waiting_.size() >= kWaitingMax) return;
  waiting_.push_back({.query = request.query, .sent = now, .size = frame.size()});
  std::ranges::copy(frame, waiting_.back().bytes.begin());
}

void RequestFallback::on_reply(TimePoint now, const AddressQuery& query) {
  for (Recent& flood : unanswered_) {
    if (flood.query == query) flood = {};
  }
  if (std::erase_if(waiting_, [&](const Request& r) { return r.query == query; }) != 0) return;
  early_replies_.at(next_early_) = {.query = query, .until = now + kPatience};
  next_early_ = (next_early_ + 1) % early_replies_.size();
}

std::optional<RequestFallback::Request> RequestFallback::take_due(TimePoint now) {
  const auto due = next_deadline();
  if (!due || now < *due) return std::nullopt;
  std::erase_if(waiting_, [now](const Request& r) { return now - r.sent >= kGiveUp; });
  Recent& slot = *std::ranges::min_element(unanswered_, {}, &Recent::until);
  if (waiting_.empty() || now < std::max(waiting_.front().sent + kPatience, slot.until) ||
      now < ration_free_at()) {
    return std::nullopt;
  }
  const Request request = waiting_.front();
  waiting_.erase(waiting_.begin());
  slot = {.query = request.query, .until = now + kUnansweredFor};
  burst_full_at_ = std::max(burst_full_at_, now) + flood_cost_;
  return request;
}

std::optional<TimePoint> RequestFallback::next_deadline() const {
  if (waiting_.empty()) return std::nullopt;
  const TimePoint sent = waiting_.front().sent;
  const TimePoint free = std::ranges::min_element(unanswered_, {}, &Recent::until)->until;
  return std::clamp(std::max(free, ration_free_at()), sent + kPatience, sent + kGiveUp);
}

}  // namespace weft::overlay
