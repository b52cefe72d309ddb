// SPDX-License-Identifier: Apache-2.0
#include "router/cli/departure.h"

#include "fake_api.h"

using namespace weft;
using namespace weft::cli;

namespace {

struct Left {
  std::optional<std::string> why_not;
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
  auto why_not = give_addresses_away(context, host);
  return {std::move(why_not), err.str()};
}

}  // namespace

TEST_CASE("cli reset: a copy leaves the addresses to the host that it was cloned from") {
  FakeApi api;
  api.on("DELETE /peer", 204);
  CHECK_FALSE(leave(api, {.name = "7a:1", .copy = true}).why_not);
  CHECK(api.requests().empty());
  CHECK_FALSE(leave(api, {.name = "7a:1"}).why_not);
  CHECK(api.requests() == std::vector<std::string>{"DELETE /peer"});
}

TEST_CASE("cli reset: addresses that nobody takes are named, and how to reclaim them") {
  FakeApi api;
  api.on("DELETE /peer", 400, "no other host can be reached\n");
  const Left refused = leave(api, {.name = "7a:1"});
  REQUIRE(refused.why_not);
  CHECK(has(*refused.why_not, "no other host can be reached"));
  CHECK(has(*refused.why_not, "weave reset --force; then, on a peer: weave rmpeer 7a:1"));
  const Left forced = leave(api, {.name = "7a:1", .force = true});
  CHECK_FALSE(forced.why_not);
  CHECK(has(forced.err, "run weave rmpeer 7a:1"));
}

TEST_CASE("cli reset: where another host has the name nobody is told to reclaim its addresses") {
  FakeApi api;
  api.on("DELETE /peer", 409, "run weave reset --copy\n");
  const Left refused = leave(api, {.name = "7a:1"});
  REQUIRE(refused.why_not);
  CHECK(has(*refused.why_not, "--copy"));
  CHECK_FALSE(has(*refused.why_not, "rmpeer"));
  CHECK_FALSE(has(leave(api, {.name = "7a:1", .force = true}).err, "rmpeer"));
}
