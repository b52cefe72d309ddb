// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/ping_from.h"

#include <iomanip>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/host_list.h"
#include "router/cli/ping/path_test.h"
#include "router/cli/ping/rule_notes.h"
#include "router/cli/setup/firewall_remedy.h"
#include "router/dns/core/domain_name.h"

namespace weft::cli {
namespace {

using PathJson = nlohmann::ordered_json;

// A server's backlog of half-open connections may be as short as 128.
constexpr int kFlowsMax = 100;

void print_step(const Context& context, const std::string& step, const char* state,
                const std::string& text) {
  if (context.json) return;
  context.out << std::left << std::setw(10) << step << std::setw(8) << state << printable(text)
              << '\n'
              << std::flush;
}

// Cuts the warnings off the end of a step's text, where they are easy to miss.
std::string without_warnings(std::string text, std::vector<std::string>& warnings) {
  constexpr std::string_view kMark = "; warning: ";
  for (std::size_t at = text.rfind(kMark); at != std::string::npos; at = text.rfind(kMark)) {
    warnings.push_back(text.substr(at + kMark.size()));
    text.resize(at);
  }
  return text;
}

std::string local_rule_text(const PathTest& test, const trace::Finding& finding) {
  if (finding.host != test.mesh.self().label) return "";
  if (finding.place != trace::Place::source) return rule_source_text(*finding.rule);
  const auto inside = linux_net::NetNsScope::enter(test.source.ns);
  return inside ? rule_source_text(*finding.rule) : "";
}

std::string member_note(const Context& context, const IpAddr& address) {
  const auto body = Api(context).ask(
      {.target = "/hosts", .wants_json = true, .timeout = std::chrono::seconds(1)});
  for (const ListedHost& host :
       parse_host_list(body ? *body : "").value_or(std::vector<ListedHost>())) {
    if (host.address != address.text()) continue;
    return "that is the address of " + host.label() +
           " outside the mesh, where it cannot be traced; check that host's firewall and published "
           "ports";
  }
  return "";
}

// Only for a host's own services. Rules that filter forwarded traffic usually belong to a program.
std::optional<Remedy> remedy_of(const PathTest& test, const LocatedLoss& loss) {
  const trace::Finding& finding = loss.finding;
  const bool is_tcp = loss.probe.kind == trace::ProbeKind::syn;
  if (finding.place != trace::Place::host || !finding.rule || finding.in_reply ||
      !is_input_filter(*finding.rule) || (!is_tcp && loss.probe.kind != trace::ProbeKind::datagram))
    return std::nullopt;
  FirewallOpening opening{
      .interface = test.mesh.bridge(), .protocols = {"tcp"}, .port = loss.server.port};
  if (!is_tcp) {
    opening = {.destination = loss.server.ip, .protocols = {"udp", "tcp"}, .port = opening.port};
  } else if (test.mesh.host_with(loss.client.ip).name.empty()) {
    opening.interface.clear();
    opening.source = loss.client.ip;
  }
  const bool is_here = finding.host == test.mesh.self().label;
  return remedy_for(finding.rule, opening, is_here ? local_firewall_manager() : FirewallManager());
}

void add_failure(const PathTest& test, const FailedStep& failed, PathJson& out) {
  const trace::Finding& finding = failed.loss.finding;
  std::string note;
  if (finding.place == trace::Place::outside)
    note = member_note(test.context, failed.loss.server.ip);
  if (const auto& rule = finding.rule) {
    note = own_rule_note(test.context, failed.loss);
    const std::string text = note.empty() ? local_rule_text(test, finding) : "";
    const std::string command = rule_listing_command(*rule);
    if (!text.empty()) note = text;
    if (note.empty() && !command.empty()) note = "to list it, run there: " + command;
    const auto or_null = [](const auto& value) {
      return value == std::remove_cvref_t<decltype(value)>() ? PathJson() : PathJson(value);
    };
    out["rule"] = {{"family", rule->family},
                   {"table", rule->table},
                   {"chain", rule->chain},
                   {"number", or_null(rule->number)},
                   {"handle", or_null(rule->handle)},
                   {"comment", or_null(rule->comment)},
                   {"text", or_null(text)}};
  }
  out["ok"] = false;
  out["step"] = failed.step;
  out["place"] = to_string(finding.place);
  out["host"] = finding.host;
  out["problem"] = printable(finding.problem + (note.empty() ? "" : ": " + note));
  print_step(test.context, failed.step, "FAILED", finding.problem);
  if (!note.empty()) print_step(test.context, "", "", note);
  const auto remedy = remedy_of(test, failed.loss);
  if (!remedy) return;
  out["remedy"] = remedy->command;
  print_step(test.context, "", "", "to allow it, run there: " + remedy->command);
  if (!remedy->note.empty()) print_step(test.context, "", "", remedy->note);
}

}  // namespace

std::optional<PingTarget> PingTarget::parse(const std::string& text) {
  if (IpAddr::parse(text)) return PingTarget{text};
  if (const auto at = Endpoint::parse(text); at && at->port != 0)
    return PingTarget{at->ip.text(), at->port};
  const auto parts = split(text, ':');
  const std::uint64_t port = parts.size() == 2 ? parse_u64(parts[1]).value_or(0) : 0;
  if ((parts.size() > 1 && (port == 0 || port > UINT16_MAX)) || parts[0].empty() ||
      !dns::is_domain_name(dns::with_dot(parts[0]))) {
    return std::nullopt;
  }
  return PingTarget{std::string(parts[0]), static_cast<std::uint16_t>(port)};
}

ExitCode ping_from(const Context& context, const PingFromOptions& options) {
  const auto target = PingTarget::parse(options.target);
  if (!target || options.source.empty() || options.count > kFlowsMax) {
    context.err << "weave ping: "
                << (options.count > kFlowsMax
                        ? "with --from, --count is at most " + std::to_string(kFlowsMax)
                        : "--from needs a container and a TARGET, as in: --from web db:5432")
                << "\n";
    return ExitCode::usage;
  }
  TraceClient mesh(context);
  const auto source = find_ping_source(context, options.source);
  if (!source) return context.fail(source.error());
  PathJson out{
      {"ok", true},         {"step", nullptr}, {"place", nullptr},          {"host", nullptr},
      {"problem", nullptr}, {"rule", nullptr}, {"steps", PathJson::array()}};
  std::vector<std::string> warnings;
  const PathTest test{context,
                      mesh,
                      *source,
                      *target,
                      options.count,
                      [&](const std::string& step, StepState state, const std::string& text) {
                        const bool skipped = state == StepState::skipped;
                        out["steps"].push_back({{"step", step}, {"text", printable(text)}});
                        if (skipped) out["steps"].back()["skipped"] = true;
                        print_step(context, step, skipped ? "skipped" : "ok",
                                   without_warnings(text, warnings));
                      }};
  const auto failed = test_path(test);
  if (!failed) return context.fail(failed.error());
  if (*failed) add_failure(test, **failed, out);
  for (const std::string& warning : warnings)
    print_step(context, "warning", "", warning);
  if (context.json) context.out << dump_json(out, 4) << "\n";
  return *failed ? ExitCode::degraded : ExitCode::done;
}

}  // namespace weft::cli
