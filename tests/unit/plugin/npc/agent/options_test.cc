// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/options.h"

#include <map>

#include <doctest/doctest.h>

namespace weft::npc {
namespace {

using Variables = std::map<std::string, std::string>;

Result<Options, EarlyExit> parse(const std::vector<std::string>& arguments,
                                 Variables variables = {}) {
  variables.insert({{"HOSTNAME", "n1"}, {"KUBERNETES_SERVICE_HOST", "10.96.0.1"}});
  return parse_options(arguments, [&](const std::string& name) {
    const auto at = variables.find(name);
    return at == variables.end() ? std::string() : at->second;
  });
}

Options good(const std::vector<std::string>& arguments, const Variables& variables = {}) {
  auto parsed = parse(arguments, variables);
  if (!parsed) FAIL(parsed.error().text);
  return *parsed;
}

std::string refused(const std::vector<std::string>& arguments, const Variables& variables = {}) {
  const auto parsed = parse(arguments, variables);
  REQUIRE(parsed.has_error());
  CHECK(parsed.error().code == 2);
  return parsed.error().text;
}

bool has(const std::string& text, const char* part) {
  return text.contains(part);
}

TEST_CASE("npc options: a manifest of Weave's means what it meant") {
  const Options plain = good({});
  CHECK(plain.policy.node_name == "n1");
  CHECK(plain.metrics.text() == "0.0.0.0:6781");
  CHECK(plain.policy.multicast);
  CHECK(plain.cut_connections);
  CHECK(plain.expected);
  CHECK(plain.warnings.empty());
  const Options weaves =
      good({"--log-level=debug", "--allow-mcast=false", "--metrics-addr", "127.0.0.1:7000",
            "--max-list-size", "4096", "--bridge-port-name=vethwe-bridge", "--node-name", "other"},
           {{"IPTABLES_BACKEND", "nft"}});
  CHECK(weaves.log_level == LogLevel::debug);
  CHECK_FALSE(weaves.policy.multicast);
  CHECK(weaves.metrics.text() == "127.0.0.1:7000");
  CHECK(weaves.policy.node_name == "other");
  CHECK(weaves.warnings.size() == 3);
}

TEST_CASE("npc options: EXTRA_ARGS come before the command line, which has the last word") {
  const Variables extra{{"EXTRA_ARGS", " --log-level=error --node-name=extra "}};
  const Options options = good({"--log-level=warning"}, extra);
  CHECK(options.log_level == LogLevel::warning);
  CHECK(options.policy.node_name == "extra");
}

TEST_CASE("npc options: ways to enforce are words, and any other is refused") {
  const Options options = good({}, {{"WEFT_NPC_MODE", "audit"},
                                    {"WEFT_NPC_ESTABLISHED", "keep"},
                                    {"WEFT_NPC_OWN_NODE", "enforce"},
                                    {"WEFT_NPC_DIR", "/weavedb"}});
  CHECK(options.policy.mode == Mode::audit);
  CHECK_FALSE(options.cut_connections);
  CHECK_FALSE(options.policy.own_node_open);
  CHECK(options.directory == "/weavedb");
  CHECK(has(refused({}, {{"WEFT_NPC_MODE", "rehearse"}}), "WEFT_NPC_MODE 'rehearse'"));
  CHECK(has(refused({"--log-level=loud"}), "loud"));
  CHECK(has(refused({"--metrics-addr=nowhere"}), "nowhere"));
  CHECK(has(refused({"--no-such-flag"}), "no-such-flag"));
  CHECK(has(refused({}, {{"HOSTNAME", ""}}), "--node-name"));
}

TEST_CASE("npc options: where policies are not expected nothing else is needed") {
  CHECK_FALSE(good({}, {{"EXPECT_NPC", "0"}, {"HOSTNAME", ""}}).expected);
  CHECK(good({}, {{"EXPECT_NPC", "1"}}).expected);
}

}  // namespace
}  // namespace weft::npc
