// SPDX-License-Identifier: Apache-2.0
// What a token changes before the daemon starts: the host's options, its peer to dial, and for a
// replacement its name. The token comes from `weave join` through the state file, or from
// --join-file.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "gossip/trust/token.h"
#include "router/daemon/options/options.h"
#include "router/daemon/state/store.h"

namespace weft::daemon {

struct TokenJoin {
  trust::Token token;
  std::vector<std::string> targets;
  std::string http_proxy;
};

// Nothing: this host is a member already, or has no token.
Result<std::optional<TokenJoin>, Failure> find_token(const Options& configured,
                                                     const StoredState& stored);
// Whether an expired host can join the mesh of `admin` again by --join-file. `now` is in seconds
// since 1970.
Result<void, Failure> check_rejoin(const Options& options, const crypto::HostKey& admin,
                                   std::uint64_t now);
// Whether the stored name is that of a host which this one has failed to replace.
bool has_borrowed_name(const StoredState& stored, const std::optional<TokenJoin>& join);
// Call it after Store::adopt_name(), which may have emptied the file.
Result<> store_join(const Options& configured, const StoredState& before,
                    const std::optional<TokenJoin>& join, Store& store);

// `configured` was parsed from `arguments`.
Result<Options, Failure> with_adopted_options(const Options& configured,
                                              std::vector<std::string> arguments,
                                              const StoredState& stored);

// Whether `join-file` was renewed while this host waits for its admission.
bool has_other_token(const Options& options, const trust::Token& pending,
                     const std::vector<std::string>& targets);

}  // namespace weft::daemon
