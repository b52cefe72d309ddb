// SPDX-License-Identifier: Apache-2.0
// Applies the limits of stranger_limits.h to the node's unauthenticated connections.
#include <utility>

#include "gossip/node.h"

namespace weft::gossip {

void Node::limit_unfinished_links() {
  if (links_.all().size() - links_.table().size() < kUnfinishedLinksMax) return;
  std::vector<UnfinishedLink> unfinished;
  for (const auto& [id, link] : links_.all()) {
    if (!link.outbound && !link.ready) unfinished.push_back({.link = id, .from = link.remote.ip});
  }
  if (unfinished.size() < kUnfinishedLinksMax) return;
  const LinkId evicted = link_to_evict(unfinished);
  log(LogLevel::debug, *links_.find(evicted), "connection closed: too many are unfinished");
  (void)links_.take(evicted);
  out_->emplace_back(Close{evicted});
  ++stray_connections_;
}

// Any former member or token holder gets this far, by claiming to have newer documents.
void Node::await_credentials(PeerLink& link) {
  constexpr std::size_t kAwaitedMax = 8;
  link.stream->limit_messages(kCredentialsMax);
  std::vector<UnfinishedLink> others;
  for (const auto& [id, other] : links_.all()) {
    if (!other.outbound && !other.ready && other.theirs && id != link.id)
      others.push_back({.link = id, .from = other.remote.ip});
  }
  if (others.size() < kAwaitedMax) return;
  close_link(link_to_evict(others), {.reason = "too many are unfinished", .end = LinkEnd::evicted});
}

void Node::answer_strangers() {
  timers_.cancel(Timer::answers);
  // Hosts that start together wait at all seeds in the same order, and each needs only one answer.
  std::vector<LinkId> waiting(asking_.begin(), asking_.end());
  asking_.clear();
  for (std::size_t left = waiting.size(); waiting.size() > kUnprovedMax && left > 1; --left)
    std::swap(waiting[left - 1], waiting[rng_.below(left)]);
  for (const LinkId id : waiting) {
    auto* link = links_.find(id);
    if (link == nullptr) continue;
    if (!guesses_.allows(now_, link->remote.ip)) {
      asking_.insert(id);
      continue;
    }
    guesses_.on_answer(now_, id, link->remote.ip);
    answer(*link);
  }
  if (!asking_.empty()) timers_.arm_by(Timer::answers, guesses_.next());
}

void Node::answer(PeerLink& link) {
  Bytes reply;
  link.stream->answer(reply);
  if (!reply.empty()) outbox_.send_framed(link, std::move(reply));
  if (link.stream->failed()) close_link(link.id, {.reason = link.stream->error()});
}

}  // namespace weft::gossip
