// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/client/api_client.h"

#include <cerrno>

#include "base/os/file.h"
#include "base/text.h"
#include "plugin/kube/client/tls.h"

namespace weft::kube {
namespace {

// Room for a watch and a few requests of each machine; more is a bug of ours.
constexpr std::size_t kCallsMax = 64;
// Time limit of a TCP connection: enough for a far server, and short for one that is gone.
constexpr std::chrono::seconds kConnectTimeout{5};

}  // namespace

ApiClient::ApiClient(io::EventLoop& loop, Cluster cluster, ApiAnswers& answers,
                     std::function<void(const LogLine&)> log)
    : loop_(loop),
      cluster_(std::move(cluster)),
      answers_(answers),
      log_(std::move(log)),
      caller_(loop, {.server = cluster_.server,
                     .filter = cluster_.tls ? [this] { return connect_tls(); }
                                            : std::function<Result<std::unique_ptr<
                                                  io::StreamFilter>>()>(),
                     .connect_timeout = kConnectTimeout,
                     .calls_max = kCallsMax}) {}

Result<std::unique_ptr<io::StreamFilter>> ApiClient::connect_tls() const {
  auto pem = os::read_file(cluster_.ca_file, kCaFileMax, os::Pipe::skip);
  if (!pem) return Error{pem.error().code, pem.error().sys_errno, "cannot read the CA file"};
  return make_tls_client({.ca_pem = *pem, .host = cluster_.server.host});
}

Result<std::string> ApiClient::token() const {
  if (cluster_.token_file.empty()) return std::string();
  auto text = os::read_file(cluster_.token_file, kTokenMax, os::Pipe::skip);
  if (!text) return Error{text.error().code, text.error().sys_errno, "cannot read the token"};
  return std::string(trim(*text));
}

void ApiClient::send(const Send& send) {
  auto bearer = token();
  if (!bearer) {
    calls_[send.id] = 0;
    loop_.post([self = std::weak_ptr(self_), id = send.id, why = bearer.error()] {
      const auto living = self.lock();
      if (!living || !(*living)->calls_.contains(id)) return;
      (*living)->fail(id, Failure::of(why, (*living)->cluster_.token_file), false);
    });
    return;
  }
  HttpCall what = send.request;
  if (!bearer->empty()) what.headers["Authorization"] = "Bearer " + *bearer;
  calls_[send.id] =
      caller_.start({.what = std::move(what), .stream = send.stream}, handlers_for(send.id));
}

io::HttpCaller::Handlers ApiClient::handlers_for(RequestId id) {
  const auto streaming = std::make_shared<bool>(false);
  return {.on_response =
              [this, id](const HttpResponse& response) {
                calls_.erase(id);
                succeed();
                answers_.on_response(id, response);
              },
          .on_open =
              [this, id, streaming](const HttpResponse& head) {
                *streaming = true;
                succeed();
                answers_.on_stream_open(id, head);
              },
          .on_bytes =
              [this, id](std::string_view bytes) { answers_.on_stream_bytes(id, as_bytes(bytes)); },
          .on_end =
              [this, id] {
                calls_.erase(id);
                answers_.on_stream_end(id, StreamEnd::complete);
              },
          .on_failure =
              [this, id, streaming](const Failure& failure) {
                fail(id, failure, *streaming);
              }};
}

void ApiClient::cancel(RequestId id) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return;
  if (found->second != 0) caller_.cancel(found->second);
  calls_.erase(found);
}

void ApiClient::succeed() {
  if (trouble_.empty()) return;
  trouble_.clear();
  log_({.level = LogLevel::info,
        .component = "api",
        .peer = {},
        .address = server(),
        .text = "the API server answers"});
}

void ApiClient::fail(RequestId id, const Failure& failure, bool streaming) {
  calls_.erase(id);
  // Watches break off all the time; the next request shows whether the server is there.
  if (streaming && failure.cause.code == Errc::truncated) {
    return answers_.on_stream_end(id, StreamEnd::cut_short);
  }
  if (streaming && failure.cause.sys_errno == ETIMEDOUT) {
    return answers_.on_stream_end(id, StreamEnd::silent);
  }
  std::string why = failure.text;
  // An answer that is too long is still an answer; lists ask for smaller pages.
  if (why != trouble_ && failure.cause.code != Errc::too_large) {
    trouble_ = std::move(why);
    log_({.level = LogLevel::warning,
          .component = "api",
          .peer = {},
          .address = server(),
          .text = "no answer from the API server: " + trouble_});
  }
  answers_.on_failure(id, failure.cause);
}

}  // namespace weft::kube
