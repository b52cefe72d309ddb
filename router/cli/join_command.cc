// SPDX-License-Identifier: Apache-2.0
#include "router/cli/join_command.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/http/proxy.h"
#include "base/text.h"
#include "router/cli/adopt_options.h"
#include "router/cli/launch.h"
#include "router/cli/secret_client.h"
#include "router/cli/systemd_unit.h"
#include "router/cli/weaver_options.h"
#include "router/config/joined_marker.h"

namespace weft::cli {
namespace {

// How long a newcomer tries to get in, and then waits for connections with the other hosts.
constexpr std::chrono::seconds kJoinTime{15};
constexpr std::chrono::seconds kConnectTime{3};
// How long it then waits for the first frames.
constexpr std::chrono::seconds kFramesTime{8};
// In a large mesh, a host does not connect to all others.
constexpr std::size_t kEnoughConnections = 16;
// So often in a row the same was found: there is no more to come.
constexpr int kStablePolls = 5;

// Only a host that has answered can have refused the invitation.
std::string why_not_joined(const std::string& peer, const std::string& trouble) {
  if (trouble.starts_with("dial ") && trouble.find(": proxy ") != std::string::npos) {
    return "cannot join: " + trouble +
           ". Run this command again while `weave invite` is still waiting";
  }
  if (trouble.empty() || trouble.starts_with("dial ")) {
    const bool ipv6 = std::ranges::count(peer, ':') > 1 && trouble.ends_with("Connection refused");
    return "cannot join through " + peer + ": " + (trouble.empty() ? "no answer" : trouble) +
           (ipv6 ? " (its weaver needs --host=:: to listen on IPv6)" : "") +
           ". Check that weaver runs there and that its TCP port (6783 by default) is open, then "
           "run this command again while `weave invite` is still waiting";
  }
  if (trouble.starts_with("cannot resolve")) return "cannot join through " + peer + ": " + trouble;
  return "cannot join through " + peer + ": " + trouble +
         ". An invitation works once, and only while `weave invite` is waiting: create a new one";
}

bool is_member(const SecretProgress& now) {
  return now.document != 0 && now.connections != 0;
}

Result<void, Failure> enter_mesh(const Context& context, const std::string& secret,
                                 const std::string& peer, const std::string& http_proxy) {
  const SecretClient client(context);
  if (auto answer = client.join(secret, peer, http_proxy); !answer) return answer.error();
  int refusals = 0;  // the first may be that of a connection begun too early
  SecretProgress progress = client.watch(kJoinTime, [&](const SecretProgress& now) {
    if (now.trouble.starts_with("no secret in common")) ++refusals;
    // With another range the connection ends before this host has become a member.
    return is_member(now) || refusals > 3 || now.missing_options.contains(kRangeOption);
  });
  Result<void, Failure> adopted;
  if (!progress.missing_options.empty()) {
    adopted = adopt_options(context, progress.missing_options);
    if (adopted) progress = client.watch(kJoinTime, is_member);
  }
  if (adopted && is_member(progress)) return {};
  (void)client.take_back_join();
  // weaver restarts as it was before; another try would not find it meanwhile.
  (void)client.watch(kConnectTime, [](const SecretProgress& now) { return now.secrets == 0; });
  if (!adopted) return adopted;
  return Failure{why_not_joined(peer, progress.trouble)};
}

// The host is a member even if this fails; weave status then repeats the advice.
void mark_joined(const Context& context) {
  const auto weaver = find_weaver(context);
  if (!weaver) return;
  const auto marker = config::joined_marker(flag_value(weaver->arguments, "--config").value_or(""));
  if (marker.empty()) return;
  const auto written =
      write_file(marker,
                 "This host has joined an encrypted mesh by invitation. While this file exists,\n"
                 "weaver never starts unencrypted. `weave reset` removes it.\n");
  if (written) return;
  context.err << "weave: this host would start unencrypted if its state directory were lost: "
              << written.error().text << "\n";
}

struct JoinOptions {
  std::string invitation;
  std::string http_proxy;
};

ExitCode join_mesh(const Context& context, const JoinOptions& options) {
  const std::string& invitation = options.invitation;
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    return context.fail("on Kubernetes a node joins with the cluster: see docs/kubernetes.md");
  }
  const std::size_t at = invitation.rfind('@');
  const std::string secret(trim(std::string_view(invitation).substr(0, at)));
  const std::string peer =
      at == invitation.npos ? "" : std::string(trim(invitation.substr(at + 1)));
  if (!trust::named_admin(as_bytes(secret)) || peer.empty()) {
    context.err << "weave join: invalid invitation. Run `weave invite` on a host in the mesh and "
                   "copy the whole line: weft1-…-…@HOST\n";
    return ExitCode::usage;
  }
  if (const auto proxy = HttpProxy::parse(options.http_proxy);
      !proxy && !options.http_proxy.empty()) {
    context.err << "weave join: --http-proxy is invalid: " << proxy.error().what << "\n";
    return ExitCode::usage;
  }
  const auto running = find_weaver(context);
  if (!running) {
    const ExitCode launched = launch(context, {.arguments = {}, .joins = true});
    if (launched != ExitCode::done) return launched;
  }
  const SecretClient client(context);
  if (auto entered = enter_mesh(context, secret, peer, options.http_proxy); !entered) {
    // Without a password it would let every host in.
    if (!running) (void)stop(context);
    return context.fail(entered.error());
  }
  mark_joined(context);
  (void)client.watch(kFramesTime, [](const SecretProgress& now) { return now.established != 0; });
  // It hears of the other hosts one after the other.
  std::pair<std::size_t, std::size_t> before;
  int stable_polls = 0;
  const SecretProgress progress = client.watch(kConnectTime, [&](const SecretProgress& now) {
    const auto found = std::pair(now.hosts, now.connections);
    stable_polls = found == std::exchange(before, found) ? stable_polls + 1 : 0;
    const bool connected =
        now.connections + 1 >= now.hosts || now.connections >= kEnoughConnections;
    return stable_polls >= kStablePolls && now.hosts > 1 && connected;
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
      " is blocked, and the TCP fallback is unavailable. Open that port (6783 by "
      "default) both ways. No new invitation is needed; weave status shows when "
      "it works");
}

Action declare_join(CLI::App& app) {
  auto options = std::make_shared<JoinOptions>();
  app.add_option("INVITATION", options->invitation, "SECRET@HOST, as printed by `weave invite`")
      ->required();
  app.add_option("--http-proxy", options->http_proxy,
                 "Connect through http://[USER:PASSWORD@]HOST:PORT, now and after restarts")
      ->option_text("URL");
  return [options](const Context& context) {
    return join_mesh(context, *options);
  };
}

}  // namespace

Command join_command() {
  return {"join",
          kMeshGroup,
          "Join a mesh using an invitation",
          declare_join,
          {"[OPTIONS] INVITATION",
           "Starts weaver if needed, and exits with status 0 once traffic passes. The host stays "
           "in the mesh across restarts and needs no password file.",
           {"join weft1-...@192.0.2.1",
            "join --http-proxy http://proxy:3128 weft1-...@vpn.example.com:443"}}};
}

}  // namespace weft::cli
