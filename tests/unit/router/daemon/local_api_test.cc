// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/membership/local_api.h"

#include <doctest/doctest.h>

#include "router/daemon/options/options.h"
#include "tests/unit/router/daemon/fake_control.h"

namespace local_api_test {

using namespace weft;
using namespace weft::daemon;

namespace {

struct Fixture {
  std::vector<peer::AnnouncedPod> announced, others;
  std::uint64_t last = 7;
  Result<> verdict;
  LocalApi api{{.announce =
                    [this](const peer::AnnouncedPod& pod) {
                      announced.push_back(pod);
                      return verdict;
                    },
                .news =
                    [this](std::uint64_t since) {
                      peer::PodNews::News out{.next = last};
                      if (since < last) out.pods = others;
                      return out;
                    }}};

  std::shared_ptr<fake::FakeExchange> ask(std::string method, std::string_view url,
                                          std::string_view form = "") {
    auto exchange =
        std::make_shared<fake::FakeExchange>(fake::request(std::move(method), url, form));
    api.handler()(exchange);
    return exchange;
  }
};

const peer::AnnouncedPod kPod{.uid = "u1",
                              .name_space = "shop",
                              .name = "cart",
                              .addresses = {{(10U << 24) + 1}, {(10U << 24) + 2}}};
constexpr const char* kForm = "uid=u1&namespace=shop&name=cart&address=10.0.0.1&address=10.0.0.2";

}  // namespace

TEST_CASE("local api: pods: announcements are passed on, and bad ones refused") {
  Fixture f;
  CHECK(f.ask("POST", "/pods", kForm)->response()->status == 204);
  CHECK(f.announced == std::vector{kPod});
  CHECK(f.ask("POST", "/pods", "address=fe80::1")->response()->status == 400);
  CHECK(f.announced.size() == 1);
  f.verdict = Error{Errc::refused, 0, "not ours"};
  CHECK(f.ask("POST", "/pods", kForm)->response()->status == 409);
  f.verdict = Error{Errc::bad_value, 0, "no pod"};
  CHECK(f.ask("POST", "/pods", kForm)->response()->status == 400);
}

TEST_CASE("local api: map: root is told the token") {
  LocalApi api(LocalApi::Pods{}, "secret");
  const auto exchange = std::make_shared<fake::FakeExchange>(fake::request("GET", "/map-token"));
  api.handler()(exchange);
  CHECK(exchange->response()->body == "secret");
}

TEST_CASE("local api: pods: the first answer comes at once, the next with news") {
  Fixture f;
  CHECK(f.ask("GET", "/pods")->response()->body == "{\"next\":\"7\",\"pods\":[]}");
  const auto waiting = f.ask("GET", "/pods?since=7"), gone = f.ask("GET", "/pods?since=7");
  f.api.on_pod_news();
  CHECK_FALSE(waiting->response().has_value());
  gone->abort();
  f.others = {kPod};
  f.last = 8;
  f.api.on_pod_news();
  CHECK_FALSE(gone->response().has_value());
  REQUIRE(waiting->response().has_value());
  CHECK(waiting->response()->body ==
        "{\"next\":\"8\",\"pods\":[{\"addresses\":[\"10.0.0.1\",\"10.0.0.2\"],\"name\":\"cart\","
        "\"namespace\":\"shop\",\"uid\":\"u1\"}]}");
  CHECK(f.ask("GET", "/pods?since=7")->response().has_value());
  CHECK(f.ask("GET", "/pods?since=x")->response()->status == 400);
}

TEST_CASE("local api: other requests: they are refused") {
  Fixture f;
  CHECK(f.ask("GET", "/status")->response()->status == 404);
  CHECK(f.ask("DELETE", "/pods")->response()->status == 405);
  CHECK(local_socket_path("/weavedb/weave") == "/weavedb/weaver.sock");
}

}  // namespace local_api_test
