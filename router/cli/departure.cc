// SPDX-License-Identifier: Apache-2.0
#include "router/cli/departure.h"

#include "router/cli/api.h"

namespace weft::cli {
namespace {

constexpr unsigned kNameIsShared = 409;

}  // namespace

std::optional<std::string> give_addresses_away(const Context& context, const Departure& host) {
  if (host.copy) return std::nullopt;
  const auto answer = Api(context).ask({.method = "DELETE", .target = "/peer", .form = {}});
  const auto* complaint = std::get_if<Failure>(&answer);
  if (complaint == nullptr) return std::nullopt;
  // Then `weave rmpeer` would take the other host's addresses, so it is not recommended.
  const bool is_shared = complaint->status == kNameIsShared;
  if (host.force) {
    context.err << "weave: "
                << (is_shared ? complaint->text
                              : "the address space stays with this peer's name: on another host, "
                                "run weave rmpeer " +
                                    host.name)
                << "\n";
    return std::nullopt;
  }
  if (is_shared) return complaint->text;
  return complaint->text +
         "\nThe address space of this host was not given to its peers. To reset all the same: "
         "weave reset --force; then, on a peer: weave rmpeer " +
         host.name;
}

}  // namespace weft::cli
