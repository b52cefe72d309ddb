// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "router/dataplane/packet/checksum.h"
#include "router/dns/core/message.h"
#include "router/trace/core/name_lookup.h"
#include "router/trace/core/trace_slots.h"

namespace weft::trace::messages_test {

using namespace std::chrono_literals;
using Action = TraceSlots::Action;

IpAddr ip(const char* text) {
  return *IpAddr::parse(text);
}

TEST_CASE("test packet: a request is recognized only by its own probe, and has a valid checksum") {
  using enum ProbeKind;
  for (const auto& [from, to] :
       {std::pair(ip("10.32.0.2"), ip("10.44.0.1")), std::pair(ip("fd10::2"), ip("fd10::1"))}) {
    for (const ProbeKind kind : {neighbor, syn, echo, datagram}) {
      const Probe probe{kind, 0xfffffff0, to};
      const Bytes frame = write_request_frame(probe, {.source = {from, 40000}, .port = 80});
      const ByteView network = ByteView(frame).subspan(14);
      const TestPacket read = read_test_packet(probe, network).value_or(TestPacket{.reply = true});
      CHECK((!read.reply && read.source.ip == from && read.destination.ip == to));
      CHECK(read.size == network.size());
      CHECK_FALSE(read_test_packet({kind, 7, from}, network));
      Bytes summed = frame;
      packet::recompute_checksum(summed, *packet::parse_layers(frame));
      CHECK(summed == frame);
    }
  }
}

TEST_CASE("trace wire: messages have the documented bytes") {
  const TraceRequest request{1, {ProbeKind::syn, 0xaabbccdd, ip("10.44.0.1")}, 2};
  CHECK(to_hex(write(request)) == "00000000000000010201aabbccdd00000000000000000000ffff0a2c0001");
  CHECK(parse_trace_request(write(request)) == request);
  CHECK(to_hex(write(TraceReply{1, TraceState::busy})) == "000000000000000102");
  CHECK_FALSE(parse_trace_request(Bytes(29)));
  CHECK_FALSE(parse_trace_request(Bytes(kTraceMessageMax + 1)));
}

TEST_CASE("trace wire: the largest reply fits the limit, and its texts arrive printable") {
  const std::string text(1000, 'x');
  const Passage passage{.fate = Fate::dropped,
                        .device = text,
                        .rule = Rule{text, text, text, 7, 2, text},
                        .detail = text};
  Bytes message = write(TraceReply{1, TraceState::running, {passage, passage}});
  std::ranges::replace(message, Byte{'x'}, Byte{'\033'});
  const auto read = parse_trace_reply(message);
  REQUIRE(read);
  CHECK(read->summary.reply.rule->number == 2);
  CHECK(read->summary.reply.cause().find('\033') == std::string::npos);
  message.pop_back();
  CHECK_FALSE(parse_trace_reply(message));
}

TEST_CASE("trace slots: two traces run at once, one starts each second, and none outlives 10 s") {
  TraceSlots slots;
  const TimePoint start{1h};
  const auto ask = [&](Duration after, std::uint64_t asker, std::uint8_t attempt) {
    return slots.on_request(start + after, PeerName::from_u48(asker), {.attempt = attempt}).action;
  };
  CHECK(ask(0s, 1, 0) == Action::start);
  CHECK(ask(900ms, 2, 0) == Action::refuse);
  CHECK(ask(1s, 2, 0) == Action::start);
  CHECK(ask(3s, 3, 0) == Action::refuse);
  CHECK(ask(3s, 3, TraceRequest::kStop) == Action::ignore);
  CHECK(ask(3s, 2, TraceRequest::kStop) == Action::stop);
  CHECK(ask(4s, 1, 1) == Action::restart);
  CHECK(ask(4s, 1, 0) == Action::ignore);
  int answered = 0;
  for (int i = 0; i < 1000; ++i)
    answered += ask(9s, 1, 1) == Action::report ? 1 : 0;
  CHECK(answered == TraceSlots::kRequestsPerSecond);
  CHECK(slots.next_deadline() == start + 10s);
  CHECK(slots.on_deadline(start + 10s).size() == 1);
  CHECK_FALSE(slots.next_deadline());
}

TEST_CASE("name lookup: search domains come first unless the name has enough dots") {
  using Names = std::vector<std::string>;
  CHECK(names_to_query("db", {{"a", "b"}, {}}) == Names{"db.a.", "db.b.", "db."});
  CHECK(names_to_query("db.x", {{"a"}, {}}) == Names{"db.x.", "db.x.a."});
  CHECK(names_to_query("db.x", {{"a"}, {"ndots:5"}}) == Names{"db.x.a.", "db.x."});
  CHECK(names_to_query("db.", {{"a"}, {}}) == Names{"db."});
}

TEST_CASE("name lookup: a hosts file may have tabs, comments, capitals and CR LF") {
  CHECK(addresses_in_hosts_file("10.0.0.1 web # db\r\n10.0.0.2\tdb.x DB\r\nbad db", "db") ==
        std::vector{ip("10.0.0.2")});
}

TEST_CASE("name lookup: a proxy applies to a name unless no_proxy has it, or its domain") {
  const auto proxy_with = [](const std::string& exempt, const char* name) {
    return proxy_variable_for("A=b" + ('\0' + exempt) + '\0' + "HTTP_PROXY=http://p" + '\0', name);
  };
  for (const char* exempt : {"", "no_proxy=", "no_proxy=b,,mydb", "no_proxy=.weave.local"})
    CHECK(proxy_with(exempt, "db") == "HTTP_PROXY");
  for (const char* exempt :
       {"NO_PROXY=*", "no_proxy=a, .weave.local", "no_proxy=DB.weave.local:80"})
    CHECK(proxy_with(exempt, "db.weave.local").empty());
  CHECK(proxy_variable_for("http_proxy=", "db").empty());
}

TEST_CASE("name lookup: it reads what Weft's DNS server answers to its query") {
  const Bytes query = write_dns_query(7, "db.weave.local.", Family::ipv4);
  const std::vector addresses{ip("10.0.0.1"), ip("10.0.0.2")};
  Bytes answer, refusal;
  dns::write_answer(*dns::parse_question(query), {.addresses = addresses}, 512, answer);
  CHECK(parse_dns_answer(answer).addresses == addresses);
  dns::write_refusal(query, dns::Rcode::server_failure, refusal);
  CHECK(parse_dns_answer(refusal).failed);
}

}  // namespace weft::trace::messages_test
