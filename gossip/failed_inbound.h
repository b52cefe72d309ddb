// SPDX-License-Identifier: Apache-2.0
// Links that others dialled and that came to nothing, for operators: of each host and cause the
// latest.
#pragma once

#include <cstddef>
#include <deque>
#include <string_view>
#include <vector>

#include "base/ip.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "gossip/status.h"

namespace weft::gossip {

class FailedInbound {
 public:
  void add(TimePoint now, LinkStatus status);
  // A host has got in: forgets it, by its address if it had not come as far as telling its name.
  // An expired host returns under a new name, and is recognized by its address and nickname.
  void forget(const IpAddr& from, PeerName peer, std::string_view nickname);
  // More is known now of the secret for which a host at this address was refused.
  void on_found(const IpAddr& from, RefusedSecret secret);
  void report(TimePoint now, std::vector<LinkStatus>& links) const;
  std::size_t size() const { return failed_.size(); }

 private:
  struct Failed {
    TimePoint at;
    LinkStatus status;
  };
  std::deque<Failed> failed_;  // oldest first
};

}  // namespace weft::gossip
