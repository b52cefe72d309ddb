// SPDX-License-Identifier: Apache-2.0
// DNS messages on a TCP connection: | size 2 | message |, big endian (RFC 1035, 4.2.2).
#pragma once

#include <optional>

#include "base/bytes.h"

namespace weft::dns {

class MessageReader {
 public:
  void feed(ByteView bytes);
  // The next whole message, until the next call; nothing: more bytes are needed.
  std::optional<ByteView> next();

 private:
  Bytes bytes_;
  std::size_t taken_ = 0;  // of their front
};

Bytes framed(ByteView message);

}  // namespace weft::dns
