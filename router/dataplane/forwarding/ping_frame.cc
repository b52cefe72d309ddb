// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/ping_frame.h"

#include <algorithm>

namespace weft::overlay {
namespace {

constexpr std::uint16_t kPingEtherType = 0x88b6;
constexpr std::uint8_t kPingRequest = 1;
constexpr std::uint8_t kPingReply = 2;

}  // namespace

Bytes PingFrame::write() const {
  Bytes out;
  Writer writer(out);
  writer.u48(destination.value()).u48(source.value()).u16(kPingEtherType).u8(0);
  writer.u8(reply ? kPingReply : kPingRequest).u64(id).u16(mtu);
  out.resize(std::max(size, kSizeMin));
  return out;
}

std::optional<PingFrame> PingFrame::parse(ByteView frame, PeerName source, PeerName destination) {
  if (!has_ping_type(frame)) return std::nullopt;
  Reader reader(frame);
  if (reader.u48() != destination.value() || reader.u48() != source.value()) return std::nullopt;
  reader.skip(3);
  const std::uint8_t kind = reader.u8();
  if (kind != kPingRequest && kind != kPingReply) return std::nullopt;
  return PingFrame{.source = source,
                   .destination = destination,
                   .reply = kind == kPingReply,
                   .id = reader.u64(),
                   .mtu = reader.u16(),
                   .size = frame.size()};
}

bool is_ping_frame(ByteView frame, PeerName source, PeerName destination) {
  return has_ping_type(frame) &&
         (PingFrame::parse(frame, source, destination) ||
          !path_message_in(PathMessage::trace_request, frame, source, destination).empty() ||
          !path_message_in(PathMessage::trace_reply, frame, source, destination).empty());
}

Bytes write_path_frame(PathMessage kind, PeerName source, PeerName destination, ByteView message) {
  Bytes out;
  Writer writer(out);
  writer.u48(destination.value()).u48(source.value()).u16(kPingEtherType).u8(0);
  writer.u8(static_cast<std::uint8_t>(kind)).bytes(message);
  out.resize(std::max(out.size(), PingFrame::kSizeMin));
  return out;
}

ByteView path_message_in(PathMessage kind, ByteView frame, PeerName source, PeerName destination) {
  Reader reader(frame);
  if (reader.u48() != destination.value() || reader.u48() != source.value() ||
      !has_ping_type(frame))
    return {};
  reader.skip(3);
  return reader.u8() == static_cast<std::uint8_t>(kind) ? reader.rest() : ByteView();
}

}  // namespace weft::overlay
