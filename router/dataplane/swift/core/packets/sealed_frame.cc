// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/packets/sealed_frame.h"

#include "router/dataplane/swift/core/packets/internal/fields.h"

namespace weft::swift {
namespace {

constexpr std::size_t kSourceAt = 6;
constexpr std::size_t kTypeAt = 12;

}  // namespace

void write_sealed_header(PeerName source, PeerName destination, ByteSpan out) {
  fields::put_u48(out.data(), destination.value());
  fields::put_u48(out.data() + kSourceAt, source.value());
  fields::put_u16(out.data() + kTypeAt, kSealedType);
}

bool names_match(ByteView frame, PeerName source, PeerName destination) {
  return fields::u48(frame.data()) == destination.value() &&
         fields::u48(frame.data() + kSourceAt) == source.value();
}

}  // namespace weft::swift
