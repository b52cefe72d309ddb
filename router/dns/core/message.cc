// SPDX-License-Identifier: Apache-2.0
// | id 2 | flags 2 | questions 2 | answers 2 | authorities 2 | additions 2 |   header
// | name: labels, each | size 1 | bytes |, and a zero | type 2 | class 2 |     question
// | name | type 2 | class 2 | TTL 4 | size 2 | data |                          record
// All numbers are big endian. A name may end with a pointer to an earlier one: two bits, and its
// offset in 14. Flags: QR 1, opcode 4, AA 1, TC 1, RD 1, RA 1, Z 1, AD 1, CD 1, rcode 4.
#include "router/dns/core/message.h"

#include <algorithm>

#include "base/text.h"
#include "router/dns/core/domain_name.h"

namespace weft::dns {
namespace {

constexpr std::uint16_t kIsAnswer = 0x8000, kOpcode = 0x7800, kAuthoritative = 0x0400,
                        kTruncated = 0x0200, kWanted = 0x0110, kRecursion = 0x0080;
constexpr std::uint8_t kPointerBits = 0xc0;
constexpr std::uint16_t kPointer = 0xc000;
constexpr std::size_t kWireNameMax = 255;
constexpr std::size_t kEdnsSize = 11;
constexpr std::uint32_t kDnssecOk = 0x8000;  // an answer repeats it (RFC 3225)
constexpr std::size_t kBeforeAddress = 12;   // of a record with a pointer for its name
constexpr std::uint16_t kFlagsAt = 2, kAnswersAt = 6, kAuthoritiesAt = 8;

constexpr Error kMalformed{Errc::bad_value, 0, "dns: a malformed question"};

// A question's name cannot point back at anything.
std::optional<std::string> read_name(Reader& in) {
  std::string out;
  std::size_t size = 0;
  for (std::size_t label = in.u8(); label != 0; label = in.u8()) {
    size += label + 1;
    if (label > kLabelMax || size >= kWireNameMax) return std::nullopt;
    for (const char c : as_text(in.take(label))) {
      if (c == '.') out += '\\';
      out += c;
    }
    out += '.';
  }
  if (in.failed()) return std::nullopt;
  return out.empty() ? "." : lower_case(out);
}

void skip_name(Reader& in) {
  std::size_t size = 0;
  for (std::size_t label = in.u8(); label != 0; label = in.u8()) {
    if ((label & kPointerBits) == kPointerBits) return in.skip(1);
    size += label + 1;
    if (label > kLabelMax || size >= kWireNameMax) return in.fail();
    in.skip(label);
  }
}

void read_edns(Reader in, unsigned records, Question& question, bool& malformed) {
  for (unsigned i = 0; i < records; ++i) {
    const bool root = !in.empty() && in.rest().front() == Byte{0};
    skip_name(in);
    const std::uint16_t type = in.u16();
    const std::uint16_t of_class = in.u16();
    const std::uint32_t ttl = in.u32();
    in.skip(in.u16());
    if (in.failed() || (type == kTypeOpt && (!root || question.edns))) {
      malformed = true;
      return;
    }
    if (type != kTypeOpt) continue;
    question.edns = Question::Edns{.size = of_class,
                                   .version = static_cast<std::uint8_t>(ttl >> 16),
                                   .dnssec_ok = (ttl & kDnssecOk) != 0};
  }
}

void write_name(Writer& out, std::string_view name) {
  for (std::string_view label : split(name, '.')) {
    out.u8(static_cast<std::uint8_t>(label.size())).bytes(as_bytes(label));
    if (label.empty()) return;
  }
}

std::uint16_t answer_flags(std::uint16_t asked, Rcode rcode) {
  return static_cast<std::uint16_t>((asked & (kOpcode | kWanted)) | kIsAnswer | kRecursion |
                                    (static_cast<unsigned>(rcode) & 0xf));
}

void write_record_head(Writer& out, std::uint16_t name, std::uint16_t type, std::uint32_t ttl) {
  out.u16(name).u16(type).u16(kClassIn).u32(ttl);
}

void count_record(Bytes& out, std::size_t start, std::size_t field, std::size_t more = 1) {
  const ByteSpan at = ByteSpan(out).subspan(start + field, 2);
  store_u16(at, static_cast<std::uint16_t>(load_u16(at) + more));
}

void write_pointer_record(const Records& records, Bytes& out) {
  Bytes target;
  Writer name(target);
  write_name(name, records.pointer);
  Writer w(out);
  write_record_head(w, kPointer | kHeaderSize, kTypePtr, records.ttl);
  w.u16(static_cast<std::uint16_t>(target.size())).bytes(target);
}

// Its minimum is how long a client may take a missing name or record for missing.
void write_soa(const Records& records, std::size_t start, Bytes& out) {
  const auto zone = static_cast<std::uint16_t>(out.size() - start);
  constexpr std::uint32_t kSerial = 1, kRefresh = 3600, kRetry = 600, kExpire = 86'400;
  Writer w(out);
  write_name(w, records.zone);
  w.u16(kTypeSoa).u16(kClassIn).u32(records.ttl);
  Bytes data;
  Writer d(data);
  for (std::string_view first : {"ns", "hostmaster"})
    d.u8(static_cast<std::uint8_t>(first.size())).bytes(as_bytes(first)).u16(kPointer | zone);
  d.u32(kSerial).u32(kRefresh).u32(kRetry).u32(kExpire).u32(records.ttl);
  w.u16(static_cast<std::uint16_t>(data.size())).bytes(data);
}

}  // namespace

Result<Question> parse_question(ByteView message) {
  Reader in(message);
  Question out{.id = in.u16(), .flags = in.u16()};
  const unsigned questions = in.u16();
  unsigned records = in.u16();
  records += in.u16();
  records += in.u16();
  if (in.failed()) return Error{Errc::truncated, 0, "dns: no whole header"};
  if ((out.flags & kIsAnswer) != 0) return Error{Errc::refused, 0, "dns: an answer"};
  if ((out.flags & kOpcode) != 0) return Error{Errc::unsupported, 0, "dns: not a query"};
  if (questions != 1 || records > kRecordsMax) return kMalformed;
  const ByteView rest = in.rest();
  auto name = read_name(in);
  if (!name) return kMalformed;
  out.name = std::move(*name);
  out.type = in.u16();
  out.of_class = in.u16();
  if (in.failed()) return kMalformed;
  out.section = rest.first(rest.size() - in.rest().size());
  bool malformed = false;
  read_edns(in, records, out, malformed);
  if (malformed) return kMalformed;
  return out;
}

void write_answer(const Question& question, const Records& records, std::size_t size_max,
                  Bytes& out) {
  const std::size_t start = out.size();
  const std::size_t edns = question.edns ? kEdnsSize : 0;
  const auto room = [&] {
    const std::size_t used = out.size() - start + edns;
    return size_max > used ? size_max - used : 0;
  };
  std::uint16_t flags = answer_flags(question.flags, records.rcode);
  if (records.authoritative) flags |= kAuthoritative;
  Writer w(out);
  w.u16(question.id).u16(flags).u16(1).u16(0).u16(0).u16(question.edns ? 1 : 0);
  w.bytes(question.section);
  std::size_t fitting = 0;
  for (const IpAddr& address : records.addresses) {
    const ByteView wire = address.wire();
    if (room() < kBeforeAddress + wire.size()) break;
    write_record_head(w, kPointer | kHeaderSize, address.is_ipv4() ? kTypeA : kTypeAaaa,
                      records.ttl);
    w.u16(static_cast<std::uint16_t>(wire.size())).bytes(wire);
    ++fitting;
  }
  count_record(out, start, kAnswersAt, fitting);
  if (fitting < records.addresses.size()) {
    const ByteSpan at = ByteSpan(out).subspan(start + kFlagsAt, 2);
    store_u16(at, flags | kTruncated);
  }
  if (!records.pointer.empty()) {
    write_pointer_record(records, out);
    count_record(out, start, kAnswersAt);
  }
  if (!records.zone.empty()) {
    const std::size_t before = out.size();
    write_soa(records, start, out);
    const bool is_answer = question.type == kTypeSoa && question.name == records.zone;
    if (out.size() - start + edns > size_max) {
      out.resize(before);
    } else {
      count_record(out, start, is_answer ? kAnswersAt : kAuthoritiesAt);
    }
  }
  if (!question.edns) return;
  const auto extended = static_cast<std::uint32_t>(records.rcode) >> 4;
  const std::uint32_t ttl = extended << 24 | (question.edns->dnssec_ok ? kDnssecOk : 0);
  Writer(out).u8(0).u16(kTypeOpt).u16(kUdpMax).u32(ttl).u16(0);
}

// Resolvers in containers overlook an answer that does not repeat the question.
void write_refusal(ByteView message, Rcode rcode, Bytes& out) {
  if (const auto question = parse_question(message)) {
    const Records none{.rcode = rcode, .authoritative = false};
    return write_answer(*question, none, kPlainUdpMax, out);
  }
  const std::uint16_t flags = answer_flags(load_u16(message.subspan(kFlagsAt)), rcode);
  Writer(out).u16(load_u16(message)).u16(flags).zeros(kHeaderSize - 4);
}

bool answers(ByteView question, ByteView answer) {
  if (answer.size() < kHeaderSize || load_u16(answer) != load_u16(question)) return false;
  if ((load_u16(answer.subspan(kFlagsAt)) & kIsAnswer) == 0) return false;
  // A server that refuses may leave the question out.
  if (load_u16(answer.subspan(4)) == 0) return true;
  Reader asked(question.subspan(kHeaderSize));
  Reader told(answer.subspan(kHeaderSize));
  const auto asked_name = read_name(asked);
  return asked_name && asked_name == read_name(told) && asked.u32() == told.u32() && !told.failed();
}

Rcode rcode_of(ByteView answer) {
  return static_cast<Rcode>(load_u16(answer.subspan(kFlagsAt)) & 0xf);
}

}  // namespace weft::dns
