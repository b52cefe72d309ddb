// SPDX-License-Identifier: Apache-2.0
#include "router/cli/stored_invitations.h"

#include <algorithm>
#include <array>
#include <ctime>

#include "base/endpoint.h"
#include "base/json/dump.h"
#include "base/printable.h"
#include "base/private_address.h"
#include "base/text.h"
#include "crypto/sodium_rng.h"
#include "gossip/trust/drafts.h"
#include "gossip/trust/rules.h"
#include "gossip/trust/token.h"
#include "router/cli/setup/host_setup.h"
#include "router/cli/text_table.h"

namespace weft::cli {
namespace {

constexpr std::size_t kHourSeconds = 3600, kDaySeconds = 24 * kHourSeconds;
constexpr std::size_t kValidSecondsMax = 3650 * kDaySeconds;

std::uint64_t unix_time_now() {
  return static_cast<std::uint64_t>(std::time(nullptr));
}

std::string id_text(const trust::Invitation& invitation) {
  return trust::invitation_text(trust::invitation_id(invitation.ticket));
}

Result<trust::Invitation, Failure> new_invitation(const InviteOptions& options) {
  auto tags = parse_tags(options.tags);
  if (!tags) return tags.error();
  const std::size_t valid = options.seconds.value_or(options.reusable ? kDaySeconds : kHourSeconds);
  const std::size_t lease = options.lease_seconds.value_or(kHourSeconds);
  if (valid > kValidSecondsMax) return Failure{"--for must be at most 3650d"};
  if (lease < trust::kLeaseSecondsMin || lease > kValidSecondsMax)
    return Failure{"--lease must be from 20s to 3650d"};
  return trust::Invitation{
      .expires = unix_time_now() + valid,
      .lease_seconds = options.ephemeral ? static_cast<std::uint32_t>(lease) : 0,
      .tags = std::move(*tags)};
}

struct NewInvitation {
  trust::Invitation stored;
  trust::Token token{};
  trust::InvitationId predecessors = 0;  // the open invitation with which the replaced host joined
};

Result<void, Failure> make_replacement(const HostProgress& host, trust::Roster& roster,
                                       Signer& signer, NewInvitation& out) {
  if (host.online) return Failure{host.label + " is still reachable; shut it down first"};
  out.stored.replaces = out.token.replaces = host.name;
  const auto stored = trust::add_invitation(roster, signer.document().member_list, out.stored);
  if (!stored) {
    return Failure{host.label +
                   " is not a permanent member with a host key of its own. If weave hosts lists "
                   "one that you do not recognize, revoke that first"};
  }
  if (stored->tags.size() > kTagsMax) return Failure{"a host has at most 16 tags"};
  if (trust::is_placeholder(stored->replaced_key) && !signer.has_reserved(host.name))
    return Failure{"first finish its revocation: weave revoke " + host.name.text()};
  out.token.retirement = trust::revocation(stored->replaced_key, signer.admin()).signature;
  for (const trust::Invitation& one : roster.invitations) {
    const trust::InvitationId id = trust::invitation_id(one.ticket);
    if (!one.cancelled && roster.hosts.contains(host.name) &&
        roster.hosts.at(host.name).invitation == id)
      out.predecessors = id;
  }
  if (host.label != host.name.text() && trust::is_plain_option(host.label)) {
    out.token.options["nickname"] = host.label;
  }
  return {};
}

void print_invitation_advice(const Context& context, const InviteOptions& options,
                             const SecretProgress& progress, const ConfigState& state) {
  const std::string command =
      is_named_host(with_local_weaver(context)) ? "weave join --named" : "weave join";
  if (options.reusable) {
    context.err << "On each new host, run: " << command << " --file FILE, or " << command
                << " TOKEN\n";
    if (options.address.empty()) context.err << private_address_hint(progress.address);
  } else {
    context.err << "It works once. On the new host, run: " << command << " TOKEN\n";
    if (options.address.empty()) {
      context.err << "The members dial it at the old host's address. If it has another, run weave "
                     "connect NEW_ADDRESS on a member, or add @HOST to the token, with a member "
                     "that it can dial.\n";
    }
    context.err << "It lacks the old host's reservations, so repeat weave ipam reserve there. If "
                   "this host was offline while the old one ran, first reconnect it to the other "
                   "members, or addresses can be assigned twice.\n";
  }
  const bool invite_only = progress.join_policy == "invited";
  const std::string older =
      state.labels([](const HostProgress& host) { return host.online && !host.supported; });
  if (!older.empty()) {
    context.err << "Upgrade these hosts first, because they cannot admit the new host"
                << (invite_only ? ", and refuse its connections: " : ": ") << older << ".\n";
  }
  print_older_hosts(context);
  if (invite_only) return;
  context.err << "Warning: under the join policy " << progress.join_policy << ", "
              << (options.reusable ? "a host that has joined" : "the old host")
              << " can return with the password under another name. To prevent that, run: weave "
                 "secret join-policy invited\n";
}

// Its host has been replaced in turn if the next invitation for that name retires another key.
bool has_former_guest(const trust::Roster& roster, const trust::Invitation& one) {
  const auto& all = roster.invitations;
  const auto next = std::ranges::find(std::ranges::find(all, one) + 1, all.end(), one.replaces,
                                      &trust::Invitation::replaces);
  return next != all.end() && next->replaced_key != one.replaced_key &&
         next->replaced_key != trust::placeholder_for(one.replaced_key);
}

std::string invitation_state(const trust::Roster& roster, const trust::Invitation& one,
                             bool has_guests) {
  if (one.replaces.known() && (has_guests || has_former_guest(roster, one))) return "used";
  if (unix_time_now() >= one.expires) return "expired";
  return one.cancelled ? "cancelled" : "open";
}

}  // namespace

std::string utc_text(std::uint64_t seconds) {
  const auto time = static_cast<std::time_t>(seconds);
  std::tm utc{};
  ::gmtime_r(&time, &utc);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%SZ", &utc)};
}

ExitCode store_invitation(const Context& context, const InviteOptions& options,
                          const std::string& address) {
  auto invitation = new_invitation(options);
  if (!invitation) return context.fail(invitation.error());
  NewInvitation made{.stored = std::move(*invitation)};
  trust::Token& token = made.token;
  crypto::SodiumRng().fill(token.ticket_seed);
  made.stored.ticket = token.ticket().public_key();
  const auto add = [&](trust::Roster& roster, const ConfigState& state,
                       Signer& signer) -> Result<void, Failure> {
    if (signer.document().secrets.size() >= trust::kSecretsMax) {
      return Failure{"too many passwords are accepted: run weave secret finish first"};
    }
    if (options.reusable) {
      trust::add_invitation(roster, signer.document().member_list, made.stored);
      return {};
    }
    const auto host = state.find_host(options.replace, true);
    if (!host) return host.error();
    if (signer.has_reserved(host->name) && options.tags.empty()) {
      context.err << "Warning: " << host->label
                  << " lost any tags when it was revoked. If its replacement needs them, as for an "
                     "exit route, repeat this with --tag.\n";
    }
    return make_replacement(*host, roster, signer, made);
  };
  const auto state = change_roster(context, options.key_file, add, options.replace);
  if (!state) return context.fail(state.error());
  const auto progress = SecretClient(context).progress();
  if (!progress) return context.fail(progress.error());
  token.admin = state->document.admin;
  token.expires = made.stored.expires;
  token.members_number = progress->document;
  token.roster_number = state->document.number;
  token.options.insert(progress->options.begin(), progress->options.end());
  const std::string line = trust::token_text(token) + (address.empty() ? "" : "@" + address);
  const nlohmann::ordered_json json{
      {"ID", id_text(made.stored)}, {"Token", line}, {"Expires", utc_text(token.expires)}};
  context.out << (context.json ? dump_json(json, 4) : line) << '\n' << std::flush;
  context.err << "The invitation " << id_text(made.stored) << " is valid until "
              << utc_text(token.expires) << ". Keep its token secret; it is not shown again.\n";
  print_invitation_advice(context, options, *progress, *state);
  if (made.predecessors != 0) {
    context.err << "If the old host was stolen, also cancel its token: weave invite --cancel "
                << trust::invitation_text(made.predecessors) << "\n";
  }
  return ExitCode::done;
}

ExitCode list_invitations(const Context& context) {
  const auto roster = read_roster(context);
  if (!roster) return context.fail(roster.error());
  const auto state = roster_state(context);
  if (!state) return context.fail(state.error());
  std::vector<Row> rows{{"ID", "STATE", "EXPIRES", "KIND", "TAGS", "HOSTS"}};
  nlohmann::ordered_json all = nlohmann::ordered_json::array();
  for (const trust::Invitation& one : roster->invitations) {
    const auto guests = guests_of(*roster, *state, trust::invitation_id(one.ticket));
    const std::vector<std::string> tags(one.tags.begin(), one.tags.end());
    const std::string word = invitation_state(*roster, one, !guests.empty());
    std::string kind = one.lease_seconds == 0 ? "reusable" : "ephemeral";
    if (one.replaces.known()) kind = "replace:" + host_label(*state, one.replaces);
    rows.push_back({id_text(one), word, utc_text(one.expires), kind,
                    tags.empty() ? "-" : join(tags, ","), guests.empty() ? "-" : listed(guests)});
    all.push_back({{"ID", id_text(one)},
                   {"State", word},
                   {"Expires", utc_text(one.expires)},
                   {"LeaseSeconds", one.lease_seconds},
                   {"Replaces", one.replaces.known() ? one.replaces.text() : ""},
                   {"Tags", tags},
                   {"Hosts", guests}});
  }
  if (context.json) {
    context.out << dump_json(all, 4) << "\n";
  } else if (all.empty()) {
    context.err << "No stored invitations. Make one with: weave invite --reusable\n";
  } else {
    context.out << text_table(rows, "");
  }
  if (!state->key_replaced) print_unclosed(context, state->document);
  return ExitCode::done;
}

ExitCode cancel_invitation(const Context& context, const InviteOptions& options) {
  std::vector<std::string> guests;
  const auto cancel = [&](trust::Roster& roster, const ConfigState& state,
                          Signer&) -> Result<void, Failure> {
    const auto found = std::ranges::find(roster.invitations, options.cancel, id_text);
    // The argument is not repeated, because it may be a token.
    if (found == roster.invitations.end())
      return Failure{"no invitation has that ID; see weave invite --list"};
    found->cancelled = true;
    if (found->replaces.known()) {
      context.err << "Warning: that token still contains a revocation of the old key of "
                  << host_label(state, found->replaces) << ". Destroy all copies.\n";
    }
    guests = guests_of(roster, state, trust::invitation_id(found->ticket));
    return {};
  };
  if (const auto done = change_roster(context, options.key_file, cancel); !done)
    return context.fail(done.error());
  print_cancelled(context, options.cancel, guests);
  return context.json ? list_invitations(context) : ExitCode::done;
}

void print_cancelled(const Context& context, const std::string& id,
                     const std::vector<std::string>& guests) {
  context.err << "Cancelled the invitation " << id << ".";
  if (!guests.empty()) {
    context.err << " These hosts joined with it, and stay: " << join(guests, ", ")
                << ". Remove any with weave revoke.";
  }
  context.err << "\n";
}

std::string private_address_hint(const std::string& address) {
  const auto endpoint = Endpoint::parse(address);
  const auto ip =
      endpoint ? endpoint->ip
               : IpAddr::parse(address.starts_with('[') ? address.substr(1, address.size() - 2)
                                                        : address);
  if (!ip || !is_private_address(*ip)) return "";
  return ip->text() +
         " is a private address. For a host on another network, put a public one "
         "after the @, or use weave invite --address. A home router must also forward the port to "
         "that host.\n";
}

}  // namespace weft::cli
