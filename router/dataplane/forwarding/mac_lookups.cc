// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/mac_lookups.h"

#include <algorithm>

namespace weft::overlay {

void MacLookups::hold(TimePoint now, ByteView frame) {
  Lookup& lookup = find_or_begin(now, packet::destination_mac(frame));
  lookup.pause = std::min<Duration>(lookup.pause, kAskEvery);
  if (lookup.count > 0 && lookup.frames.size() + frame.size() > kHeldBytesMax) {
    ++dropped_[Drop::no_route];
    return;
  }
  Writer(lookup.frames).u32(static_cast<std::uint32_t>(frame.size())).bytes(frame);
  ++lookup.count;
}

std::optional<TimePoint> MacLookups::next_deadline() const {
  std::optional<TimePoint> next;
  for (const Lookup& lookup : std::span(lookups_).first(active_count_))
    next = earliest(next, std::min(lookup.until, lookup.asked_at + lookup.pause));
  return next;
}

MacLookups::Lookup& MacLookups::find_or_begin(TimePoint now, MacAddr mac) {
  for (Lookup& lookup : active()) {
    if (lookup.mac == mac) return lookup;
  }
  if (active_count_ == kLookupsMax) drop_oldest();
  Lookup& lookup = lookups_[active_count_++];
  lookup.mac = mac;
  lookup.until = now + kGiveUp;
  lookup.asked_at = now;
  lookup.pause = {};
  lookup.count = 0;
  lookup.frames.clear();
  return lookup;
}

void MacLookups::drop_oldest() {
  dropped_[Drop::no_route] += lookups_.front().count;
  end(0);
}

void MacLookups::end(std::size_t index) {
  const auto rest = active().subspan(index);
  std::rotate(rest.begin(), rest.begin() + 1, rest.end());
  --active_count_;
}

}  // namespace weft::overlay
