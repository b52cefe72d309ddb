// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/service_names.h"

#include <doctest/doctest.h>

namespace weft::daemon::service_names_test {

TEST_CASE("service names: a list with an invalid line, or with too many, is refused") {
  CHECK(parse_service_endpoints("web.default 10.32.0.2\r\n\n").value().size() == 1);
  for (const char* line : {"web 10.32.0.2", "web. 10.32.0.2", "a.b.c 10.32.0.2", "web.default x"})
    CHECK_FALSE(parse_service_endpoints(line).has_value());
  std::string many;
  for (std::size_t i = 0; i < dns::kEntriesOfOnePeerMax; ++i)
    many += "web.default 10.32.0.2\n";
  CHECK(parse_service_endpoints(many).has_value());
  CHECK_FALSE(parse_service_endpoints(many + "web.default 10.32.0.2").has_value());
}

TEST_CASE("service names: only this node's pods get names, and only their stale ones end") {
  const auto entry = [](const char* container, std::uint32_t number, const char* name) {
    return dns::Entry{container, {}, Ipv4Addr{0x0a200000 + number}, name};
  };
  const auto held = [](std::uint32_t number) {
    return std::vector{Cidr::make(Ipv4Addr{0x0a200000 + number}, 12).value_or(Cidr())};
  };
  const ipam::OwnedMap owned{{"weave:expose", held(1)}, {"a", held(2)}, {"b", held(3)}};
  const char* web = "web.default.svc.weave.local.";
  const std::vector registered{entry("a", 2, web), entry("gone", 3, web),
                               entry("weave:extern", 9, web), entry("a", 2, "a.weave.local.")};
  const auto wanted = parse_service_endpoints(
      "web.default 10.32.0.1\nweb.default 10.32.0.2\nweb.default 10.32.0.3\n"
      "web.default 10.32.0.4\nweb.default 192.0.2.1");
  const ServiceNameChanges changes =
      plan_service_names(wanted.value(), {"weave.local.", registered, owned, {}});
  CHECK(changes.add == std::vector{entry("b", 3, web)});
  CHECK(changes.remove == std::vector{entry("gone", 3, web)});
}

}  // namespace weft::daemon::service_names_test
