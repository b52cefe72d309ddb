// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/report_fields.h"

#include <algorithm>
#include <span>
#include <utility>

namespace weft::trust {
namespace {

constexpr std::uint8_t kForwardsIpv4 = 1;
constexpr std::uint8_t kForwardsIpv6 = 2;
constexpr std::uint8_t kFirewalled = 4;
constexpr std::uint8_t kBlocked = 8;
constexpr std::size_t kUnreachedMax = 1024;

template <class Range>
auto at_most(const Range& all, std::size_t max) {
  return std::span(all).first(std::min(all.size(), max));
}

void write_short(Writer& writer, ByteView bytes) {
  const ByteView cut = at_most(bytes, kReportListMax);
  writer.u8(static_cast<std::uint8_t>(cut.size())).bytes(cut);
}

void write_address_list(Writer& writer, const std::vector<IpAddr>& addresses) {
  const auto cut = at_most(addresses, kReportListMax);
  writer.u8(static_cast<std::uint8_t>(cut.size()));
  for (const IpAddr& address : cut)
    write_short(writer, address.wire());
}

IpAddr read_reported_address(Reader& reader) {
  const auto address = IpAddr::from_wire(reader.take(reader.u8()));
  if (!address) reader.fail();
  return address.value_or(IpAddr());
}

std::vector<IpAddr> read_address_list(Reader& reader) {
  std::vector<IpAddr> addresses;
  for (std::size_t left = reader.u8(); left > 0 && !reader.failed(); --left)
    addresses.push_back(read_reported_address(reader));
  return addresses;
}

// An absent field reads as an empty one, which is invalid for all.
Reader field_reader(const ReportFields& fields, std::uint8_t tag) {
  const auto found = fields.find(tag);
  return Reader(found == fields.end() ? ByteView() : ByteView(found->second));
}

}  // namespace

Bytes write(const Applied& applied) {
  Bytes out;
  Writer writer(out);
  writer.u64(applied.number);
  for (const ByteView part : {at_most(as_bytes(applied.problem), kAppliedProblemMax),
                              at_most(applied.detail, kAppliedDetailMax)}) {
    writer.u16(static_cast<std::uint16_t>(part.size())).bytes(part);
  }
  return out;
}

std::optional<Applied> applied_in(const ReportFields& fields, ConfigKind kind) {
  Reader reader = field_reader(fields, applied_tag(kind));
  Applied applied{.number = reader.u64()};
  applied.problem = as_text(reader.take(reader.u16()));
  applied.detail = to_bytes(reader.take(reader.u16()));
  const bool fits =
      applied.problem.size() <= kAppliedProblemMax && applied.detail.size() <= kAppliedDetailMax;
  if (reader.failed() || !fits) return std::nullopt;
  return applied;
}

Bytes write(const GatewayFacts& facts) {
  Bytes out;
  Writer writer(out);
  writer.u8(static_cast<std::uint8_t>(
      (facts.forwards_ipv4 ? kForwardsIpv4 : 0) | (facts.forwards_ipv6 ? kForwardsIpv6 : 0) |
      (facts.firewalled ? kFirewalled : 0) | (facts.blocked ? kBlocked : 0)));
  write_address_list(writer, facts.addresses);
  const auto unreached = at_most(facts.unreached, kUnreachedMax);
  writer.u16(static_cast<std::uint16_t>(unreached.size()));
  for (const IpNet& prefix : unreached) {
    write_short(writer, prefix.addr().wire());
    writer.u8(prefix.prefix_len());
  }
  return out;
}

std::optional<GatewayFacts> gateway_in(const ReportFields& fields) {
  Reader reader = field_reader(fields, kGatewayTag);
  const std::uint8_t forwards = reader.u8();
  GatewayFacts facts{.forwards_ipv4 = (forwards & kForwardsIpv4) != 0,
                     .forwards_ipv6 = (forwards & kForwardsIpv6) != 0,
                     .firewalled = (forwards & kFirewalled) != 0,
                     .blocked = (forwards & kBlocked) != 0,
                     .addresses = read_address_list(reader)};
  const std::size_t count = reader.u16();
  if (count > kUnreachedMax) return std::nullopt;
  for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
    const IpAddr address = read_reported_address(reader);
    const auto prefix = IpNet::make(address, reader.u8());
    if (!prefix) return std::nullopt;
    facts.unreached.push_back(*prefix);
  }
  if (reader.failed()) return std::nullopt;
  return facts;
}

}  // namespace weft::trust
