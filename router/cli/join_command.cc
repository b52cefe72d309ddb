// SPDX-License-Identifier: Apache-2.0
#include "router/cli/join_command.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "router/cli/adopt_options.h"
#include "router/cli/launch.h"
#include "router/cli/secret_client.h"
#include "router/cli/systemd_unit.h"

namespace weft::cli {
namespace {

// How long a newcomer tries to get in, and then waits for connections with the other hosts.
constexpr std::chrono::seconds kJoinTime{15};
constexpr std::chrono::seconds kMeetTime{3};
// How long it then waits for the first frames.
constexpr std::chrono::seconds kFramesTime{6};
// So often in a row the same was found: there is no more to come.
constexpr int kLooksAlike = 5;

// Only a host that has answered can have refused the invitation.
std::string why_not_joined(const std::string& peer, const std::string& trouble) {
  if (trouble.empty() || trouble.starts_with("dial ")) {
    const bool ipv6 = std::ranges::count(peer, ':') > 1 && trouble.ends_with("Connection refused");
    return peer + " did not let us in: " + (trouble.empty() ? "no answer" : trouble) +
           (ipv6 ? " (does its weaver take IPv6? --host=:: makes it)" : "") +
           ". Check that weaver runs there and that its TCP port (6783 by default) is open, then "
           "run this command again while `weave invite` still waits";
  }
  if (trouble.starts_with("cannot resolve")) return peer + " did not let us in: " + trouble;
  return peer + " did not let us in: " + trouble +
         ". An invitation serves once, and only while `weave invite` waits: ask for another one";
}

bool is_member(const SecretProgress& now) {
  return now.document != 0 && now.connections != 0;
}

// Returns why this host is not in the mesh; empty: it is.
std::string enter_mesh(const Context& context, const std::string& secret, const std::string& peer) {
  const SecretClient client(context);
  auto answer = client.join(secret, peer);
  if (!answer) return answer.error().text;
  int refusals = 0;  // the first may be that of a connection begun too early
  SecretProgress progress = client.watch(kJoinTime, [&](const SecretProgress& now) {
    if (now.trouble.starts_with("no secret in common")) ++refusals;
    // With another range the connection ends before this host has become a member.
    return is_member(now) || refusals > 3 || now.missing_options.contains(kRangeOption);
  });
  std::string why;
  if (!progress.missing_options.empty()) {
    why = adopt_options(context, progress.missing_options);
    if (why.empty()) progress = client.watch(kJoinTime, is_member);
  }
  if (why.empty() && is_member(progress)) return "";
  (void)client.take_back_join();
  // weaver restarts as it was before; another try would not find it meanwhile.
  (void)client.watch(kMeetTime, [](const SecretProgress& now) { return now.secrets == 0; });
  return why.empty() ? why_not_joined(peer, progress.trouble) : why;
}

ExitCode join_mesh(const Context& context, const std::string& invitation) {
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    return context.fail("on Kubernetes a node joins with the cluster: see docs/kubernetes.md");
  }
  const std::size_t at = invitation.rfind('@');
  const std::string secret(trim(std::string_view(invitation).substr(0, at)));
  const std::string peer =
      at == invitation.npos ? "" : std::string(trim(invitation.substr(at + 1)));
  if (!trust::named_admin(as_bytes(secret)) || peer.empty()) {
    context.err << "weave join: this is no invitation. `weave invite` on a host of the mesh prints "
                   "the whole line, weft1-…-…@HOST\n";
    return ExitCode::usage;
  }
  const auto running = find_weaver(context);
  if (!running) {
    const ExitCode launched = launch(context, {.arguments = {}, .joins = true});
    if (launched != ExitCode::done) return launched;
  }
  const SecretClient client(context);
  if (const std::string why = enter_mesh(context, secret, peer); !why.empty()) {
    // Without a password it would let every host in.
    if (!running) (void)stop(context);
    return context.fail(why);
  }
  (void)client.watch(kFramesTime, [](const SecretProgress& now) { return now.established != 0; });
  // It hears of the other hosts one after the other.
  std::pair<std::size_t, std::size_t> before;
  int looks_alike = 0;
  const SecretProgress progress = client.watch(kMeetTime, [&](const SecretProgress& now) {
    const auto found = std::pair(now.hosts, now.connections);
    looks_alike = found == std::exchange(before, found) ? looks_alike + 1 : 0;
    return looks_alike >= kLooksAlike && now.hosts > 1 && now.connections + 1 >= now.hosts;
  });
  if (progress.established != 0) {
    context.out << "joined: " << progress.hosts << " hosts, " << progress.connections
                << (progress.connections == 1 ? " connection" : " connections") << std::endl;
  }
  // Whoever runs weaver in another way starts it at boot in that way, too.
  if (!running || running->under_systemd) start_at_boot(context, "weave launch");
  if (progress.established != 0) return ExitCode::done;
  return context.fail(
      "this host is a member of the mesh now, but no container traffic passes: "
      "UDP between it and " +
      peer +
      " is blocked. Open that port (6783 by "
      "default) both ways. No new invitation is needed; weave status shows when "
      "it works");
}

Action declare_join(CLI::App& app) {
  auto invitation = std::make_shared<std::string>();
  app.add_option("invitation", *invitation, "as `weave invite` prints it")->required();
  return [invitation](const Context& context) {
    return join_mesh(context, *invitation);
  };
}

}  // namespace

Command join_command() {
  return {"join", kMeshGroup, "Join an encrypted mesh by an invitation", declare_join};
}

}  // namespace weft::cli
