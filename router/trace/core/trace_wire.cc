// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/trace_wire.h"

#include <algorithm>

#include "base/printable.h"

namespace weft::trace {
namespace {

constexpr std::size_t kDeviceTextMax = 15, kFamilyTextMax = 8, kNameTextMax = 64;
constexpr std::size_t kCommentTextMax = 128, kDetailTextMax = 220;
constexpr std::uint8_t kReplyFlag = 1, kRefusedFlag = 2, kLocalFlag = 4, kRuleFlag = 8;

void write_text(Writer& out, const std::string& text, std::size_t size_max) {
  const std::string fitting = shortened(printable(text), size_max);
  out.u8(static_cast<std::uint8_t>(fitting.size())).bytes(as_bytes(fitting));
}

std::string read_text(Reader& in, std::size_t size_max) {
  const std::size_t size = in.u8();
  if (size > size_max) in.fail();
  return printable(as_text(in.take(size)));
}

IpAddr read_address(Reader& in) {
  IpAddr::Octets octets{};
  std::ranges::copy(in.take(octets.size()), octets.begin());
  return IpAddr(octets);
}

// A value of a later version becomes `last`.
template <class Enum>
Enum read_up_to(Reader& in, Enum last) {
  return static_cast<Enum>(std::min(in.u8(), static_cast<std::uint8_t>(last)));
}

void write_passage(Writer& out, const Passage& passage) {
  const TestPacket& packet = passage.packet;
  out.u8(static_cast<std::uint8_t>(passage.fate));
  out.u8(static_cast<std::uint8_t>(
      (packet.reply ? kReplyFlag : 0) | (packet.refused ? kRefusedFlag : 0) |
      (passage.local ? kLocalFlag : 0) | (passage.rule ? kRuleFlag : 0)));
  for (const Endpoint& end : {packet.source, packet.destination})
    out.bytes(end.ip.octets()).u16(end.port);
  out.u16(packet.size).u48(passage.next_mac.value).bytes(passage.next_hop.octets());
  write_text(out, passage.device, kDeviceTextMax);
  write_text(out, passage.detail, kDetailTextMax);
  if (!passage.rule) return;
  write_text(out, passage.rule->family, kFamilyTextMax);
  write_text(out, passage.rule->table, kNameTextMax);
  write_text(out, passage.rule->chain, kNameTextMax);
  out.u64(passage.rule->handle).u32(passage.rule->number);
  write_text(out, passage.rule->comment, kCommentTextMax);
}

Passage read_passage(Reader& in) {
  const Fate fate = read_up_to(in, Fate::unknown);
  const std::uint8_t flags = in.u8();
  Passage out{.fate = fate,
              .packet = {.reply = (flags & kReplyFlag) != 0,
                         .refused = (flags & kRefusedFlag) != 0,
                         .source = {read_address(in), in.u16()},
                         .destination = {read_address(in), in.u16()},
                         .size = in.u16()},
              .local = (flags & kLocalFlag) != 0,
              .next_mac = {in.u48()},
              .next_hop = read_address(in)};
  out.device = read_text(in, kDeviceTextMax);
  out.detail = read_text(in, kDetailTextMax);
  if ((flags & kRuleFlag) == 0) return out;
  out.rule = Rule{.family = read_text(in, kFamilyTextMax),
                  .table = read_text(in, kNameTextMax),
                  .chain = read_text(in, kNameTextMax),
                  .handle = in.u64(),
                  .number = in.u32(),
                  .comment = read_text(in, kCommentTextMax)};
  return out;
}

}  // namespace

Bytes write(const TraceRequest& request) {
  Bytes out;
  Writer writer(out);
  writer.u64(request.id).u8(request.attempt).u8(static_cast<std::uint8_t>(request.probe.kind));
  writer.u32(request.probe.cookie).bytes(request.probe.target.octets());
  return out;
}

Bytes write(const TraceReply& reply) {
  Bytes out;
  Writer writer(out);
  writer.u64(reply.id).u8(static_cast<std::uint8_t>(reply.state));
  if (reply.state != TraceState::running) return out;
  write_passage(writer, reply.summary.request);
  write_passage(writer, reply.summary.reply);
  return out;
}

std::optional<TraceRequest> parse_trace_request(ByteView in) {
  if (in.size() > kTraceMessageMax) return std::nullopt;
  Reader reader(in);
  TraceRequest out{.id = reader.u64(), .attempt = reader.u8()};
  out.probe = {.kind = static_cast<ProbeKind>(reader.u8()),
               .cookie = reader.u32(),
               .target = read_address(reader)};
  if (reader.failed() || out.probe.kind > ProbeKind::datagram) return std::nullopt;
  return out;
}

std::optional<TraceReply> parse_trace_reply(ByteView in) {
  if (in.size() > kTraceMessageMax) return std::nullopt;
  Reader reader(in);
  TraceReply out{.id = reader.u64(), .state = read_up_to(reader, TraceState::failed)};
  if (out.state == TraceState::running)
    out.summary = {.request = read_passage(reader), .reply = read_passage(reader)};
  if (reader.failed()) return std::nullopt;
  return out;
}

}  // namespace weft::trace
