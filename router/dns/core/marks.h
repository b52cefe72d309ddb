// SPDX-License-Identifier: Apache-2.0
// What a container runtime says about a DNS entry beyond Weave's format. It travels as suffixes of
// the entry's container id, "ID:internal:alias:docker", which other versions treat as any id.
#pragma once

#include <string>
#include <string_view>

namespace weft::dns {

// Ends the id of every entry that weaver has made for one of Docker's containers.
inline constexpr std::string_view kOfDocker = ":docker";

struct Marks {
  bool alias = false;     // not the container's own name
  bool internal = false;  // the container's network has no way out, so neither have its queries
};

Marks marks_of(std::string_view container);
// Both keep kOfDocker at the end. Marks that would make the id too long are left out.
std::string with_marks(std::string_view container, Marks marks);
std::string without_marks(std::string_view container);

}  // namespace weft::dns
