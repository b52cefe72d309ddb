// SPDX-License-Identifier: Apache-2.0
#include "gossip/clones.h"

namespace weft::gossip {

bool Rivals::on_rival(PeerUid run) {
  constexpr std::size_t kRivalsMax = 256;
  if (const auto known = messages_before_.find(run.value); known != messages_before_.end())
    return messages_ > known->second;
  if (messages_before_.size() == kRivalsMax) messages_before_.erase(messages_before_.begin());
  messages_before_[run.value] = messages_;
  return false;
}

}  // namespace weft::gossip
