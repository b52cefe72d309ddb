// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/daemon_api.h"

#include "base/ident.h"
#include "base/json/conditions.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "plugin/kube/core/http.h"
#include "plugin/kube/core/mesh_report.h"
#include "router/client/daemon_client.h"

namespace weft::kube {
namespace {

constexpr unsigned kNoContent = 204;
constexpr Duration kHealthTimeout = std::chrono::seconds(5);
constexpr Duration kCallTimeout = std::chrono::seconds(10);
// A takeover rewrites the ring and stores it.
constexpr Duration kRemovalCallTimeout = std::chrono::seconds(20);

io::HttpTarget place_of(const io::HttpAddress& at) {
  if (const auto* path = std::get_if<io::UnixPath>(&at.where)) return *path;
  const Endpoint endpoint = std::get<Endpoint>(at.where);
  // Call a daemon that listens on all addresses over loopback, where it accepts changes.
  const bool everywhere = endpoint.ip.any();
  return io::HostAndPort{.host = everywhere ? "127.0.0.1" : endpoint.ip.text(),
                         .port = endpoint.port};
}

bool good(const Result<HttpResponse>& answer) {
  return answer && (answer->status == kOk || answer->status == kNoContent);
}

std::string complaint(const Result<HttpResponse>& answer) {
  if (!answer) return to_string(answer.error());
  return std::to_string(answer->status) + " " + std::string(trim(answer->body));
}

}  // namespace

DaemonApi::DaemonApi(io::EventLoop& loop, const io::HttpAddress& at)
    : caller_(loop, {.server = place_of(at), .filter = nullptr}) {}

io::HttpCaller::CallId DaemonApi::ask(HttpCall call, Done done) {
  const auto shared = std::make_shared<Done>(std::move(done));
  return caller_.start(
      {.what = std::move(call), .stream = false},
      {.on_response = [shared](HttpResponse response) { (*shared)(std::move(response)); },
       .on_open = nullptr,
       .on_bytes = nullptr,
       .on_end = nullptr,
       .on_failure =
           [shared](const Failure& failure) {
             (*shared)(failure.cause);
           }});
}

void DaemonApi::health(std::function<void(const Health&)> done) {
  HttpCall call;
  call.target = "/readyz?for=pods";
  call.timeout = kHealthTimeout;
  ask(std::move(call), [done = std::move(done)](const Result<HttpResponse>& answer) {
    done({.answers = answer.has_value(), .ready = good(answer), .text = complaint(answer)});
  });
}

void DaemonApi::expose(std::optional<Cidr> wish, OnExposed done) {
  HttpCall call = wish ? daemon_client::claim(kExposeIdent, *wish)
                       : daemon_client::allocate(kExposeIdent, std::nullopt);
  call.timeout = std::nullopt;
  exposing_ = ask(
      std::move(call), [this, wish, done = std::move(done)](const Result<HttpResponse>& answer) {
        exposing_ = 0;
        if (!good(answer)) return done(Failure{"no address for the bridge: " + complaint(answer)});
        const auto address = wish ? wish : daemon_client::parse_address(answer->body);
        if (!address)
          return done(Failure{"no address for the bridge: weaver says '" + answer->body + "'"});
        expose_address(*address, done);
      });
}

void DaemonApi::expose_address(const Cidr& address, const OnExposed& done) {
  HttpCall call = daemon_client::expose(address);
  call.timeout = kCallTimeout;
  ask(std::move(call), [address, done](const Result<HttpResponse>& answer) {
    if (!good(answer))
      return done(Failure{"cannot expose " + address.text() + ": " + complaint(answer)});
    done(address);
  });
}

void DaemonApi::cancel_expose() {
  if (exposing_ != 0) caller_.cancel(exposing_);
  exposing_ = 0;
}

void DaemonApi::change(HttpCall call, std::function<void(bool)> done) {
  call.timeout = kCallTimeout;
  ask(std::move(call),
      [done = std::move(done)](const Result<HttpResponse>& answer) { done(good(answer)); });
}

void DaemonApi::connect(const std::vector<std::string>& peers, bool replace,
                        std::function<void(bool)> done) {
  change(daemon_client::connect(peers, replace), std::move(done));
}

void DaemonApi::forget(const std::vector<std::string>& peers, std::function<void(bool)> done) {
  change(daemon_client::forget(peers), std::move(done));
}

void DaemonApi::tell(const Conditions& notices, std::function<void(bool)> done) {
  HttpCall call;
  call.method = "POST";
  call.target = "/notices";
  for (const Condition& notice : notices) {
    call.form.emplace_back("code", notice.code);
    call.form.emplace_back(notice.severity == Severity::advice ? "advice" : "notice", notice.text);
  }
  change(std::move(call), std::move(done));
}

void DaemonApi::set_service_names(std::string endpoints, std::function<void(std::string)> done) {
  HttpCall call;
  call.method = "PUT";
  call.target = "/service-names";
  call.form.emplace_back("endpoints", std::move(endpoints));
  call.timeout = kCallTimeout;
  ask(std::move(call), [done = std::move(done)](const Result<HttpResponse>& answer) {
    done(good(answer) ? "" : complaint(answer));
  });
}

void DaemonApi::remove_peer(PeerName peer, std::function<void(std::optional<std::uint64_t>)> done) {
  HttpCall call = daemon_client::take_over(peer.text(), false);
  call.timeout = kRemovalCallTimeout;
  ask(std::move(call), [done = std::move(done)](const Result<HttpResponse>& answer) {
    if (!good(answer)) return done(std::nullopt);
    done(daemon_client::parse_taken_over(answer->body));
  });
}

void DaemonApi::admit(const Admit& members, std::function<void(bool)> done) {
  HttpCall call;
  call.method = "PUT";
  call.target = "/trust/cluster";
  call.form.emplace_back("door", members.join_policy);
  for (const std::string& password : members.passwords)
    call.form.emplace_back("password", password);
  for (const std::string& host : members.hosts)
    call.form.emplace_back("host", host);
  change(std::move(call), std::move(done));
}

void DaemonApi::identity(std::function<void(std::string)> done) {
  HttpCall call;
  call.target = "/trust";
  call.timeout = kCallTimeout;
  ask(std::move(call), [done = std::move(done)](const Result<HttpResponse>& answer) {
    const Json told = good(answer) ? parse_json<Json>(answer->body) : Json();
    done(text_of(told, "identity"));
  });
}

void DaemonApi::overview(std::function<void(const Overview&)> done) {
  HttpCall call;
  call.target = "/status?format=json";
  call.timeout = kHealthTimeout;
  ask(std::move(call), [done = std::move(done)](const Result<HttpResponse>& answer) {
    const Json status = answer ? parse_json<Json>(answer->body) : Json();
    const Json* router = member(status, "Router");
    const Json* links = router != nullptr ? member(*router, "ConnectionStates") : nullptr;
    if (links == nullptr) return;
    done({.conditions = conditions_in(status),
          .isolated = number_of(*router, "Targets") > 0 && !number_of(*links, "established")});
  });
}

void DaemonApi::report(std::function<void(std::optional<std::string>)> done) {
  HttpCall call;
  call.target = "/report?format=json&only=mesh";  // An older weaver sends the whole report.
  call.timeout = kCallTimeout;
  call.body_max = kReportTextMax;
  ask(std::move(call), [done = std::move(done)](const Result<HttpResponse>& answer) {
    done(good(answer) ? std::optional(answer->body) : std::nullopt);
  });
}

}  // namespace weft::kube
