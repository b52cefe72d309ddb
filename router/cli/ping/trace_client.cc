// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/trace_client.h"

#include <algorithm>

#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/weaver_options.h"
#include "router/io/http_client.h"

namespace weft::cli {
namespace {

// The command ends within 20 s. The rest is for looking up a rule, and for cleaning up.
constexpr Duration kTestingTime = std::chrono::seconds(16);
constexpr Duration kAnswerTimeout = std::chrono::seconds(2);
constexpr Duration kHostPingTimeout = std::chrono::seconds(3);
constexpr Duration kTimeoutMin = std::chrono::milliseconds(100);
constexpr int kHostPings = 2;

}  // namespace

TraceClient::TraceClient(const Context& context)
    : context_(context),
      end_(std::chrono::steady_clock::now() + kTestingTime),
      socket_(local_socket(context)),
      self_(look_up("")) {
  if (has_weaver()) return;
  answers_ = false;
  const WeaverOptions options = WeaverOptions::usual(context);
  bridge_ = options.value("--weave-bridge").value_or("weave");
  self_.label = options.value("--nickname")
                    .value_or(std::string(trim(os::text_or_empty("/proc/sys/kernel/hostname"))));
}

Duration TraceClient::time_left() const {
  return end_ - std::chrono::steady_clock::now();
}

TracedHost TraceClient::look_up(const std::string& query) {
  if (!answers_) return {};
  const auto reply =
      io::fetch(socket_, {.target = "/trace?" + query,
                          .timeout = std::clamp(time_left(), kTimeoutMin, kAnswerTimeout)});
  const nlohmann::json host = parse_json(reply ? reply->body : "");
  if (!host.is_object()) return {};
  bridge_ = host.value("bridge", "");
  return {host.value("name", ""), host.value("label", ""), host.value("version", "")};
}

std::optional<trace::TraceReply> TraceClient::ask(const TracedHost& host, const trace::Probe& probe,
                                                  std::uint8_t attempt) {
  const Bytes message = trace::write(trace::TraceRequest{rng_.next(), probe, attempt});
  const auto reply =
      io::fetch(socket_, {.method = "POST",
                          .target = "/trace",
                          .form = {{"host", host.name}, {"message", to_hex(message)}},
                          .timeout = std::clamp(time_left(), kTimeoutMin, kAnswerTimeout)});
  const auto bytes = reply ? from_hex(reply->body) : std::nullopt;
  return bytes ? trace::parse_trace_reply(*bytes) : std::nullopt;
}

trace::FarEvidence TraceClient::explain_silence(const TracedHost& host) const {
  trace::FarEvidence out{
      .host = host.label,
      .silence = host.label + " does not trace it, as Weave and older versions of Weft cannot" +
                 (host.version.empty() ? "" : " (it runs " + printable(host.version) + ")")};
  for (int i = 0; i < kHostPings && time_left() > kHostPingTimeout; ++i) {
    const auto body = Api(context_).ask(
        {.target = "/ping?host=" + host.name, .wants_json = true, .timeout = kHostPingTimeout});
    const nlohmann::json round = parse_json(body ? *body : "");
    if (!round.is_array() || round.empty() || !round[0].is_object()) break;
    const std::string step = round[0].value("step", "");
    // A host that reports no version may be too old to answer a ping as well.
    const bool is_broken =
        !step.empty() && step != "version" && (step != "reply" || !host.version.empty());
    out.link_problem = is_broken ? round[0].value("problem", "") : "";
    if (!is_broken) break;
  }
  return out;
}

}  // namespace weft::cli
