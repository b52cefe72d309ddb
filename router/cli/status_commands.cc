// SPDX-License-Identifier: Apache-2.0
// Commands that only read: status and report. The daemon writes the texts; runbooks parse them.
#include <map>
#include <memory>
#include <regex>

#include <CLI/CLI.hpp>

#include "base/http/http_text.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/command.h"

namespace weft::cli {

namespace {

constexpr std::string_view kNotReady = "weaver is not ready yet";

struct StatusOptions {
  std::string view;
  bool check = false;
  bool names = false;
};

// Prints the problems, one sentence a line, to stderr, where scripts that parse the text do not see
// them.
ExitCode check_health(const Context& context, const Api& api) {
  bool ready = true;  // the report says it as well
  auto answer =
      api.read({.method = "GET", .target = "/report", .form = {}, .wants_json = true}, &ready);
  if (!answer) return context.fail(answer.error());
  const auto report = parse_json(*answer);
  if (!report.is_object()) return context.fail("the daemon's report is no JSON");
  std::vector<std::string> wrong;
  if (!report.value("Ready", true)) wrong.emplace_back(kNotReady);
  if (auto list = report.find("Degraded"); list != report.end() && list->is_array()) {
    for (const auto& sentence : *list) {
      if (sentence.is_string()) wrong.push_back(sentence.get<std::string>());
    }
  }
  for (const std::string& sentence : wrong)
    context.err << "degraded: " << sentence << "\n";
  return wrong.empty() ? ExitCode::done : ExitCode::degraded;
}

// For those who take an empty answer for a fault.
void explain_nothing(const Context& context, const std::string& view) {
  static const std::map<std::string, std::string_view> kReasons{
      {"connections",
       "no connections yet; let a host join: weave invite; or name one: weave connect HOST"},
      {"targets", "no targets; name a host: weave connect HOST"},
      {"dns", "no names; containers get them by weave attach, CNI or weave dns-add"},
      {"peers", "no peers"},
      {"paths", "no host is reached without a connection; weave status connections shows those"},
      {"ipam", "weaver runs without address allocation (--ipalloc-range)"}};
  if (view == "ipam" && std::holds_alternative<std::vector<Api::Owned>>(Api(context).owned())) {
    context.err << "weave: the range has not been divided among the hosts yet; that happens when "
                   "the first container needs an address\n";
    return;
  }
  const auto reason = kReasons.find(view);
  if (reason != kReasons.end()) context.err << "weave: " << reason->second << "\n";
}

ExitCode show_status(const Context& context, const StatusOptions& options) {
  const Api api(context);
  std::string target = options.view.empty() ? "/status" : "/status/" + options.view;
  if (options.names && options.view != "dns") {
    context.err << "weave status: --names is an option of the view dns\n";
    return ExitCode::usage;
  }
  target += context.json ? "?format=json" : options.names ? "?names=true" : "";
  bool ready = true;
  auto answer =
      api.read({.method = "GET", .target = target, .form = {}, .wants_json = context.json}, &ready);
  if (!answer) return context.fail(answer.error());
  const std::string& body = *answer;
  // Blank lines surround the overview, as in Weave's script.
  const bool framed = options.view.empty() && !context.json;
  context.out << (framed ? "\n" : "") << body << (framed ? "\n" : "");
  if (context.json && !body.ends_with("\n")) context.out << "\n";
  if (!context.json && trim(body).empty()) explain_nothing(context, options.view);
  if (options.check) return check_health(context, api);
  if (!ready) context.err << "weave: " << kNotReady << "\n";
  return ExitCode::done;
}

Action declare_status(CLI::App& app) {
  auto options = std::make_shared<StatusOptions>();
  app.add_option("view", options->view,
                 "connections, paths, peers, targets, ipam or dns; the overview if left out")
      ->check(CLI::IsMember({"connections", "paths", "peers", "targets", "ipam", "dns"}));
  app.add_flag("--check", options->check, "exit with 3 if anything is wrong, and say what");
  app.add_flag("--names", options->names, "in the view dns, add each host's nickname");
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
  auto answer = api.read({.method = "GET", .target = "/report", .form = {}, .wants_json = true});
  const auto* body = std::get_if<std::string>(&answer);
  const auto report = parse_json(body == nullptr ? "" : *body);
  const std::string field = report.is_object() ? unknown_field(report, format) : "";
  return field.empty() ? text : text + ": the report has no ." + field;
}

ExitCode show_report(const Context& context, const std::string& format) {
  const std::string query = format.empty() ? "" : "?format=" + percent_encode(format);
  const Api api(context);
  auto answer = api.read(
      {.method = "GET", .target = "/report" + query, .form = {}, .wants_json = format.empty()});
  if (!answer) {
    return context.fail(explain_failure(api, format, answer.error().text));
  }
  const std::string& body = *answer;
  context.out << body << (body.ends_with("\n") ? "" : "\n");
  return ExitCode::done;
}

Action declare_report(CLI::App& app) {
  auto format = std::make_shared<std::string>();
  app.add_option("-f,--format", *format,
                 "a part of it: /Router/Name, {{.Router.Name}} or {{json .Router}}");
  return [format](const Context& context) {
    return show_report(context, *format);
  };
}

}  // namespace

std::vector<Command> status_commands() {
  return {
      {"status", kStatusGroup, "How the daemon and its peers are", declare_status},
      {"report", kStatusGroup, "Everything the daemon knows, as JSON", declare_report},
  };
}

}  // namespace weft::cli
