// SPDX-License-Identifier: Apache-2.0
#include "gossip/link_end.h"

namespace weft::gossip {
namespace {

// A daemon answered our dial, and one of the two ends did not want the connection.
bool is_refused_dial(LinkEnd end, const EndedLink& link) {
  const bool unwanted =
      end == LinkEnd::failed || end == LinkEnd::own_address || is_by_peer(end) || is_at_limit(end);
  return unwanted && link.outbound && link.stage >= LinkStage::greeted &&
         link.stage < LinkStage::established;
}

// A stranger is at the address, or it admits TCP but not UDP.
bool is_unusable(LinkEnd end, const EndedLink& link) {
  if (link.stage == LinkStage::greeted) return is_refused_dial(end, link);
  return link.stage == LinkStage::standby
             ? end == LinkEnd::no_overlay || is_by_peer(end)
             : link.stage == LinkStage::admitted && end == LinkEnd::no_overlay;
}

Retry retry_after(LinkEnd end, const EndedLink& link) {
  if (end == LinkEnd::own_address) return Retry::never;
  // The path has failed, and a new connection may find a better one.
  return end == LinkEnd::no_overlay || link.silent ? Retry::at_once : Retry::after_back_off;
}

}  // namespace

EndDecision decide_end(LinkEnd end, const EndedLink& link) {
  return {
      .retry = retry_after(end, link),
      .address_refused = is_refused_dial(end, link),
      .address_unusable = is_unusable(end, link),
      .counted = end != LinkEnd::own_address && end != LinkEnd::spare && end != LinkEnd::checked,
      .logged = end != LinkEnd::duplicate && end != LinkEnd::evicted && end != LinkEnd::checked};
}

}  // namespace weft::gossip
