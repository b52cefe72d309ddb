// SPDX-License-Identifier: Apache-2.0
// Messages that we write are read here by glibc's own parser, which resolvers in containers have.
#include "router/dns/core/message.h"

#include <arpa/nameser.h>
#include <doctest/doctest.h>
#include <resolv.h>

namespace message_test {

using namespace weft;
using namespace weft::dns;

namespace {

Bytes asked(const std::string& name, int type, int of_class = ns_c_in) {
  Bytes out(512);
  const int size =
      ::res_mkquery(ns_o_query, name.c_str(), of_class, type, nullptr, 0, nullptr,
                    reinterpret_cast<unsigned char*>(out.data()), static_cast<int>(out.size()));
  REQUIRE(size > 0);
  out.resize(static_cast<std::size_t>(size));
  return out;
}

Bytes with_edns(Bytes question, std::uint16_t size, std::uint8_t version = 0) {
  question[11] = Byte{1};
  Writer(question).u8(0).u16(kTypeOpt).u16(size).u8(0).u8(version).u16(0).u16(0);
  return question;
}

struct Read {
  explicit Read(Bytes written) : message(std::move(written)) {
    const auto* at = reinterpret_cast<const unsigned char*>(message.data());
    REQUIRE(::ns_initparse(at, static_cast<int>(message.size()), &parsed) == 0);
  }
  int count(ns_sect section) { return ns_msg_count(parsed, section); }
  int flag(ns_flag flag) { return ns_msg_getflag(parsed, flag); }
  ns_rr record(ns_sect section, int index) {
    ns_rr out;
    REQUIRE(::ns_parserr(&parsed, section, index, &out) == 0);
    return out;
  }
  Bytes message;
  ns_msg parsed{};
};

std::vector<IpAddr> many(std::uint32_t count) {
  std::vector<IpAddr> out;
  for (std::uint32_t i = 0; i < count; ++i)
    out.emplace_back(Ipv4Addr{0x0a200000 + i});
  return out;
}

Bytes answer_to(const Bytes& message, const Records& records, std::size_t size_max) {
  const auto question = parse_question(message);
  REQUIRE(question.has_value());
  Bytes out;
  write_answer(*question, records, size_max, out);
  CHECK(answers(message, out));
  return out;
}

}  // namespace

TEST_CASE("dns message: addresses: glibc reads them under the name as it was asked") {
  const Bytes message = asked("WeB.weave.local", ns_t_a);
  CHECK(parse_question(message)->name == "web.weave.local.");
  Read read(answer_to(message, {.addresses = many(2), .ttl = 1}, kPlainUdpMax));
  CHECK(read.flag(ns_f_aa) == 1);
  CHECK(read.flag(ns_f_ra) == 1);
  CHECK(read.flag(ns_f_rd) == 1);
  CHECK(read.flag(ns_f_tc) == 0);
  REQUIRE(read.count(ns_s_an) == 2);
  const ns_rr record = read.record(ns_s_an, 1);
  CHECK(std::string(ns_rr_name(record)) == "WeB.weave.local");
  CHECK(ns_rr_ttl(record) == 1);
  CHECK(to_hex({reinterpret_cast<const Byte*>(ns_rr_rdata(record)), 4}) == "0a200001");
}

TEST_CASE("dns message: size: as many addresses as fit, and a mark that there are more") {
  const Bytes message = asked("many.weave.local", ns_t_a);
  const Bytes plain = answer_to(message, {.addresses = many(100)}, kPlainUdpMax);
  CHECK(plain.size() <= kPlainUdpMax);
  CHECK(plain.size() > kPlainUdpMax - 16);
  CHECK(Read(plain).flag(ns_f_tc) == 1);
  const Bytes extended = answer_to(with_edns(message, 1232), {.addresses = many(100)}, kUdpMax);
  CHECK(extended.size() <= kUdpMax);
  Read read(extended);
  CHECK(read.count(ns_s_an) == 74);
  CHECK(ns_rr_type(read.record(ns_s_ar, 0)) == ns_t_opt);
  Read stream(answer_to(message, {.addresses = many(100)}, kMessageMax));
  CHECK(stream.count(ns_s_an) == 100);
  CHECK(stream.flag(ns_f_tc) == 0);
}

TEST_CASE("dns message: a missing name has an SOA record, whose minimum says for how long") {
  const Bytes message = asked("nope.weave.local", ns_t_a);
  const Records none{.rcode = Rcode::no_such_name, .zone = "weave.local.", .ttl = 1};
  Read read(answer_to(message, none, kPlainUdpMax));
  CHECK(read.flag(ns_f_rcode) == ns_r_nxdomain);
  REQUIRE(read.count(ns_s_ns) == 1);
  const ns_rr record = read.record(ns_s_ns, 0);
  CHECK(ns_rr_type(record) == ns_t_soa);
  CHECK(std::string(ns_rr_name(record)) == "weave.local");
  char server[NS_MAXDNAME];
  const int size = ::ns_name_uncompress(ns_msg_base(read.parsed), ns_msg_end(read.parsed),
                                        ns_rr_rdata(record), server, sizeof server);
  CHECK(size > 0);
  CHECK(std::string(server) == "ns.weave.local");
  CHECK(ns_get32(ns_rr_rdata(record) + ns_rr_rdlen(record) - 4) == 1);
  // The record of the root, for names without a dot.
  Read root(answer_to(asked("nope", ns_t_a), {.zone = ".", .ttl = 1}, kPlainUdpMax));
  CHECK(std::string(ns_rr_name(root.record(ns_s_ns, 0))) == ".");
}

TEST_CASE("dns message: a pointer leads to the name") {
  Read read(answer_to(asked("1.0.32.10.in-addr.arpa", ns_t_ptr),
                      {.pointer = "web.weave.local.", .ttl = 1}, kPlainUdpMax));
  const ns_rr record = read.record(ns_s_an, 0);
  char name[NS_MAXDNAME];
  CHECK(::ns_name_uncompress(ns_msg_base(read.parsed), ns_msg_end(read.parsed), ns_rr_rdata(record),
                             name, sizeof name) > 0);
  CHECK(std::string(name) == "web.weave.local");
}

TEST_CASE("dns message: reading: a dot inside a label does not make two of it") {
  Bytes message = *from_hex("000101000001000000000000");
  Writer(message).u8(3).bytes(as_bytes("a.b")).u8(1).bytes(as_bytes("c")).u8(0).u16(1).u16(1);
  CHECK(parse_question(message)->name == "a\\.b.c.");
  CHECK(parse_question(asked(".", ns_t_ns))->name == ".");
}

TEST_CASE("dns message: reading: what is no question is told apart from what is malformed") {
  const auto code = [](const Bytes& message) {
    const auto question = parse_question(message);
    REQUIRE_FALSE(question.has_value());
    return question.error().code;
  };
  const Bytes good = asked("web.weave.local", ns_t_a);
  CHECK(code(Bytes(good.begin(), good.begin() + 11)) == Errc::truncated);
  Bytes answer = good;
  answer[2] |= Byte{0x80};
  CHECK(code(answer) == Errc::refused);
  Bytes update = good;
  update[2] |= Byte{0x28};
  CHECK(code(update) == Errc::unsupported);
  Bytes two = good;
  two[5] = Byte{2};
  CHECK(code(two) == Errc::bad_value);
  for (std::size_t size = kHeaderSize; size < good.size(); ++size) {
    CHECK(code(Bytes(good.begin(), good.begin() + static_cast<std::ptrdiff_t>(size))) ==
          Errc::bad_value);
  }
  // A pointer to itself, and a name longer than names may be.
  CHECK(code(*from_hex("000101000001000000000000c00c00010001")) == Errc::bad_value);
  Bytes endless = *from_hex("000101000001000000000000");
  for (int i = 0; i < 200; ++i)
    Writer(endless).u8(1).u8('a');
  Writer(endless).u8(0).u16(1).u16(1);
  CHECK(code(endless) == Errc::bad_value);
  Bytes twice = with_edns(with_edns(good, 1232), 1232);
  twice[11] = Byte{2};
  CHECK(code(twice) == Errc::bad_value);
}

TEST_CASE("dns message: an answer is one to its question alone") {
  const Bytes one = asked("example.test", ns_t_a);
  Bytes answer = answer_to(one, {}, kPlainUdpMax);
  Bytes other_type = asked("example.test", ns_t_aaaa);
  std::copy_n(one.begin(), 2, other_type.begin());
  CHECK_FALSE(answers(other_type, answer));
  Bytes other_name = asked("example.tess", ns_t_a);
  std::copy_n(one.begin(), 2, other_name.begin());
  CHECK_FALSE(answers(other_name, answer));
  CHECK_FALSE(answers(one, one));
  answer[1] ^= Byte{1};
  CHECK_FALSE(answers(one, answer));
  Bytes refusal;
  write_refusal(one, Rcode::refused, refusal);
  CHECK(answers(one, refusal));
  CHECK(rcode_of(refusal) == Rcode::refused);
}

}  // namespace message_test
