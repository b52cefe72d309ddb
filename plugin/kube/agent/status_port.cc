// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/status_port.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include <linux/capability.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/metrics_text.h"
#include "base/text.h"
#include "plugin/kube/core/http.h"
#include "router/host/privsep/drop_root.h"
#include "router/host/process/child.h"
#include "router/io/http_server.h"

namespace weft::kube {
namespace {

// In the order of Page.
constexpr std::array<std::string_view, 4> kPagePaths{"/healthz", "/readyz", "/status", "/metrics"};
// A reply is one message: the status's digits, then the body.
constexpr std::size_t kStatusDigits = 3;
constexpr std::size_t kReplyMax = std::size_t{64} * 1024;
constexpr unsigned kNotAllowed = 405;
constexpr Duration kListenRetry = std::chrono::milliseconds(200);
// Until then, the pod that this one replaces may still be closing the port.
constexpr int kQuietRetries = 10;

// Blocks, so that probes fail while the parent hangs.
HttpResponse ask_parent(int parent, const HttpRequest& request) {
  if (request.method != "GET" && request.method != "HEAD")
    return {.status = kNotAllowed, .body = "read only\n"};
  const auto* path = std::ranges::find(kPagePaths, request.path);
  if (path == kPagePaths.end()) {
    return {.status = kNotFound,
            .body = "the endpoints are /healthz, /readyz, /status and /metrics\n"};
  }
  const auto page = static_cast<Page>(path - kPagePaths.begin());
  std::string reply(kReplyMax, '\0');
  pollfd readable{.fd = parent, .events = POLLIN, .revents = 0};
  if (::send(parent, &page, 1, 0) == 1) TEMP_FAILURE_RETRY(::poll(&readable, 1, -1));
  const ssize_t size = ::recv(parent, reply.data(), reply.size(), MSG_DONTWAIT);
  if (std::cmp_less(size, kStatusDigits)) return {.status = kUnavailable, .body = "exiting\n"};
  reply.resize(static_cast<std::size_t>(size));
  HttpResponse response{
      .status = static_cast<unsigned>(parse_u64(reply.substr(0, kStatusDigits)).value_or(0)),
      .body = reply.substr(kStatusDigits)};
  if (page == Page::metrics && response.status == kOk) response.content_type = kMetricsContentType;
  return response;
}

// drop_root() alone would keep the capabilities that weaver needs to change the network.
Result<privsep::Dropped, Failure> drop_privileges() {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  ::syscall(SYS_capget, &header, sets.data());
  const std::uint32_t kept =
      sets[0].effective & (1U << CAP_SETUID | 1U << CAP_SETGID | 1U << CAP_NET_BIND_SERVICE);
  sets = {{{.effective = kept, .permitted = kept, .inheritable = 0}}};
  if (::syscall(SYS_capset, &header, sets.data()) != 0) return Failure{"cannot drop capabilities"};
  const char* user = std::getenv(privsep::kUserVariable);
  return privsep::drop_root({.user = user == nullptr ? "" : user},
                            privsep::RootService(privsep::PathRules()));
}

std::vector<std::string> environment_without_passwords() {
  std::vector<std::string> out;
  for (char** at = environ; *at != nullptr; ++at)
    if (!std::string_view(*at).starts_with("WEAVE_PASSWORD")) out.emplace_back(*at);
  return out;
}

}  // namespace

int run_status_child(const std::string& address, std::string_view descriptor) {
  const auto at = io::HttpAddress::parse(address);
  const auto number = parse_u64(descriptor);
  if (!at || !number) return EXIT_FAILURE;
  const int parent = static_cast<int>(*number);
  ::prctl(PR_SET_NAME, "weft-status");
  // Only root can create a Unix socket there, or connect to it.
  if (const auto dropped = at->is_unix() ? privsep::Dropped{} : drop_privileges(); !dropped) {
    io::write_log(line(LogLevel::error, "status", dropped.error().text));
    return EXIT_FAILURE;
  }
  io::EventLoop loop;
  const io::ReadableFd parent_gone(loop, parent, [&] {
    if (char byte = 0; ::recv(parent, &byte, 1, MSG_DONTWAIT) == 0) loop.stop();
  });
  std::unique_ptr<io::HttpServer> server;
  int failures = 0;
  io::Timer listen(loop, [&] {
    auto made = io::HttpServer::listen(loop, *at, [parent](const auto& exchange) {
      exchange->reply(ask_parent(parent, exchange->request()));
    });
    if (made) {
      server = std::move(*made);
      return;
    }
    listen.arm(loop.now() + kListenRetry);
    if (++failures != kQuietRetries) return;
    io::write_log(line(LogLevel::error, "status",
                       "cannot listen on " + address + " yet: " + to_string(made.error()) +
                           "; if this lasts, set WEFT_KUBE_STATUS_ADDR to another address"));
  });
  listen.arm(loop.now());
  loop.run();
  return 0;
}

StatusPort::StatusPort(std::optional<io::HttpAddress> address, Log log)
    : address_(std::move(address)), log_(std::move(log)) {
  std::array<int, 2> ends{-1, -1};
  if (address_) ::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data());
  ours_.reset(ends[0]);
  childs_.reset(ends[1]);
}

void StatusPort::open() {
  const auto address = std::exchange(address_, std::nullopt);
  if (!address) return;
  const UniqueFd inherited(::dup(childs_.value()));
  std::error_code failed;  // netstat shows the name that a program was started by
  const std::string program = std::filesystem::read_symlink("/proc/self/exe", failed).string();
  const auto child = process::start_child(
      program, {kStatusChild, address->text(), std::to_string(inherited.value())},
      environment_without_passwords());
  if (!child) {
    log_(line(LogLevel::error, "status",
              "cannot serve " + address->text() + ": " + to_string(child.error())));
  }
}

std::unique_ptr<io::ReadableFd> StatusPort::answer(io::EventLoop& loop,
                                                   std::function<HttpResponse(Page)> pages) const {
  if (!ours_.valid()) return nullptr;
  const int child = ours_.value();
  return std::make_unique<io::ReadableFd>(loop, child, [child, pages = std::move(pages)] {
    std::uint8_t page = 0;
    if (::recv(child, &page, 1, MSG_DONTWAIT) != 1 || page >= kPagePaths.size()) return;
    const HttpResponse response = pages(static_cast<Page>(page));
    const std::string reply = std::to_string(response.status) + response.body;
    ::send(child, reply.data(), std::min(reply.size(), kReplyMax), MSG_DONTWAIT);
  });
}

}  // namespace weft::kube
