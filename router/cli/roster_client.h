// SPDX-License-Identifier: Apache-2.0
// Reads and changes the roster (gossip/trust/roster.h), for `weave invite`, `tag` and `revoke`.
#pragma once

#include <functional>
#include <string>

#include "gossip/trust/roster.h"
#include "router/cli/config_client.h"

namespace weft::cli {

// With the hosts that have joined since it was signed.
Result<trust::Roster, Failure> read_roster(const Context& context);
Result<ConfigState, Failure> roster_state(const Context& context);

// `signer` has the admin key, and the next member list.
using RosterChange =
    std::function<Result<void, Failure>(trust::Roster&, const ConfigState&, Signer& signer)>;
// Signs the changed roster, waits until the online hosts have it, and names those that lack it,
// except the host `lost`.
Result<ConfigState, Failure> change_roster(const Context& context, const std::string& key_file,
                                           const RosterChange& change,
                                           const std::string& lost = "");
// Fails if another host has reported a newer roster.
Result<void, Failure> check_up_to_date(const ConfigState& state);
Result<ConfigState, Failure> await_roster(const Context& context,
                                          const trust::ConfigDocument& roster);
// Names the invitations of that roster that have expired, but are not closed.
void print_unclosed(const Context& context, const trust::ConfigDocument& document);
void print_older_hosts(const Context& context);

// Each word is NAME or tag:NAME.
Result<Tags, Failure> parse_tags(const std::vector<std::string>& words);
std::string host_label(const ConfigState& state, PeerName name);
// The labels of the hosts that have joined with it.
std::vector<std::string> guests_of(const trust::Roster& roster, const ConfigState& state,
                                   trust::InvitationId id);
// A mistyped tag is valid, and means no host.
void print_unused_tags(const Context& context, Tags tags);

}  // namespace weft::cli
