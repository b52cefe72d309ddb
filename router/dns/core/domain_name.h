// SPDX-License-Identifier: Apache-2.0
// Domain names as text, with a dot at the end: "web.weave.local.". Letters are compared without
// case (RFC 4343), so what is looked up is in lower case.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace weft::dns {

// Limits of RFC 1035: of a label, and of a whole name as text with its last dot.
inline constexpr std::size_t kLabelMax = 63;
inline constexpr std::size_t kNameMax = 254;

std::string lower_case(std::string_view name);
std::string with_dot(std::string_view name);
// Whether the name can be queried: no label is empty or too long, and no character is
// a blank, a control character or a backslash.
bool is_domain_name(std::string_view name);
// "web.weave.local." is below "weave.local."; no name is below itself.
bool is_below(std::string_view name, std::string_view domain);
// "web" for "web.weave.local." in "weave.local."; a name of another domain stays whole.
std::string without_domain(std::string_view name, std::string_view domain);
// The name in `domain` under which a container runtime's name is registered: "web.weave.local." for
// "web", and "db.internal.alias.weave.local." for "db.internal". Directly in the domain, a name
// with a dot would be found through the search list, before other DNS servers could be asked for
// it.
std::string registered_name(std::string_view name, std::string_view domain);
// "web." has one label.
bool has_one_label(std::string_view name);

}  // namespace weft::dns
