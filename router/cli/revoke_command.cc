// SPDX-License-Identifier: Apache-2.0
#include "router/cli/revoke_command.h"

#include <algorithm>
#include <chrono>
#include <istream>
#include <iterator>
#include <memory>
#include <set>
#include <thread>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/namesakes.h"
#include "base/text.h"
#include "crypto/sodium_rng.h"
#include "router/cli/completion.h"
#include "router/cli/config_client.h"
#include "router/cli/secret_client.h"
#include "router/cli/stored_invitations.h"
#include "router/client/daemon_client.h"

namespace weft::cli {
namespace {

using std::chrono::steady_clock;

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
  std::string newcomers;  // empty: ask, or keep them if nobody can answer
};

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
Result<NamedHost, Failure> choose(const Context& context, const SecretProgress& progress,
                                  const std::string& wanted) {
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
  // A host that has left the mesh is not listed as away.
  const auto state = roster_state(context);
  const auto is_offline = [&state](PeerName name) {
    return state && std::ranges::none_of(state->hosts, [name](const HostProgress& one) {
             return one.name == name && one.online;
           });
  };
  std::vector<Namesake> namesakes;
  for (const NamedHost& host : found) {
    const bool away = is_in(progress.away, host.name) || is_offline(peer_name_of(host));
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

bool contains_host(const std::vector<NamedHost>& hosts, PeerName name) {
  return std::ranges::find(hosts, name, peer_name_of) != hosts.end();
}

void print_revoked(const Context& context, const std::vector<NamedHost>& hosts) {
  const auto is_revoked = [&hosts](const NamedHost& other) {
    return contains_host(hosts, peer_name_of(other));
  };
  SecretProgress after = SecretClient(context).watch(kSpreadTime, [&](const SecretProgress& now) {
    return std::ranges::all_of(now.behind, is_revoked);
  });
  after.hosts -= std::erase_if(after.behind, is_revoked);  // the mesh may still know them
  std::vector<std::string> names;
  std::ranges::transform(hosts, std::back_inserter(names), full_name);
  context.err << "Revoked " << listed(names) << " on " << after.holders << " of " << after.hosts
              << " hosts.";
  if (!after.behind.empty()) context.err << " Not yet on " << labels_of(after.behind) << ".";
  if (!after.away.empty()) {
    context.err << " Offline hosts will be updated when they reconnect: " << labels_of(after.away)
                << ".";
  }
  context.err << "\n";
}

// Who knows the password can join a second time, and would then be given the new one.
Result<std::vector<NamedHost>, Failure> unwanted_newcomers(
    const Context& context, const RevokeOptions& options, const std::vector<NamedHost>& newcomers) {
  if (options.newcomers == "revoke") return newcomers;
  std::vector<NamedHost> unwanted;
  if (!options.newcomers.empty() || context.terminal == nullptr || newcomers.empty())
    return unwanted;
  context.err << "Joined since the last change: " << labels_of(newcomers) << ". " << options.host
              << " may have brought them in, and those that you keep get the new password.\n";
  for (auto host = newcomers.begin(); host != newcomers.end();) {
    context.err << "Keep " << full_name(*host) << "? [y = keep, n = revoke, a = keep all] "
                << std::flush;
    std::string line;
    if (!std::getline(*context.terminal, line)) return Failure{"no answer; nothing was changed"};
    const std::string_view answer = trim(line);
    if (answer == "a" || answer == "all") break;
    if (answer == "n" || answer == "no") unwanted.push_back(*host++);
    if (answer == "y" || answer == "yes") ++host;
  }
  return unwanted;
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
  if (!keys.contains(name)) return Failure{name.text() + " is no longer a member"};
  if (roster.invitations.empty() && roster.hosts.empty()) return keys.at(name);
  // On a full disk the change is in force all the same, and the revocation reports that.
  const auto prepared = prepare_revocation(context, options.key_file, name);
  if (!prepared && prepared.error().status != kNotStoredYet) return prepared.error();
  if (auto done = signer.prepare(); !done) return done.error();
  return keys.at(name);
}

Result<void, Failure> revoke_key(const Context& context, const RevokeOptions& options,
                                 const trust::Roster& roster, const NamedHost& host,
                                 Signer& signer) {
  const auto key = begin_revocation(context, options, roster, peer_name_of(host), signer);
  if (!key) return key.error();
  const auto revoked = signer.client().revocation(trust::revocation(*key, signer.admin()));
  if (revoked) return {};
  if (revoked.error().status != kNotStoredYet || options.keep_secret) return revoked.error();
  return Failure{
      revoked.error().text + ". " + host.label +
      " still knows the secret: afterward, run weave secret change, then weave secret finish"};
}

// Hosts that have joined since `before` was read are left out too, because nobody has seen them.
Result<void, Failure> sign_without(const Context& context, const RevokeOptions& options,
                                   const SecretProgress& before,
                                   const std::vector<NamedHost>& revoked, Signer& signer) {
  std::set<PeerName> left_out;
  std::ranges::transform(revoked, std::inserter(left_out, left_out.end()), peer_name_of);
  crypto::SodiumRng rng;
  const std::string secret = trust::make_secret(signer.admin().public_key(), rng);
  const auto changed = signer.insist([&](trust::MembershipDocument& document) {
    for (const auto& [name, key] : document.member_list) {
      const bool seen = contains_host(before.member_list, name) ||
                        contains_host(before.newcomers, name) ||
                        before.identity.starts_with(name.text());
      if (!seen && left_out.insert(name).second)
        context.err << name.text() << " has joined just now, and is left off the member list.\n";
    }
    std::erase_if(document.member_list,
                  [&](const auto& one) { return left_out.contains(one.first); });
    if (!options.keep_secret) document.secrets = {crypto::Password(secret)};
  });
  if (!changed) {
    return Failure{
        full_name(revoked.back()) +
        " is revoked, but the remaining steps failed: " + changed.error().text +
        (options.keep_secret ? "" : ". It still knows the secret: run weave secret change")};
  }
  if (!options.keep_secret) context.out << secret << std::endl;
  return {};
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
  auto host = choose(context, with_ephemeral_hosts(context, *roster, *before), options.host);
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
  std::vector<NamedHost> newcomers = before->newcomers;
  std::erase_if(newcomers, [&](const NamedHost& other) {
    return other.name == host->name || before->identity.starts_with(other.name);
  });
  auto revoked = unwanted_newcomers(context, options, newcomers);
  if (!revoked) return context.fail(revoked.error());
  // The named host comes last, so that the command can be repeated after a failure.
  revoked->push_back(*host);
  for (const NamedHost& one : *revoked) {
    if (auto done = revoke_key(context, options, *roster, one, signer); !done)
      return context.fail(done.error());
  }
  if (auto done = sign_without(context, options, *before, *revoked, signer); !done)
    return context.fail(done.error());
  print_revoked(context, *revoked);
  if (!newcomers.empty() && options.newcomers.empty() && context.terminal == nullptr) {
    context.err << "Joined since the last change: " << labels_of(newcomers) << ". If "
                << host->label << " brought one of them in, revoke that one, too.\n";
  }
  if (cuts_off) {
    context.err << "Disconnected until they have the new secret: " << labels_of(before->keyless)
                << ".\n";
  }
  for (const NamedHost& one : *revoked) {
    context.err << (revoked->size() > 1 ? one.label + " is out. " : "")
                << take_addresses(context, one) << "\n";
  }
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
  app.add_option("--newcomers", options->newcomers,
                 "What to do with hosts that joined since the last change (default: ask on a "
                 "terminal, else keep)")
      ->option_text("keep|revoke")
      ->check(CLI::IsMember({"keep", "revoke"}));
  add_admin_key_option(app, options->key_file);
  return [options](const Context& context) {
    return revoke(context, *options);
  };
}

}  // namespace

Command revoke_command() {
  return {"revoke",
          kMeshGroup,
          "Remove a host permanently and rotate the password",
          declare_revoke,
          {"[OPTIONS] HOST",
           "Rejects the host's key, prints the new password, and reclaims the host's IP addresses. "
           "Needs the admin key.",
           {"revoke h3"}}};
}

}  // namespace weft::cli
