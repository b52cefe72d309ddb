// SPDX-License-Identifier: Apache-2.0
// Commands about names, against a scripted daemon.
#include <unistd.h>

#include "base/json/json.h"
#include "fake_api.h"

using namespace weft;
using namespace weft::cli;

namespace {

using Lines = std::vector<std::string>;

struct NamesApi : FakeApi {
  NamesApi() { on("GET /domain", 200, "weave.local."); }
};

}  // namespace

TEST_CASE("cli dns-add: addresses and a name: a short one is of the domain") {
  NamesApi api;
  api.on("PUT /name/weave:extern/10.2.1.1", 204);
  api.on("PUT /name/weave:extern/10.2.1.2", 204);
  CHECK(api.run({"dns-add", "10.2.1.1", "10.2.1.2/24", "-h", "web"}).code == 0);
  CHECK(api.requests() == Lines{"GET /domain",
                                "PUT /name/weave:extern/10.2.1.1 fqdn=web.weave.local.",
                                "PUT /name/weave:extern/10.2.1.2 fqdn=web.weave.local."});
}

TEST_CASE("cli dns-add: mistakes are told, and nothing is registered") {
  NamesApi api;
  CHECK(api.run({"dns-add", "10.2.1.1"}).code == 2);
  CHECK(api.run({"dns-add", "a", "b", "-h", "x"}).code == 2);
  CHECK(api.run({"dns-add"}).code == 2);
  const Ran other = api.run({"dns-add", "10.2.1.1", "-h", "web.example.com"});
  CHECK(other.code == 1);
  CHECK(has(other.err, "weave.local."));
  CHECK(api.run({"dns-add", "10.2.1.1", "-h", "a..b.weave.local"}).code == 1);
  CHECK(api.run({"dns-add", "10.2.1.1", "-h", "two words"}).code == 1);
  for (const std::string& request : api.requests())
    CHECK(request == "GET /domain");
}

TEST_CASE("cli dns-remove: a name of an address, whoever gave it") {
  NamesApi api;
  api.on("DELETE /name/_/10.2.1.1", 204);
  CHECK(api.run({"dns-remove", "10.2.1.1", "-h", "web"}).code == 0);
  CHECK(api.requests() == Lines{"GET /domain", "DELETE /name/_/10.2.1.1 fqdn=web.weave.local."});
}

TEST_CASE("cli dns-lookup: one address a line; nothing is no failure") {
  NamesApi api;
  api.on("GET /name", 200,
         R"([{"Addr":"10.2.1.2","Tombstone":0},{"Addr":"10.2.1.1","Tombstone":0},)"
         R"({"Addr":"10.2.1.1","Tombstone":0},{"Addr":"10.2.1.3","Tombstone":7}])");
  CHECK(api.run({"dns-lookup", "web"}).out == "10.2.1.1\n10.2.1.2\n");
  CHECK(api.requests().back() == "GET /name fqdn=web.weave.local.");
  const auto json = nlohmann::json::parse(api.run({"-o", "json", "dns-lookup", "web"}).out);
  CHECK(json["addresses"].size() == 2);
  const Ran foreign = api.run({"dns-lookup", "www.example.com"});
  CHECK(foreign.code == 0);
  CHECK(foreign.out.empty());
  api.on("GET /name", 200, "[]");
  CHECK(api.run({"dns-lookup", "web"}).out.empty());
  for (const char* nonsense : {"what", "[1]"}) {
    api.on("GET /name", 200, nonsense);
    CHECK(api.run({"dns-lookup", "web"}).code == 1);
  }
}

TEST_CASE("cli dns-args: in Weave's form, or why not") {
  NamesApi api;
  api.on("GET /dns-address", 404, "this host does not serve DNS; run: weave setup\n");
  const Ran closed = api.run({"dns-args"});
  CHECK(closed.code == 1);
  CHECK(closed.out.empty());
  CHECK(has(closed.err, "weave setup"));
  api.on("GET /dns-address", 200, "10.32.0.1");
  CHECK(api.run({"dns-args"}).out == "--dns=10.32.0.1 --dns-search=weave.local.\n");
}

TEST_CASE("cli names: a weaver without names says so") {
  const FakeApi api;
  for (const Lines& words : {Lines{"dns-lookup", "web"}, Lines{"dns-args"}, Lines{"setup"},
                             Lines{"dns-add", "10.2.1.1", "-h", "web"}}) {
    const Ran ran = api.run(words);
    CHECK(ran.code == 1);
    CHECK(has(ran.err, "--no-dns"));
  }
}

TEST_CASE("cli setup: says where names are found, and what is left to do") {
  NamesApi api;
  api.on("PUT /dns", 200, "10.32.0.1:53\n");
  api.on("GET /dns-address", 200, "10.32.0.1");
  const Ran done = api.run({"setup", "host"});
  CHECK(done.code == 0);
  CHECK(has(done.out, "10.32.0.1"));
  CHECK_FALSE(has(done.err, "resolver"));
  api.on("PUT /dns", 409, "this host itself does not find names: there is no resolvectl\n");
  const Ran half = api.run({"setup"});
  CHECK(half.code == 0);
  CHECK(has(half.err, "there is no resolvectl"));
  CHECK(has(half.err, "server=/weave.local/10.32.0.1"));
  api.on("GET /dns-address", 404, "closed\n");
  api.on("PUT /dns", 409, "dnsmasq (pid 9) has that port\n");
  const Ran refused = api.run({"setup"});
  CHECK(refused.code == 1);
  CHECK(has(refused.err, "dnsmasq"));
  CHECK(api.run({"setup", "nonsense"}).code == 2);
}

TEST_CASE("cli setup: --print changes nothing, --remove undoes it") {
  NamesApi api;
  api.on("GET /dns-address", 404, "closed\n");
  CHECK(has(api.run({"setup", "--print"}).out, "would open port 53"));
  CHECK(has(api.run({"setup", "--print", "--remove"}).out, "would close"));
  for (const std::string& request : api.requests())
    CHECK(request.starts_with("GET "));
  api.on("DELETE /dns", 204);
  CHECK(api.run({"setup", "--remove"}).code == 0);
  api.on("GET /dns-address", 200, "10.32.0.1");
  CHECK(has(api.run({"setup", "--remove"}).err, "--dns"));
}

TEST_CASE("cli expose: -h gives the address a name; without names it is exposed all the same") {
  NamesApi api;
  api.on("GET /ip/weave:expose", 200, "");
  api.on("POST /ip/weave:expose", 200, "10.32.0.1/12");
  api.on("POST /expose/10.32.0.1/12", 204);
  api.on("PUT /name/weave:expose/10.32.0.1", 204);
  const Ran named = api.run({"expose", "-h", "gate"});
  CHECK(named.out == "10.32.0.1\n");
  CHECK(api.requests().back() == "PUT /name/weave:expose/10.32.0.1 fqdn=gate.weave.local.");
  api.on("GET /domain", 404, "404 page not found\n");
  const Ran nameless = api.run({"expose", "-h", "gate"});
  CHECK(nameless.code == 0);
  CHECK(has(nameless.err, "no DNS name was registered"));
}
