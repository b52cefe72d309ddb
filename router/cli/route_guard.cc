// SPDX-License-Identifier: Apache-2.0
#include "router/cli/route_guard.h"

#include <cerrno>
#include <filesystem>

#include "base/os/file.h"
#include "router/cli/launch.h"
#include "router/cli/weaver_options.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/mesh_routing.h"
#include "router/host/linux/policy_tables.h"

namespace weft::cli {
namespace {

constexpr std::size_t kGuardFileMax = 4UL << 20U;

std::string guard_path(const WeaverOptions& options) {
  return options.value("--db-prefix").value_or(std::string(kDefaultDbPrefix)) +
         linux_net::kBootGuardFile;
}

std::string without_counters(std::string rules) {
  constexpr std::string_view kCounter = " counter ";
  for (auto at = rules.find(kCounter); at != std::string::npos; at = rules.find(kCounter, at))
    rules.replace(at, kCounter.size(), " ");
  return rules;
}

}  // namespace

Result<void, Failure> load_route_guard(const Context& context) {
  const std::string path = guard_path(WeaverOptions::usual(context));
  const auto text = os::read_file(path, kGuardFileMax);
  if (!text && text.error().code == Errc::not_found) {
    // The unit runs this at every start.
    if (!context.variable("INVOCATION_ID")) {
      context.err
          << "No guard is stored. weaver stores one if Docker's containers need it at boot.\n";
    }
    return {};
  }
  if (!text) return Failure{path + " " + to_string(text.error())};
  auto nft = linux_net::Nft::open();
  if (!nft) return Failure::of(nft.error(), "nftables");
  for (const Family family : kFamilies) {
    if (nft->snapshot(linux_net::nft_family(family), linux_net::kRoutesNftTable)) return {};
  }
  if (const auto held = linux_net::has_policy_tables(*nft); held && *held) return {};
  auto done = nft->apply(*text);
  // The kernel may lack the module nft_counter.
  if (!done && done.error().cause.sys_errno == ENOENT) done = nft->apply(without_counters(*text));
  if (!done) return Failure{path + ": " + done.error().text};
  return {};
}

Result<void, Failure> remove_route_guard(const Context& context) {
  if (find_weaver(context)) {
    return Failure{"weaver is running, and would restore the guard; run weave stop first"};
  }
  const WeaverOptions options = WeaverOptions::usual(context);
  auto nft = linux_net::Nft::open();
  if (!nft) return Failure::of(nft.error(), "nftables");
  const auto gone =
      linux_net::remove_mesh_routing(*nft, options.value("--weave-bridge").value_or("weave"));
  if (!gone) return Failure::of(gone.error(), "subnet routes");
  if (const auto stamp = linux_net::read_rules_stamp(*nft);
      stamp && *stamp == linux_net::kBootStamp) {
    if (const auto lifted = linux_net::remove_policy_tables(*nft); !lifted)
      return Failure::of(lifted.error(), "nftables");
  }
  std::error_code error;
  std::filesystem::remove(guard_path(options), error);
  if (error) return Failure{guard_path(options) + ": " + error.message()};
  return {};
}

}  // namespace weft::cli
