// SPDX-License-Identifier: Apache-2.0
// Unknown unicast suppression: frames wait here while their destination MAC address is looked up,
// as packets wait for ARP (RFC 1122, 2.3.2.2). The control thread has the only one. Its buffers are
// reused. See docs/wire/flooding.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "router/dataplane/forwarding/drops.h"
#include "router/dataplane/forwarding/lookup_wire.h"
#include "router/dataplane/forwarding/mac_table.h"

namespace weft::overlay {

class MacLookups {
 public:
  // The interval of questions while frames keep coming. Otherwise it doubles each time.
  static constexpr std::chrono::milliseconds kAskEvery{100};
  // Longer than the topology takes to spread after a restart.
  static constexpr std::chrono::seconds kGiveUp{3};
  // The oldest lookup makes room for a new one.
  static constexpr std::size_t kLookupsMax = 128;
  // For one address: a whole GSO packet in segments.
  static constexpr std::size_t kHeldBytesMax = std::size_t{96} << 10;

  // Counts what it drops in `dropped`, which outlives this.
  explicit MacLookups(DropCounts& dropped) : dropped_(dropped) {}

  // `frame` has an Ethernet header.
  void hold(TimePoint now, ByteView frame);
  // Calls send(frame) for the frames whose destination is in `macs` by now. It must not hold().
  template <class Send>
  void release(const MacTable& macs, Send send);
  // Calls ask(question, a frame that waits for the answer) for each question that is due.
  template <class Ask>
  void on_deadline(TimePoint now, Ask ask);
  std::optional<TimePoint> next_deadline() const;
  // A loopback request for the frame's destination. It is valid until the next question.
  ByteView question_for(ByteView frame) {
    write_loopback_request(frame, ++serial_, question_);
    return question_;
  }

 private:
  static constexpr std::size_t kLengthSize = 4;

  struct Lookup {
    MacAddr mac;
    TimePoint until;
    TimePoint asked_at;
    Duration pause{};
    std::size_t count = 0;
    Bytes frames;  // each after its length
  };

  static ByteView first_of(ByteView frames) {
    return frames.subspan(kLengthSize, load_u32(frames));
  }
  std::span<Lookup> active() { return std::span(lookups_).first(active_count_); }
  Lookup& find_or_begin(TimePoint now, MacAddr mac);
  void drop_oldest();
  void end(std::size_t index);

  DropCounts& dropped_;
  std::vector<Lookup> lookups_ = std::vector<Lookup>(kLookupsMax);  // oldest first
  std::size_t active_count_ = 0;
  std::uint16_t serial_ = 0;
  Bytes question_;
};

template <class Send>
void MacLookups::release(const MacTable& macs, Send send) {
  for (std::size_t i = active_count_; i-- > 0;) {
    if (!macs.find(lookups_[i].mac)) continue;
    for (ByteView rest = lookups_[i].frames; !rest.empty();) {
      const ByteView frame = first_of(rest);
      send(frame);
      rest = rest.subspan(kLengthSize + frame.size());
    }
    end(i);
  }
}

template <class Ask>
void MacLookups::on_deadline(TimePoint now, Ask ask) {
  while (active_count_ > 0 && lookups_.front().until <= now)
    drop_oldest();
  for (Lookup& lookup : active()) {
    if (now < lookup.asked_at + lookup.pause) continue;
    lookup.asked_at = now;
    lookup.pause = lookup.pause == Duration() ? Duration(kAskEvery) : 2 * lookup.pause;
    const ByteView waiting = first_of(lookup.frames);
    ask(question_for(waiting), waiting);
    if (write_neighbor_probe(waiting, serial_, question_)) ask(ByteView(question_), waiting);
  }
}

}  // namespace weft::overlay
