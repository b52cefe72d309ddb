// SPDX-License-Identifier: Apache-2.0
// Hosts that were refused because they have no secret that counts. Finds out from dial to dial
// whether one has a secret that counted before: then it belongs to this mesh, and its operator has
// missed a change. Only who dials can find that out, so a host that dials us is called back.
// docs/wire/link.md.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/time_point.h"
#include "gossip/handshake.h"
#include "gossip/status.h"
#include "gossip/token_bucket.h"
#include "gossip/trust/members.h"

namespace weft::gossip {

class RefusedHosts {
 public:
  // `members` outlives this.
  explicit RefusedHosts(const trust::Members& members);

  // Which secrets of before to try in a dial; see RetiredSecrets.
  std::vector<crypto::Password> to_try(const std::optional<crypto::HostKey>& peer,
                                       std::size_t room) const;
  // A link has ended for want of a common secret. Returns what can be told of the peer's.
  RefusedSecret on_refused(TimePoint now, const Unproved& peer);
  // Whether to dial a host that we have just refused; if so, the call counts as made.
  bool calls_back(TimePoint now, const crypto::HostKey& peer);

 private:
  struct Host {
    TimePoint at;
    std::size_t tried = 0;  // of the secrets that counted before
    bool earlier = false;   // it has one of them
  };

  const trust::Members& members_;
  std::map<crypto::HostKey, Host> hosts_;
  TokenBucket calls_;
};

}  // namespace weft::gossip
