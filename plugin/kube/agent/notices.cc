// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/notices.h"

#include "base/json/conditions.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/version.h"
#include "plugin/kube/core/http.h"

namespace weft::kube {
namespace {

using OrderedJson = nlohmann::ordered_json;

constexpr const char* kOwnPrefix = "weave-kube: ";

// Some of the text comes from servers: it must not forge lines or control a terminal.
std::string on_one_line(std::string text) {
  for (char& c : text) {
    const auto code = static_cast<unsigned char>(c);
    if (code < 0x20 || code == 0x7f) c = ' ';
  }
  return text;
}

// The overview in weaver's layout, in which all labels end in the same column.
std::string overview(const std::string& node, const Conditions& notices) {
  std::string out = "        Version: " + version() +
                    "\n\n        Service: kube\n           Node: " + node +
                    "\n         Status: weaver is not started\n\n";
  for (const Condition& notice : notices)
    out += "       Degraded: " + notice.text + "\n";
  return out;
}

std::string json_overview(const Conditions& notices) {
  const OrderedJson out = {{"Ready", false},
                           {"Version", version()},
                           {"Degraded", texts_of(notices, Severity::problem)},
                           {"Conditions", conditions_json(notices)}};
  return out.dump(4, ' ', false, OrderedJson::error_handler_t::replace) + "\n";
}

bool wants_json(const HttpRequest& request) {
  if (request.path != "/report" && !request.path.starts_with("/status")) return false;
  const auto accept = request.headers.find("accept");
  return request.parameter("format") == "json" ||
         (accept != request.headers.end() &&
          accept->second.find("application/json") != std::string::npos);
}

}  // namespace

Conditions as_notices(Conditions problems) {
  if (problems.size() > kNoticesMax) {
    const std::size_t rest = problems.size() - (kNoticesMax - 1);
    problems.resize(kNoticesMax);
    problems.back().text = "and " + std::to_string(rest) + " more, in its /status";
  }
  for (Condition& problem : problems)
    problem.text = shortened(printable(on_one_line(kOwnPrefix + problem.text)), kNoticeBytesMax);
  return problems;
}

HttpResponse stand_in_answer(const HttpRequest& request, const std::string& node,
                             const Conditions& notices) {
  HttpResponse response;
  response.status = kUnavailable;
  if (wants_json(request)) {
    response.content_type = "application/json";
    response.body = json_overview(notices);
  } else {
    response.body = request.path == "/status"
                        ? overview(node, notices)
                        : join(texts_of(notices, Severity::problem), "\n") + "\n";
  }
  return response;
}

Notifier::Notifier(io::EventLoop& loop, DaemonApi& daemon, CurrentProblems problems)
    : loop_(loop),
      daemon_(daemon),
      problems_(std::move(problems)),
      timer_(loop, [this] { look(); }) {}

void Notifier::on_daemon_up() {
  known_ = false;
  look();
}

void Notifier::look() {
  timer_.arm(loop_.now() + kLook);
  Conditions notices = as_notices(problems_());
  if (known_ && notices == told_ && loop_.now() < told_at_ + kRepeat) return;
  told_ = std::move(notices);
  told_at_ = loop_.now();
  known_ = true;
  daemon_.tell(told_, [this](bool well) { known_ = known_ && well; });
}

std::unique_ptr<io::HttpServer> stand_in_for_weaver(io::EventLoop& loop, const io::HttpAddress& at,
                                                    const std::string& node,
                                                    CurrentProblems problems, const Log& log) {
  auto server = io::HttpServer::listen(
      loop, at,
      [node, say = std::move(problems)](const std::shared_ptr<io::HttpExchange>& exchange) {
        exchange->reply(stand_in_answer(exchange->request(), node, as_notices(say())));
      });
  if (server) return std::move(*server);
  log(line(
      LogLevel::warning, "main",
      "another process is using weaver's address " + at.text() + ": " + to_string(server.error())));
  return nullptr;
}

}  // namespace weft::kube
