// SPDX-License-Identifier: Apache-2.0
// Routes about names, as recorded from the real Weave and beyond.
#include <doctest/doctest.h>

#include "base/text.h"
#include "router/daemon/api/api.h"
#include "router/dns/core/domain_name.h"
#include "tests/golden/golden.h"
#include "tests/unit/router/daemon/fake_control.h"
#include "tests/unit/router/daemon/recorded.h"

namespace weft::daemon::api_names_test {
namespace {

struct Named {
  fake::FakeControl control;
  Api api{control};

  HttpResponse ask(const std::string& method, std::string_view url, std::string_view form = "",
                   const std::string& accept = "") {
    HttpRequest request = fake::request(method, url, form);
    if (!accept.empty()) request.headers.emplace("accept", accept);
    auto exchange = std::make_shared<fake::FakeExchange>(std::move(request));
    api.control_handler()(exchange);
    REQUIRE(exchange->response().has_value());
    return *exchange->response();
  }
  std::vector<std::string> living() const {
    std::vector<std::string> out;
    for (const dns::Entry& entry : control.served_names.entries()) {
      if (entry.alive()) out.push_back(entry.name + " " + entry.container);
    }
    return out;
  }
};

// "Web" of the recording is ours in lower case, as all names of this host.
std::string with_small_letters(std::string text) {
  for (std::size_t at = 0; (at = text.find("Web", at)) != std::string::npos;)
    text[at] = 'w';
  return text;
}

void replay_names(Named& named, const char* file) {
  const auto text = golden::read(std::string("http-api/") + file);
  if (!text) return;
  const auto all = recorded::exchanges(*text);
  CHECK(!all.empty());
  for (const recorded::Exchange& exchange : all) {
    CAPTURE(exchange.method);
    CAPTURE(exchange.url);
    if (exchange.url == "/status/dns") {
      named.control.seen.dns.emplace();
      named.control.seen.dns->domain = named.control.served_names.domain();
      named.control.seen.dns->entries = named.control.served_names.entries();
    }
    const auto got = named.ask(exchange.method, exchange.url, exchange.form, exchange.accept);
    CHECK(got.status == exchange.status);
    CHECK(got.content_type == exchange.content_type);
    CHECK(got.body == with_small_letters(exchange.body));
  }
}

}  // namespace

TEST_CASE("api: names: recorded: all is answered as Weave does") {
  Named named;
  named.control.served_names.at = Endpoint::parse("127.0.0.1:53");
  replay_names(named, "08-dns-http.txt");
  replay_names(named, "10-dns-delete.txt");
}

TEST_CASE("api: names: a short name is one of the domain") {
  Named named;
  CHECK(named.ask("PUT", "/name/c1/10.32.0.9", "fqdn=web").status == 204);
  CHECK(named.living() == std::vector<std::string>{"web.weave.local. c1"});
  CHECK(named.ask("DELETE", "/name/c1", "fqdn=web").status == 204);
  CHECK(named.living().empty());
}

TEST_CASE("api: names: off: no path about them exists") {
  Named named;
  named.control.names_on = false;
  for (const char* path : {"/name", "/domain", "/dns-address", "/dns-address-port", "/dns"}) {
    CAPTURE(path);
    CHECK(named.ask("GET", path, "", "application/json").status == 404);
  }
  CHECK(named.ask("PUT", "/name/c1/10.32.0.9", "fqdn=web").status == 404);
}

TEST_CASE("api: names: a server that is closed is told, with the command that opens it") {
  Named named;
  const auto closed = named.ask("GET", "/dns-address");
  CHECK(closed.status == 404);
  CHECK(closed.body.find("weave setup") != std::string::npos);
  const auto opened = named.ask("PUT", "/dns", "host=true");
  CHECK(opened.status == 200);
  CHECK(opened.body == "10.32.0.1:53\n");
  CHECK(named.control.served_names.asked_for_host);
  CHECK(named.ask("GET", "/dns-address-port").body == "10.32.0.1:53");
  CHECK(named.ask("DELETE", "/dns").status == 204);
  CHECK(named.ask("GET", "/dns-address-port").status == 404);
  named.control.served_names.why_closed = "dnsmasq (pid 9) has that port";
  const auto refused = named.ask("PUT", "/dns");
  CHECK(refused.status == 409);
  CHECK(refused.body == "dnsmasq (pid 9) has that port\n");
}

TEST_CASE("api: names: bad input: long ids and names beyond the limit are refused") {
  Named named;
  CHECK(named.ask("PUT", "/name/" + std::string(129, 'c') + "/10.32.0.9", "fqdn=a").status == 400);
  for (std::size_t i = 0; i < dns::kEntriesOfOnePeerMax; ++i) {
    const std::string form = "fqdn=n" + std::to_string(i);
    REQUIRE(named.ask("PUT", "/name/c1/10.32.0.9", form).status == 204);
  }
  const auto refused = named.ask("PUT", "/name/c1/10.32.0.9", "fqdn=one-more");
  CHECK(refused.status == 400);
  CHECK(refused.body.find("too many names") != std::string::npos);
}

}  // namespace weft::daemon::api_names_test
