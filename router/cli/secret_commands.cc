// SPDX-License-Identifier: Apache-2.0
// `weave secret`: changes the mesh's password while it runs. Membership documents are signed here,
// with a key that the daemon never sees.
#include <chrono>
#include <memory>
#include <optional>
#include <thread>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "crypto/sodium_rng.h"
#include "gossip/trust/secret_text.h"
#include "router/cli/admin_key.h"
#include "router/cli/command.h"
#include "router/cli/draft_review.h"
#include "router/cli/roster_client.h"
#include "router/cli/secret_client.h"

namespace weft::cli {
namespace {

// How long `change` waits for all hosts to have the new secret, to say who has not.
constexpr int kSpreadChecks = 30;
constexpr std::chrono::milliseconds kSpreadInterval{100};

struct SecretOptions {
  std::string key_file{kAdminKeyFile};
  std::string join_policy;
  std::string host;
  bool force = false;
};

// "wv7 here, 1 at h2"; empty: nobody.
std::string users_of_older(const SecretProgress& progress) {
  std::vector<std::string> out;
  out.reserve(progress.need_older.size());
  for (const NamedHost& peer : progress.need_older)
    out.push_back(peer.label + " here");
  for (const NamedHost& host : progress.need_older_elsewhere)
    out.push_back(std::to_string(host.peers) + " at " + host.label);
  return listed(std::move(out));
}

std::size_t count_users_of_older(const SecretProgress& progress) {
  std::size_t count = progress.need_older.size();
  for (const NamedHost& host : progress.need_older_elsewhere)
    count += host.peers;
  return count;
}

std::string held_by(const SecretProgress& progress) {
  return "held by " + std::to_string(progress.holders) + " of " + std::to_string(progress.hosts) +
         " hosts";
}

void print_progress(const Context& context, const SecretProgress& progress,
                    const SecretOptions& options) {
  std::ostream& out = context.out;
  out << "accepted   newest   " << held_by(progress) << "; " << progress.connections_newest
      << " of " << progress.connections << " connections of this host\n";
  if (!progress.behind.empty())
    out << "                    not by " << labels_of(progress.behind) << "\n";
  if (progress.secrets > 1) {
    const std::string users = users_of_older(progress);
    // On Kubernetes the Secret decides, and that command is refused.
    const std::string unused = context.variable("KUBERNETES_SERVICE_HOST")
                                   ? "nobody"
                                   : "nobody: `weave secret finish` removes it";
    out << "           older    needed by " << (users.empty() ? unused : users) << "\n";
  }
  out << "door       " << progress.join_policy;
  if (progress.join_policy == "weave" && progress.keyless.empty()) {
    out << (context.variable("KUBERNETES_SERVICE_HOST")
                ? "    (no Weave host left? set the chart's value trust.door)"
                : "    (no Weave host left? `weave secret join-policy secret`)");
  }
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    out << "\nadmin key  none: the cluster's Secret and nodes decide\n";
    return;
  }
  out << "\nadmin key  ";
  if (progress.admin_key.empty()) {
    out << "none yet: `weave secret change` creates it\n";
    return;
  }
  const std::string file = admin_key_path(options.key_file, progress.admin_key);
  const auto ours = read_admin_key(file);
  const bool here =
      ours && ours->has_value() &&
      trust::to_string(trust::fingerprint((*ours)->public_key())) == progress.admin_key;
  out << progress.admin_key << (here ? ", in " + file : ", not") << " on this host\n";
}

ExitCode show_progress(const Context& context, const SecretOptions& options) {
  auto progress = SecretClient(context).progress();
  if (!progress) return context.fail(progress.error());
  if (context.json) {
    context.out << progress->json;
  } else if (progress->secrets == 0) {
    context.out << "none: this host has no password, so the mesh is not encrypted\n";
  } else {
    print_progress(context, *progress, options);
  }
  return ExitCode::done;
}

ExitCode show_newest(const Context& context) {
  auto answer = SecretClient(context).draft();
  if (!answer) return context.fail(answer.error());
  context.out << as_text(answer->secrets.front().reveal()) << "\n";
  return ExitCode::done;
}

// Without a mesh: for the password file of the first host.
ExitCode make_first(const Context& context, const SecretOptions& options, ExistingKey existing) {
  crypto::SodiumRng rng;
  const auto admin = first_admin_key(context, options.key_file, existing);
  if (!admin) return context.fail(admin.error());
  forget_signed_document(options.key_file);
  context.out << trust::make_secret(admin->public_key(), rng) << "\n";
  return ExitCode::done;
}

// Waits a little for the change to propagate. Nothing: weaver does not answer any more.
std::optional<SecretProgress> await_spread(const SecretClient& client, int checks) {
  std::optional<SecretProgress> progress;
  for (int i = 0; i < checks; ++i) {
    std::this_thread::sleep_for(kSpreadInterval);
    auto answer = client.progress();
    if (!answer) return std::nullopt;
    progress = std::move(*answer);
    if (progress->behind.empty()) break;
  }
  return progress;
}

// Prints which hosts have the newest secret.
void print_spread(const Context& context, const SecretProgress& progress) {
  std::string text = "The new password is on " + std::to_string(progress.holders) + " of " +
                     std::to_string(progress.hosts) + " hosts.";
  if (!progress.behind.empty()) text += " Not yet on " + labels_of(progress.behind) + ".";
  if (!progress.away.empty()) {
    text += " Offline hosts will receive it when they reconnect: " + labels_of(progress.away) + ".";
  }
  if (!progress.keyless.empty()) {
    text += " Restart the hosts that run Weave or an older Weft with the new password: " +
            labels_of(progress.keyless) + ".";
  }
  context.err << text << "\n";
}

ExitCode change_secret(const Context& context, const SecretOptions& options) {
  crypto::SodiumRng rng;
  Signer signer(context, options.key_file);
  if (auto done = signer.prepare(); !done) return context.fail(done.error());
  auto before = signer.client().progress();
  if (!before) return context.fail(before.error());
  auto& secrets = signer.document().secrets;
  const bool known_to_revoked = !before->revoked_members.empty();
  if (known_to_revoked) secrets.clear();
  if (secrets.size() >= trust::kSecretsMax) {
    return context.fail(
        std::to_string(secrets.size()) +
        " passwords are already accepted, which is the maximum: run `weave secret finish` first");
  }
  const std::string secret = trust::make_secret(signer.admin().public_key(), rng);
  secrets.insert(secrets.begin(), crypto::Password(secret));
  auto changed = signer.hand_over();
  const auto after =
      changed ? await_spread(signer.client(), signer.settled() ? kSpreadChecks : 1) : std::nullopt;
  // It may come from far away.
  if (after) changed = signer.check_not_undone(*after);
  if (changed && !signer.accepts(secret)) changed = Failure{std::string(kOvertaken)};
  if (!changed) return context.fail(changed.error().text + ". The new password was discarded");
  context.out << secret << '\n' << std::flush;
  if (after) print_spread(context, *after);
  context.err << (known_to_revoked ? "Earlier passwords are no longer accepted: " +
                                         labels_of(before->revoked_members) +
                                         ", which was revoked, may have them.\n"
                                   : "Both passwords are accepted until `weave secret finish`.\n");
  print_newcomers(context, *before);
  return ExitCode::done;
}

ExitCode finish_change(const Context& context, const SecretOptions& options) {
  Signer signer(context, options.key_file);
  auto progress = signer.client().progress();
  if (!progress) return context.fail(progress.error());
  if (progress->document == 0) {
    return context.fail("there is nothing to finish: begin with `weave secret change`");
  }
  if (auto done = signer.prepare(); !done) return context.fail(done.error());
  if (const std::size_t users = count_users_of_older(*progress); users != 0 && !options.force) {
    return context.fail(std::to_string(users) +
                        (users == 1 ? " host still uses" : " hosts still use") +
                        " the older password: " + users_of_older(*progress) +
                        ". Give them the newest password, or use --force");
  }
  auto& secrets = signer.document().secrets;
  secrets.erase(secrets.begin() + 1, secrets.end());
  if (auto done = signer.hand_over(); !done) return context.fail(done.error());
  context.err << "Only the newest password is accepted now.\n";
  if (count_users_of_older(*progress) != 0) {
    context.err << "Disconnected until they have it: " << users_of_older(*progress) << ".\n";
  }
  print_newcomers(context, *progress);
  // They joined by the older one while the change went on, so they were not given the newest.
  std::vector<NamedHost> lost = progress->behind;
  std::erase_if(lost, [&](const NamedHost& host) {
    const auto name = PeerName::parse(host.name);
    return name && signer.document().member_list.contains(*name);
  });
  if (!lost.empty()) {
    context.err
        << "Disconnected because they joined with the older password: " << labels_of(lost)
        << ". If they belong to the mesh, put the newest password into their password files "
           "(weave secret "
           "show)\n";
  }
  return ExitCode::done;
}

// Hosts without a key, and offline ones that this host knows no key of. After a new admin key, an
// invite-only mesh would also refuse those that only the previous key has listed.
std::vector<NamedHost> excluded_hosts(const Context& context, const SecretProgress& progress,
                                      const trust::MembershipDocument& next) {
  if (next.join_policy == trust::JoinPolicy::weave) return {};
  std::vector<NamedHost> out = progress.keyless;
  const auto state = roster_state(context);
  const bool invite_only = next.join_policy == trust::JoinPolicy::invited;
  if (!state || (progress.join_policy != "weave" && !state->key_replaced)) return out;
  for (const auto& [name, host] : state->directory.hosts()) {
    const bool stays =
        invite_only ? host.ephemeral || next.member_list.contains(name) : host.belongs();
    if (!stays && !host.is_former() && !host.seen.online &&
        std::ranges::count(out, name, peer_name_of) == 0) {
      out.push_back({name.text(), host.label()});
    }
  }
  return out;
}

ExitCode set_join_policy(const Context& context, const SecretOptions& options) {
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    return context.fail(
        "on Kubernetes, the chart's value trust.door sets the join policy; see docs/kubernetes.md");
  }
  Signer signer(context, options.key_file);
  if (auto done = signer.prepare(); !done) return context.fail(done.error());
  auto before = signer.client().progress();
  if (!before) return context.fail(before.error());
  signer.choose_join_policy(
      trust::parse_join_policy(options.join_policy).value_or(signer.document().join_policy));
  const std::vector<NamedHost> excluded = excluded_hosts(context, *before, signer.document());
  if (!excluded.empty() && !options.force) {
    return context.fail("this would disconnect " + labels_of(excluded) +
                        " (Weave or an older Weft, or offline and not on the member list). Use "
                        "--force to accept that, or weave rmpeer for a host that is gone");
  }
  if (auto done = signer.hand_over(); !done) return context.fail(done.error());
  context.err << "The join policy is now " << options.join_policy << ".\n";
  if (!excluded.empty()) context.err << "Disconnected: " << labels_of(excluded) << ".\n";
  print_newcomers(context, *before);
  return ExitCode::done;
}

ExitCode forget_keys(const Context& context, const SecretOptions& options) {
  const auto done = SecretClient(context).ask(
      {.method = "POST", .target = "/trust/forgotten-keys", .form = {{"host", options.host}}});
  if (!done) return context.fail(done.error());
  context.err << "Relays can now read what this host sends to " << options.host << ".\n";
  return ExitCode::done;
}

Action declare_secret(CLI::App& app) {
  auto options = std::make_shared<SecretOptions>();
  add_admin_key_option(app, options->key_file);
  CLI::App* fresh =
      add_subcommand(app, "new", "Generate a password for the first host of a new mesh",
                     {"",
                      "Also creates an admin key, unless --admin-key names an existing one. `weave "
                      "init` does this for you.",
                      {"secret new > /etc/weave/password"}});
  CLI::App* show = add_subcommand(app, "show", "Print the newest password",
                                  {"", "Use it for a new host's password file.", {"secret show"}});
  CLI::App* change = add_subcommand(
      app, "change", "Generate a new password and distribute it to all hosts",
      {"",
       "Prints the new password. The old one stays valid until `weave secret finish`.",
       {"secret change"}});
  CLI::App* finish = add_subcommand(
      app, "finish", "Stop accepting older passwords",
      {"[OPTIONS]", "Refuses while a host still uses an older password.", {"secret finish"}});
  finish->add_flag("--force", options->force, "Continue even if that disconnects hosts");
  CLI::App* join_policy =
      add_subcommand(app, "join-policy", "Set which hosts can join, besides existing members",
                     {"[OPTIONS] POLICY", "", {"secret join-policy invited"}});
  join_policy->alias("door");  // its name in earlier releases
  join_policy
      ->add_option("POLICY", options->join_policy,
                   "weave: any host with the password; secret: hosts with the password and a host "
                   "key; invited: only invited hosts")
      ->required()
      ->check(CLI::IsMember({"weave", "secret", "invited"}));
  join_policy->add_flag("--force", options->force, "Continue even if that disconnects hosts");
  CLI::App* forget = add_subcommand(
      app, "forget-keys", "Stop requiring end-to-end encryption to a host that was rolled back",
      {"HOST",
       "Run it on each host that reaches HOST through a relay.",
       {"secret forget-keys h3"}});
  forget->add_option("HOST", options->host, "Nickname or peer name of the host")->required();
  app.require_subcommand(0, 1);
  return [options, fresh, show, change, finish, join_policy, forget](const Context& context) {
    if (forget->parsed()) return forget_keys(context, *options);
    if (fresh->parsed()) {
      const bool named = fresh->get_parent()->count("--admin-key") != 0;
      return make_first(context, *options, named ? ExistingKey::reuse : ExistingKey::keep_aside);
    }
    if (show->parsed()) return show_newest(context);
    if (change->parsed()) return change_secret(context, *options);
    if (finish->parsed()) return finish_change(context, *options);
    if (join_policy->parsed()) return set_join_policy(context, *options);
    return show_progress(context, *options);
  };
}

}  // namespace

std::vector<Command> secret_commands() {
  return {
      {"secret",
       kMeshGroup,
       "Show or rotate the mesh's password, and set the join policy",
       declare_secret,
       {"[OPTIONS] [COMMAND]",
        "Without a command, shows which hosts have the newest password and which still need an "
        "older one.",
        {"secret", "secret change"}}},
  };
}

}  // namespace weft::cli
