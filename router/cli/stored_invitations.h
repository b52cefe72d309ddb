// SPDX-License-Identifier: Apache-2.0
// The parts of `weave invite` and `revoke` that make, list and cancel stored invitations.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "router/cli/roster_client.h"

namespace weft::cli {

struct InviteOptions {
  std::optional<std::size_t> seconds, lease_seconds;
  std::string address, replace, cancel;
  std::vector<std::string> tags;
  bool reusable = false, ephemeral = false, list = false;
  std::string key_file{kAdminKeyFile};
};

// `address` is empty for a replacement that the members dial.
ExitCode store_invitation(const Context& context, const InviteOptions& options,
                          const std::string& address);
ExitCode list_invitations(const Context& context);
ExitCode cancel_invitation(const Context& context, const InviteOptions& options);
// Before a host is revoked: cancels its invitation, and keeps the guests that it has admitted.
Result<void, Failure> prepare_revocation(const Context& context, const std::string& key_file,
                                         PeerName host);

}  // namespace weft::cli
