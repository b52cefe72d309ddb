// SPDX-License-Identifier: Apache-2.0
// Explains a path test's trouble with a name, by what weaver knows of that name.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "router/cli/lookup.h"
#include "router/cli/ping/path_test.h"

namespace weft::cli {

// For a name for which the source's DNS server has no address. Returns true if `finding` is now the
// whole explanation; otherwise, it may have got a hint.
bool explain_unresolved(const PathTest& test, const Lookup& known, trace::Finding& finding);

// What to check if neither the source's DNS server nor the mesh has the name. It begins with "; ".
std::string unknown_name_hint(const PathTest& test);

// Why the source's programs may fail although the path works. Each warning begins with "; ".
std::string client_warnings(const PathTest& test, const Lookup& known);

// If Weft's DNS server answers the source for its own domain, but not for this name outside it.
std::optional<trace::Finding> blame_upstream(const PathTest& test, const Resolver& own,
                                             const IpAddr& client);

// A sentence if the addresses that the source has got contradict what the mesh knows of the name.
std::string address_note(const PathTest& test, const Lookup& known,
                         const std::vector<IpAddr>& addresses);

// A paused container's kernel still answers, so only its host's report shows it.
std::optional<trace::Finding> blame_paused(const PathTest& test, const IpAddr& source,
                                           const IpAddr& target);

}  // namespace weft::cli
