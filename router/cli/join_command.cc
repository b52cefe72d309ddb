// SPDX-License-Identifier: Apache-2.0
#include "router/cli/join_command.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include "base/http/proxy.h"
#include "base/text.h"
#include "gossip/trust/token.h"
#include "router/cli/adopt_options.h"
#include "router/cli/launch.h"
#include "router/cli/secret_client.h"
#include "router/cli/setup/host_setup.h"
#include "router/cli/stored_invitations.h"
#include "router/cli/systemd_unit.h"
#include "router/cli/weaver_options.h"
#include "router/config/joined_marker.h"
#include "router/config/text_file.h"

namespace weft::cli {
namespace {

using trust::LinkCause;

// How long a newcomer tries to get in, and then waits for connections with the other hosts.
constexpr std::chrono::seconds kJoinTime{15};
constexpr std::chrono::seconds kConnectTime{3};
// Many hosts may use a token at once.
constexpr std::chrono::seconds kTokenJoinTime{30};
// Members dial a host that has been lost for long only every few minutes.
constexpr std::chrono::minutes kDialedWithin{10};
// How long it then waits for the first frames.
constexpr std::chrono::seconds kFramesTime{8};
// In a large mesh, a host does not connect to all others.
constexpr std::size_t kEnoughConnections = 16;
// So often in a row the same was found: there is no more to come.
constexpr int kStablePolls = 5;

// Only a host that has answered can have refused the invitation.
std::string why_not_joined(const std::string& peer, const SecretProgress& progress) {
  const std::string& trouble = progress.trouble;
  if (progress.cause == LinkCause::proxy_failed) {
    return "cannot join: " + trouble +
           ". Run this command again while `weave invite` is still waiting";
  }
  if (trouble.empty() || trust::is_dial_failure(progress.cause)) {
    const bool ipv6 = std::ranges::count(peer, ':') > 1 && progress.cause == LinkCause::port_closed;
    return "cannot join through " + peer + ": " + (trouble.empty() ? "no answer" : trouble) +
           (ipv6 ? " (its weaver needs --host=:: to listen on IPv6)" : "") +
           ". Check that weaver runs there and that its TCP port (6783 by default) is open, then "
           "run this command again while `weave invite` is still waiting. If that host is behind "
           "a home router, forward TCP and UDP 6783 to it, or run `weave init` and `weave invite` "
           "on a host that the others can reach";
  }
  if (progress.cause == LinkCause::unresolved || progress.cause == LinkCause::own_address)
    return "cannot join through " + peer + ": " + trouble;
  return "cannot join through " + peer + ": " + trouble +
         ". An invitation works once, and only while `weave invite` is waiting: create a new one";
}

std::string address_advice(const std::string& peer, const SecretProgress& progress) {
  if (progress.cause == LinkCause::own_address) {
    return ". That address is this host's own: put another address of the member after the @, or "
           "use weave invite --address";
  }
  const std::string hint = private_address_hint(peer);
  return hint.empty() || trust::is_rejection(progress.cause) ? "" : ". " + std::string(trim(hint));
}

// A mesh has no membership document until its admin key first signs something.
bool is_member(const SecretProgress& now) {
  return (now.document != 0 || now.holders > 1) && now.connections != 0;
}

void take_back(const SecretClient& client) {
  (void)client.take_back_join();
  // weaver restarts as it was before; another try would not find it meanwhile.
  (void)client.watch(kConnectTime, [](const SecretProgress& now) { return now.secrets == 0; });
}

struct Joining {
  trust::JoinLine line;
  std::optional<trust::Token> token{};
  trust::Fingerprint admin{};
  std::string http_proxy{};
};

std::string why_token_failed(const trust::Token& token, const std::string& peer,
                             const SecretProgress& progress) {
  const std::string& trouble = progress.trouble;
  if (progress.cause == LinkCause::token_refused) return trouble;
  const auto now = static_cast<std::uint64_t>(std::time(nullptr));
  if (now >= token.expires || progress.cause == LinkCause::token_expired) {
    return "the invitation has expired" +
           std::string(now < token.expires ? " by the member's clock" : "") + ": it ends at " +
           utc_text(token.expires) + ", and this host's clock says " + utc_text(now);
  }
  if (peer.empty()) {
    return "no member that has the invitation has dialed this host. Check that it has the old "
           "host's address and open ports, run weave connect with its address on a member, or "
           "add @HOST to the token to dial a member";
  }
  const std::string failed = "cannot join through " + peer + ": ";
  if (progress.cause != LinkCause::wrong_password)
    return failed + (trouble.empty() ? "no answer" : trouble);
  return failed +
         "it does not know the invitation. It runs an older Weft, belongs to another mesh, or "
         "accepts three passwords (weave secret finish); or the admin key was replaced";
}

Result<void, Failure> enter_with_token(const Context& context, const Joining& joining,
                                       const trust::Token& token) {
  const SecretClient client(context);
  const auto& [secret, peer] = joining.line;
  if (auto answer = client.join(secret, peer, joining.http_proxy); !answer) return answer.error();
  if (peer.empty()) {
    context.err << "weave: waiting up to 10 minutes for a member to dial this host. If its address "
                   "is new, run on a member: weave connect ADDRESS"
                << '\n'
                << std::flush;
  }
  int refusals = 0;  // another member may be admitting it at the same time
  bool has_told = false;
  const SecretProgress progress =
      client.watch(peer.empty() ? kDialedWithin : kTokenJoinTime, [&](const SecretProgress& now) {
        if (trust::is_rejection(now.cause) || now.cause == LinkCause::own_address) ++refusals;
        if (now.cause == LinkCause::token_not_spread) {
          if (std::cmp_greater_equal(std::time(nullptr), token.expires)) {
            ++refusals;
          } else if (!std::exchange(has_told, true)) {
            context.err << "weave: waiting for another member: " << now.trouble << '\n'
                        << std::flush;
          }
        }
        return now.document != 0 || refusals > kStablePolls;
      });
  if (progress.document != 0) {
    record_options(context, progress.adopted_options);
    return {};
  }
  take_back(client);
  return Failure{why_token_failed(token, peer, progress) + address_advice(peer, progress)};
}

Result<void, Failure> enter_mesh(const Context& context, const std::string& secret,
                                 const std::string& peer, const std::string& http_proxy) {
  const SecretClient client(context);
  if (auto answer = client.join(secret, peer, http_proxy); !answer) return answer.error();
  const std::uint64_t document_min = trust::numbers_in(as_bytes(secret)).members;
  const auto has_joined = [document_min](const SecretProgress& now) {
    return is_member(now) && now.document >= document_min;
  };
  int refusals = 0;  // the first may be that of a connection begun too early
  SecretProgress progress = client.watch(kJoinTime, [&](const SecretProgress& now) {
    if (now.cause == LinkCause::wrong_password || now.cause == LinkCause::own_address) ++refusals;
    // With another range the connection ends before this host has become a member.
    return has_joined(now) || refusals > 3 || now.missing_options.contains(kRangeOption);
  });
  Result<void, Failure> adopted;
  if (!progress.missing_options.empty()) {
    adopted = adopt_options(context, progress.missing_options);
    if (adopted) progress = client.watch(kJoinTime, has_joined);
  }
  if (adopted && has_joined(progress)) return {};
  take_back(client);
  if (!adopted) return adopted;
  if (progress.connections != 0 && progress.document < document_min) {
    return Failure{"cannot join through " + peer +
                   ": it sent no member list that is as new as the invitation"};
  }
  return Failure{why_not_joined(peer, progress) + address_advice(peer, progress)};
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

class JoiningMarker {
 public:
  explicit JoiningMarker(const std::string& config_file)
      : path_(config::joining_marker(config::joined_marker(config_file))) {
    // Writing would create the directory on a host that has no configuration.
    if (::access(config_file.c_str(), F_OK) == 0) {
      static_cast<void>(write_file(path_, ""));
    } else {
      ::setenv(config::kJoiningVariable, "1", 1);
    }
  }
  JoiningMarker(const JoiningMarker&) = delete;
  JoiningMarker& operator=(const JoiningMarker&) = delete;
  ~JoiningMarker() {
    static_cast<void>(std::remove(path_.c_str()));
    ::unsetenv(config::kJoiningVariable);
  }

 private:
  std::string path_;
};

struct JoinOptions {
  std::string invitation, file;
  std::string http_proxy;
  bool named = false;
};

// No message repeats the secret.
Result<Joining, Failure> read_joining(const JoinOptions& options) {
  if (const auto proxy = HttpProxy::parse(options.http_proxy);
      !proxy && !options.http_proxy.empty()) {
    return Failure{"--http-proxy is invalid: " + std::string(proxy.error().what)};
  }
  const std::string file =
      options.invitation == "-" || options.file == "-" ? "/dev/stdin" : options.file;
  const auto text =
      file.empty() ? options.invitation : config::read_text_file(file, trust::kTokenFileMax);
  if (!text) return text.error();
  const std::string source = file.empty() ? "" : file + ": ";
  Joining out{.line = trust::split_join_line(*text), .http_proxy = options.http_proxy};
  if (out.line.secret.starts_with(trust::kTokenPrefix)) {
    auto token = trust::parse_token(out.line.secret);
    if (!token) return Failure{source + std::string(token.error().what)};
    if (out.line.peer.empty() && !token->replaces.known())
      return Failure{source + "the token must end with @HOST"};
    out.admin = trust::fingerprint(token->admin);
    out.token = std::move(*token);
    return out;
  }
  const auto admin = trust::named_admin(as_bytes(out.line.secret));
  if (!admin || out.line.peer.empty()) {
    return Failure{source +
                   "invalid invitation. Run `weave invite` on a host in the mesh and "
                   "copy the whole line: weft1-…-…@HOST or weft2-…@HOST. For a file, use --file"};
  }
  out.admin = *admin;
  return out;
}

bool belongs_to(const SecretProgress& now, const Joining& joining) {
  return (now.document != 0 || is_member(now)) && now.admin_key == trust::to_string(joining.admin);
}

// Its own state only shows that it was a member. Peers that are offline are no reason to fail.
Result<void, Failure> check_membership(const SecretClient& client, const Joining& joining) {
  std::string rejection;  // each new attempt hides it for a moment
  const SecretProgress now = client.watch(kConnectTime, [&rejection](const SecretProgress& one) {
    if (trust::is_rejection(one.cause)) rejection = one.trouble;
    return one.revoked || (one.established != 0 && one.barred.empty());
  });
  if (now.revoked) {
    return Failure{
        "this host was revoked or has expired: remove its containers and any Docker network weave, "
        "run weave reset --force, and join again"};
  }
  if (now.established == 0 && !rejection.empty()) {
    return Failure{"this host has joined before, but the mesh rejects it: " + rejection +
                   ". To join again, see docs/remove-host.md"};
  }
  if (!now.barred.empty()) return Failure{now.barred + ": see weave status"};
  const PeerName replaces = joining.token ? joining.token->replaces : PeerName();
  if (replaces.known() && !now.identity.starts_with(replaces.text()))
    return Failure{"a member cannot replace another: run weave reset here first"};
  return {};
}

Result<void, Failure> enter(const Context& context, const Joining& joining) {
  if (joining.token) return enter_with_token(context, joining, *joining.token);
  return enter_mesh(context, joining.line.secret, joining.line.peer, joining.http_proxy);
}

bool has_state_file(const Context& context) {
  const auto prefix = WeaverOptions::usual(context).value("--db-prefix");
  return ::access((prefix.value_or(std::string(kDefaultDbPrefix)) + "weft.db").c_str(), F_OK) == 0;
}

SecretProgress await_connections(const SecretClient& client) {
  const auto carries_frames = [](const SecretProgress& now) {
    return now.established != 0;
  };
  (void)client.watch(kFramesTime, carries_frames);
  // It hears of the other hosts one after the other.
  std::pair<std::size_t, std::size_t> before;
  int stable_polls = 0;
  SecretProgress last = client.watch(kConnectTime, [&](const SecretProgress& now) {
    const auto found = std::pair(now.hosts, now.connections);
    stable_polls = found == std::exchange(before, found) ? stable_polls + 1 : 0;
    const bool connected =
        now.connections + 1 >= now.hosts || now.connections >= kEnoughConnections;
    return stable_polls >= kStablePolls && now.hosts > 1 && connected;
  });
  // The link may be trying a private address, and returns if that fails.
  if (!carries_frames(last)) last = client.watch(kFramesTime, carries_frames);
  return last;
}

ExitCode join_mesh(const Context& context, const JoinOptions& options) {
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    return context.fail("on Kubernetes a node joins with the cluster: see docs/kubernetes.md");
  }
  const auto joining = read_joining(options);
  if (!joining) {
    context.err << "weave join: " << joining.error().text << "\n";
    return ExitCode::usage;
  }
  const std::string& peer = joining->line.peer;
  const auto running = find_weaver(context);
  // With join-file or a password file, weaver joins by itself as soon as it starts.
  const bool is_new = !running && !has_state_file(context);
  const JoiningMarker marker(running ? "" : configuration_path(context));
  if (!running) {
    const ExitCode launched = launch(context, {.arguments = {}, .joins = true});
    if (launched != ExitCode::done) return launched;
  }
  const SecretClient client(context);
  if (const auto now = client.progress(); now && belongs_to(*now, *joining)) {
    if (const auto valid = check_membership(client, *joining); !valid)
      return context.fail(valid.error());
    if (!is_new) {
      context.out << "already a member of this mesh\n";
      return ExitCode::done;
    }
  } else if (const auto entered = enter(context, *joining); entered) {
    mark_joined(context);
  } else {
    if (!running) (void)stop(context);
    return context.fail(entered.error());
  }
  const SecretProgress progress = await_connections(client);
  if (progress.established != 0) {
    context.out << "joined: " << progress.hosts << " hosts, " << progress.connections
                << (progress.connections == 1 ? " connection" : " connections") << '\n'
                << std::flush;
  }
  // Whoever runs weaver in another way starts it at boot in that way, too.
  if (!running || running->under_systemd) start_at_boot(context, "weave launch");
  if (progress.established != 0) return ExitCode::done;
  return context.fail(
      "this host is a member of the mesh now, but no container traffic passes: "
      "UDP between it and " +
      (peer.empty() ? "the others" : peer) +
      " is blocked, and the TCP fallback is unavailable. Open that port (6783 by "
      "default) both ways. No new invitation is needed; weave status shows when "
      "it works");
}

Action declare_join(CLI::App& app) {
  auto options = std::make_shared<JoinOptions>();
  auto* given = app.add_option("INVITATION", options->invitation,
                               "As printed by `weave invite`; - reads standard input");
  app.add_option("--file", options->file, "Read the invitation from this file")
      ->option_text("FILE")
      ->excludes(given);
  app.add_option("--http-proxy", options->http_proxy,
                 "Connect through http://[USER:PASSWORD@]HOST:PORT, now and after restarts")
      ->option_text("URL");
  add_named_option(app, options->named);
  return [options](const Context& context) {
    const ExitCode code = join_mesh(context, *options);
    // Only a member takes an address, and only a member knows which names are taken.
    return code == ExitCode::done && options->named ? name_host(with_local_weaver(context)) : code;
  };
}

}  // namespace

Command join_command() {
  return {"join",
          kStartGroup,
          "Join a mesh using an invitation",
          declare_join,
          {"[OPTIONS] [INVITATION]",
           "Starts weaver if needed, and exits with status 0 once traffic passes. The host stays "
           "in the mesh across restarts and needs no password file. Joining the same mesh again "
           "changes nothing.",
           {"join weft1-...@192.0.2.1", "join --named --file token",
            "join --http-proxy http://proxy:3128 weft1-...@vpn.example.com:443"}}};
}

}  // namespace weft::cli
