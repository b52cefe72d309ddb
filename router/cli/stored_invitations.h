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
void print_cancelled(const Context& context, const std::string& id,
                     const std::vector<std::string>& guests);
// A sentence about --address if hosts on other networks cannot dial this HOST[:PORT]; else empty.
std::string private_address_hint(const std::string& address);
// `seconds` since 1970, as in RFC 3339.
std::string utc_text(std::uint64_t seconds);

}  // namespace weft::cli
