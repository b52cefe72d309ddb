// SPDX-License-Identifier: Apache-2.0
// Many status requests at once: the work and the memory that they cost are bounded.
#include "router/daemon/api/status_renderer.h"

#include <algorithm>
#include <atomic>
#include <stdexcept>

#include "tests/unit/router/daemon/fake_control.h"
#include "tests/unit/router/daemon/settle.h"

namespace status_renderer_test {

using namespace weft;
using namespace weft::daemon;

namespace {

// A client that does not read: it holds on to its response.
struct SlowClient final : io::HttpExchange {
  const HttpRequest& request() const override { return asked; }
  void reply(HttpResponse response) override {
    got = std::make_shared<const HttpResponse>(std::move(response));
  }
  void reply_shared(const std::shared_ptr<const HttpResponse>& response) override {
    got = response;
  }
  void on_abort(std::function<void()> /*handler*/) override {}

  HttpRequest asked;
  std::shared_ptr<const HttpResponse> got;
};

struct Clients {
  void ask(const std::string& kind, const Render& render) {
    all.push_back(std::make_shared<SlowClient>());
    renderer.submit(all.back(), kind, [render] { return render; });
  }
  // The status code that the latest one gets.
  unsigned wait() {
    test::wait_until(loop, [this] {
      return std::ranges::all_of(all, [](const auto& client) { return client->got != nullptr; });
    });
    return all.back()->got->status;
  }

  io::EventLoop loop;
  fake::FakeControl control;
  StatusRenderer renderer{loop, control};
  std::vector<std::shared_ptr<SlowClient>> all;
};

HttpResponse small(const Snapshot& /*snapshot*/) {
  return {.body = "small"};
}

}  // namespace

TEST_CASE("status renderer: equal requests share one rendering and one response") {
  Clients clients;
  std::atomic<int> renderings = 0;
  for (int i = 0; i < 250; ++i) {
    clients.ask("report", [&renderings](const Snapshot& snapshot) {
      ++renderings;
      return small(snapshot);
    });
  }
  CHECK(clients.wait() == 200);
  CHECK(renderings == 1);
  CHECK(clients.all.front()->got == clients.all.back()->got);
}

TEST_CASE("status renderer: a later request sees a later snapshot") {
  Clients clients;
  for (const char* version : {"1", "2"}) {
    clients.control.seen.version = version;
    clients.ask("version", [](const Snapshot& s) { return HttpResponse{.body = s.version}; });
    clients.wait();
    CHECK(clients.all.back()->got->body == version);
  }
}

TEST_CASE("status renderer: limits: too many kinds of requests are refused") {
  Clients clients;
  for (std::size_t i = 0; i <= StatusRenderer::kKindsMax; ++i)
    clients.ask(std::to_string(i), small);
  CHECK(clients.wait() == 503);
  CHECK(clients.all[StatusRenderer::kKindsMax - 1]->got->status == 200);
}

TEST_CASE("status renderer: limits: unread responses hold back large ones, but not small ones") {
  Clients clients;
  const Render large = [](const Snapshot&) {
    return HttpResponse{.body = std::string(StatusRenderer::kUnsentBytesMax, 'x')};
  };
  for (const unsigned expected : {200U, 503U}) {
    clients.ask("large", large);
    CHECK(clients.wait() == expected);
  }
  clients.ask("small", small);
  CHECK(clients.wait() == 200);
  clients.all.clear();
  clients.ask("large", large);
  CHECK(clients.wait() == 200);
}

TEST_CASE("status renderer: an exception fails its request only") {
  Clients clients;
  clients.ask("broken", [](const Snapshot&) -> HttpResponse { throw std::runtime_error("why"); });
  clients.ask("small", small);
  CHECK(clients.wait() == 200);
  CHECK(clients.all.front()->got->body == "internal error: why\n");
}

}  // namespace status_renderer_test
