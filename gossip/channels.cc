// SPDX-License-Identifier: Apache-2.0
#include "gossip/channels.h"

#include "gossip/links.h"

namespace weft::gossip {
namespace {

// Channels that may have an owner outside the node.
constexpr Channel kOwnable[] = {Channel::ipam, Channel::nameserver, Channel::pods, Channel::pairs,
                                Channel::config};

}  // namespace

Comparison comparison_on(const PeerLink& link, const ChannelStates& channels, Channel channel) {
  if (!link.delta || !link.theirs) return Comparison::none;
  if (channel == Channel::ipam) return link.rings ? Comparison::parts : Comparison::hash;
  const bool offered = (channel == Channel::nameserver && link.theirs->name_parts) ||
                       (channel == Channel::config && link.theirs->config_parts);
  return offered && channels.reconciles(channel) ? Comparison::parts : Comparison::hash;
}

std::string_view to_string(Channel channel) {
  switch (channel) {
    case Channel::topology:
      return "topology";
    case Channel::ipam:
      return "IPallocation";
    case Channel::nameserver:
      return "nameserver";
    case Channel::pods:
      return "weft-pods";
    case Channel::pairs:
      return "weft";
    case Channel::config:
      return "weft-config";
  }
  return "";
}

std::optional<Channel> find_owned(const ChannelStates& channels, std::string_view name) {
  for (const auto channel : kOwnable) {
    if (name == to_string(channel) && channels.owns(channel)) return channel;
  }
  return std::nullopt;
}

std::vector<std::string_view> own_channels(const ChannelStates& channels) {
  std::vector<std::string_view> names{to_string(Channel::topology)};
  for (const auto channel : kOwnable) {
    if (channels.owns(channel)) names.push_back(to_string(channel));
  }
  return names;
}

}  // namespace weft::gossip
