// SPDX-License-Identifier: Apache-2.0
#include "gossip/pods_wire.h"

#include <doctest/doctest.h>

namespace pods_wire_test {

using namespace weft;
using namespace weft::gossip;

namespace {

PodAddress example() {
  return {.origin = PeerName::from_u48(0x7a0000000001),
          .version = 0x0102030405060708,
          .age = 9,
          .address = *Ipv4Addr::parse("10.32.0.5"),
          .uid = "u-1",
          .name_space = "shop",
          .name = "cart.0"};
}

// The example in docs/wire/gossip.md.
constexpr const char* kExample =
    "01"
    "0001"
    "0025"
    "7a0000000001"
    "0102030405060708"
    "0009"
    "04"
    "0a200005"
    "03"
    "752d31"
    "04"
    "73686f70"
    "06"
    "636172742e30";

}  // namespace

TEST_CASE("pods: verified vector: the documented message") {
  CHECK(to_hex(write_pod_addresses({example()})) == kExample);
  const auto said = parse_pod_addresses(*from_hex(kExample));
  REQUIRE(said.has_value());
  CHECK(*said == std::vector{example()});
}

TEST_CASE("pods: later versions: added fields are ignored, and so are other address families") {
  Bytes message = *from_hex("010002");
  Bytes entry = *from_hex("7a00000000010102030405060708000904");
  append(entry, *from_hex("0a200005"
                          "03752d31"
                          "0473686f70"
                          "06636172742e30"
                          "ffff"));
  Writer(message).u16(static_cast<std::uint16_t>(entry.size())).bytes(entry);
  Bytes ipv6 = *from_hex("7a00000000010102030405060708000910");
  Writer(ipv6).zeros(16).bytes(
      *from_hex("0175"
                "0173"
                "016e"));
  Writer(message).u16(static_cast<std::uint16_t>(ipv6.size())).bytes(ipv6);
  const auto said = parse_pod_addresses(message);
  REQUIRE(said.has_value());
  CHECK(*said == std::vector{example()});
  message[0] = Byte{2};
  CHECK(parse_pod_addresses(message).error().code == Errc::unsupported);
}

TEST_CASE("pods: limits: long or odd texts, too many entries, cut and padded input are refused") {
  for (const auto& [uid, name_space, name] :
       {std::tuple(kPodUidMax, kPodNamespaceMax, kPodNameMax + 1),
        std::tuple(kPodUidMax, kPodNamespaceMax + 1, kPodNameMax),
        std::tuple(kPodUidMax + 1, kPodNamespaceMax, kPodNameMax),
        std::tuple(std::size_t{0}, kPodNamespaceMax, kPodNameMax)}) {
    PodAddress said = example();
    said.uid.assign(uid, 'u');
    said.name_space.assign(name_space, 's');
    said.name.assign(name, 'n');
    CHECK_FALSE(names_a_pod(said));
  }
  Bytes odd = *from_hex(kExample);
  odd.back() = Byte{'\n'};
  CHECK(parse_pod_addresses(odd).error().code == Errc::bad_value);

  const std::vector<PodAddress> many(kPodAddressesPerMessageMax, example());
  Bytes most = write_pod_addresses(many);
  CHECK(parse_pod_addresses(most).has_value());
  store_u16(ByteSpan(most).subspan(1), kPodAddressesPerMessageMax + 1);
  CHECK(parse_pod_addresses(most).error().code == Errc::too_large);

  Bytes whole = *from_hex(kExample);
  for (std::size_t n = 0; n < whole.size(); ++n)
    CHECK_FALSE(parse_pod_addresses(ByteView(whole).first(n)).has_value());
  whole.push_back(Byte{0});
  CHECK_FALSE(parse_pod_addresses(whole).has_value());
}

}  // namespace pods_wire_test
