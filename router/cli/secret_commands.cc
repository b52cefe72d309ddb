// SPDX-License-Identifier: Apache-2.0
// `weave secret`: changes the mesh's password while it runs. Charters are signed here, with a key
// that the daemon never sees.
#include <algorithm>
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
#include "router/cli/secret_client.h"

namespace weft::cli {
namespace {

constexpr std::string_view kSecretGroup = "The mesh";
// How long `change` waits for all hosts to have the new secret, to say who has not.
constexpr int kSpreadChecks = 30;
constexpr std::chrono::milliseconds kSpreadInterval{100};

struct SecretOptions {
  std::string key_file{kAdminKeyFile};
  std::string join_policy;
  bool force = false;
};

// "wv7 here, 1 at h2"; empty: nobody.
std::string users_of_older(const SecretProgress& progress) {
  std::vector<std::string> out;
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
                                   : "nobody: `weave secret finish` ends it";
    out << "           older    needed by " << (users.empty() ? unused : users) << "\n";
  }
  out << "door       " << progress.join_policy;
  if (progress.join_policy == "weave" && progress.keyless.empty()) {
    out << "    (no Weave peer left? `weave secret door secret`)";
  }
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    out << "\nadmin key  none: the cluster's Secret and nodes decide\n";
    return;
  }
  out << "\nadmin key  ";
  if (progress.admin_key.empty()) {
    out << "none yet: `weave secret change` makes it\n";
    return;
  }
  const AdminKey ours = read_admin_key(options.key_file);
  const bool here = ours.key && trust::to_string(trust::fingerprint(ours.key->public_key())) ==
                                    progress.admin_key;
  out << progress.admin_key << (here ? ", in " + options.key_file : ", not") << " on this host\n";
}

ExitCode show_progress(const Context& context, const SecretOptions& options) {
  auto answer = SecretClient(context).progress();
  if (!answer) return context.fail(answer.error());
  const auto& progress = *answer;
  if (context.json) {
    context.out << progress.json;
  } else if (progress.secrets == 0) {
    context.out << "none: this host has no password, so the mesh is not encrypted\n";
  } else {
    print_progress(context, progress, options);
  }
  return ExitCode::done;
}

ExitCode show_newest(const Context& context) {
  auto answer = SecretClient(context).draft();
  if (!answer) return context.fail(answer.error());
  const auto& secrets = answer->secrets;
  context.out << as_text(secrets.front().reveal()) << "\n";
  return ExitCode::done;
}

// Without a mesh: for the password file of the first host.
ExitCode make_first(const Context& context, const SecretOptions& options) {
  crypto::SodiumRng rng;
  AdminKey admin = read_admin_key(options.key_file);
  if (!admin.key && admin.problem.empty()) admin = make_announced_key(context, options.key_file);
  if (!admin.key) return context.fail(admin.problem);
  context.out << trust::make_secret(admin.key->public_key(), rng) << "\n";
  return ExitCode::done;
}

// Waits a little for the news to get round. Nothing: weaver does not answer any more.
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

// Tells who has the newest secret, and who has not.
void tell_spread(const Context& context, const SecretProgress& progress) {
  std::string text = held_by(progress) + ".";
  text.front() = 'H';
  if (!progress.behind.empty()) text += " Not yet by " + labels_of(progress.behind) + ".";
  if (!progress.away.empty()) {
    text += " Away: " + labels_of(progress.away) + " (will be given it).";
  }
  if (!progress.keyless.empty()) {
    text += " Not given by us: " + labels_of(progress.keyless) +
            " (Weave, or an older Weft): restart it with the new one.";
  }
  context.err << text << "\n";
}

ExitCode change_secret(const Context& context, const SecretOptions& options) {
  crypto::SodiumRng rng;
  Signer signer(context, options.key_file);
  if (const std::string why = signer.prepare(); !why.empty()) return context.fail(why);
  auto answer = signer.client().progress();
  if (!answer) return context.fail(answer.error());
  const auto& before = *answer;
  auto& secrets = signer.document().secrets;
  const bool known_to_revoked = !before.struck_on_roll.empty();
  if (known_to_revoked) secrets.clear();
  if (secrets.size() >= trust::kSecretsMax) {
    return context.fail(std::to_string(secrets.size()) +
                        " secrets are accepted, and there can be no more: first `weave secret "
                        "finish`");
  }
  const std::string secret = trust::make_secret(signer.admin().public_key(), rng);
  secrets.insert(secrets.begin(), crypto::Password(secret));
  std::string why = signer.hand_over();
  const auto after = why.empty()
                         ? await_spread(signer.client(), signer.settled() ? kSpreadChecks : 1)
                         : std::nullopt;
  // It may come from far away.
  if (after) why = signer.undone(*after);
  if (why.empty() && !signer.accepts(secret)) why = kOvertaken;
  if (!why.empty()) return context.fail(why + ". The secret made here is accepted nowhere");
  context.out << secret << std::endl;
  if (after) tell_spread(context, *after);
  context.err << (known_to_revoked
                      ? "Earlier secrets no longer count: " + labels_of(before.struck_on_roll) +
                            ", which was revoked, may have them.\n"
                      : "Both secrets are accepted until `weave secret finish`.\n");
  tell_newcomers(context, before);
  return ExitCode::done;
}

ExitCode finish_change(const Context& context, const SecretOptions& options) {
  Signer signer(context, options.key_file);
  auto answer = signer.client().progress();
  if (!answer) return context.fail(answer.error());
  const auto& progress = *answer;
  if (progress.document == 0) {
    return context.fail("there is nothing to finish: begin with `weave secret change`");
  }
  if (const std::string why = signer.prepare(); !why.empty()) return context.fail(why);
  if (const std::size_t users = count_users_of_older(progress); users != 0 && !options.force) {
    return context.fail(
        std::to_string(users) + (users == 1 ? " peer still uses" : " peers still use") +
        " the older secret: " + users_of_older(progress) + ". Give them the newest, or --force");
  }
  auto& secrets = signer.document().secrets;
  secrets.erase(secrets.begin() + 1, secrets.end());
  if (const std::string why = signer.hand_over(); !why.empty()) return context.fail(why);
  context.err << "Only the newest secret is accepted now.\n";
  if (count_users_of_older(progress) != 0) {
    context.err << "Cut off until they have it: " << users_of_older(progress) << ".\n";
  }
  tell_newcomers(context, progress);
  // They joined by the older one while the change went on, so they were not given the newest.
  std::vector<NamedHost> lost = progress.behind;
  std::erase_if(lost, [&](const NamedHost& host) {
    const auto name = PeerName::parse(host.name);
    return name && signer.document().member_list.contains(*name);
  });
  if (!lost.empty()) {
    context.err << "Cut off, since they joined by the older one: " << labels_of(lost)
                << ". If they belong here, put the newest into their password files (weave secret "
                   "show)\n";
  }
  return ExitCode::done;
}

ExitCode set_join_policy(const Context& context, const SecretOptions& options) {
  Signer signer(context, options.key_file);
  if (const std::string why = signer.prepare(); !why.empty()) return context.fail(why);
  auto answer = signer.client().progress();
  if (!answer) return context.fail(answer.error());
  const auto& before = *answer;
  const auto& keyless = before.keyless;
  const bool cuts_off = options.join_policy != "weave" && !keyless.empty();
  if (cuts_off && !options.force) {
    return context.fail("this would cut off " + labels_of(keyless) +
                        " (Weave, or an older Weft). If that is meant: --force");
  }
  signer.document().join_policy =
      trust::parse_join_policy(options.join_policy).value_or(signer.document().join_policy);
  if (const std::string why = signer.hand_over(); !why.empty()) return context.fail(why);
  if (cuts_off) context.err << "Cut off: " << labels_of(keyless) << ".\n";
  tell_newcomers(context, before);
  return ExitCode::done;
}

Action declare_secret(CLI::App& app) {
  auto options = std::make_shared<SecretOptions>();
  app.add_option("--admin-key", options->key_file, "file of the key that signs changes")
      ->capture_default_str();
  CLI::App* fresh = app.add_subcommand("new", "print a secret for the first host's password file");
  CLI::App* show = app.add_subcommand("show", "print the newest secret, for hosts that are added");
  CLI::App* change = app.add_subcommand("change", "make a new one and give it to all hosts");
  CLI::App* finish = app.add_subcommand("finish", "accept only the newest from now on");
  finish->add_flag("--force", options->force, "even if that cuts peers off");
  CLI::App* join_policy =
      app.add_subcommand("door", "who may enter beside the hosts that belong to us");
  join_policy
      ->add_option("who", options->join_policy,
                   "weave: who has a secret; secret: only with a host key; invited: nobody")
      ->required()
      ->check(CLI::IsMember({"weave", "secret", "invited"}));
  join_policy->add_flag("--force", options->force, "even if that cuts peers off");
  app.require_subcommand(0, 1);
  return [options, fresh, show, change, finish, join_policy](const Context& context) {
    if (fresh->parsed()) return make_first(context, *options);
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
      {"secret", kSecretGroup, "The password: who has it; change it while the mesh runs",
       declare_secret},
  };
}

}  // namespace weft::cli
