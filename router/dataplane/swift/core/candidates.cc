// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/candidates.h"

#include <algorithm>

#include "base/ensure.h"
#include "router/dataplane/swift/core/wire.h"

namespace weft::swift {
namespace {

constexpr std::uint8_t kAsk = 5;
constexpr std::uint8_t kAnswer = 6;

}  // namespace

bool Candidates::add(Endpoint address, bool was_seen) {
  if (count == kMax || std::ranges::find(all(), address) != all().end()) return false;
  ensure(!was_seen || seen == count, "swift: candidates that were seen come first");
  addresses[count++] = address;
  if (was_seen) ++seen;
  return true;
}

std::optional<Candidates> Candidates::parse(ByteView text) {
  const auto inner = Inner::parse(text);
  if (!inner || inner->type != InnerType::probe || inner->b != 0) return std::nullopt;
  if (inner->a != kAsk && inner->a != kAnswer) return std::nullopt;
  Reader r(text.subspan(kInnerSize));
  Candidates out{.answer = inner->a == kAnswer, .number = r.u64()};
  const std::size_t seen = r.u8();
  const std::size_t local = r.u8();
  if (r.failed() || seen + local > kMax) return std::nullopt;
  for (std::size_t i = 0; i < seen + local; ++i) {
    IpAddr::Octets octets{};
    for (std::byte& octet : octets)
      octet = std::byte{r.u8()};
    const Endpoint address{IpAddr(octets), r.u16()};
    if (!r.failed()) out.add(address, i < seen);
  }
  if (r.failed()) return std::nullopt;
  return out;
}

Bytes Candidates::text() const {
  Bytes text(kInnerSize);
  Inner{.type = InnerType::probe, .a = answer ? kAnswer : kAsk}.write(text);
  Writer w(text);
  w.u64(number).u8(seen).u8(static_cast<std::uint8_t>(count - seen));
  for (const Endpoint address : all())
    w.bytes(address.ip.octets()).u16(address.port);
  return text;
}

}  // namespace weft::swift
