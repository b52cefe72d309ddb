// SPDX-License-Identifier: Apache-2.0
// The actions that a peer asks of its driver, as plain values. peer.h defines their order.
#pragma once

#include <optional>
#include <vector>

#include "gossip/effects.h"
#include "router/peer/path_sync.h"
#include "router/peer/store_op.h"

namespace weft::peer {

struct PeerEffects {
  std::vector<StoreOp> store;
  // ChannelMessage only of the channel `pairs`, which the data plane owns; nothing to be stored.
  std::vector<gossip::Effect> mesh;
  std::vector<ipam::effect::Reply> replies;
  PathSync::Messages path_messages;  // for Peer::on_path_message of those hosts
  bool pod_news = false;             // there is more to be had from Peer::pod_news()
  bool config_news = false;          // a document, report, guest, lease or fence has changed
  // The request by which this host gives all its addresses away. If `store` cannot be carried out
  // it has failed, and Peer::keep_space() takes it back.
  std::optional<ipam::RequestId> departure;

  bool empty() const {
    return store.empty() && mesh.empty() && replies.empty() && path_messages.empty() && !pod_news &&
           !config_news;
  }
  void clear() {
    store.clear();
    mesh.clear();
    replies.clear();
    path_messages.clear();
    pod_news = false;
    config_news = false;
    departure.reset();
  }
};

// The answer to a request that changes who owns addresses, while the ring cannot be stored.
ipam::effect::Refused untold();

}  // namespace weft::peer
