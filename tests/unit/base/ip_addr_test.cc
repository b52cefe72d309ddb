// SPDX-License-Identifier: Apache-2.0
// Addresses of either family, held against the C library's, and the two addresses of a number.
#include "base/ip_addr.h"

#include <arpa/inet.h>
#include <doctest/doctest.h>

#include "base/address_mapping.h"
#include "base/rng.h"

using namespace weft;

namespace {

IpAddr ip_of(std::string_view text) {
  return IpAddr::parse(text).value();
}

IpNet net_of(std::string_view text) {
  return IpNet::parse(text).value();
}

}  // namespace

TEST_CASE("ip address: text: all ways to write one address give one text") {
  for (const char* text : {"FD10:32:0:0:0:0:A20:5", "fd10:32::10.32.0.5", "fd10:0032::0a20:0005"})
    CHECK(ip_of(text).text() == "fd10:32::a20:5");
  CHECK(ip_of("::ffff:10.0.0.1") == IpAddr(*Ipv4Addr::parse("10.0.0.1")));
  CHECK(ip_of("::ffff:a00:1").text() == "10.0.0.1");
  CHECK(ip_of("1:0:0:2:0:0:3:4").text() == "1::2:0:0:3:4");
  CHECK(ip_of("1:2:3:4:5:6:7::").text() == "1:2:3:4:5:6:7:0");
  CHECK(ip_of("::").text() == "::");
}

TEST_CASE("ip address: text: what is no address is refused") {
  for (const char* text : {"",
                           ":",
                           ":::",
                           "1::2::3",
                           "fd10:32:::1",
                           "1:2:3:4:5:6:7:8:9",
                           "1:2:3:4::5:6:7:8",
                           ":1::",
                           "1::2:",
                           "10.0.0.01",
                           " ::1",
                           "::1 ",
                           "::12345",
                           "::-1",
                           "::+1",
                           "::0x1",
                           "1.2.3.4::",
                           "::1.2.3.4:5",
                           "fe80::1%eth0",
                           "[::1]",
                           "::1/128",
                           "1:2:3:4:5:6:7"}) {
    CAPTURE(text);
    CHECK(!IpAddr::parse(text));
  }
}

TEST_CASE("ip address: text: random addresses are written and read as by the C library") {
  SeededRng rng(1);
  for (int round = 0; round < 2000; ++round) {
    IpAddr::Octets octets{std::byte{0x20}};
    for (std::size_t at = 2; at < octets.size(); at += 2)
      if (rng.below(2) == 0) octets[at + rng.below(2)] = static_cast<std::byte>(rng.next());
    std::array<char, INET6_ADDRSTRLEN> text{};
    ::inet_ntop(AF_INET6, octets.data(), text.data(), text.size());
    REQUIRE(IpAddr(octets).text() == std::string(text.data()));
    REQUIRE(ip_of(text.data()) == IpAddr(octets));
  }
}

TEST_CASE("ip address: kinds: are known in both families") {
  CHECK((ip_of("::").any() && ip_of("0.0.0.0").any() && !ip_of("::1").any()));
  CHECK((ip_of("::1").loopback() && ip_of("127.0.0.9").loopback() && !ip_of("1::1").loopback()));
  CHECK((ip_of("febf::1").link_local() && ip_of("169.254.0.1").link_local()));
  CHECK(!ip_of("fec0::1").link_local());
  CHECK((ip_of("ff02::1").multicast() && ip_of("239.0.0.1").multicast()));
  CHECK(!ip_of("240.0.0.1").multicast());
  CHECK(link_local_of({0x020000000001}).text() == "fe80::ff:fe00:1");
  CHECK(link_local_of({0x00163e4a5b6c}).text() == "fe80::216:3eff:fe4a:5b6c");
}

TEST_CASE("ip prefix: holds addresses of its own family alone") {
  const IpNet pods = net_of("fd10:32::a20:5/108");
  CHECK(pods.subnet().text() == "fd10:32::a20:0/108");
  CHECK(pods.last().text() == "fd10:32::a2f:ffff");
  CHECK(pods.contains(ip_of("fd10:32::a2f:1")));
  CHECK(!pods.contains(ip_of("fd10:32::a30:0")));
  CHECK(IpNet::all(Family::ipv6).contains(ip_of("ffff::")));
  CHECK(!IpNet::all(Family::ipv6).contains(ip_of("10.0.0.1")));
  CHECK(!IpNet::all(Family::ipv4).contains(ip_of("::1")));
  CHECK(net_of("::ffff:10.0.0.0/104").text() == "10.0.0.0/8");
  for (const char* text : {"fd10::/129", "10.0.0.0/33", "::ffff:0:0/95", "fd10::", "fd10::/"})
    CHECK(!IpNet::parse(text));
}

TEST_CASE("spelling: a number is spelt behind the prefix, and read back from either spelling") {
  const AddressMapping both = *AddressMapping::both(net_of("fd10:32::/64"));
  const Cidr number = *Cidr::parse("10.32.0.5/12");
  CHECK(both.of(number) == std::vector<IpNet>{number, net_of("fd10:32::a20:5/108")});
  CHECK(numbers_in(both.of(number)) == std::vector{number});
  CHECK(!both.number_of(net_of("fd10:32::1:a20:5/108")));
  CHECK(!both.number_of(net_of("fd10:32::a20:5/64")));
  CHECK(!AddressMapping().number_of(net_of("fd10:32::a20:5/108")));

  const AddressMapping alone = *AddressMapping::ipv6_alone(net_of("fd10:32::/48"));
  CHECK(alone.of(number) == std::vector{net_of("fd10:32::a20:5/108")});
  for (const AddressMapping& mapping : {AddressMapping(), both, alone})
    CHECK(AddressMapping::shown_by(mapping.of(number)) == mapping);
  CHECK(!AddressMapping::shown_by({number, net_of("fd10:32::a20:6/108")}));
}

TEST_CASE("address mapping: options: a typing error is reported with its fix") {
  const auto said = [](const char* range6, const char* families = "") {
    const auto read = AddressMapping::of_options(range6, families);
    return read ? std::string() : read.error().text;
  };
  CHECK(said("fd10:32::1/64").ends_with("the subnet it lies in is fd10:32::/64"));
  CHECK(said("fd10:32::").ends_with("its prefix length is missing, as in fd10:32::/64"));
  CHECK(said("fd10:32::/97").ends_with("is longer than /96"));
  CHECK(said("10.0.0.0/8").ends_with("is IPv4: use --ipalloc-range for that"));
  CHECK(said("", "both").ends_with("needs --ipalloc-range6"));
  CHECK(said("fd10:32::/64", "6").ends_with("write ipv4, ipv6 or both"));
  CHECK(AddressMapping::of_options(" FD10:32::/64 ", "IPv6").value() ==
        *AddressMapping::ipv6_alone(net_of("fd10:32::/96")));
  CHECK(AddressMapping::of_options("fd10:32::/64", "ipv4").value() == AddressMapping());
}

TEST_CASE("spelling: a prefix that pods cannot have is refused") {
  for (const char* text :
       {"fd10:32::1/64", "fd10:32::/97", "ff02::/64", "fe80::/64", "::/64", "10.0.0.0/8"}) {
    CAPTURE(text);
    CHECK(AddressMapping::both(net_of(text)).has_error());
  }
}
