// SPDX-License-Identifier: Apache-2.0
// `weave invite` and `revoke`: who belongs to an encrypted mesh.
#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/namesakes.h"
#include "base/text.h"
#include "crypto/sodium_rng.h"
#include "gossip/trust/secret_text.h"
#include "router/cli/command.h"
#include "router/cli/completion.h"
#include "router/cli/config_client.h"
#include "router/cli/join_command.h"
#include "router/cli/secret_client.h"
#include "router/cli/stored_invitations.h"
#include "router/client/daemon_client.h"

namespace weft::cli {
namespace {

using std::chrono::steady_clock;

constexpr std::chrono::seconds kInvitationTime{600};
// How long `revoke` waits for the others to have the new secret, to say who has not.
constexpr std::chrono::seconds kSpreadTime{5};
// How long `revoke` waits until the host has left the mesh, so that its addresses can be taken.
constexpr std::chrono::seconds kLeaveTime{10};
constexpr unsigned kStillAlive = 409;

struct RevokeOptions {
  std::string host;
  std::string key_file{kAdminKeyFile};
  bool keep_secret = false;
  bool force = false;
};

std::string full_name(const NamedHost& host) {
  return host.label == host.name ? host.name : host.label + " (" + host.name + ")";
}

PeerName peer_name_of(const NamedHost& host) {
  return PeerName::parse(host.name).value_or(PeerName{});
}

// Signs the present state: for the first time, or to put newcomers on the member list.
Result<void, Failure> sign_present(const Context& context, const std::string& key_file) {
  Signer signer(context, key_file);
  if (auto done = signer.prepare(); !done) return done;
  return signer.insist([](trust::MembershipDocument&) {});
}

Result<trust::DocumentNumbers, Failure> present_numbers(const Context& context) {
  const auto progress = SecretClient(context).progress();
  if (!progress) return progress.error();
  trust::DocumentNumbers out{.members = progress->document};
  for (const auto& [kind, number] : {std::pair(trust::ConfigKind::routes, &out.routes),
                                     std::pair(trust::ConfigKind::rules, &out.rules),
                                     std::pair(trust::ConfigKind::roster, &out.roster)}) {
    const auto state = ConfigClient(context, kind).state();
    // An older weaver has no such documents.
    if (!state && state.error().status != kNotFound) return state.error();
    if (state && !state->key_replaced) *number = state->document.number;
  }
  return out;
}

// Only a listed host's name is bound to its key. Other newcomers are left for the administrator to
// look at. A host without the admin key can invite too, so a failure is no error.
void list_guest(const Context& context, const std::string& key_file, const NamedHost& guest) {
  Signer signer(context, key_file);
  if (!signer.prepare()) return;
  const auto progress = signer.client().progress();
  if (!progress) return;
  for (const NamedHost& other : progress->newcomers) {
    if (other.name != guest.name) signer.document().member_list.erase(peer_name_of(other));
  }
  (void)signer.hand_over();
}

ExitCode invite(const Context& context, const InviteOptions& options) {
  const SecretClient client(context);
  auto progress = client.progress();
  if (!progress) return context.fail(progress.error());
  if (progress->secrets == 0) {
    return context.fail(
        "this mesh has no password, so hosts join it with `weave connect`. To use invitations, run "
        "`weave secret new > /etc/weave/password`, set password-file = \"/etc/weave/password\" in "
        "/etc/weave/weaver.conf, and run `weave stop; weave launch`");
  }
  if (!options.replace.empty()) return store_invitation(context, options, options.address);
  const std::string address = options.address.empty() ? progress->address : options.address;
  if (address.empty()) {
    return context.fail(
        "cannot determine the address at which the new host reaches this one; pass --address HOST. "
        "If this host has IPv6 "
        "only, start weaver with --host=::");
  }
  if (options.reusable) return store_invitation(context, options, address);
  const bool by_invitation = progress->join_policy == "invited";
  if (progress->document == 0 || by_invitation) {
    if (auto done = sign_present(context, options.key_file); !done) {
      return context.fail(done.error());
    }
    print_newcomers(context, *progress);
  }
  auto draft = client.draft();
  if (!draft) return context.fail(draft.error());
  const auto numbers = present_numbers(context);
  if (!numbers) return context.fail(numbers.error());
  crypto::SodiumRng rng;
  const std::string secret = trust::make_invitation(draft->admin, *numbers, rng);
  const std::size_t seconds = options.seconds.value_or(kInvitationTime.count());
  auto open = client.invite(secret, std::chrono::seconds(seconds));
  if (!open) return context.fail(open.error());
  context.out << "weave join " << secret << "@" << address << std::endl;
  context.err << "Run this on the new host, as root, within " << seconds
              << " seconds. It works once. Waiting; press Ctrl-C to cancel the invitation.\n";
  auto came = client.await_guest();
  if (!came) return context.fail(came.error());
  const auto& guest = *came;
  if (!guest) return context.fail("the invitation expired before a host joined");
  if (by_invitation) {
    if (auto done = sign_present(context, options.key_file); !done) {
      return context.fail(
          full_name(*guest) +
          " connected, but could not be added to the member list: " + done.error().text);
    }
  } else if (progress->join_policy == "secret") {
    list_guest(context, options.key_file, *guest);
  }
  context.out << full_name(*guest) << " has joined\n";
  return ExitCode::done;
}

Action declare_invite(CLI::App& app) {
  auto options = std::make_shared<InviteOptions>();
  add_duration_option(
      app, "--for", options->seconds,
      "How long it is valid, such as 2h or 30d (default 10m; --reusable: 1d; --replace: 1h)")
      ->check(CLI::PositiveNumber);
  app.add_option("--address", options->address, "Address at which the new host can reach this one")
      ->option_text("HOST[:PORT]");
  const CLI::Validator not_empty(
      [](const std::string& text) { return text.empty() ? "it is empty" : ""; }, "");
  auto* reusable = app.add_flag("--reusable", options->reusable,
                                "Print a token for any number of hosts, and exit");
  app.add_option("--tag", options->tags, "Give those hosts this tag; can be repeated")
      ->option_text("TAG")
      ->delimiter(',')
      ->needs(reusable);
  auto* ephemeral =
      app.add_flag("--ephemeral", options->ephemeral, "Remove each of those hosts when it is gone")
          ->needs(reusable);
  add_duration_option(app, "--lease", options->lease_seconds,
                      "How long an ephemeral host may be gone (default 1h)")
      ->needs(ephemeral);
  auto* replace = app.add_option("--replace", options->replace,
                                 "Print a token by which a new host replaces this lost one")
                      ->option_text("HOST")
                      ->check(not_empty)
                      ->excludes(reusable);
  auto* list = app.add_flag("--list", options->list, "List the stored invitations")
                   ->excludes(reusable)
                   ->excludes(replace);
  auto* cancel =
      app.add_option("--cancel", options->cancel, "Cancel a stored invitation; its hosts stay")
          ->option_text("ID")
          ->check(not_empty)
          ->excludes(reusable)
          ->excludes(replace)
          ->excludes(list);
  for (auto* one : {list, cancel})
    one->excludes("--for")->excludes("--address");
  add_admin_key_option(app, options->key_file);
  return [options](const Context& context) {
    if (options->list) return list_invitations(context);
    if (!options->cancel.empty()) return cancel_invitation(context, *options);
    return invite(context, *options);
  };
}

// Only a host with a key of its own can be revoked.
Result<NamedHost, Failure> chosen_host(const SecretProgress& progress, const NamedHost& host) {
  const bool keyless = std::ranges::any_of(
      progress.keyless, [&](const NamedHost& other) { return other.name == host.name; });
  if (!keyless) return host;
  return Failure{host.label +
                 " has no host key because it runs Weave or an older Weft. To lock it out, run "
                 "weave secret change, then weave secret finish --force"};
}

// The host of that name or nickname; fails if there is not exactly one.
Result<NamedHost, Failure> choose(const SecretProgress& progress, const std::string& wanted) {
  std::vector<NamedHost> hosts = progress.member_list;
  hosts.insert(hosts.end(), progress.newcomers.begin(), progress.newcomers.end());
  const auto is_in = [](const std::vector<NamedHost>& list, const std::string& name) {
    return std::ranges::any_of(list, [&](const NamedHost& host) { return host.name == name; });
  };
  std::vector<NamedHost> found;
  for (const auto* list : {&std::as_const(hosts), &progress.keyless}) {
    for (const NamedHost& host : *list) {
      if (host.name == wanted) return chosen_host(progress, host);
      if (host.label == wanted && !is_in(found, host.name)) found.push_back(host);
    }
  }
  if (found.size() == 1) return chosen_host(progress, found.front());
  if (found.empty()) {
    return Failure{"no host " + wanted +
                   " belongs to this mesh; its members are: " + labels_of(hosts)};
  }
  std::vector<Namesake> namesakes;
  for (const NamedHost& host : found) {
    const bool away = is_in(progress.away, host.name);
    namesakes.push_back(
        {.name = peer_name_of(host), .alive = !away, .state = away ? "offline" : "connected"});
  }
  return Failure{which_namesake(wanted, "weave revoke", std::move(namesakes))};
}

// Its addresses can be taken when the mesh no longer knows it.
std::string take_addresses(const Context& context, const NamedHost& host) {
  const auto end = steady_clock::now() + kLeaveTime;
  while (true) {
    auto answer = Api(context).send(daemon_client::take_over(host.name, false));
    if (answer) return "This host has reclaimed its addresses.";
    if (answer.error().status != kStillAlive || steady_clock::now() > end) {
      return "Its addresses could not be reclaimed yet (" + answer.error().text +
             "): later run weave rmpeer " + host.name + ".";
    }
    std::this_thread::sleep_for(kPollInterval);
  }
}

void print_revoked(const Context& context, const NamedHost& host, const SecretProgress& before,
                   SecretProgress after) {
  const auto is_host = [&host](const NamedHost& other) {
    return other.name == host.name;
  };
  after.hosts -= std::erase_if(after.behind, is_host);  // the mesh may still know it
  context.err << "Revoked " << full_name(host) << " on " << after.holders << " of " << after.hosts
              << " hosts.";
  if (!after.behind.empty()) context.err << " Not yet on " << labels_of(after.behind) << ".";
  if (!after.away.empty()) {
    context.err << " Offline hosts will be updated when they reconnect: " << labels_of(after.away)
                << ".";
  }
  context.err << "\n";
  std::vector<NamedHost> others = before.newcomers;
  std::erase_if(others, is_host);
  if (!others.empty()) {
    context.err << "Joined since the last change: " << labels_of(others) << ". If " << host.label
                << " brought one of them in, revoke that one, too.\n";
  }
}

// They are not on the member list.
SecretProgress with_ephemeral_hosts(const Context& context, const trust::Roster& roster,
                                    SecretProgress progress) {
  if (roster.hosts.empty()) return progress;
  const auto state = roster_state(context);
  for (const auto& [name, guest] : roster.hosts) {
    if (state && guest.ephemeral())
      progress.member_list.push_back({name.text(), host_label(*state, name)});
  }
  return progress;
}

// Returns the host's key.
Result<crypto::HostKey, Failure> begin_revocation(const Context& context,
                                                  const RevokeOptions& options,
                                                  const trust::Roster& roster, PeerName name,
                                                  Signer& signer) {
  trust::MemberList keys = signer.document().member_list;
  if (roster.hosts.contains(name)) keys.emplace(name, roster.hosts.at(name).key);
  if (!keys.contains(name)) return Failure{options.host + " is no longer a member"};
  if (roster.invitations.empty() && roster.hosts.empty()) return keys.at(name);
  // On a full disk the change is in force all the same, and the revocation reports that.
  const auto prepared = prepare_revocation(context, options.key_file, name);
  if (!prepared && prepared.error().status != kNotStoredYet) return prepared.error();
  if (auto done = signer.prepare(); !done) return done.error();
  return keys.at(name);
}

ExitCode revoke(const Context& context, const RevokeOptions& options) {
  const SecretClient client(context);
  auto before = client.progress();
  if (!before) return context.fail(before.error());
  if (before->document == 0) {
    return context.fail(
        "cannot revoke a host, because the mesh has no member list yet: run weave secret change "
        "first");
  }
  auto roster = read_roster(context);
  if (!roster && roster.error().status != kNotFound) return context.fail(roster.error());
  if (!roster) roster = trust::Roster{};
  auto host = choose(with_ephemeral_hosts(context, *roster, *before), options.host);
  if (!host) return context.fail(host.error());
  const bool cuts_off = !before->keyless.empty() && !options.keep_secret;
  if (cuts_off && !options.force) {
    return context.fail(
        "revoking changes the secret, which disconnects " + labels_of(before->keyless) +
        " (Weave or an older Weft). Use --force to accept that, or --keep-secret, in which case " +
        host->label + " can come back under another name");
  }
  Signer signer(context, options.key_file);
  if (auto done = signer.prepare(); !done) return context.fail(done.error());
  const PeerName name = PeerName::parse(host->name).value_or(PeerName{});
  const auto key = begin_revocation(context, options, *roster, name, signer);
  if (!key) return context.fail(key.error());
  auto revoked = client.revocation(trust::revocation(*key, signer.admin()));
  if (!revoked) {
    const bool unchanged = revoked.error().status == kNotStoredYet && !options.keep_secret;
    return context.fail(revoked.error().text +
                        (unchanged ? ". " + host->label +
                                         " still knows the secret: afterward, run weave secret "
                                         "change, then weave secret finish"
                                   : ""));
  }
  crypto::SodiumRng rng;
  const std::string secret = trust::make_secret(signer.admin().public_key(), rng);
  const auto changed = signer.insist([&, gone = name](trust::MembershipDocument& document) {
    document.member_list.erase(gone);
    if (!options.keep_secret) document.secrets = {crypto::Password(secret)};
  });
  if (!changed) {
    return context.fail(
        full_name(*host) + " is revoked, but the remaining steps failed: " + changed.error().text +
        (options.keep_secret ? "" : ". It still knows the secret: run weave secret change"));
  }
  if (!options.keep_secret) context.out << secret << std::endl;
  const auto spread = client.watch(kSpreadTime, [&host](const SecretProgress& now) {
    return std::ranges::all_of(now.behind,
                               [&](const NamedHost& other) { return other.name == host->name; });
  });
  print_revoked(context, *host, *before, spread);
  if (cuts_off) {
    context.err << "Disconnected until they have the new secret: " << labels_of(before->keyless)
                << ".\n";
  }
  context.err << take_addresses(context, *host) << "\n";
  return ExitCode::done;
}

Action declare_revoke(CLI::App& app) {
  auto options = std::make_shared<RevokeOptions>();
  app.add_option("HOST", options->host, "Nickname or peer name of the host")
      ->type_name(kHostArgument)
      ->required();
  app.add_flag("--keep-secret", options->keep_secret,
               "Keep the password, so that peers without a host key stay connected");
  app.add_flag("--force", options->force,
               "Continue even if that disconnects peers without a host key");
  add_admin_key_option(app, options->key_file);
  return [options](const Context& context) {
    return revoke(context, *options);
  };
}

}  // namespace

std::vector<Command> member_commands() {
  return {
      {"invite",
       kMeshGroup,
       "Invite new hosts, or a replacement for a lost one",
       declare_invite,
       {"[OPTIONS]",
        "Prints the `weave join` command to run on the new host, and waits until that host has "
        "joined. With --reusable or --replace, which need the admin key, it prints a token and "
        "exits.",
        {"invite", "invite --reusable --for 30d --tag web", "invite --replace cloud"}}},
      join_command(),
      {"revoke",
       kMeshGroup,
       "Remove a host permanently and rotate the password",
       declare_revoke,
       {"[OPTIONS] HOST",
        "Rejects the host's key, prints the new password, and reclaims the host's IP addresses. "
        "Needs the admin key.",
        {"revoke h3"}}},
  };
}

}  // namespace weft::cli
