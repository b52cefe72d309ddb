// SPDX-License-Identifier: Apache-2.0
// The texts of the rules against spoofing, and what is read back from the kernel's listing.
#include "router/host/linux/pod_guard.h"

#include <doctest/doctest.h>

#include "router/host/linux/guard_entries.h"

using namespace weft;
using namespace weft::linux_net;

namespace {

PodGuard guard(const char* name, const char* mac, std::vector<const char*> addresses) {
  PodGuard out{.host_name = name, .mac = *MacAddr::parse(mac), .addresses = {}};
  for (const char* address : addresses)
    out.addresses.push_back(*IpAddr::parse(address));
  return out;
}

// The key of an element as the kernel has it.
Bytes key(const char* name, std::uint64_t mac = 0, std::uint32_t address = 0) {
  Bytes out = NftKey().link(name).bytes();
  if (mac != 0) Writer(out).u48(mac).zeros(2);
  if (address != 0) Writer(out).u32(address);
  return out;
}

constexpr std::uint64_t kMac = 0x0e0000000001;

GuardListing listing() {
  return {.guarded = {{.key = key("vethwepl1")}},
          .macs = {{.key = key("vethwepl1", kMac)}},
          .addresses = {{.key = key("vethwepl1", kMac, 0x0a200009)},
                        {.key = key("vethwepl1", kMac, 0x0a200005)}},
          .rules = {{"arrival", 1}, {"guard", 10}, {"refuse", 1}}};
}

}  // namespace

TEST_CASE("pod guard: text: from nothing to something adds, and back deletes the same") {
  const PodGuard one = guard("vethwepl1", "0e:00:00:00:00:01", {"10.32.0.5"});
  const std::string added = render_guard_entries({}, entries_of(one));
  CHECK(added ==
        "add element bridge weft guarded { \"vethwepl1\" }\n"
        "add element bridge weft macs { \"vethwepl1\" . 0e:00:00:00:00:01 }\n"
        "add element bridge weft addresses "
        "{ \"vethwepl1\" . 0e:00:00:00:00:01 . 10.32.0.5 }\n");
  std::string deleted = render_guard_entries(entries_of(one), {});
  for (std::size_t at = 0; (at = deleted.find("delete", at)) != std::string::npos; at += 3)
    deleted.replace(at, 6, "add");
  CHECK(deleted == added);
}

TEST_CASE("pod guard: text: the same in another order is no change") {
  const PodGuard a = guard("v", "0e:00:00:00:00:01", {"10.32.0.5", "10.32.0.6"});
  const PodGuard b = guard("v", "0e:00:00:00:00:01", {"10.32.0.6", "10.32.0.5"});
  CHECK(entries_of(a) == entries_of(b));
  const PodGuard c = guard("v", "0e:00:00:00:00:02", {"10.32.0.5", "10.32.0.6"});
  CHECK(entries_of(a) != entries_of(c));
}

TEST_CASE("pod guard: IPv6: a container may use and advertise its link-local address, too") {
  const GuardEntries entries = entries_of(guard("v", "02:00:00:00:00:01", {"fd10::5"}));
  CHECK(needs_ipv6(entries));
  CHECK(render_guard_entries({}, entries) ==
        "add element bridge weft guarded { \"v\" }\n"
        "add element bridge weft macs { \"v\" . 02:00:00:00:00:01 }\n"
        "add element bridge weft guarded6 { \"v\" }\n"
        "add element bridge weft addresses6 { \"v\" . fd10::5 }\n"
        "add element bridge weft addresses6 { \"v\" . fe80::ff:fe00:1 }\n"
        "add element bridge weft targets6 { \"v\" . 0xfd100000000000000000000000000005 }\n"
        "add element bridge weft targets6 { \"v\" . 0xfe80000000000000000000fffe000001 }\n");
  CHECK_FALSE(needs_ipv6(entries_of(guard("v", "02:00:00:00:00:01", {"10.32.0.5"}))));
}

TEST_CASE("pod guard: IPv6: the link-local address is not read back as one that was given") {
  GuardListing seen = listing();
  for (const char* address : {"fe80::c00:ff:fe00:1", "fd10::5"}) {
    seen.addresses6.push_back(
        {.key = NftKey().link("vethwepl1").ip(*IpAddr::parse(address)).bytes()});
  }
  const GuardTable table = read_guard_table(seen);
  CHECK((table.intact && !table.intact6));
  CHECK(table.guards.at(0) ==
        guard("vethwepl1", "0e:00:00:00:00:01", {"10.32.0.5", "10.32.0.9", "fd10::5"}));
}

TEST_CASE("pod guard: listing: guards are put together from the sets, in order") {
  const GuardTable table = read_guard_table(listing());
  CHECK(table.intact);
  REQUIRE(table.guards.size() == 1);
  CHECK(table.guards[0] == guard("vethwepl1", "0e:00:00:00:00:01", {"10.32.0.5", "10.32.0.9"}));
  CHECK(table.find("vethwepl1") == &table.guards[0]);
  CHECK(table.find("vethwepl2") == nullptr);
}

TEST_CASE("pod guard: listing: missing or extra rules, and missing chains, are seen") {
  GuardListing seen = listing();
  for (const std::size_t rules : {0U, 9U, 11U}) {
    seen.rules["guard"] = rules;
    CHECK_FALSE(read_guard_table(seen).intact);
  }
  seen.rules = {{"arrival", 1}, {"guard", 10}};
  CHECK_FALSE(read_guard_table(seen).intact);
  CHECK_FALSE(read_guard_table({}).intact);
}

TEST_CASE("pod guard: listing: elements of another shape give nothing") {
  GuardListing odd = listing();
  odd.guarded.push_back({.key = {}});
  odd.macs = {{.key = key("vethwepl2")}, {.key = Bytes(100)}};
  odd.addresses = {{.key = key("vethwepl3", kMac)}};
  const GuardTable table = read_guard_table(odd);
  REQUIRE(table.guards.size() == 1);
  CHECK(table.guards[0] == PodGuard{.host_name = "vethwepl1", .mac = {}, .addresses = {}});
}
