// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/zone.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "router/dns/core/domain_name.h"

namespace zone_test {

using namespace weft;
using namespace weft::dns;

namespace {

constexpr IpAddr kWeb = Ipv4Addr{0x0a200001}, kOther = Ipv4Addr{0x0a200002};

struct World {
  World() {
    names.add("web.weave.local.", kWeb);
    names.add("web.weave.local.", kOther);
    names.add("a.deep.weave.local.", kWeb);
    names.add("else.where.", Ipv4Addr{0xc0a80001});
  }
  std::optional<Records> ask(const std::string& name, std::uint16_t type = kTypeA,
                             std::uint16_t of_class = kClassIn) const {
    return zone.answer({.name = name, .type = type, .of_class = of_class, .section = {}});
  }
  // Whether that client gets a mesh address: at once, or when other servers have said `why`.
  bool finds(const std::string& name, Client client, std::optional<Unanswered> why = {}) const {
    const Question question{.name = name, .type = kTypeA, .of_class = kClassIn, .section = {}};
    auto records = zone.answer(question, client);
    if (!records && why) records = zone.fallback(question, client, *why);
    return records && !records->addresses.empty();
  }
  Directory names;
  OwnedNames owned{.domain = "weave.local."};
  SeededRng rng{1};
  Zone zone{
      {.domain = "weave.local.", .ttl = 1, .range = Cidr::parse("10.32.0.0/12"), .owned = &owned},
      names,
      rng};
};

}  // namespace

TEST_CASE("zone: each family is answered with its own addresses, and IPv6 has its pointer") {
  World world;
  const IpAddr six = *IpAddr::parse("fd10:32::a20:1");
  world.names.add("web.weave.local.", six);
  CHECK(world.ask("web.", kTypeAaaa).value().addresses == std::vector{six});
  CHECK(world.ask("web.").value().addresses.size() == 2);
  const std::string rest =
      ".0.0.0.0.2.a.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.2.3.0.0.0.1.d.f.ip6.arpa.";
  CHECK(world.ask("1" + rest, kTypePtr).value().pointer == "web.weave.local.");
  CHECK_FALSE(world.ask("2" + rest, kTypePtr));
  CHECK_FALSE(world.ask("ip6.arpa.", kTypePtr));
}

TEST_CASE("zone: a name that is bound to hosts has only their addresses, in every form") {
  World world;
  world.names.add("web.weave.alias.weave.local.", kOther);
  world.owned.addresses["web"] = {kWeb};
  CHECK(world.ask("web.").value().addresses == std::vector{kWeb});
  CHECK(world.ask("2.0.32.10.in-addr.arpa.", kTypePtr).value().rcode == Rcode::no_such_name);
  CHECK(world.finds("web.weave.", Client::mesh, Unanswered::no_such_name));
  world.owned.addresses["web"].clear();
  CHECK(world.ask("web.weave.local.").value().rcode == Rcode::no_such_name);
  CHECK_FALSE(world.finds("web.weave.", Client::mesh, Unanswered::no_such_name));
  CHECK(world.finds("a.deep.weave.local.", Client::mesh));
}

TEST_CASE("zone: a name has its addresses, with the domain and without") {
  const World world;
  for (const char* name : {"web.weave.local.", "web."}) {
    auto records = world.ask(name);
    REQUIRE(records.has_value());
    CHECK(records->rcode == Rcode::ok);
    std::sort(records->addresses.begin(), records->addresses.end());
    CHECK(records->addresses == std::vector{kWeb, kOther});
  }
}

TEST_CASE("zone: each address comes first about as often") {
  const World world;
  int first = 0;
  for (int i = 0; i < 200; ++i)
    first += world.ask("web.")->addresses.front() == kWeb ? 1 : 0;
  CHECK(first >= 60);
  CHECK(first <= 140);
}

TEST_CASE("zone: what a name lacks is no error, and what does not exist is one") {
  const World world;
  for (const char* exists : {"web.weave.local.", "web.", "deep.weave.local.", "weave.local."}) {
    const auto records = world.ask(exists, kTypeAaaa);
    CAPTURE(exists);
    REQUIRE(records.has_value());
    CHECK(records->rcode == Rcode::ok);
    CHECK(records->addresses.empty());
    CHECK_FALSE(records->zone.empty());
  }
  for (const char* missing : {"nope.weave.local.", "b.web.weave.local."}) {
    const auto records = world.ask(missing);
    CAPTURE(missing);
    REQUIRE(records.has_value());
    CHECK(records->rcode == Rcode::no_such_name);
    CHECK_FALSE(records->zone.empty());
  }
}

TEST_CASE("zone: what is not ours is for other servers") {
  const World world;
  for (const char* other : {"example.test.", "else.where.", "local.", "nope.", "."})
    CHECK_FALSE(world.ask(other, kTypePtr).has_value());
  CHECK_FALSE(world.ask("com.", 43).has_value());  // DS
  CHECK_FALSE(world.ask("web.weave.local.", kTypeA, 3).has_value());
  CHECK_FALSE(world.ask("1.0.168.192.in-addr.arpa.", kTypePtr)->pointer.empty());
  CHECK_FALSE(world.ask("2.0.168.192.in-addr.arpa.", kTypePtr).has_value());
  CHECK_FALSE(world.ask("x.0.168.192.in-addr.arpa.", kTypePtr).has_value());
}

TEST_CASE("zone: an address of the range has a name, or none anywhere") {
  const World world;
  CHECK(world.ask("1.0.32.10.in-addr.arpa.", kTypePtr)->pointer == "a.deep.weave.local.");
  const auto none = world.ask("9.9.32.10.in-addr.arpa.", kTypePtr);
  REQUIRE(none.has_value());
  CHECK(none->rcode == Rcode::no_such_name);
  CHECK(none->zone == "10.in-addr.arpa.");
  CHECK(world.ask("1.0.32.10.in-addr.arpa.", kTypeA)->rcode == Rcode::ok);
}

TEST_CASE("zone: messages: what cannot be read is refused, and answers are not answered") {
  const World world;
  Bytes out;
  const Bytes malformed = *from_hex("000101000002000000000000");
  CHECK(world.zone.respond(malformed, Transport::udp, out) == Zone::Verdict::answered);
  CHECK(rcode_of(out) == Rcode::malformed);
  out.clear();
  CHECK(world.zone.respond(*from_hex("000181000001000000000000"), Transport::udp, out) ==
        Zone::Verdict::dropped);
  CHECK(world.zone.respond(as_bytes("hello"), Transport::udp, out) == Zone::Verdict::dropped);
  CHECK(out.empty());
  // "web", A, with version 1 of EDNS.
  const Bytes newer = *from_hex("0001010000010000000000010377656200000100010000290200000100000000");
  CHECK(world.zone.respond(newer, Transport::udp, out) == Zone::Verdict::answered);
  CHECK(to_hex(out).ends_with("00002904d0010000000000"));
}

TEST_CASE("zone: short names are for the mesh, and for the host if no other server has them") {
  const World world;
  CHECK(world.finds("web.", Client::mesh));
  CHECK_FALSE(world.finds("web.", Client::host));
  CHECK(world.finds("web.", Client::host, Unanswered::no_such_name));
  for (const Client other : {Client::container, Client::stranger}) {
    CHECK_FALSE(world.finds("web.", other, Unanswered::no_such_name));
    CHECK(world.finds("web.weave.local.", other));
  }
  CHECK_FALSE(world.finds("web.weave.local.", Client::searching_container));
}

TEST_CASE("zone: a name with dots never shadows one that another server may know") {
  World world;
  world.names.add(registered_name("DB.internal", "weave.local."), kWeb);
  CHECK_FALSE(world.finds("db.internal.", Client::mesh));
  CHECK_FALSE(world.finds("db.internal.weave.local.", Client::mesh));  // by a search list
  CHECK_FALSE(world.finds("db.internal.", Client::mesh, Unanswered::failure));
  CHECK(world.finds("db.internal.", Client::mesh, Unanswered::no_such_name));
  CHECK(world.finds("db.internal.", Client::mesh, Unanswered::no_server));
  CHECK(world.finds("web.weave.", Client::mesh, Unanswered::no_such_name));
  for (const Client other : {Client::host, Client::container, Client::stranger})
    CHECK_FALSE(world.finds("db.internal.", other, Unanswered::no_such_name));
}

TEST_CASE("zone: a reverse lookup gives a container's own name before its aliases") {
  World world;
  world.names.add("app.weave.local.", kOther, {.alias = true, .internal = true});
  CHECK(world.ask("2.0.32.10.in-addr.arpa.", kTypePtr).value().pointer == "web.weave.local.");
  CHECK(world.zone.is_internal(kOther));
  world.names.remove("app.weave.local.", kOther, {.alias = true, .internal = true});
  CHECK_FALSE(world.zone.is_internal(kOther));
}

TEST_CASE("marks: they survive as suffixes of a container id") {
  CHECK(with_marks("c1:docker", {.alias = true, .internal = true}) == "c1:internal:alias:docker");
  CHECK(without_marks("c1:internal:alias:docker") == "c1:docker");
  CHECK(marks_of("c1:alias").alias);
  CHECK_FALSE(marks_of("c1:alias").internal);
  CHECK_FALSE(marks_of("alias").alias);
}

}  // namespace zone_test
