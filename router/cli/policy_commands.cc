// SPDX-License-Identifier: Apache-2.0
// Commands about the cluster's network policies: policy show, test, off. weave-npc answers, on its
// unix socket.
#include <memory>

#include <CLI/CLI.hpp>

#include "base/http/http_text.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/host/linux/policy_tables.h"
#include "router/io/http_client.h"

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
        "). It enforces policies on the nodes of a Kubernetes cluster: run this command in a "
        "node's weave-net pod. Without Kubernetes there are no policies.");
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
};

Action declare_policy(CLI::App& app) {
  auto words = std::make_shared<PolicyWords>();
  CLI::App* show = add_subcommand(app, "show", "Show the allowed sources and destinations of a pod",
                                  {"POD", "", {"policy show shop/db"}});
  show->add_option("POD", words->pod, "NAMESPACE/POD")->required();
  CLI::App* test = add_subcommand(
      app, "test", "Show whether a connection is allowed, and which rule decides",
      {"FROM TO PORT",
       "Exits with status 0 for both answers.",
       {"policy test shop/web shop/db tcp/5432", "policy test 192.0.2.7 shop/web icmp"}});
  test->add_option("FROM", words->from, "NAMESPACE/POD or an IP address")->required();
  test->add_option("TO", words->to, "NAMESPACE/POD or an IP address")->required();
  test->add_option("PORT", words->port, "tcp/80, udp/53, sctp/9003 or icmp")->required();
  CLI::App* off = add_subcommand(
      app, "off", "Stop enforcing policies on this host until weave-npc restarts",
      {"", "Also removes the rules that a stopped weave-npc left behind.", {"policy off"}});
  app.require_subcommand(1);
  return [words, show, off](const Context& context) {
    if (off->parsed()) return switch_policies_off(context);
    if (show->parsed()) return ask_npc(context, "/pod", {{"pod", words->pod}});
    return ask_npc(context, "/verdict",
                   {{"from", words->from}, {"to", words->to}, {"port", words->port}});
  };
}

}  // namespace

std::vector<Command> policy_commands() {
  return {
      {"policy",
       kPolicyGroup,
       "Inspect, test or disable network policies",
       declare_policy,
       {"COMMAND",
        "Run this on a cluster node, or in the weave-npc container of a weave-net pod.",
        {"policy show shop/db", "policy test shop/web shop/db tcp/5432"}}},
  };
}

}  // namespace weft::cli
