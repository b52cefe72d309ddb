// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/host_names.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "router/dns/core/departed_names.h"
#include "router/dns/core/zone.h"

namespace weft::dns::host_names_test {
namespace {

using namespace std::chrono_literals;

IpAddr address(std::uint32_t number) {
  return Ipv4Addr{0x0a200000 + number};
}

NamedHost host(std::uint32_t number, bool ephemeral = false, bool online = true) {
  return {PeerName::from_u48(number), "db", {address(number)}, ephemeral, online};
}

// The order of the list must not matter.
std::vector<IpAddr> answer_among(std::vector<NamedHost> hosts) {
  std::vector<IpAddr> first = HostNames(hosts).find("db")->addresses;
  std::ranges::reverse(hosts);
  CHECK(HostNames(hosts).find("db")->addresses == first);
  return first;
}

}  // namespace

TEST_CASE("host names: a name is the nickname's first label, if that is valid") {
  CHECK(host_label("DB-1.example.com") == "db-1");
  for (const char* nickname : {"", ".db", "my laptop", "-db", "b\xc3\xbcro", "*"})
    CHECK(host_label(nickname).empty());
  CHECK(host_label(std::string(63, 'a')).size() == 63);
  CHECK(host_label(std::string(64, 'a')).empty());
}

TEST_CASE("host names: of hosts with one name, only a single strongest one is answered") {
  const std::vector first{address(1)};
  CHECK(answer_among({host(1, false, false), host(2, true)}) == first);
  CHECK(answer_among({host(1, true), host(2, true, false), host(3, true, false)}) == first);
  CHECK(answer_among({host(1), host(2, false, false)}).empty());
  CHECK(answer_among({host(1, true), host(2, true)}).empty());
  CHECK(answer_among({host(1, true, false)}).empty());
}

TEST_CASE("host names: a registered name has priority in PTR records, but not in A records") {
  const HostNames hosts({host(1), {PeerName::from_u48(2), "plain"}});
  Directory names;
  SeededRng rng(1);
  const Zone zone({.hosts = [&hosts]() -> const HostNames& {
                    return hosts;
                  }},
                  names, rng);
  const auto ask = [&zone](const char* name, std::uint16_t type) {
    return zone.answer({.name = name, .type = type, .of_class = kClassIn, .section = {}})
        .value_or(Records{.rcode = Rcode::refused});
  };
  CHECK(ask("1.0.32.10.in-addr.arpa.", kTypePtr).pointer == "db.hosts.weave.local.");
  CHECK(ask("hosts.weave.local.", kTypeA).rcode == Rcode::ok);
  CHECK(ask("db.hosts.weave.local.", kTypeAaaa).rcode == Rcode::ok);
  CHECK(ask("x.db.hosts.weave.local.", kTypeA).rcode == Rcode::no_such_name);
  names.add("box.weave.local.", address(1));
  names.add("db.hosts.weave.local.", address(7));
  names.add("plain.hosts.weave.local.", address(7));
  CHECK(ask("1.0.32.10.in-addr.arpa.", kTypePtr).pointer == "box.weave.local.");
  CHECK(ask("db.hosts.weave.local.", kTypeA).addresses == std::vector{address(1)});
  CHECK(ask("plain.hosts.weave.local.", kTypeA).addresses == std::vector{address(7)});
}

TEST_CASE("departed names: a host's last names are kept, within the limits") {
  constexpr TimePoint kStart{1h};
  const PeerName first = PeerName::from_u48(1);
  DepartedNames departed;
  departed.remember(kStart, first, {"old."});
  departed.remember(kStart, first, {"web.", "db."});
  departed.remember(kStart + 1s, first, {});
  CHECK(departed.hosts_with("db.") == std::vector{first});
  CHECK(departed.hosts_with("old.").empty());
  CHECK(departed.hosts_with("db.", kStart + 1s).empty());
  std::size_t count = DepartedNames::kHostsMax, each = 1;
  SUBCASE("of hosts") {}
  SUBCASE("of names") {
    each = 4096;
    count = DepartedNames::kNamesMax / each;
  }
  for (std::size_t i = 0; i < count; ++i) {
    CHECK(departed.hosts_with("db.").size() == 1);
    departed.remember(kStart, PeerName::from_u48(2 + i), std::vector<std::string>(each, "x."));
  }
  CHECK(departed.hosts_with("db.").empty());
  CHECK(departed.hosts_with("x.").size() == count);
}

}  // namespace weft::dns::host_names_test
