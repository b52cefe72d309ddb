// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/firewall_remedy.h"

#include <doctest/doctest.h>

namespace weft::cli::firewall_remedy_test {
namespace {

std::string command(const std::optional<trace::Rule>& rule, FirewallManager manager = {}) {
  const FirewallOpening ssh{.interface = "weave", .protocols = {"tcp"}, .port = 22};
  return remedy_for(rule, ssh, manager).value_or(Remedy{"none"}).command;
}

}  // namespace

TEST_CASE("firewall remedy: the command changes the chain that has dropped the packet") {
  const trace::Rule policy{"ip", "filter", "INPUT"};
  CHECK(command(policy) == "iptables -I INPUT -i weave -p tcp --dport 22 -j ACCEPT");
  CHECK(command(policy, {.ufw = true}) == "ufw allow in on weave to any port 22 proto tcp");
  CHECK(command(trace::Rule{"ip", "filter", "INPUT", 7}, {.ufw = true}) == command(policy));
  CHECK(command(trace::Rule{"ip6", "raw", "PREROUTING", 7})
            .starts_with("ip6tables -t raw -I PREROUTING "));
  CHECK(command(trace::Rule{"inet", "filter", "input"}, {.ufw = true, .firewalld = true}) ==
        "nft insert rule inet filter input iifname weave tcp dport 22 accept");
  CHECK(command(trace::Rule{"ip", "filter", "input"}).starts_with("nft "));
  CHECK(command(trace::Rule{"inet", "firewalld", "filter_IN_public", 7})
            .starts_with("firewall-cmd --permanent --zone=weave --add-port=22/tcp"));
}

TEST_CASE("firewall remedy: without a traced rule, it is for the firewall that runs") {
  CHECK(command(std::nullopt).starts_with("iptables -I INPUT"));
  CHECK(command(std::nullopt, {.ufw = true}).starts_with("ufw "));
  CHECK(command(std::nullopt, {.firewalld = true}).starts_with("firewall-cmd "));
}

TEST_CASE("firewall remedy: a chain's name from another host cannot add to the command") {
  CHECK(command(trace::Rule{"inet", "filter", "input; reboot"}) == "none");
}

}  // namespace weft::cli::firewall_remedy_test
