// SPDX-License-Identifier: Apache-2.0
// Commands that only read: status and report. The daemon writes the texts; runbooks parse them.
#include <map>
#include <memory>
#include <regex>

#include <CLI/CLI.hpp>

#include "base/http/http_text.h"
#include "base/json/conditions.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/health_check.h"
#include "router/cli/names.h"

namespace weft::cli {

namespace {

constexpr std::string_view kNotReady = "weaver is not ready yet";
constexpr std::string_view kHealthy = "         Health: no problems found on this host\n\n";

struct StatusOptions {
  std::string view;
  CheckOptions check;
  bool names = false;
};

Result<Verdict, Failure> judge_status(const Api& api, const CheckOptions& options) {
  bool ready = true;  // the report says it as well
  // An older weaver ignores the parameter, and sends the whole report.
  auto answer = api.read({.target = "/report?only=health", .wants_json = true}, &ready);
  if (!answer) return answer.error();
  const auto report = parse_json(*answer);
  if (!report.is_object()) return Failure{"the daemon's report is not valid JSON"};
  Verdict out;
  if (!report.value("Ready", true)) out.problems.emplace_back(kNotReady);
  out.add(options, conditions_in(report), "");
  return out;
}

// The overview is a moment older than the report, and they must not contradict each other.
bool is_healthy(const Api& api, const std::string& overview) {
  if (overview.find(" Degraded: ") != std::string::npos) return false;
  // As with --wait, a host that is still being tested is not called healthy.
  const auto verdict = judge_status(api, {.wait_seconds = 0});
  return verdict && verdict->problems.empty();
}

// Empty output is easily mistaken for an error.
void explain_nothing(const Context& context, const std::string& view) {
  static const std::map<std::string, std::string_view> kReasons{
      {"connections", "no connections yet; add a host with weave invite or weave connect HOST"},
      {"targets", "no targets; add one with weave connect HOST"},
      {"dns", "no DNS entries; weave attach, the CNI plugin and weave dns-add create them"},
      {"peers", "no peers"},
      {"paths", "no relayed hosts or direct paths; see weave status connections"},
      {"ipam", "weaver runs without address allocation (--ipalloc-range)"}};
  if (view == "ipam" && Api(context).owned()) {
    context.err << "weave: the range has not been divided among the hosts yet; that happens when "
                   "the first container needs an address\n";
    return;
  }
  if (view == "dns") {
    const Api api(context);
    if (const auto names = Names::open(api); !names && names.error().status == kNotFound) {
      context.err << "weave: " << names.error().text << "\n";
      return;
    }
  }
  const auto reason = kReasons.find(view);
  if (reason != kReasons.end()) context.err << "weave: " << reason->second << "\n";
}

ExitCode show_status(const Context& context, const StatusOptions& options) {
  const Api api(context);
  std::string target = options.view.empty() ? "/status" : "/status/" + options.view;
  if (options.names && options.view != "dns") {
    context.err << "weave status: --names applies only to the dns view\n";
    return ExitCode::usage;
  }
  target += context.json ? "?format=json" : options.names ? "?names=true" : "";
  Result<Verdict, Failure> verdict = Verdict{};
  if (options.check.check) {
    verdict = await_health(options.check, [&] { return judge_status(api, options.check); });
  }
  bool ready = true;
  auto body = api.read({.target = target, .wants_json = context.json}, &ready);
  if (!body) return context.fail(body.error());
  // Blank lines surround the overview, as in Weave's script.
  const bool framed = options.view.empty() && !context.json;
  context.out << (framed ? "\n" : "") << *body << (framed ? "\n" : "");
  if (framed && ready && is_healthy(api, *body)) context.out << kHealthy;
  if (context.json && !body->ends_with("\n")) context.out << "\n";
  if (!context.json && trim(*body).empty()) explain_nothing(context, options.view);
  if (!verdict) return context.fail(verdict.error());
  if (options.check.check) return report_verdict(context, *verdict);
  if (!ready) context.err << "weave: " << kNotReady << "\n";
  return ExitCode::done;
}

Action declare_status(CLI::App& app) {
  auto options = std::make_shared<StatusOptions>();
  app.add_option("VIEW", options->view,
                 "connections, paths, peers, targets, ipam or dns (default: an overview)")
      ->check(CLI::IsMember({"connections", "paths", "peers", "targets", "ipam", "dns"}));
  add_check_options(app, options->check);
  app.add_flag("--names", options->names, "With the dns view, add each host's nickname");
  return [options](const Context& context) {
    return show_status(context, *options);
  };
}

// The first field of a template that the report does not have: "Router.Nme". Empty: it has them
// all.
std::string unknown_field(const nlohmann::json& report, const std::string& format) {
  static const std::regex kField(R"(\{\{\s*(?:json\s+)?\.([\w.]*)\s*\}\})");
  const std::sregex_iterator end;
  for (std::sregex_iterator at(format.begin(), format.end(), kField); at != end; ++at) {
    std::string path = (*at)[1];
    const nlohmann::json* value = &report;
    for (std::string_view name : split(path, '.')) {
      if (name.empty()) continue;
      const auto found = value->find(name);  // of what is no object: nothing
      if (found == value->end()) return path;
      value = &*found;
    }
  }
  return "";
}

// Weave's answer does not say which field is wrong.
std::string explain_failure(const Api& api, const std::string& format, const std::string& text) {
  if (text != "error during template execution") return text;
  auto answer = api.read({.target = "/report", .wants_json = true});
  const auto report = parse_json(answer ? *answer : "");
  const std::string field = report.is_object() ? unknown_field(report, format) : "";
  return field.empty() ? text : text + ": the report has no ." + field;
}

ExitCode show_report(const Context& context, const std::string& format) {
  const std::string query = format.empty() ? "" : "?format=" + percent_encode(format);
  const Api api(context);
  auto body = api.read({.target = "/report" + query, .wants_json = format.empty()});
  if (!body) return context.fail(explain_failure(api, format, body.error().text));
  context.out << *body << (body->ends_with("\n") ? "" : "\n");
  return ExitCode::done;
}

Action declare_report(CLI::App& app) {
  auto format = std::make_shared<std::string>();
  app.add_option("-f,--format", *format,
                 "Print one part: /Router/Name, {{.Router.Name}} or {{json .Router}}")
      ->option_text("FORMAT");
  return [format](const Context& context) {
    return show_report(context, *format);
  };
}

}  // namespace

std::vector<Command> status_commands() {
  return {
      {"status",
       kStatusGroup,
       "Show the state of the daemon, its connections, IPAM and DNS",
       declare_status,
       {"[OPTIONS] [VIEW]",
        "",
        {"status connections", "status --check", "status --check --wait 30s"}}},
      {"report",
       kStatusGroup,
       "Print the full state as JSON",
       declare_report,
       {"[OPTIONS]", "", {"report", "report -f /Router/Name"}}},
  };
}

}  // namespace weft::cli
