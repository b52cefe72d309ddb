// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_proxy.h"

#include <array>
#include <cerrno>
#include <thread>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/os/root_wire.h"
#include "base/text.h"
#include "router/daemon/docker/docker_objects.h"
#include "router/io/http_message.h"
#include "router/io/unix_socket.h"

namespace weft::daemon {
namespace {

// DockerWatch has at most six requests open.
constexpr int kProxiedMax = 32;
constexpr std::size_t kProxiedRequestMax = 4096;

// One request and its response. It ends as soon as either side closes its connection.
class ProxiedCall {
 public:
  ProxiedCall(UniqueFd daemon, UniqueFd docker)
      : daemon_(std::move(daemon)), docker_(std::move(docker)) {}

  void run() const {
    const auto target = allowed_docker_target(read_request());
    if (!target) return reply({.status = 403});
    const std::string request = io::write_request({.target = *target}, "localhost", false);
    if (!os::send_all(docker_.value(), as_bytes(request))) return;
    if (*target == docker_events_target()) return relay_events();
    relay_answer();
  }

 private:
  // Empty at the end of the input, and when the daemon has hung up.
  std::string read_from(const UniqueFd& from) const {
    std::array<pollfd, 2> fds{{{from.value(), POLLIN, 0}, {daemon_.value(), 0, 0}}};
    if (TEMP_FAILURE_RETRY(::poll(fds.data(), fds.size(), -1)) < 0 || fds[1].revents != 0) {
      return "";
    }
    std::array<char, 16384> piece{};
    const ssize_t n = ::read(from.value(), piece.data(), piece.size());
    return {piece.data(), n > 0 ? static_cast<std::size_t>(n) : 0};
  }

  std::string read_request() const {
    std::string request;
    while (!request.contains("\r\n\r\n")) {
      const std::string more = read_from(daemon_);
      request += more;
      if (more.empty() || request.size() > kProxiedRequestMax) return "";
    }
    return request;
  }

  bool read_response(io::HttpResponseReader& reader) const {
    const std::string more = read_from(docker_);
    if (more.empty()) return reader.feed_end() && reader.complete();
    return reader.feed(as_bytes(more)).has_value();
  }

  void send(std::string_view text) const { os::send_all(daemon_.value(), as_bytes(text)); }

  void reply(const HttpResponse& response) const {
    send(io::write_response_head(response, false) + response.body);
  }

  void relay_answer() const {
    io::HttpResponseReader reader({.body_max = kDockerAnswerMax}, false);
    while (!reader.complete()) {
      if (!read_response(reader)) return;
    }
    HttpResponse response = *reader.head();
    std::erase_if(response.headers, [](const auto& one) { return one.first != "api-version"; });
    response.body = without_secrets(reader.take_body());
    reply(response);
  }

  // An event has all labels of its container, so only the ID is passed on.
  void relay_events() const {
    io::HttpResponseReader reader({}, false);
    while (reader.head() == nullptr) {
      if (!read_response(reader)) return;
    }
    send("HTTP/1.1 " + std::to_string(reader.head()->status) +
         " Events\r\nConnection: close\r\n\r\n");
    DockerEvents events;
    do {
      const DockerEvents::News news = events.feed(reader.take_body());
      for (const std::string& id : news.containers)
        send(R"({"Actor":{"ID":")" + id + "\"}}\n");
      if (news.missed) send("{}\n");
    } while (!reader.complete() && read_response(reader));
  }

  UniqueFd daemon_, docker_;
};

}  // namespace

std::optional<std::string> allowed_docker_target(std::string_view request) {
  const auto words = split(request.substr(0, request.find('\r')), ' ');
  if (words.size() != 3 || words[0] != "GET") return std::nullopt;
  const std::string_view target = words[1];
  const auto parts = split(target, '/');
  const bool inspects =
      parts.size() == 4 && is_container_id(parts[2]) && target == docker_container_target(parts[2]);
  if (inspects || target == kDockerNetworksTarget || target == kDockerContainersTarget ||
      target == docker_events_target()) {
    return std::string(target);
  }
  return std::nullopt;
}

UniqueFd DockerProxy::connect() const {
  if (*open_ >= kProxiedMax) {
    errno = EAGAIN;
    return {};
  }
  UniqueFd docker = io::connect_unix(socket_);
  std::array<int, 2> pair{};
  if (!docker.valid() || ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair.data()) != 0) {
    return {};
  }
  ::fcntl(pair[0], F_SETFL, O_NONBLOCK);
  ++*open_;
  std::thread([open = open_, call = ProxiedCall(UniqueFd(pair[1]), std::move(docker))] {
    call.run();
    --*open;
  }).detach();
  return UniqueFd(pair[0]);
}

}  // namespace weft::daemon
