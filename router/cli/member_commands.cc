// SPDX-License-Identifier: Apache-2.0
// `weave invite`, and the list of the commands that change who belongs to an encrypted mesh.
#include <chrono>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>

#include "crypto/sodium_rng.h"
#include "gossip/trust/secret_text.h"
#include "router/cli/command.h"
#include "router/cli/config_client.h"
#include "router/cli/join_command.h"
#include "router/cli/revoke_command.h"
#include "router/cli/secret_client.h"
#include "router/cli/setup/dns_probe.h"
#include "router/cli/setup/host_setup.h"
#include "router/cli/stored_invitations.h"

namespace weft::cli {
namespace {

constexpr std::chrono::seconds kInvitationTime{600};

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
  if (const auto done = signer.hand_over(); !done) {
    context.err << "Warning: " << full_name(guest)
                << " could not be added to the member list: " << done.error().text << '\n';
  }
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
  warn_if_ufw_lacks_port(context);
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
  context.out << "weave join " << (is_named_host(with_local_weaver(context)) ? "--named " : "")
              << secret << "@" << address << '\n'
              << std::flush;
  context.err << "Run this on the new host, as root, within " << seconds
              << " seconds. It works once. Waiting; press Ctrl-C to cancel the invitation.\n";
  if (options.address.empty()) context.err << private_address_hint(address);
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
      ->delimiter(',');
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
    if (!options->tags.empty() && !options->reusable && options->replace.empty()) {
      context.err << "weave invite: --tag requires --reusable or --replace\n";
      return ExitCode::usage;
    }
    if (options->list) return list_invitations(context);
    if (!options->cancel.empty()) return cancel_invitation(context, *options);
    return invite(context, *options);
  };
}

}  // namespace

std::vector<Command> member_commands() {
  return {
      {"invite",
       kStartGroup,
       "Invite new hosts, or a replacement for a lost one",
       declare_invite,
       {"[OPTIONS]",
        "Prints the `weave join` command to run on the new host, and waits until that host has "
        "joined. With --reusable or --replace, which need the admin key, it prints a token and "
        "exits.",
        {"invite", "invite --reusable --for 30d --tag web", "invite --replace cloud"}}},
      join_command(),
      revoke_command(),
  };
}

}  // namespace weft::cli
