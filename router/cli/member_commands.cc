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
#include "router/cli/join_command.h"
#include "router/cli/secret_client.h"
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

struct InviteOptions {
  std::size_t seconds = kInvitationTime.count();
  std::string address;
  std::string key_file{kAdminKeyFile};
};

struct RevokeOptions {
  std::string host;
  std::string key_file{kAdminKeyFile};
  bool keep_secret = false;
  bool force = false;
};

std::string full_name(const NamedHost& host) {
  return host.label == host.name ? host.name : host.label + " (" + host.name + ")";
}

void add_key_option(CLI::App& app, std::string& key_file) {
  app.add_option("--admin-key", key_file, "file of the key that signs changes")
      ->capture_default_str();
}

// Signs the present state: for the first time, or to put newcomers onto the roll.
std::string sign_present(const Context& context, const std::string& key_file) {
  Signer signer(context, key_file);
  if (std::string why = signer.prepare(); !why.empty()) return why;
  return signer.insist([](trust::MembershipDocument&) {});
}

ExitCode invite(const Context& context, const InviteOptions& options) {
  const SecretClient client(context);
  auto answer = client.progress();
  if (!answer) return context.fail(answer.error());
  const auto& progress = *answer;
  if (progress.secrets == 0) {
    return context.fail(
        "this mesh has no password, so hosts join it by `weave connect`. To invite them, give it "
        "one: weave secret new > /etc/weave/password; in /etc/weave/weaver.conf: password-file = "
        "\"/etc/weave/password\"; then weave stop; weave launch");
  }
  const std::string address = options.address.empty() ? progress.address : options.address;
  if (address.empty()) {
    return context.fail(
        "where does the new host reach this one? Name it: --address HOST. If this host has IPv6 "
        "only, start weaver with --host=::");
  }
  const bool needs_roll = progress.join_policy == "invited";
  if (progress.document == 0 || needs_roll) {
    if (const std::string why = sign_present(context, options.key_file); !why.empty()) {
      return context.fail(why);
    }
    tell_newcomers(context, progress);
  }
  auto draft = client.draft();
  if (!draft) return context.fail(draft.error());
  crypto::SodiumRng rng;
  const std::string secret = trust::make_secret(draft->admin, rng);
  auto open = client.invite(secret, std::chrono::seconds(options.seconds));
  if (!open) return context.fail(open.error());
  context.out << "weave join " << secret << "@" << address << std::endl;
  context.err << "Run this on the new host, as root, within " << options.seconds
              << " seconds; it serves once. Waiting; Ctrl-C ends the invitation.\n";
  auto came = client.await_guest();
  if (!came) return context.fail(came.error());
  const auto& guest = *came;
  if (!guest) return context.fail("nobody has come in time; the invitation is over");
  if (needs_roll) {
    if (const std::string why = sign_present(context, options.key_file); !why.empty()) {
      return context.fail(full_name(*guest) + " has come, but is not on the roll: " + why);
    }
  }
  context.out << full_name(*guest) << " has joined\n";
  return ExitCode::done;
}

Action declare_invite(CLI::App& app) {
  auto options = std::make_shared<InviteOptions>();
  const std::map<std::string, std::size_t> units{{"s", 1}, {"m", 60}, {"h", 3600}};
  app.add_option("--for", options->seconds, "how long it is valid: 30s, 10m, 2h (10m)")
      ->transform(CLI::AsNumberWithUnit(units))
      ->check(CLI::PositiveNumber);
  app.add_option("--address", options->address,
                 "HOST[:PORT] at which the new host reaches this one");
  add_key_option(app, options->key_file);
  return [options](const Context& context) {
    return invite(context, *options);
  };
}

// Only a host with a key of its own can be revoked.
std::variant<NamedHost, std::string> chosen_host(const SecretProgress& progress,
                                                 const NamedHost& host) {
  const bool keyless = std::ranges::any_of(
      progress.keyless, [&](const NamedHost& other) { return other.name == host.name; });
  if (!keyless) return host;
  return host.label +
         " has no host key (Weave, or an older Weft), only the password: shut it out by "
         "weave secret change, and weave secret finish --force";
}

// The host of that name or nickname; a sentence if there is not exactly one.
std::variant<NamedHost, std::string> choose(const SecretProgress& progress,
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
    return "no host " + wanted + " belongs to this mesh; these do: " + labels_of(hosts);
  }
  std::vector<Namesake> namesakes;
  for (const NamedHost& host : found) {
    const bool away = is_in(progress.away, host.name);
    namesakes.push_back({.name = PeerName::parse(host.name).value_or(PeerName{}),
                         .alive = !away,
                         .state = away ? "away" : "connected"});
  }
  return which_namesake(wanted, "weave revoke", std::move(namesakes));
}

// Its addresses can be taken when the mesh no longer knows it.
std::string take_addresses(const Context& context, const NamedHost& host) {
  const auto end = steady_clock::now() + kLeaveTime;
  while (true) {
    auto answer = Api(context).send(daemon_client::take_over(host.name, false));
    const auto* complaint = std::get_if<Failure>(&answer);
    if (complaint == nullptr) return "Its addresses are this host's now.";
    if (complaint->status != kStillAlive || steady_clock::now() > end) {
      return "Its addresses are still its own (" + complaint->text + "): later run weave rmpeer " +
             host.name + ".";
    }
    std::this_thread::sleep_for(kLookInterval);
  }
}

void tell_revoked(const Context& context, const NamedHost& host, const SecretProgress& before,
                  SecretProgress after) {
  const auto is_host = [&host](const NamedHost& other) {
    return other.name == host.name;
  };
  after.hosts -= std::erase_if(after.behind, is_host);  // the mesh may still know it
  context.err << full_name(host) << " is out on " << after.holders << " of " << after.hosts
              << " hosts.";
  if (!after.behind.empty()) context.err << " Not yet on " << labels_of(after.behind) << ".";
  if (!after.away.empty()) {
    context.err << " Away, and will hear of it: " << labels_of(after.away) << ".";
  }
  context.err << "\n";
  std::vector<NamedHost> others = before.newcomers;
  std::erase_if(others, is_host);
  if (!others.empty()) {
    context.err << "New since the last change: " << labels_of(others) << ". If " << host.label
                << " brought one of them in, revoke that one, too.\n";
  }
}

ExitCode revoke(const Context& context, const RevokeOptions& options) {
  const SecretClient client(context);
  auto answer = client.progress();
  if (!answer) return context.fail(answer.error());
  const auto& before = *answer;
  if (before.document == 0) {
    return context.fail(
        "nobody can be revoked yet, since no charter says who belongs to the mesh: "
        "first weave secret change");
  }
  auto chosen = choose(before, options.host);
  if (auto* why = std::get_if<std::string>(&chosen)) return context.fail(*why);
  const auto& host = *chosen;
  const bool cuts_off = !before.keyless.empty() && !options.keep_secret;
  if (cuts_off && !options.force) {
    return context.fail("the secret changes with this, which cuts off " +
                        labels_of(before.keyless) +
                        " (Weave, or an older Weft). If that is meant: --force. Or --keep-secret: "
                        "but then " +
                        host.label + " can come back under another name");
  }
  Signer signer(context, options.key_file);
  if (const std::string why = signer.prepare(); !why.empty()) return context.fail(why);
  const auto& member_list = signer.document().member_list;
  const auto entry = member_list.find(PeerName::parse(host.name).value_or(PeerName{}));
  if (entry == member_list.end()) return context.fail(full_name(host) + " is gone already");
  const auto [name, key] = *entry;
  auto struck = client.revocation(trust::revocation(key, signer.admin()));
  if (!struck) {
    const bool unchanged = struck.error().status == kNotStoredYet && !options.keep_secret;
    return context.fail(
        struck.error().text +
        (unchanged
             ? ". " + host.label +
                   " still knows the secret: then run weave secret change, and weave secret finish"
             : ""));
  }
  crypto::SodiumRng rng;
  const std::string secret = trust::make_secret(signer.admin().public_key(), rng);
  const std::string why = signer.insist([&, gone = name](trust::MembershipDocument& document) {
    document.member_list.erase(gone);
    if (!options.keep_secret) document.secrets = {crypto::Password(secret)};
  });
  if (!why.empty()) {
    return context.fail(full_name(host) + " is out, but the rest of this is not done: " + why +
                        (options.keep_secret ? "" : ". It knows the secret: weave secret change"));
  }
  if (!options.keep_secret) context.out << secret << std::endl;
  const auto spread = client.watch(kSpreadTime, [&host](const SecretProgress& now) {
    return std::ranges::all_of(now.behind,
                               [&](const NamedHost& other) { return other.name == host.name; });
  });
  tell_revoked(context, host, before, spread);
  if (cuts_off) {
    context.err << "Cut off until they have the new secret: " << labels_of(before.keyless) << ".\n";
  }
  context.err << take_addresses(context, host) << "\n";
  return ExitCode::done;
}

Action declare_revoke(CLI::App& app) {
  auto options = std::make_shared<RevokeOptions>();
  app.add_option("host", options->host, "its nickname or name")
      ->type_name(kHostArgument)
      ->required();
  app.add_flag("--keep-secret", options->keep_secret,
               "do not change the secret, for the sake of peers without a host key");
  app.add_flag("--force", options->force, "even if that cuts such peers off");
  add_key_option(app, options->key_file);
  return [options](const Context& context) {
    return revoke(context, *options);
  };
}

}  // namespace

std::vector<Command> member_commands() {
  return {
      {"invite", kMeshGroup, "Let one host join an encrypted mesh", declare_invite},
      join_command(),
      {"revoke", kMeshGroup, "Shut a host out for good, and change the password", declare_revoke},
  };
}

}  // namespace weft::cli
