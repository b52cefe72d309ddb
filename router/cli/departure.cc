// SPDX-License-Identifier: Apache-2.0
#include "router/cli/departure.h"

#include "router/cli/api.h"

namespace weft::cli {
namespace {

constexpr unsigned kNameIsShared = 409;

}  // namespace

Result<void, Failure> give_addresses_away(const Context& context, const Departure& host) {
  if (host.copy) return {};
  const auto answer = Api(context).ask({.method = "DELETE", .target = "/peer"});
  if (answer) return {};
  const Failure failure = answer.error();
  // Then `weave rmpeer` would take the other host's addresses, so it is not recommended.
  const bool is_shared = failure.status == kNameIsShared;
  if (host.force) {
    context.err << "weave: "
                << (is_shared
                        ? failure.text
                        : "unless it was revoked, this peer still owns its IP ranges: on another "
                          "host, run weave rmpeer " +
                              host.name)
                << "\n";
    return {};
  }
  if (is_shared) return failure;
  return Failure{failure.text +
                 "\nThis host's IP ranges were not handed over to its peers. To reset anyway, run "
                 "weave reset --force; then, on a peer: weave rmpeer " +
                 host.name};
}

}  // namespace weft::cli
