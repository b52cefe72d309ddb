// SPDX-License-Identifier: Apache-2.0
#include "router/health/health_wire.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string_view>
#include <utility>

#include "base/printable.h"

namespace weft::health {
namespace {

constexpr std::uint8_t kAdminFlag = 1;
constexpr std::uint8_t kLeavingFlag = 2;
constexpr std::uint32_t kNoContainerCount = std::numeric_limits<std::uint32_t>::max();
// The field without conditions, if its version has the greatest length.
constexpr std::size_t kHeaderBytesMax = 11 + kShortTextMax;
constexpr std::size_t kConditionOverhead = 5;
constexpr std::size_t kConditionsMax = 32;

void write_short_text(Writer& writer, std::string_view text) {
  writer.u8(static_cast<std::uint8_t>(text.size())).bytes(as_bytes(text));
}

std::string read_text(Reader& reader, std::size_t size, std::size_t size_max) {
  if (size > size_max) reader.fail();
  return printable(as_text(reader.take(size)));
}

Condition read_condition(Reader& reader) {
  Condition out;
  // A severity of a later version counts as a problem.
  out.severity = reader.u8() == 0 ? Severity::advice : Severity::problem;
  out.code = read_text(reader, reader.u8(), kConditionCodeMax);
  out.subject = read_text(reader, reader.u8(), kShortTextMax);
  out.text = read_text(reader, reader.u16(), kConditionTextMax);
  if (!is_condition_code(out.code)) reader.fail();
  return out;
}

Conditions by_importance(const Conditions& conditions) {
  Conditions out;
  for (const Severity severity : {Severity::problem, Severity::advice}) {
    std::set<std::string_view> codes;
    Conditions further;
    for (const Condition& one : conditions) {
      if (one.severity != severity || one.secondhand) continue;
      (codes.insert(one.code).second ? out : further).push_back(one);
    }
    append(out, std::move(further));
  }
  return out;
}

}  // namespace

bool HostHealth::has_problem() const {
  return omitted_problems != 0 ||
         std::any_of(conditions.begin(), conditions.end(),
                     [](const Condition& one) { return one.severity == Severity::problem; });
}

void set_conditions(HostHealth& health, const Conditions& conditions) {
  health.conditions.clear();
  health.omitted_problems = health.omitted_advice = 0;
  std::size_t size = kHeaderBytesMax + health.addresses.size() * (2 + IpAddr::kSize);
  for (Condition& one : by_importance(conditions)) {
    one.subject = shortened(printable(one.subject), kShortTextMax);
    one.text = shortened(printable(one.text), kConditionTextMax);
    size += kConditionOverhead + one.code.size() + one.subject.size() + one.text.size();
    if (size <= kHealthBytesMax && health.conditions.size() < kConditionsMax) {
      health.conditions.push_back(std::move(one));
      continue;
    }
    auto& count =
        one.severity == Severity::problem ? health.omitted_problems : health.omitted_advice;
    if (count < std::numeric_limits<std::uint16_t>::max()) ++count;
  }
}

Bytes write(const HostHealth& health) {
  Bytes out;
  Writer writer(out);
  writer.u8(static_cast<std::uint8_t>((health.admin ? kAdminFlag : 0) |
                                      (health.leaving ? kLeavingFlag : 0)));
  writer.u32(health.containers.value_or(kNoContainerCount));
  write_short_text(writer, shortened(health.version, kShortTextMax));
  writer.u16(health.omitted_problems).u16(health.omitted_advice);
  writer.u8(static_cast<std::uint8_t>(health.conditions.size()));
  for (const Condition& one : health.conditions) {
    writer.u8(static_cast<std::uint8_t>(one.severity));
    write_short_text(writer, one.code);
    write_short_text(writer, one.subject);
    writer.u16(static_cast<std::uint16_t>(one.text.size())).bytes(as_bytes(one.text));
  }
  if (!health.addresses.empty()) writer.u8(static_cast<std::uint8_t>(health.addresses.size()));
  for (const IpAddr& address : health.addresses)
    write_short_text(writer, as_text(address.wire()));
  return out;
}

std::optional<HostHealth> parse_health(ByteView in) {
  Reader reader(in.first(std::min(in.size(), kHealthBytesMax)));
  HostHealth out;
  const std::uint8_t flags = reader.u8();
  out.admin = (flags & kAdminFlag) != 0;
  out.leaving = (flags & kLeavingFlag) != 0;
  if (const std::uint32_t count = reader.u32(); count != kNoContainerCount) out.containers = count;
  out.version = read_text(reader, reader.u8(), kShortTextMax);
  out.omitted_problems = reader.u16();
  out.omitted_advice = reader.u16();
  const std::size_t count = reader.u8();
  if (count > kConditionsMax) return std::nullopt;
  for (std::size_t i = 0; i < count && !reader.failed(); ++i)
    out.conditions.push_back(read_condition(reader));
  if (reader.failed()) return std::nullopt;
  for (std::size_t left = std::min<std::size_t>(reader.u8(), kMeshAddressesMax); left != 0;
       --left) {
    if (const auto address = IpAddr::from_wire(reader.take(reader.u8())))
      out.addresses.push_back(*address);
  }
  return out;
}

Bytes write_departures(const std::vector<PeerName>& names) {
  const std::size_t count = std::min(names.size(), kDeparturesMax);
  Bytes out;
  Writer writer(out);
  writer.u16(static_cast<std::uint16_t>(count));
  for (std::size_t i = 0; i < count; ++i)
    writer.u48(names[i].value());
  return out;
}

std::vector<PeerName> parse_departures(ByteView in) {
  Reader reader(in);
  const std::size_t count = reader.u16();
  if (count > kDeparturesMax) return {};
  std::vector<PeerName> out(count);
  for (PeerName& name : out)
    name = PeerName::from_u48(reader.u48());
  if (reader.failed()) return {};
  return out;
}

}  // namespace weft::health
