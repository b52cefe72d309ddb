// SPDX-License-Identifier: Apache-2.0
// `weave tag`: the tags of hosts.
#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>

#include "base/json/dump.h"
#include "base/text.h"
#include "gossip/trust/drafts.h"
#include "router/cli/command.h"
#include "router/cli/completion.h"
#include "router/cli/roster_client.h"
#include "router/cli/text_table.h"

namespace weft::cli {
namespace {

struct TagOptions {
  std::string key_file{kAdminKeyFile};
  std::string host;
  std::vector<std::string> tags;
};

ExitCode list_tags(const Context& context) {
  const auto roster = read_roster(context);
  if (!roster) return context.fail(roster.error());
  const auto state = roster_state(context);
  if (!state) return context.fail(state.error());
  std::vector<Row> rows{{"HOST", "TAGS"}};
  nlohmann::ordered_json hosts = nlohmann::ordered_json::array();
  for (const auto& [name, guest] : roster->hosts) {
    if (guest.tags.empty()) continue;
    const std::vector<std::string> tags(guest.tags.begin(), guest.tags.end());
    rows.push_back({host_label(*state, name), join(tags, ",")});
    hosts.push_back({{"Name", name.text()}, {"NickName", rows.back().front()}, {"Tags", tags}});
    const trust::HostEntry* host = state->directory.find(name);
    if (host == nullptr || !host->seen.departed) continue;
    context.err << full_name({name.text(), host->label()})
                << " has left the mesh. A new host of that name does not have its tags.\n";
  }
  std::sort(rows.begin() + 1, rows.end());
  if (context.json) {
    context.out << dump_json(hosts, 4) << "\n";
  } else if (hosts.empty()) {
    context.err << "No host has a tag. Add one with: weave tag add HOST TAG\n";
  } else {
    context.out << text_table(rows, "");
  }
  return ExitCode::done;
}

Result<void, Failure> edit_tags(Tags& held, const Tags& tags, bool add, const std::string& host) {
  for (const std::string& tag : tags) {
    if (add) {
      held.insert(tag);
    } else if (held.erase(tag) == 0) {
      return Failure{(host + " does not have the tag ").append(tag)};
    }
  }
  return without_value(parse_tags({held.begin(), held.end()}));
}

ExitCode change_tags(const Context& context, const TagOptions& options, bool add) {
  const auto tags = parse_tags(options.tags);
  if (!tags) return context.fail(tags.error());
  const auto change = [&](trust::Roster& roster, const ConfigState& state,
                          Signer& signer) -> Result<void, Failure> {
    const auto host = state.find_host(options.host);
    if (!host) return host.error();
    warn_if_ephemeral(context, state, host->name);
    Tags* held = trust::editable_tags(roster, signer.document().member_list, host->name);
    if (held == nullptr) {
      return Failure{host->label +
                     " cannot have tags, because it has no host key or lacks the current password"};
    }
    if (auto edited = edit_tags(*held, *tags, add, host->label); !edited) return edited;
    for (trust::Invitation& one : roster.invitations) {
      if (one.replaces == host->name) one.tags = *held;
    }
    return {};
  };
  const auto done = change_roster(context, options.key_file, change);
  if (!done) return context.fail(done.error());
  context.err << "Changed the tags of " << options.host << ".\n";
  return list_tags(context);
}

Action declare_tag(CLI::App& app) {
  auto options = std::make_shared<TagOptions>();
  add_admin_key_option(app, options->key_file);
  CLI::App* add =
      add_subcommand(app, "add", "Give a host tags",
                     {"[OPTIONS] HOST TAG...", "Needs the admin key.", {"tag add h3 web"}});
  CLI::App* remove =
      add_subcommand(app, "remove", "Take tags from a host",
                     {"[OPTIONS] HOST TAG...", "Needs the admin key.", {"tag remove h3 web"}});
  for (CLI::App* command : {add, remove}) {
    command->add_option("HOST", options->host, "Nickname or peer name of the host")
        ->type_name(kHostArgument)
        ->required();
    command->add_option("TAG", options->tags, "Lowercase letters, digits and hyphens")
        ->delimiter(',')
        ->required();
  }
  app.require_subcommand(0, 1);
  return [options, add, remove](const Context& context) {
    if (add->parsed() || remove->parsed()) return change_tags(context, *options, add->parsed());
    return list_tags(context);
  };
}

}  // namespace

std::vector<Command> tag_commands() {
  return {{"tag",
           kMeshGroup,
           "List, add or remove the tags of hosts",
           declare_tag,
           {"[OPTIONS] [COMMAND]",
            "Access rules and routes can name tag:NAME in place of a host.",
            {"tag", "tag add h3 web"}}}};
}

}  // namespace weft::cli
