// SPDX-License-Identifier: Apache-2.0
#include "router/cli/access_rules.h"

#include <algorithm>
#include <thread>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/config_client.h"
#include "router/cli/roster_client.h"
#include "router/cli/rule_names.h"
#include "router/config/text_file.h"
#include "router/rules/rule_set.h"

namespace weft::cli {
namespace {

// How long hosts may take to load the rules, before those that have not are named.
constexpr std::chrono::seconds kRulesSpreadTime{10};
constexpr std::size_t kRulesFileMax = 4 * rules::kTextMax;  // in any encoding
constexpr std::size_t kWrongLinesShown = 10;

Result<std::string, Failure> read_rules_file(const std::string& path) {
  const auto bytes = os::read_file(path == "-" ? "/dev/stdin" : path, kRulesFileMax);
  if (!bytes && bytes.error().code == Errc::too_large) {
    return Failure{path + " is larger than 256 KiB; join sources or targets with commas"};
  }
  if (!bytes) return Failure{path + " " + to_string(bytes.error())};
  const auto text = config::decode_text(*bytes);
  if (!text) return Failure{path + ": " + to_string(text.error())};
  if (text->contains('\0')) {
    return Failure{path + " is not text, or is UTF-16 without a byte-order mark; save it as UTF-8"};
  }
  return rules::normalized(*text);
}

// Nicknames prove nothing, so the signed rules have the peer names that they mean now.
void bind_hosts(const ConfigState& state, rules::RuleSet& set) {
  for (const auto& [word, line] : set.file.host_words()) {
    if (!set.tag(word).empty()) continue;
    const auto host = state.find_host(word);
    set.hosts[word] = host ? host->name : PeerName();
    if (!host) set.file.wrong.push_back({line, host.error().text});
  }
}

Result<void, Failure> confirm_bindings(const Context& context, const ConfigState& state,
                                       const rules::RuleSet& set, bool force) {
  const rules::RuleSet before = rules::parse_rule_set(state.document.text);
  for (const auto& [word, name] : set.hosts) {
    warn_if_ephemeral(context, state, name);
    if (!before.host(word).known() || before.host(word) == name) continue;
    if (auto done = confirm(context, {printable(word), before.host(word), name}, force); !done)
      return done;
  }
  return {};
}

bool is_cluster_node(const HostProgress& host) {
  return host.online && host.applied.problem == rules::kInCluster;
}

// Any member could pose as a host that cannot enforce rules, so only --force adds to these.
std::set<PeerName> exempt_hosts(const ConfigState& state, bool force) {
  const std::set<PeerName> before = rules::parse_rule_set(state.document.text).exempt;
  std::set<PeerName> out;
  for (const HostProgress& host : state.hosts) {
    const bool enforces = host.online && host.supported;
    if (!enforces && (before.contains(host.name) || (force && host.online))) out.insert(host.name);
  }
  return out;
}

// Kubernetes nodes enforce nothing, and come and go, so they cannot be listed. Any member could
// pose as one, so rules that are strict stay so without --force.
bool should_be_strict(const ConfigState& state, bool was_strict, bool force) {
  return (was_strict && !force) || std::ranges::none_of(state.hosts, is_cluster_node);
}

Failure wrong_lines(const std::string& path, std::vector<rules::WrongLine> wrong) {
  std::ranges::stable_sort(wrong, {}, &rules::WrongLine::line);
  std::string text;
  for (std::size_t i = 0; i < std::min(wrong.size(), kWrongLinesShown); ++i)
    text += path + ", " + wrong[i].text() + "\n";
  if (wrong.size() > kWrongLinesShown) text += "Further lines are wrong. ";
  return Failure{text + "Nothing was changed."};
}

Result<void, Failure> check_intent(const RulesChange& change, const ConfigState& state,
                                   const rules::RuleSet& set) {
  if (change.force || change.audit) return {};
  if (set.file.count() == 0) {
    return Failure{change.file +
                   " has no rules, which would deny all traffic within the mesh. To do that, add "
                   "--force; to allow all traffic, run weave policy remove"};
  }
  const std::string older =
      state.labels([](const HostProgress& host) { return host.online && !host.supported; });
  if (older.empty()) return {};
  return Failure{"these hosts run Weave or an older Weft, which cannot enforce access rules: " +
                 older + ". Upgrade them, or add --force to leave their containers unprotected"};
}

Result<void, Failure> check_declarations(const RulesChange& change, const ConfigState& state,
                                         const rules::RuleSet& set) {
  const std::string older = state.labels([](const HostProgress& host) {
    return host.online && host.supported && !host.reads_declarations;
  });
  if (older.empty() || set.file.declaration_count() == 0 || change.force) return {};
  return Failure{"these hosts run an older Weft, which cannot read the lines name and floating: " +
                 older + ". Upgrade them, or add --force to let them ignore those lines"};
}

// Older versions have always accepted these names, so they are no reason to refuse a file.
Result<void, Failure> bind_names(const Context& context, const RulesChange& change,
                                 const ConfigState& state, rules::RuleSet& set) {
  const std::string older = state.labels(
      [](const HostProgress& host) { return host.online && host.supported && !host.reads_tags; });
  if (!older.empty() && (set.names_internet() || !set.tags().empty()) && !change.force) {
    return Failure{"these hosts run an older Weft, which cannot read net:internet or tags: " +
                   older + ". Upgrade them, or add --force to let those lines allow nothing there"};
  }
  const auto report = Api(context).read({.target = "/report", .wants_json = true});
  if (!report) {
    context.err << "Names of dns-add allow nothing: " << report.error().text << "\n";
    return {};
  }
  bind_dns_names(parse_json(*report), set);
  if (!older.empty() && set.binds_names() && !change.force) {
    context.err << "Names of dns-add and names with the domain allow nothing, because these hosts "
                   "run an older Weft: "
                << older << ". Upgrade them, and apply the file again.\n";
    set.addresses.clear();
    set.domain.clear();
  }
  const auto wrong = rules::parse_rule_set(rules::write_rule_set(set)).file.wrong;
  if (wrong.empty()) return {};
  return wrong_lines(change.file, wrong);
}

// Older versions skip the header's lines without a word.
void note_ignored_names(const rules::RuleSet& set, ConfigState& state) {
  for (HostProgress& host : state.hosts) {
    if (set.binds_names() && !host.reads_tags && host.applied.problem.empty())
      host.applied.problem = rules::kIgnoresNames;
  }
}

void print_bound_names(const Context& context, const rules::RuleSet& set) {
  for (const auto& [name, addresses] : set.addresses) {
    std::vector<std::string> texts;
    std::ranges::transform(addresses, std::back_inserter(texts), &IpAddr::text);
    context.err << printable(name) << " is bound to " << join(texts, ", ") << ".\n";
  }
}

bool is_in_force(const ConfigState& state, const HostProgress& host) {
  return state.has_answered(host) && host.applied.problem.empty();
}

std::string host_count(const ConfigState& state) {
  const auto count = std::ranges::count_if(
      state.hosts, [&](const HostProgress& host) { return is_in_force(state, host); });
  return std::to_string(count) + " of " + std::to_string(state.hosts.size()) +
         (state.hosts.size() == 1 ? " host" : " hosts");
}

std::string rules_summary(const ConfigState& state, const rules::RuleSet& set) {
  const std::size_t count = set.file.count();
  const std::string subject = std::to_string(count) + (count == 1 ? " rule " : " rules ");
  if (set.mode == rules::Mode::audit) {
    return subject + "in audit mode on " + host_count(state) +
           ". Nothing is denied; weave policy suggest lists what would be.\n";
  }
  return subject + "enforced on " + host_count(state) +
         ". Everything else within the mesh is denied.\n";
}

void print_rules_json(const Context& context, const ConfigState& state) {
  const bool none = state.document.text.empty();
  const rules::RuleSet set = none ? rules::RuleSet() : rules::parse_rule_set(state.document.text);
  const char* mode = set.mode == rules::Mode::audit ? "audit" : "enforce";
  const auto word = [](const HostProgress& host) -> std::string {
    return host.applied.problem.empty() ? "applied" : "failing";
  };
  const nlohmann::ordered_json out{{"Mode", none ? "none" : mode},
                                   {"Rules", set.file.count()},
                                   {"Text", set.text},
                                   {"Hosts", hosts_json(state, word)}};
  context.out << dump_json(out, 4) << "\n";
}

// A mistyped name is valid, and allows nothing.
void print_unmatched_names(const Context& context) {
  std::this_thread::sleep_for(kPollInterval);  // for the reports that came with the last answer
  const auto answer = Api(context).read({.target = "/report?format=/AccessRules/UnmatchedNames"});
  const nlohmann::json list = answer ? parse_json(*answer) : nlohmann::json();
  if (!list.is_array() || list.empty()) return;
  std::vector<std::string> names;
  for (const nlohmann::json& name : list) {
    if (name.is_string()) names.push_back(name.get<std::string>());
  }
  context.err << "No container has these names now: " << listed(std::move(names)) << ".\n";
}

Result<ConfigState, Failure> rules_state(const Context& context, const ConfigClient& client) {
  if (!context.variable("KUBERNETES_SERVICE_HOST")) return client.reported_state();
  return Failure{"access rules are for hosts without Kubernetes; in a cluster, use NetworkPolicy"};
}

Result<ConfigState, Failure> replace_rules(const ConfigClient& client, const ConfigState& before,
                                           std::string text, const RulesChange& change) {
  const auto document = client.publish(before, std::move(text), change.key_file);
  if (!document) return document.error();
  return client.await(*document, kRulesSpreadTime);
}

// A Kubernetes node shows what it is only in its answer to the first rules.
Result<ConfigState, Failure> publish_rules(const ConfigClient& client, const ConfigState& before,
                                           rules::RuleSet& set, const RulesChange& change) {
  const bool was_strict = rules::parse_rule_set(before.document.text).strict;
  set.strict = should_be_strict(before, was_strict, change.force);
  auto after = replace_rules(client, before, rules::write_rule_set(set), change);
  if (!after || !set.strict || should_be_strict(*after, was_strict, change.force)) return after;
  set.strict = false;
  return replace_rules(client, *after, rules::write_rule_set(set), change);
}

void print_exemptions(const Context& context, const ConfigState& state, const rules::RuleSet& set) {
  if (!set.strict || set.mode == rules::Mode::audit) return;
  std::vector<std::string> labels;
  for (const PeerName name : set.exempt) {
    const auto host = std::ranges::find(state.hosts, name, &HostProgress::name);
    labels.push_back(host == state.hosts.end() ? name.text() : host->label);
  }
  if (!labels.empty()) context.err << "Exempt by --force: " << listed(std::move(labels)) << ".\n";
  const std::string nodes = state.labels(is_cluster_node);
  if (!nodes.empty()) context.err << "Cut off until you apply with --force: " << nodes << ".\n";
}

}  // namespace

ExitCode apply_access_rules(const Context& context, const RulesChange& change) {
  auto text = read_rules_file(change.file);
  if (!text) return context.fail(text.error());
  rules::RuleSet set{.mode = change.audit ? rules::Mode::audit : rules::Mode::enforce,
                     .text = std::move(*text)};
  set.file = rules::parse_rules(set.text);
  if (!set.file.wrong.empty()) return context.fail(wrong_lines(change.file, set.file.wrong));
  const ConfigClient client(context, trust::ConfigKind::rules);
  const auto before = rules_state(context, client);
  if (!before) return context.fail(before.error());
  bind_hosts(*before, set);
  if (!set.file.wrong.empty()) return context.fail(wrong_lines(change.file, set.file.wrong));
  set.exempt = exempt_hosts(*before, change.force);
  if (const auto readable = check_declarations(change, *before, set); !readable) {
    return context.fail(readable.error());
  }
  if (const auto meant = check_intent(change, *before, set); !meant) {
    return context.fail(meant.error());
  }
  if (const auto bound = bind_names(context, change, *before, set); !bound) {
    return context.fail(bound.error());
  }
  if (const auto meant = confirm_bindings(context, *before, set, change.force); !meant)
    return context.fail(meant.error());
  auto after = publish_rules(client, *before, set, change);
  if (!after) return context.fail(after.error());
  note_ignored_names(set, *after);
  if (context.json) {
    print_rules_json(context, *after);
  } else {
    context.out << rules_summary(*after, set);
  }
  print_stragglers(context, *after, "access rules");
  print_exemptions(context, *after, set);
  print_bound_names(context, set);
  print_unmatched_names(context);
  print_unused_tags(context, set.tags());
  const bool everywhere = std::ranges::all_of(after->hosts, [&](const HostProgress& host) {
    return !host.online || is_in_force(*after, host);
  });
  return everywhere ? ExitCode::done : ExitCode::degraded;
}

ExitCode remove_access_rules(const Context& context, const RulesChange& change) {
  const ConfigClient client(context, trust::ConfigKind::rules);
  const auto before = rules_state(context, client);
  if (!before) return context.fail(before.error());
  // Hosts do not pass on what a previous admin key has signed.
  const bool only_elsewhere = before->document.number == 0 &&
                              std::ranges::any_of(before->hosts, [](const HostProgress& host) {
                                return host.applied.number != 0;
                              });
  if (before->document.text.empty() && !only_elsewhere)
    return context.fail("the mesh has no access rules");
  const auto after = replace_rules(client, *before, "", change);
  if (!after) return context.fail(after.error());
  if (context.json) {
    print_rules_json(context, *after);
  } else {
    context.out << "Removed the access rules on " << host_count(*after)
                << ". All traffic within the mesh is allowed.\n";
  }
  print_stragglers(context, *after, "access rules");
  return ExitCode::done;
}

ExitCode show_access_rules(const Context& context) {
  auto state = ConfigClient(context, trust::ConfigKind::rules).state();
  if (!state) return context.fail(state.error());
  note_ignored_names(rules::parse_rule_set(state->document.text), *state);
  if (context.json) {
    print_rules_json(context, *state);
  } else if (state->document.text.empty()) {
    context.err << "No access rules. Add some with: weave policy apply FILE\n";
  } else {
    const rules::RuleSet set = rules::parse_rule_set(state->document.text);
    context.out << printable_lines(set.text) << std::flush;
    context.err << rules_summary(*state, set);
    print_stragglers(context, *state, "access rules");
    print_exemptions(context, *state, set);
    print_bound_names(context, set);
    print_unmatched_names(context);
  }
  return ExitCode::done;
}

}  // namespace weft::cli
