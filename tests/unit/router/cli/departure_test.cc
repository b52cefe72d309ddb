// SPDX-License-Identifier: Apache-2.0
#include "router/cli/departure.h"

#include "fake_api.h"

using namespace weft;
using namespace weft::cli;

namespace {

struct Left {
  Result<void, Failure> result;
  std::string err;
};

Left leave(const FakeApi& api, const Departure& host) {
  std::ostringstream out;
  std::ostringstream err;
  const Context context{.out = out,
                        .err = err,
                        .variable = [](std::string_view) { return std::nullopt; },
                        .http_addr = api.socket(),
                        .status_addr = ""};
  auto result = give_addresses_away(context, host);
  return {std::move(result), err.str()};
}

}  // namespace

TEST_CASE("cli reset: a copy leaves the addresses to the host that it was cloned from") {
  FakeApi api;
  api.on("DELETE /peer", 204);
  CHECK(leave(api, {.name = "7a:1", .copy = true}).result.has_value());
  CHECK(api.requests().empty());
  CHECK(leave(api, {.name = "7a:1"}).result.has_value());
  CHECK(api.requests() == std::vector<std::string>{"DELETE /peer"});
}

TEST_CASE("cli reset: addresses that nobody takes are named, and how to reclaim them") {
  FakeApi api;
  api.on("DELETE /peer", 400, "no other host can be reached\n");
  const Left refused = leave(api, {.name = "7a:1"});
  REQUIRE(refused.result.has_error());
  CHECK(has(refused.result.error().text, "no other host can be reached"));
  CHECK(has(refused.result.error().text,
            "weave reset --force; then, on another host: weave rmpeer 7a:1"));
  const Left forced = leave(api, {.name = "7a:1", .force = true});
  CHECK(forced.result.has_value());
  CHECK(has(forced.err, "run weave rmpeer 7a:1"));
}

TEST_CASE("cli reset: where another host has the name nobody is told to reclaim its addresses") {
  FakeApi api;
  api.on("DELETE /peer", 409, "run weave reset --copy\n");
  const Left refused = leave(api, {.name = "7a:1"});
  REQUIRE(refused.result.has_error());
  CHECK(has(refused.result.error().text, "--copy"));
  CHECK_FALSE(has(refused.result.error().text, "rmpeer"));
  CHECK_FALSE(has(leave(api, {.name = "7a:1", .force = true}).err, "rmpeer"));
}
