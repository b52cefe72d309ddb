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
#include "gossip/trust/drafts.h"
#include "router/cli/completion.h"
#include "router/cli/config_client.h"
#include "router/cli/draft_review.h"
#include "router/cli/revoke_journal.h"
#include "router/cli/secret_client.h"
#include "router/cli/stored_invitations.h"
#include "router/client/daemon_client.h"
#include "router/routes/route_list.h"
#include "router/rules/rule_set.h"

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
  std::string tokens = "keep";
};

// What the operator decides on. All documents are drafted from this one view.
struct MeshRecords {
  SecretProgress progress;
  ConfigState state{};  // of the roster
  trust::Roster roster{};
  std::set<PeerName> mentioned{};

  PeerName self() const {
    return PeerName::parse(progress.identity.substr(0, progress.identity.find(' ')))
        .value_or(PeerName());
  }
};

// An older weaver lacks some of these documents.
template <class Value>
Result<void, Failure> read_if_supported(Result<Value, Failure> read, Value& into) {
  if (read) into = std::move(*read);
  if (read || read.error().status == kNotFound) return {};
  return read.error();
}

Result<std::set<PeerName>, Failure> mentioned_hosts(const Context& context) {
  ConfigState access, routing;
  auto done = read_if_supported(ConfigClient(context, trust::ConfigKind::rules).state(), access);
  if (done)
    done = read_if_supported(ConfigClient(context, trust::ConfigKind::routes).state(), routing);
  if (!done) return done.error();
  const rules::RuleSet set = rules::parse_rule_set(access.document.text);
  std::set<PeerName> out = set.exempt;
  for (const auto& [word, name] : set.hosts)
    out.insert(name);
  for (routes::RouteLine& line : routes::parse_route_list(routing.document.text).lines) {
    line.via.insert(line.via.end(), line.clients.begin(), line.clients.end());
    for (const std::string& word : line.via)
      out.insert(PeerName::parse(word).value_or(PeerName()));
  }
  return out;
}

Result<void, Failure> read_records(const Context& context, MeshRecords& out) {
  // The draft must not be older than the roster that it will follow.
  auto done = read_if_supported(roster_state(context), out.state);
  if (done) done = read_if_supported(read_roster(context), out.roster);
  if (done) done = read_if_supported(mentioned_hosts(context), out.mentioned);
  // An older weaver tells the states only in these lists.
  using State = trust::HostState;
  for (const auto& [hosts, state] : {std::pair(&out.progress.member_list, State::member),
                                     std::pair(&out.progress.newcomers, State::newcomer),
                                     std::pair(&out.progress.keyless, State::stranger)}) {
    for (const NamedHost& host : *hosts) {
      const trust::HostEntry* known = out.state.directory.find(peer_name_of(host));
      if (known != nullptr && state != State::newcomer) continue;
      const bool away = std::ranges::count(out.progress.away, host.name, &NamedHost::name) != 0;
      out.state.directory.put(
          {.name = peer_name_of(host),
           .state = state,
           .seen = known != nullptr ? known->seen : trust::Observation{host.label, !away}});
    }
  }
  return done;
}

NamedHost as_named(const trust::HostEntry& host) {
  return {host.name.text(), host.label()};
}

// An expiry does not record the host's invitation.
std::string advice_on_expired(const trust::Roster& roster) {
  std::vector<std::string> ids;
  for (const trust::Invitation& one : roster.invitations) {
    if (!one.cancelled && one.lease_seconds != 0)
      ids.push_back(trust::invitation_text(trust::invitation_id(one.ticket)));
  }
  if (ids.empty()) return "";
  return ".\nAn expired host can return with its token. To lock it out, run weave invite --cancel "
         "with that token's ID (" +
         listed(std::move(ids)) + "), then weave secret change and weave secret finish";
}

// The host of that name or nickname; fails if there is not exactly one.
Result<trust::HostEntry, Failure> choose(const MeshRecords& mesh, const std::string& wanted) {
  const auto is_keyless = [&mesh](const trust::HostEntry& host) {
    return std::ranges::count(mesh.progress.keyless, host.name, peer_name_of) != 0;
  };
  std::vector<trust::HostEntry> found = mesh.state.directory.resolve(wanted);
  std::erase_if(found, [&](const trust::HostEntry& host) {
    return !host.belongs() && host.state != trust::HostState::revoked && !is_keyless(host);
  });
  if (found.empty()) {
    std::vector<NamedHost> members;
    for (const auto& [name, host] : mesh.state.directory.hosts()) {
      if (host.belongs()) members.push_back(as_named(host));
    }
    return Failure{"no host " + wanted + " belongs to this mesh; its members are: " +
                   labels_of(members) + advice_on_expired(mesh.roster)};
  }
  if (found.size() == 1) {
    if (!is_keyless(found.front())) return found.front();
    return Failure{found.front().label() +
                   " has no host key because it runs Weave or an older Weft, or is connected only "
                   "through such a host. To lock it out, run "
                   "weave secret change, then weave secret finish --force"};
  }
  std::vector<Namesake> namesakes;
  namesakes.reserve(found.size());
  for (const trust::HostEntry& host : found)
    namesakes.push_back({host.name, host.seen.online, host.seen.online ? "connected" : "offline"});
  return Failure{which_namesake(wanted, "weave revoke", std::move(namesakes))};
}

// A lost host keeps its key after `weave rmpeer`, and may be meant instead of its successor.
Result<void, Failure> confirm_namesake(const Context& context, const MeshRecords& mesh,
                                       const RevokeOptions& options, PeerName chosen) {
  const std::string& wanted = options.host;
  std::vector<std::string> others;
  for (const auto& [name, host] : mesh.state.directory.hosts()) {
    if (name != chosen && host.belongs() && host.label() == wanted) others.push_back(name.text());
  }
  if (others.empty()) return {};
  context.err << "Warning: this revokes the present " << wanted << ", " << chosen.text()
              << ". Earlier hosts of that name can return until you revoke them by peer name: "
              << listed(std::move(others)) << ".\n";
  if (options.force || may_continue(context)) return {};
  return Failure{"nothing was changed"};
}

// Its addresses can be taken when the mesh no longer knows it.
std::string take_addresses(const Context& context, const NamedHost& host) {
  const auto end = steady_clock::now() + kLeaveTime;
  while (true) {
    auto answer = Api(context).send(daemon_client::take_over(host.name, false));
    if (answer) return "This host has reclaimed its addresses.";
    if (answer.error().status != kStillAlive || steady_clock::now() > end) {
      const bool is_alive = answer.error().status == kStillAlive;
      return "Its addresses could not be reclaimed yet (" +
             (is_alive ? "it is still in the mesh; see weave status" : answer.error().text) +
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

// Waits until the online hosts have it, because the next step must not overtake it.
Result<void, Failure> sign_roster(const Context& context, const trust::Roster& roster,
                                  const Signer& signer, ConfigState& state) {
  const ConfigClient client(context, trust::ConfigKind::roster);
  const auto document =
      client.sign(state, std::string(as_text(trust::write(roster))), signer.admin());
  // On a full disk the change is in force all the same, and the next step reports that.
  if (!document && document.error().status != kNotStoredYet) return document.error();
  const auto after = document ? await_roster(context, *document) : client.state();
  if (after) state.document = after->document;
  return without_value(after);
}

// Returns the new password, if there is one.
Result<std::string, Failure> sign_members(const Context& context, const RevokeOptions& options,
                                          const trust::RemovalRequest& request,
                                          const trust::MemberList& kept, Signer& signer) {
  if (auto done = signer.prepare(); !done) return done.error();
  crypto::SodiumRng rng;
  const std::string secret = trust::make_secret(signer.admin().public_key(), rng);
  const auto changed = signer.insist([&](trust::MembershipDocument& document) {
    for (const PeerName name : trust::restrict_members(document.member_list, kept, request))
      context.err << name.text() << " has joined just now, and is left off the member list.\n";
    if (!options.keep_secret) document.secrets = {crypto::Password(secret)};
  });
  if (!changed) return changed.error();
  return options.keep_secret ? "" : secret + "\n";
}

void print_leftovers(const Context& context, const MeshRecords& mesh, const trust::Removal& removal,
                     const std::vector<NamedHost>& revoked) {
  for (const PeerName name : removal.sharing) {
    context.err << "Warning: " << host_label(mesh.state, name)
                << " has the same key as a removed host, so that key stays valid. If you do not "
                   "recognize it, run: weave revoke "
                << name.text() << "\n";
  }
  if (!removal.still_open.empty()) {
    std::vector<std::string> ids;
    std::ranges::transform(removal.still_open, std::back_inserter(ids), trust::invitation_text);
    context.err << "Warning: these tokens stay open: " << listed(std::move(ids)) << ". If "
                << labels_of(revoked)
                << " had one, run weave invite --cancel with its ID, then weave secret change and "
                   "weave secret finish\n";
  }
  for (const NamedHost& host : revoked) {
    if (!removal.members.contains(peer_name_of(host))) continue;
    context.err
        << "Access rules or routes still name " << host.label
        << ", so its peer name stays reserved. Remove it from them, or run: weave invite --replace "
        << host.name;
    const auto entry = removal.handover.hosts.find(peer_name_of(host));
    for (const std::string& tag :
         entry != removal.handover.hosts.end() ? entry->second.tags : Tags())
      context.err << " --tag " << tag;
    context.err << "\n";
  }
  print_unclosed(context, mesh.state.document);
  print_older_hosts(context);
}

Result<void, Failure> remove_hosts(const Context& context, const RevokeOptions& options,
                                   MeshRecords& mesh, const std::vector<NamedHost>& hosts,
                                   Signer& signer) {
  trust::RemovalRequest request{.hosts = {},
                                .signer = mesh.self(),
                                .mentioned = mesh.mentioned,
                                .cancels_all_tokens = options.tokens == "cancel"};
  // Drafts omit a revoked host, but a conflicting roster may have reopened its invitation.
  trust::Roster in_force = roster_in(mesh.state);
  for (const NamedHost& host : hosts) {
    request.hosts.insert(peer_name_of(host));
    mesh.roster.hosts.insert(in_force.hosts.extract(peer_name_of(host)));
  }
  const trust::Removal removal = trust::draft_removal(mesh.roster, signer.document().member_list,
                                                      mesh.state.directory, request);
  // A weaver without tokens forwards the roster, but cannot draft it.
  if (!mesh.roster.invitations.empty() || !mesh.roster.hosts.empty()) {
    if (auto done = check_up_to_date(mesh.state); !done) return done;
    if (auto done = review_roster(context, mesh.state, mesh.roster); !done) return done;
    if (auto done = sign_roster(context, removal.handover, signer, mesh.state); !done) return done;
  }
  for (const trust::InvitationId id : removal.cancelled)
    print_cancelled(context, trust::invitation_text(id), guests_of(removal.roster, mesh.state, id));
  const std::string advice =
      ". " + hosts.back().label +
      " still knows the password: afterward, repeat this command. If it no longer finds the host, "
      "run weave secret change, then weave secret finish";
  std::vector<trust::Revocation> revocations;
  revocations.reserve(removal.keys.size());
  for (const crypto::HostKey& key : removal.keys)
    revocations.push_back(trust::revocation(key, signer.admin()));
  if (const auto done = signer.client().revoke(revocations); !done)
    return Failure{done.error().text + (done.error().status == kNotStoredYet ? advice : "")};
  Result<void, Failure> done;
  if (removal.roster != removal.handover)
    done = sign_roster(context, removal.roster, signer, mesh.state);
  const auto secret =
      done ? sign_members(context, options, request, removal.members, signer) : done.error();
  if (!secret) {
    return Failure{full_name(hosts.back()) +
                   " is revoked, but the remaining steps failed: " + secret.error().text + advice};
  }
  if (!secret->empty()) context.err << "The mesh has a new password.\n";
  context.out << *secret << std::flush;
  print_revoked(context, hosts);
  print_leftovers(context, mesh, removal, hosts);
  return {};
}

ExitCode free_name(const Context& context, const MeshRecords& mesh, const trust::HostEntry& host,
                   Signer& signer) {
  if (mesh.mentioned.contains(host.name)) {
    return context.fail(host.label() +
                        " is revoked already. To free its peer name, first remove it from the "
                        "access rules and routes");
  }
  const auto done =
      signer.insist([&](trust::MembershipDocument& next) { next.member_list.erase(host.name); });
  if (!done) return context.fail(done.error());
  context.err << "The peer name " << host.name.text() << " is free again.\n";
  print_newcomers(context, mesh.progress);
  return ExitCode::done;
}

// Enters the hosts that an interrupted command has revoked, and returns them.
std::vector<NamedHost> recall_unfinished(const RevokeJournal& journal, MeshRecords& mesh) {
  trust::Directory& directory = mesh.state.directory;
  std::vector<NamedHost> out;
  for (const NamedHost& host : journal.hosts()) {
    const trust::HostEntry* known = directory.find(peer_name_of(host));
    if (known != nullptr && known->belongs()) continue;
    directory.put(
        {.name = peer_name_of(host), .state = trust::HostState::revoked, .seen = {host.label}});
    out.push_back(host);
  }
  // The topology may still have them, without their keys.
  std::erase_if(mesh.progress.keyless,
                [&out](const NamedHost& host) { return contains_host(out, peer_name_of(host)); });
  return out;
}

// Includes those that an interrupted command has listed as members, but not yet revoked.
std::vector<NamedHost> newcomers_beside(const MeshRecords& mesh, const RevokeJournal& journal,
                                        PeerName chosen) {
  std::vector<NamedHost> out;
  std::ranges::transform(trust::newcomers_beside(mesh.state.directory, chosen, mesh.self()),
                         std::back_inserter(out), as_named);
  for (const NamedHost& host : journal.hosts()) {
    const PeerName name = peer_name_of(host);
    const trust::HostEntry* known = mesh.state.directory.find(name);
    if (name == chosen || name == mesh.self() || contains_host(out, name)) continue;
    if (known != nullptr && known->belongs()) out.push_back(host);
  }
  return out;
}

ExitCode revoke(const Context& context, const RevokeOptions& options) {
  const auto before = SecretClient(context).progress();
  if (!before) return context.fail(before.error());
  if (before->document == 0) {
    return context.fail(
        "cannot revoke a host, because the mesh has no member list yet: run weave secret change "
        "first");
  }
  MeshRecords mesh{*before};
  if (auto done = read_records(context, mesh); !done) return context.fail(done.error());
  RevokeJournal journal(options.key_file);
  const std::vector<NamedHost> unfinished = recall_unfinished(journal, mesh);
  const auto host = choose(mesh, options.host);
  if (!host) return context.fail(host.error());
  if (host->name == mesh.self()) {
    return context.fail(
        "a host cannot revoke itself, because it could not distribute the new password: copy the "
        "admin key to another host, and run this there");
  }
  Signer signer(context, options.key_file);
  if (auto done = signer.prepare(); !done) return context.fail(done.error());
  // For any other revoked host, an interrupted command is being repeated.
  if (host->has_ended() && signer.has_reserved(host->name) &&
      !contains_host(unfinished, host->name) &&
      !contains_host(before->revoked_members, host->name)) {
    return free_name(context, mesh, *host, signer);
  }
  const bool cuts_off = !mesh.progress.keyless.empty() && !options.keep_secret;
  if (cuts_off && !options.force) {
    return context.fail(
        "revoking changes the password, which disconnects " + labels_of(mesh.progress.keyless) +
        " (Weave or an older Weft). Use --force to accept that, or --keep-secret, in which case " +
        host->label() + " stays connected through them, and can come back under another name");
  }
  if (auto done = confirm_namesake(context, mesh, options, host->name); !done)
    return context.fail(done.error());
  const std::vector<NamedHost> newcomers = newcomers_beside(mesh, journal, host->name);
  auto revoked = unwanted_newcomers(context, options, newcomers);
  if (!revoked) return context.fail(revoked.error());
  std::ranges::remove_copy(unfinished, std::back_inserter(*revoked), host->name, peer_name_of);
  revoked->push_back(as_named(*host));
  journal.add(*revoked);
  if (auto done = remove_hosts(context, options, mesh, *revoked, signer); !done)
    return context.fail(done.error());
  if (!newcomers.empty() && options.newcomers.empty() && context.terminal == nullptr) {
    context.err << "Joined since the last change: " << labels_of(newcomers) << ". If "
                << host->label() << " brought one of them in, revoke that one, too.\n";
  }
  if (cuts_off) {
    context.err << "Disconnected until they have the new password: "
                << labels_of(mesh.progress.keyless) << ".\n";
  }
  for (const NamedHost& one : *revoked) {
    context.err << (revoked->size() > 1 ? one.label + " is revoked. " : "")
                << take_addresses(context, one) << "\n";
    journal.remove(one);
  }
  for (const NamedHost& kept : newcomers)
    journal.remove(kept);
  return ExitCode::done;
}

Action declare_revoke(CLI::App& app) {
  auto options = std::make_shared<RevokeOptions>();
  app.add_option("HOST", options->host, "Nickname or peer name of the host")
      ->type_name(kHostArgument)
      ->required();
  app.add_flag("--keep-secret", options->keep_secret,
               "Keep the password, so that Weave hosts stay connected");
  app.add_flag("--force", options->force,
               "Continue even if that disconnects hosts with Weave or an older Weft");
  app.add_option("--newcomers", options->newcomers,
                 "What to do with hosts that joined since the last change (default: ask on a "
                 "terminal, else keep)")
      ->option_text("keep|revoke")
      ->check(CLI::IsMember({"keep", "revoke"}));
  app.add_option(
         "--tokens", options->tokens,
         "What to do with the other join tokens, which the host may have too (default: keep)")
      ->option_text("keep|cancel")
      ->check(CLI::IsMember({"keep", "cancel"}));
  add_admin_key_option(app, options->key_file);
  return [options](const Context& context) {
    return revoke(context, *options);
  };
}

}  // namespace

Command revoke_command() {
  return {"revoke",
          kRemovalGroup,
          "Lock out a stolen or untrusted host, and rotate the password",
          declare_revoke,
          {"[OPTIONS] HOST",
           "Rejects the host's key, prints the new password, and reclaims the host's IP addresses. "
           "Needs the admin key.",
           {"revoke h3", "revoke h3 --tokens cancel"}}};
}

}  // namespace weft::cli
