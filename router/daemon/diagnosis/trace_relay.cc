// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/diagnosis/trace_relay.h"

#include <algorithm>
#include <utility>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "router/daemon/api/api_call.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/host_lookup.h"
#include "router/daemon/status/snapshot.h"
#include "router/dataplane/dataplane.h"

namespace weft::daemon {
namespace {

using overlay::PathMessage;

constexpr std::size_t kQuestionsMax = 32;
constexpr std::chrono::milliseconds kQuestionRepeat{200};

}  // namespace

TraceRelay::TraceRelay(const Parts& parts)
    : parts_(parts),
      server_({.loop = parts.loop,
               .bridge = parts.bridge,
               .macs_of = [this](PeerName host) { return macs_of(host); },
               .reply =
                   [this](PeerName asker, auto answer) {
                     reply(asker, std::move(answer));
                   }}),
      timer_(parts.loop, [this] { send_questions(); }) {
  parts_.engine.on_trace_message([this](const dataplane::Output::TraceMessage& message) {
    on_message(message.kind, message.peer, message.bytes);
  });
}

io::HttpHandler TraceRelay::handler(io::HttpHandler rest) {
  return [this, rest = std::move(rest)](const std::shared_ptr<io::HttpExchange>& exchange) {
    const HttpRequest& request = exchange->request();
    if (request.path != "/trace") return rest(exchange);
    if (request.method == "POST") return ask(exchange);
    exchange->reply(find_host(request));
  };
}

HttpResponse TraceRelay::find_host(const HttpRequest& request) {
  const Snapshot snapshot = parts_.control.snapshot(gossip::Detail::brief);
  const auto address = IpAddr::parse(request.parameter("address").value_or(""));
  const auto mac = MacAddr::parse(request.parameter("mac").value_or(""));
  const PeerName host = address ? host_with_address(snapshot, *address)
                        : mac   ? host_with_mac(snapshot, *mac)
                                : snapshot.mesh.name;
  if (!host.known()) return not_found_reply();
  const auto listed = std::ranges::find(snapshot.hosts, host, &health::Host::name);
  const bool is_listed = listed != snapshot.hosts.end();
  return json_reply(dump_json(nlohmann::json{{"name", host.text()},
                                             {"label", host_display_name(snapshot, host)},
                                             {"version", is_listed ? listed->version : ""},
                                             {"bridge", parts_.bridge}}));
}

void TraceRelay::ask(const std::shared_ptr<io::HttpExchange>& exchange) {
  const HttpRequest& request = exchange->request();
  const auto host = PeerName::parse(request.parameter("host").value_or(""));
  const auto message = from_hex(request.parameter("message").value_or(""));
  const auto parsed = message ? trace::parse_trace_request(*message) : std::nullopt;
  if (!host || !parsed) return exchange->reply(error_reply(400, "invalid host or message"));
  if (questions_.size() >= kQuestionsMax || questions_.contains(parsed->id))
    return exchange->reply(error_reply(429, "too many traces are running"));
  send(PathMessage::trace_request, *host, *message);
  if (parsed->attempt == trace::TraceRequest::kStop) return exchange->reply(empty_reply(204));
  if (questions_.empty()) timer_.arm(parts_.loop.now() + kQuestionRepeat);
  questions_[parsed->id] = {*host, *message, exchange};
  exchange->on_abort([this, id = parsed->id] { questions_.erase(id); });
}

void TraceRelay::send_questions() {
  for (const auto& [id, question] : questions_)
    send(PathMessage::trace_request, question.host, question.message);
  if (!questions_.empty()) timer_.arm(parts_.loop.now() + kQuestionRepeat);
}

void TraceRelay::send(PathMessage kind, PeerName host, ByteView message) {
  parts_.engine.with_packets([&](TimePoint now, dataplane::Output& out) {
    parts_.dataplane.send_trace_message(now, {kind, host, to_bytes(message)}, out);
  });
}

void TraceRelay::on_message(PathMessage kind, PeerName host, ByteView message) {
  if (kind == PathMessage::trace_request) {
    if (const auto request = trace::parse_trace_request(message))
      server_.on_request(host, *request);
    return;
  }
  const auto answer = trace::parse_trace_reply(message);
  const auto found = answer ? questions_.find(answer->id) : questions_.end();
  if (found == questions_.end() || found->second.host != host) return;
  questions_.extract(found).mapped().exchange->reply(text_reply(200, to_hex(message)));
}

// A rule's comment may say anything, so it travels only where nobody else can read it.
void TraceRelay::reply(PeerName asker, trace::TraceReply reply) {
  const auto path = parts_.dataplane.path_to(asker);
  if (!path) return;
  for (trace::Passage* passage : {&reply.summary.request, &reply.summary.reply}) {
    if (passage->rule && !path->end_to_end) passage->rule->comment.clear();
  }
  send(PathMessage::trace_reply, asker, trace::write(reply));
}

std::set<MacAddr> TraceRelay::macs_of(PeerName host) const {
  std::set<MacAddr> out{MacAddr::of(host)};
  for (const dataplane::MacStatus& entry : parts_.dataplane.macs(parts_.loop.now())) {
    if (entry.peer == host) out.insert(entry.mac);
  }
  return out;
}

}  // namespace weft::daemon
