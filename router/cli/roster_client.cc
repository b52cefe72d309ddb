// SPDX-License-Identifier: Apache-2.0
#include "router/cli/roster_client.h"

#include <algorithm>
#include <ctime>

#include <fcntl.h>
#include <sys/file.h>

#include "base/os/unique_fd.h"
#include "base/printable.h"
#include "router/cli/draft_review.h"
#include "router/cli/host_list.h"

namespace weft::cli {
namespace {

constexpr std::chrono::seconds kRosterSpreadTime{3};

}  // namespace

Result<trust::Roster, Failure> read_roster(const Context& context) {
  const auto answer = SecretClient(context).ask({.target = "/trust/roster"});
  if (!answer && answer.error().status == kNotFound) {
    return Failure{"the running weaver is older than this command: restart it", kNotFound};
  }
  if (!answer) return answer.error();
  auto roster = trust::parse_roster(as_bytes(*answer));
  if (!roster) return Failure{std::string(roster.error().what)};
  return std::move(*roster);
}

Result<ConfigState, Failure> roster_state(const Context& context) {
  return ConfigClient(context, trust::ConfigKind::roster).state();
}

Result<ConfigState, Failure> change_roster(const Context& context, const std::string& key_file,
                                           const RosterChange& change, const std::string& lost) {
  // Scripts that make tokens in parallel take turns, or each would replace the other's roster.
  const UniqueFd turn(::open(key_file.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (turn.valid() && ::flock(turn.value(), LOCK_EX | LOCK_NB) != 0) {
    context.err << "Waiting for another command that uses the admin key.\n";
    ::flock(turn.value(), LOCK_EX);
  }
  Signer signer(context, key_file);
  if (auto done = signer.prepare(); !done) return done.error();
  const ConfigClient client(context, trust::ConfigKind::roster);
  const auto before = client.state();
  if (!before) return before.error();
  if (auto done = check_up_to_date(*before); !done) return done.error();
  auto roster = read_roster(context);
  if (!roster) return roster.error();
  const trust::Roster draft = *roster;
  if (auto done = change(*roster, *before, signer); !done) return done.error();
  if (auto done = review_roster(context, *before, draft); !done) return done.error();
  const Bytes text = trust::write(*roster);
  if (text.size() > trust::kConfigTextMax || roster->invitations.size() > trust::kInvitationsMax) {
    return Failure{
        "the mesh would have more than 1000 invitations, or 256 KiB of invited and tagged hosts"};
  }
  const auto document = client.publish(*before, std::string(as_text(text)), key_file);
  if (!document) return document.error();
  auto after = await_roster(context, *document);
  if (!after) return after;
  for (const trust::HostEntry& gone : before->directory.resolve(lost)) {
    std::erase_if(after->hosts,
                  [&gone](const HostProgress& host) { return host.name == gone.name; });
  }
  for (HostProgress& host : after->hosts)
    host.supported = host.reads_tags;
  print_stragglers(context, *after, "tokens and tags");
  print_unclosed(context, *document);
  return after;
}

Result<void, Failure> check_up_to_date(const ConfigState& state) {
  const std::string ahead = state.labels(
      [&](const HostProgress& host) { return host.applied.number > state.document.number; });
  if (ahead.empty()) return {};
  return Failure{"this host lacks the newest invitations and tags; try again, or on: " + ahead};
}

Result<ConfigState, Failure> await_roster(const Context& context,
                                          const trust::ConfigDocument& roster) {
  return ConfigClient(context, trust::ConfigKind::roster).await(roster, kRosterSpreadTime);
}

void print_unclosed(const Context& context, const trust::ConfigDocument& document) {
  const auto roster = trust::parse_roster(as_bytes(document.text));
  if (!roster) return;
  std::vector<std::string> ids;
  for (const trust::Invitation& one : roster->invitations) {
    if (!one.cancelled && static_cast<std::uint64_t>(std::time(nullptr)) >= one.expires)
      ids.push_back(trust::invitation_text(trust::invitation_id(one.ticket)));
  }
  if (ids.empty()) return;
  context.err << "Expired, but not closed: " << listed(std::move(ids))
              << ". A member with a slow clock still accepts such a token. Once all members are "
                 "online, run: weave invite --cancel ID\n";
}

void print_older_hosts(const Context& context) {
  const auto body = Api(context).read({.target = "/hosts", .wants_json = true});
  const auto older = hosts_with_older_membership(
      parse_host_list(body ? *body : "").value_or(std::vector<ListedHost>()));
  if (older.empty()) return;
  context.err << "Warning: upgrade " << listed(older)
              << ". After it was offline, such a host can give a new password to the holder of a "
                 "cancelled token; see docs/upgrading.md.\n";
}

Result<Tags, Failure> parse_tags(const std::vector<std::string>& words) {
  Tags out;
  for (const std::string& word : words) {
    const std::string_view tag = word.starts_with(kTagPrefix) ? tag_in(word) : word;
    if (!is_tag_name(tag))
      return Failure{"'" + printable(word) + "' is invalid: " + std::string(kTagForm)};
    out.emplace(tag);
  }
  if (out.size() > kTagsMax) return Failure{"a host has at most 16 tags"};
  return out;
}

std::string host_label(const ConfigState& state, PeerName name) {
  const trust::HostEntry* host = state.directory.find(name);
  return host == nullptr ? name.text() : host->label();
}

std::vector<std::string> guests_of(const trust::Roster& roster, const ConfigState& state,
                                   trust::InvitationId id) {
  std::vector<std::string> out;
  for (const auto& [name, guest] : roster.hosts) {
    if (guest.invitation == id) out.push_back(host_label(state, name));
  }
  std::ranges::sort(out);
  return out;
}

void print_unused_tags(const Context& context, Tags tags) {
  if (tags.empty()) return;
  const auto roster = read_roster(context);
  if (!roster) return;
  const auto used = trust::hosts_by_tag(roster->hosts);
  std::erase_if(tags, [&](const std::string& tag) { return used.contains(tag_word(tag)); });
  if (tags.empty()) return;
  context.err << "No host has these tags now: " << listed({tags.begin(), tags.end()}) << ".\n";
}

}  // namespace weft::cli
