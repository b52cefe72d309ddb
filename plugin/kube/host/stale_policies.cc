// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/stale_policies.h"

#include <fcntl.h>
#include <sys/file.h>

#include "base/os/unique_fd.h"
#include "router/host/linux/policy_tables.h"

namespace weft::kube {

Result<bool> remove_stale_policies(const std::string& directory) {
  // weave-npc makes the file before its first rule.
  const UniqueFd lock(::open((directory + "/npc.lock").c_str(), O_RDWR | O_CLOEXEC));
  if (!lock.valid() || ::flock(lock.value(), LOCK_EX | LOCK_NB) != 0) return false;
  auto nft = linux_net::Nft::open();
  if (!nft) return nft.error();
  const auto left = linux_net::has_policy_tables(*nft);
  if (!left || !*left) return left;
  if (auto gone = linux_net::remove_policy_tables(*nft); !gone) return gone.error();
  return true;
}

}  // namespace weft::kube
