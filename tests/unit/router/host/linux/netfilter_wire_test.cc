// SPDX-License-Identifier: Apache-2.0
// Messages to and from netfilter: elements of sets, logged packets, connections.
#include <algorithm>

#include <doctest/doctest.h>

#include "router/host/linux/flow_table.h"
#include "router/host/linux/nft_elements_wire.h"
#include "router/host/linux/nft_watch.h"
#include "router/host/linux/packet_log.h"

using namespace weft;
using namespace weft::linux_net;

namespace {

// Headers are in the host's order: these vectors are of a little-endian one, as x86 and arm64 are.
Bytes hex(std::string text) {
  std::erase(text, ' ');
  return from_hex(text).value();
}

Ipv4Addr ip(const char* text) {
  return Ipv4Addr::parse(text).value();
}

NftElementChange one_verdict() {
  return {.where = {.family = NftFamily::inet, .table = "t", .set = "m"},
          .elements = {{.key = NftKey().ip(ip("10.32.0.11")).bytes(), .chain = "i-1"}}};
}

const std::string kBegin = "14000000 1000 0100 07000000 00000000 00 00 000a";
const std::string kEnd = "14000000 1100 0100 09000000 00000000 00 00 000a";

}  // namespace

TEST_CASE("nft elements: batch: a verdict by address is what the kernel reads") {
  const NftElementChange change = one_verdict();
  const auto batch = write_batch(std::span(&change, 1), 7);
  REQUIRE(batch);
  CHECK(batch->first == 7);
  CHECK(batch->last == 8);
  CHECK(to_hex(batch->messages) ==
        to_hex(hex(kBegin +
                   "50000000 0c0a 0504 08000000 00000000 01 00 0000"
                   "0600 0100 7400 0000 0600 0200 6d00 0000"  // table and map
                   "2c00 0380 2800 0180"                      // elements, the first of them
                   "0c00 0180 0800 0100 0a20000b"             // key
                   "1800 0280 1400 0280 0800 0100 fffffffc 0800 0200 692d3100" +  // goto i-1
                   kEnd)));
}

TEST_CASE("nft elements: batch: a deletion names the key alone") {
  NftElementChange change = one_verdict();
  change.remove = true;
  const auto batch = write_batch(std::span(&change, 1), 7);
  REQUIRE(batch);
  CHECK(to_hex(batch->messages) == to_hex(hex(kBegin +
                                              "38000000 0e0a 0500 08000000 00000000 01 00 0000"
                                              "0600 0100 7400 0000 0600 0200 6d00 0000"
                                              "1400 0380 1000 0180 0c00 0180 0800 0100 0a20000b" +
                                              kEnd)));
}

TEST_CASE("nft elements: key: every part of a concatenation begins at a multiple of four") {
  const NftKey key = NftKey().ip(ip("10.0.0.1")).protocol(6).port(80);
  CHECK(key.bytes() == hex("0a000001 06000000 00500000"));
  CHECK(NftKey().link("vethwepla").bytes() == hex("76657468 7765706c 61000000 00000000"));
}

TEST_CASE("nft elements: batch: what does not fit into one message goes into several") {
  NftElementChange change{.where = {.table = "t", .set = "s"}};
  for (std::uint32_t i = 0; i < 10'000; ++i)
    change.elements.push_back({.key = NftKey().ip(Ipv4Addr{i}).bytes()});
  const auto batch = write_batch(std::span(&change, 1), 1);
  REQUIRE(batch);
  CHECK(batch->last == 4);
  // What is written to the kernel reads like what it lists.
  std::vector<NftElement> read;
  ByteView rest = batch->messages;
  while (!rest.empty()) {
    const std::size_t size = std::to_integer<std::size_t>(rest[0]) |
                             std::to_integer<std::size_t>(rest[1]) << 8U |
                             std::to_integer<std::size_t>(rest[2]) << 16U;
    for (NftElement& element : parse_elements(rest.first(size)))
      read.push_back(std::move(element));
    rest = rest.subspan(size);
  }
  CHECK(read == change.elements);
}

TEST_CASE("nft elements: batch: an element that fits into no message is refused") {
  NftElementChange change{.where = {.table = "t", .set = "s"},
                          .elements = {{.key = Bytes(70'000)}}};
  CHECK_FALSE(write_batch(std::span(&change, 1), 1));
  change.elements.clear();
  CHECK_FALSE(write_batch(std::span(&change, 1), 1));
}

TEST_CASE("nft elements: answers: refusals and successes, and nothing of what is cut off") {
  const Bytes answers =
      hex("24000000 0200 0000 08000000 00000000 feffffff 00000000 0000 0000 00000000 00000000"
          "24000000 0200 0000 09000000 00000000 00000000 00000000 0000 0000 00000000 00000000");
  const auto read = parse_answers(answers);
  REQUIRE(read.size() == 2);
  CHECK(read[0].sequence == 8);
  CHECK(read[0].sys_errno == 2);
  CHECK(read[1].sequence == 9);
  CHECK(read[1].sys_errno == 0);
  CHECK(parse_answers(ByteView(answers).first(71)).size() == 1);
}

TEST_CASE("packet log: message: says which rule, from where and to where") {
  const Bytes message =
      hex("40000000 0004 0000 00000000 00000000 02 00 0056"
          "0d00 0a00 7765667420642d3100 000000"  // prefix "weft d-1"
          "1c00 0900 45000028 00004000 40060000 0a20000a 0a20000b 04d2 0050");
  const auto packet = parse_logged_packet(message);
  REQUIRE(packet);
  CHECK(packet->prefix == "weft d-1");
  CHECK(packet->protocol == 6);
  CHECK(packet->from.text() == "10.32.0.10:1234");
  CHECK(packet->to.text() == "10.32.0.11:80");
}

TEST_CASE("packet log: message: a later fragment has no ports, and half a header is not told") {
  const std::string head = "30000000 0004 0000 00000000 00000000 02 00 0056 1c00 0900 ";
  const auto fragment =
      parse_logged_packet(hex(head + "45000028 00000010 40110000 0a20000a 0a20000b 04d2 0050"));
  REQUIRE(fragment);
  CHECK(fragment->from.text() == "10.32.0.10:0");
  CHECK_FALSE(
      parse_logged_packet(hex(head + "65000028 00000000 40110000 0a20000a 0a20000b 04d2 0050")));
}

TEST_CASE("packet log: message: of IPv6 the ports are found behind extension headers") {
  const auto read = [](const std::string& next, const std::string& sixteen_bytes) {
    return parse_logged_packet(hex("50000000 0004 0000 00000000 00000000 0a 00 0056 3c00 0900"
                                   "60000000 0010" +
                                   next +
                                   "40 fd100000 00000000 00000000 00000001"
                                   "fd100000 00000000 00000000 00000002" +
                                   sixteen_bytes))
        .value();
  };
  const LoggedPacket plain = read("06", "04d2 0050 00000000 00000000 5012 0000");
  CHECK(plain.from.text() == "[fd10::1]:1234");
  CHECK(plain.to.text() == "[fd10::2]:80");
  CHECK_FALSE(plain.opens);
  const std::string udp = "04d2 0050 0008 0000";
  CHECK(read("3c", "1100 0104 00000000" + udp).to.port == 80);
  CHECK(read("2c", "11ff 0001 00000007" + udp).to.port == 80);
  const LoggedPacket later = read("2c", "1100 0008 00000007" + udp);
  CHECK(later.protocol == 17);
  CHECK(later.to.port == 0);
  CHECK(read("3c", "1102 0104 00000000" + udp).to.port == 0);  // longer than what was copied
}

TEST_CASE("flow table: message: behind a Service the server is another than the destination") {
  const Bytes message =
      hex("84000000 0001 0000 00000000 00000000 02 00 0000"
          "3400 0180 1400 0180 0800 0100 0a20000a 0800 0200 0a600001"
          "1c00 0280 0500 0100 06000000 0600 0200 04d2 0000 0600 0300 0050 0000"
          "3400 0280 1400 0180 0800 0100 0a20000b 0800 0200 0a20000a"
          "1c00 0280 0500 0100 06000000 0600 0200 1f90 0000 0600 0300 04d2 0000"
          "0800 0800 00200000");
  const auto flow = parse_flow(message);
  REQUIRE(flow);
  CHECK(flow->protocol == 6);
  CHECK(flow->from.text() == "10.32.0.10:1234");
  CHECK(flow->to.text() == "10.96.0.1:80");
  CHECK(flow->server.text() == "10.32.0.11:8080");
  CHECK(flow->mark == 0x00200000);
  CHECK(flow->tuple == to_bytes(ByteView(message).subspan(24, 48)));
  CHECK_FALSE(parse_flow(ByteView(message).first(100)));
  CHECK_FALSE(flow->ended);
  // States of a TCP connection: established, one end has closed it, both have.
  for (const char* state : {"03", "04", "07"}) {
    Bytes longer = message;
    longer[0] = Byte{0x94};
    append(longer, hex("1000 0480 0c00 0180 0500 0100 " + std::string(state) + "000000"));
    CHECK(parse_flow(longer)->ended == (std::string_view(state) == "07"));
  }
}

TEST_CASE(
    "nft watch: messages: a transaction of somebody else's counts once it touched our table") {
  const std::string head = "00000000 ", others = "09000000 02 00 0000 ",
                    own = "07000000 02 00 0000 ";
  const auto rule = [&](const std::string& sender, const std::string& table) {
    return hex("1c000000 060a 0000 " + head + sender + "0600 0100 " + table + "00 0000");
  };
  const auto generation = [&](const std::string& sender) {
    return hex("24000000 0f0a 0000 " + head + sender + "0800 0200 00000e10 0800 0300 6e667400");
  };
  ForeignChanges heard("t", {7});
  heard.on_message(rule(own, "74"));
  heard.on_message(generation(own));
  heard.on_message(rule(others, "75"));
  heard.on_message(generation(others));
  CHECK_FALSE(heard.take());
  heard.on_message(rule(others, "74"));
  heard.on_message(rule(others, "75"));
  CHECK_FALSE(heard.take());  // its end is still to come
  heard.on_message(generation(others));
  const auto change = heard.take();
  REQUIRE(change);
  CHECK(change->text() == "nft (process 3600)");
  CHECK_FALSE(heard.take());
  heard.on_message(ByteView(generation(others)).first(30));
  CHECK_FALSE(heard.take());
}
