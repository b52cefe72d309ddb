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

constexpr std::string_view kPolicyGroup = "Kubernetes";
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
        "weave-npc does not run here (nobody answers at " + socket.text() +
        "). It enforces policies on the nodes of a Kubernetes cluster: ask on one of them, in its "
        "pod weave-net. Without Kubernetes there are no policies.");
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
                         : "policies are off on this host until weave-npc starts anew\n");
    if (!reply && !gone) {
      context.out << "weave-npc does not answer (" << to_string(reply.error())
                  << "): it may put them back when it does, so look again\n";
    }
  }
  return ExitCode::done;
}

struct PolicyWords {
  std::string pod, from, to, port;
};

Action declare_policy(CLI::App& app) {
  auto words = std::make_shared<PolicyWords>();
  CLI::App* show = app.add_subcommand("show", "who may reach a pod, and whom it may reach");
  show->add_option("pod", words->pod, "NAMESPACE/POD")->required();
  CLI::App* test = app.add_subcommand("test", "whether a connection may start, and what says so");
  test->add_option("from", words->from, "NAMESPACE/POD or an address")->required();
  test->add_option("to", words->to, "NAMESPACE/POD or an address")->required();
  test->add_option("port", words->port, "tcp/80, udp/53, sctp/9003 or icmp")->required();
  CLI::App* off =
      app.add_subcommand("off", "enforce nothing on this host, until weave-npc starts anew");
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
      {"policy", kPolicyGroup,
       "show, test, off: what network policies allow, and switching them off", declare_policy},
  };
}

}  // namespace weft::cli
