// SPDX-License-Identifier: Apache-2.0
#include "router/dns/framing.h"

namespace weft::dns {

void MessageReader::feed(ByteView bytes) {
  bytes_.erase(bytes_.begin(), bytes_.begin() + static_cast<std::ptrdiff_t>(taken_));
  taken_ = 0;
  append(bytes_, bytes);
}

std::optional<ByteView> MessageReader::next() {
  Reader in(ByteView(bytes_).subspan(taken_));
  const ByteView message = in.take(in.u16());
  if (in.failed()) return std::nullopt;
  taken_ += 2 + message.size();
  return message;
}

Bytes framed(ByteView message) {
  Bytes out;
  Writer(out).u16(static_cast<std::uint16_t>(message.size())).bytes(message);
  return out;
}

}  // namespace weft::dns
