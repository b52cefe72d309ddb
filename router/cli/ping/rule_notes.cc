// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/rule_notes.h"

#include "base/http/http_text.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/setup/firewall_remedy.h"
#include "router/host/linux/policy_tables.h"
#include "router/host/process/child.h"
#include "router/io/http_client.h"

namespace weft::cli {
namespace {

constexpr std::chrono::milliseconds kListingTimeout{1200};

std::string output_of(const std::string& name, std::vector<std::string> arguments) {
  const auto program = process::find_program(process::path_folders(), name);
  if (!program) return "";
  const auto end = process::run_child(
      {.program = *program, .arguments = std::move(arguments), .timeout = kListingTimeout});
  return end && end->exit_code == 0 ? end->out : "";
}

std::string policy_answer(const Context& context, const LocatedLoss& loss) {
  const std::string port = std::to_string(loss.server.port);
  const std::string traffic = loss.probe.kind == trace::ProbeKind::syn        ? "tcp/" + port
                              : loss.probe.kind == trace::ProbeKind::datagram ? "udp/" + port
                                                                              : "icmp";
  const Parameters query{
      {"from", loss.client.ip.text()}, {"to", loss.server.ip.text()}, {"port", traffic}};
  const auto reply = io::fetch(policy_socket(context), {.target = "/verdict?" + form_text(query),
                                                        .timeout = kListingTimeout});
  if (!reply || !reply->body.starts_with("denied")) return "";
  std::vector<std::string> lines;
  for (const std::string_view line : split(trim(reply->body), '\n'))
    lines.push_back(printable(line));
  return join(lines, "; ");
}

}  // namespace

std::string rule_source_text(const trace::Rule& rule) {
  if (rule.number == 0 || !has_plain_names(rule)) return "";
  if (const std::string iptables = iptables_of(rule); !iptables.empty()) {
    const std::string line = output_of(
        iptables + "-nft", {"-t", rule.table, "-S", rule.chain, std::to_string(rule.number)});
    if (line.starts_with("-A ")) return printable(trim(line));
  }
  const std::string listing =
      output_of("nft", {"-a", "list", "chain", rule.family, rule.table, rule.chain});
  const std::string ending = " # handle " + std::to_string(rule.handle);
  for (const std::string_view line : split(listing, '\n')) {
    if (line.starts_with("\t\t") && line.ends_with(ending))
      return printable(trim(line.substr(0, line.size() - ending.size())));
  }
  return "";
}

std::string own_rule_note(const Context& context, const LocatedLoss& loss) {
  const trace::Rule& rule = *loss.finding.rule;
  if (!rule.table.starts_with("weft")) return "";
  if (rule.table == linux_net::kPolicyTable && !loss.finding.in_reply &&
      loss.probe.kind != trace::ProbeKind::neighbor) {
    if (const std::string answer = policy_answer(context, loss); !answer.empty())
      return "weave policy test says: " + answer;
    if (loss.finding.source_changed) {
      return "policies see only the changed source address; if kube-proxy's rule changed it, set "
             "its clusterCIDR to Weft's range, and otherwise remove that rule";
    }
  }
  if (rule.family == "bridge" && rule.table == "weft") {
    return "these are Weft's anti-spoofing rules, so the container sends from an IP or MAC address "
           "that it was not given";
  }
  return "this is one of Weft's own rules; see weave status on " + loss.finding.host;
}

std::string rule_listing_command(const trace::Rule& rule) {
  if (!has_plain_names(rule)) return "";
  return join({"nft -a list chain", rule.family, rule.table, rule.chain}, " ");
}

}  // namespace weft::cli
