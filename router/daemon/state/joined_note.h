// SPDX-License-Identifier: Apache-2.0
// A note, <db-prefix>weft.joined, that this host belongs to an encrypted mesh by invitation. Such a
// host has no password file, so without the note it would go on unencrypted if its state were lost.
#pragma once

#include <optional>
#include <string>

#include "base/log.h"
#include "base/rng.h"
#include "router/daemon/state/store.h"

namespace weft::daemon {

// Call when the state is open and no password was given. Keeps the note in step with the state. If
// what the host was given is lost, or cannot be read, it gets a secret that nobody else has, until
// it is invited again, and the warning says so. The file `marker`, which only `weave` writes and
// removes, has the same effect, and also if the note is lost.
Result<std::optional<LogLine>> keep_joined_note(const std::string& db_prefix,
                                                const std::string& marker, Store& store, Rng& rng);

}  // namespace weft::daemon
