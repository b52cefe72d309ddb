// SPDX-License-Identifier: Apache-2.0
// `weave policy`, for access rules and for a cluster's network policies. weave-npc answers
// questions about both, on its unix socket.
#include <memory>
#include <sstream>

#include <CLI/CLI.hpp>

#include "base/http/http_text.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/access_rules.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/config_client.h"
#include "router/host/linux/policy_tables.h"
#include "router/io/http_client.h"
#include "router/rules/answers.h"

namespace weft::cli {

namespace {

constexpr unsigned kPolicyOk = 200;
// Short, since weave-npc answers from memory.
constexpr Duration kPolicyTimeout = std::chrono::seconds(5);

bool nobody_answers(const Error& error) {
  return error.code == Errc::refused || error.code == Errc::not_found;
}

// Prints weave-npc's answer; a success only if it could answer.
ExitCode ask_npc(const Context& context, const std::string& path, Parameters query) {
  if (context.json) query.emplace_back("format", "json");
  const io::HttpAddress socket = policy_socket(context);
  const auto reply =
      io::fetch(socket, {.target = path + "?" + form_text(query), .timeout = kPolicyTimeout});
  if (!reply && nobody_answers(reply.error())) {
    return context.fail(
        "weave-npc does not run here (nothing listens at " + socket.text() +
        "). On Kubernetes, run this command in a node's weave-net pod. Elsewhere it runs while the "
        "mesh has access rules; see weave policy show.");
  }
  if (!reply)
    return context.fail("weave-npc at " + socket.text() + ": " + to_string(reply.error()));
  if (reply->status != kPolicyOk) return context.fail(std::string(trim(reply->body)));
  context.out << reply->body;
  return ExitCode::done;
}

// Also works if weave-npc hangs, or is gone and has left its rules, as it is meant to.
ExitCode switch_policies_off(const Context& context) {
  const io::HttpAddress socket = policy_socket(context);
  const auto reply =
      io::fetch(socket, {.method = "DELETE", .target = "/tables", .timeout = kPolicyTimeout});
  if (reply && reply->status != kPolicyOk) return context.fail(std::string(trim(reply->body)));
  if (!reply) {
    auto nft = linux_net::Nft::open();
    if (!nft) return context.fail("nftables: " + to_string(nft.error()));
    if (auto gone = linux_net::remove_policy_tables(*nft); !gone) {
      return context.fail("nftables: " + to_string(gone.error()));
    }
  }
  if (context.json) {
    context.out << "{\"enforced\":false}\n";
  } else {
    const bool gone = !reply && nobody_answers(reply.error());
    context.out << (gone ? "policies are off on this host; weave-npc does not run\n"
                         : "policies are off on this host until weave-npc restarts\n");
    if (!reply && !gone) {
      context.out << "weave-npc does not answer (" << to_string(reply.error())
                  << "): it may restore them when it recovers, so check again\n";
    }
  }
  return ExitCode::done;
}

struct PolicyWords {
  std::string pod, from, to, port;
  bool check = false;
  RulesChange change;
};

bool has_no_policies(const Context& context) {
  if (context.variable("KUBERNETES_SERVICE_HOST")) return false;
  const auto npc =
      io::fetch(policy_socket(context), {.target = "/status", .timeout = kPolicyTimeout});
  if (npc || !nobody_answers(npc.error())) return false;
  // On a node, the tables of a stopped weave-npc still enforce the cluster's policies.
  auto nft = linux_net::Nft::open();
  const auto enforced = nft ? linux_net::has_policy_tables(*nft) : nft.error();
  if (!enforced || *enforced) return false;
  const auto state = ConfigClient(context, trust::ConfigKind::rules).state();
  return state && state->document.text.empty();
}

ExitCode test_policy(const Context& context, const PolicyWords& words) {
  if (has_no_policies(context)) {
    if (const auto port = rules::one_port(words.port); !port) return context.fail(port.error());
    context.out << (context.json ? R"({"allowed":true,"enforced":false})"
                                 : "allowed: the mesh has no access rules")
                << "\n";
    return ExitCode::done;
  }
  const Parameters query{{"from", words.from}, {"to", words.to}, {"port", words.port}};
  const ExitCode printed = ask_npc(context, "/verdict", query);
  if (printed != ExitCode::done || !words.check) return printed;
  std::ostringstream answer;
  const Context as_json{.out = answer,
                        .err = context.err,
                        .variable = context.variable,
                        .http_addr = context.http_addr,
                        .status_addr = "",
                        .json = true};
  if (const ExitCode code = ask_npc(as_json, "/verdict", query); code != ExitCode::done)
    return code;
  const nlohmann::json verdict = parse_json(answer.str());
  const auto allowed = verdict.find("allowed");
  return allowed != verdict.end() && *allowed == true ? ExitCode::done : ExitCode::degraded;
}

ExitCode show_policy(const Context& context, const std::string& pod) {
  if (!pod.empty()) return ask_npc(context, "/pod", {{"pod", pod}});
  if (!context.variable("KUBERNETES_SERVICE_HOST")) return show_access_rules(context);
  context.err << "weave policy show: missing POD: NAMESPACE/POD\n";
  return ExitCode::usage;
}

CLI::App* declare_apply(CLI::App& app, RulesChange& change) {
  CLI::App* apply = add_subcommand(
      app, "apply", "Sign a file of access rules, and enforce it on all hosts",
      {"[OPTIONS] FILE",
       "Each line allows something, as in: web -> db tcp/5432. Everything else within the mesh is "
       "denied. Replaces the previous rules. Needs the admin key.",
       {"policy apply rules", "policy apply --audit /dev/null"}});
  apply->add_option("FILE", change.file, "The rules, or - for standard input")->required();
  apply->add_flag("--audit", change.audit, "Log what the rules would deny, and let it pass");
  apply->add_flag("--force", change.force,
                  "Continue even if there are no rules, some hosts cannot enforce them, or a "
                  "nickname means a new host");
  return apply;
}

Action declare_policy(CLI::App& app) {
  auto words = std::make_shared<PolicyWords>();
  add_admin_key_option(app, words->change.key_file);
  CLI::App* apply = declare_apply(app, words->change);
  CLI::App* remove = add_subcommand(app, "remove", "Remove the access rules from all hosts",
                                    {"", "Needs the admin key.", {"policy remove"}});
  CLI::App* suggest = add_subcommand(
      app, "suggest", "Print rules for the connections that this host has denied or audited",
      {"", "The output of several hosts, joined, is a valid file.", {"policy suggest >> rules"}});
  CLI::App* show =
      add_subcommand(app, "show", "Show the access rules, or what one container or pod is allowed",
                     {"[NAME]", "", {"policy show", "policy show db", "policy show shop/db"}});
  show->add_option("NAME", words->pod, "NAME, NAME@HOST or @HOST; on Kubernetes NAMESPACE/POD");
  CLI::App* test =
      add_subcommand(app, "test", "Show whether a connection is allowed, and which rule decides",
                     {"[OPTIONS] FROM TO PORT",
                      "Without --check, it exits with status 0 for both answers.",
                      {"policy test web db tcp/5432", "policy test 192.0.2.7 shop/web icmp"}});
  for (const auto& [name, word] : {std::pair("FROM", &words->from), std::pair("TO", &words->to)})
    test->add_option(name, *word, "A name as for show, or an IP address")->required();
  test->add_option("PORT", words->port, "tcp/80, udp/53, sctp/9003 or icmp")->required();
  test->add_flag("--check", words->check, "Exit with status 3 if the connection is denied");
  CLI::App* off = add_subcommand(
      app, "off", "Stop enforcing policies on this host until weave-npc restarts",
      {"", "Also removes the rules that a stopped weave-npc left behind.", {"policy off"}});
  app.require_subcommand(1);
  return [words, apply, remove, suggest, show, off](const Context& context) {
    if (apply->parsed()) return apply_access_rules(context, words->change);
    if (remove->parsed()) return remove_access_rules(context, words->change);
    if (suggest->parsed()) return ask_npc(context, "/suggestions", {});
    if (off->parsed()) return switch_policies_off(context);
    if (show->parsed()) return show_policy(context, words->pod);
    return test_policy(context, *words);
  };
}

}  // namespace

std::vector<Command> policy_commands() {
  return {
      {"policy",
       kPolicyGroup,
       "Manage access rules, and inspect network policies",
       declare_policy,
       {"[OPTIONS] COMMAND",
        "On Kubernetes, run this on a node, or in the weave-npc container of a weave-net pod.",
        {"policy apply rules", "policy test web db tcp/5432", "policy show shop/db"}}},
  };
}

}  // namespace weft::cli
