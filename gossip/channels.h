// SPDX-License-Identifier: Apache-2.0
// The channels of gossip, and the read-only way to those that have an owner on this host.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "gossip/effects.h"

namespace weft::gossip {

inline constexpr std::uint64_t kNoRing = 0;

// Access to channels that the node carries but does not own. Read-only. The node calls it when it
// encodes a pending message, so that the newest state goes out.
class ChannelStates {
 public:
  ChannelStates() = default;
  ChannelStates(const ChannelStates&) = delete;
  ChannelStates& operator=(const ChannelStates&) = delete;
  virtual ~ChannelStates() = default;
  // Whether we own this channel. A surrogate relays channels without an owner here.
  virtual bool owns(Channel channel) const = 0;
  // Returns the complete state, or nothing to say.
  virtual std::optional<Bytes> state(TimePoint now, Channel channel) const = 0;
  // Returns a hash that is equal for equal states; nothing if there is none, and states are always
  // sent.
  virtual std::optional<std::uint64_t> hash(TimePoint, Channel) const { return std::nullopt; }
  // Equal on hosts whose address rings have the same range and seeds.
  virtual std::uint64_t ring_id() const { return kNoRing; }
  // For neighbours that know differences of address rings. Whether our owner finds out from theirs
  // how the states differ; else both are sent whole.
  virtual bool finds_differences(Channel) const { return false; }
  // Whether the owner runs set reconciliation (docs/wire/reconciliation.md). It then also chooses
  // when to compare with neighbors that do not.
  virtual bool reconciles(Channel) const { return false; }
  // Whether a neighbor whose owner does not find differences, or that has no owner, has any use for
  // our state.
  virtual bool needs_state(Channel, PeerName /*neighbor*/) const { return true; }
  // What a broadcast tells their owner in place of the state; nothing if it must be that.
  virtual std::optional<Bytes> last_change(Channel, PeerName /*origin*/) const {
    return std::nullopt;
  }
};

// How two neighbors find out that their states of a channel differ.
enum class Comparison : std::uint8_t {
  none,   // they send whole states without comparing, as Weave does
  hash,   // they compare hashes, and exchange whole states if those differ
  parts,  // their owners find the parts that differ
};

struct PeerLink;
// For a link whose peer has introduced itself.
Comparison comparison_on(const PeerLink& link, const ChannelStates& channels, Channel channel);

// The name on the wire.
std::string_view to_string(Channel channel);
// Returns nothing if the channel of this name has no owner here.
std::optional<Channel> find_owned(const ChannelStates& channels, std::string_view name);
// The topology's channel, and those that have an owner here.
std::vector<std::string_view> own_channels(const ChannelStates& channels);

}  // namespace weft::gossip
