// SPDX-License-Identifier: Apache-2.0
#include "router/client/daemon_client.h"

#include <doctest/doctest.h>

using namespace weft;
using namespace weft::daemon_client;

namespace {

std::string line(const HttpCall& call) {
  std::string out = call.method + " " + call.target;
  for (const auto& [name, value] : call.form)
    out.append(" ").append(name).append("=").append(value);
  return out;
}

const Cidr kAddress = *Cidr::parse("10.32.0.7/12");

}  // namespace

TEST_CASE("daemon client: requests: paths are those of the API, with names encoded") {
  CHECK(line(lookup("weave:expose", std::nullopt)) == "GET /ip/weave%3Aexpose");
  CHECK(line(allocate("a b", Cidr::parse("10.1.0.0/24"))) ==
        "POST /ip/a%20b/10.1.0.0/24?family=all");
  CHECK(line(claim("c", kAddress)) == "PUT /ip/c/10.32.0.7/12");
  CHECK(line(release("c", std::nullopt)) == "DELETE /ip/c");
  CHECK(line(release("c", kAddress.addr())) == "DELETE /ip/c/10.32.0.7");
  CHECK(line(expose(kAddress, {.skip_nat = true})) ==
        "POST /expose/10.32.0.7/12?skipNAT=true&forward=false");
  CHECK(line(expose(kAddress)) == "POST /expose/10.32.0.7/12?forward=false");
  CHECK(line(expose(kAddress, {.forward = true})) == "POST /expose/10.32.0.7/12");
  CHECK(line(hide(kAddress)) == "DELETE /expose/10.32.0.7/12");
  CHECK(line(connect({"a", "b:1"}, true)) == "POST /connect peer=a peer=b:1 replace=true");
  CHECK(line(forget({"a"})) == "POST /forget peer=a");
  CHECK(line(take_over("x/y", false)) == "DELETE /peer/x%2Fy");
}

TEST_CASE("daemon client: answers: what weaver says is read, anything else is not") {
  CHECK(parse_address("10.32.0.7/12\n") == kAddress);
  CHECK_FALSE(parse_address("cancelled"));
  CHECK(is_cancelled("cancelled"));
  CHECK(parse_addresses("")->empty());
  CHECK(parse_addresses("10.32.0.7/12 10.32.0.7/12")->size() == 2);
  CHECK_FALSE(parse_addresses("10.32.0.7/12 x"));
  CHECK(had_no_address("Delete: no addresses for c\n"));
  CHECK(parse_taken_over("512 IPs taken over from 7a:00:00:00:00:01\n") == 512);
  CHECK(parse_taken_over("nonsense") == 0);
}
