// SPDX-License-Identifier: Apache-2.0
#include "base/ip_addr.h"

#include <algorithm>
#include <charconv>

#include "base/text.h"

namespace weft {
namespace {

constexpr std::size_t kGroups = 8;
constexpr std::size_t kGroupDigitsMax = 4;
constexpr std::size_t kIpv6TextMax = 45;  // six full groups and an IPv4 address
constexpr unsigned kBitsBeforeIpv4 = 96;

unsigned bits_of(Family family) {
  return family == Family::ipv4 ? 32 : 128;
}

// One side of "::". Only the very end of an address may be written as IPv4.
std::optional<Bytes> parse_groups(std::string_view text, bool is_end) {
  Bytes out;
  if (text.empty()) return out;
  const std::vector<std::string_view> parts = split(text, ':');
  for (const std::string_view& part : parts) {
    const auto ipv4 = is_end && &part == &parts.back() ? Ipv4Addr::parse(part) : std::nullopt;
    if (ipv4) {
      Writer(out).u32(ipv4->value);
      continue;
    }
    std::uint16_t group = 0;
    const char* end = part.data() + part.size();
    // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the length is passed too
    const auto [stop, wrong] = std::from_chars(part.data(), end, group, 16);
    if (wrong != std::errc() || stop != end || part.size() > kGroupDigitsMax) return std::nullopt;
    Writer(out).u16(group);
  }
  return out;
}

std::optional<IpAddr> parse_ipv6(std::string_view text) {
  if (text.size() > kIpv6TextMax) return std::nullopt;
  const std::size_t gap = text.find("::");
  const bool has_gap = gap != std::string_view::npos;
  const auto head = parse_groups(text.substr(0, gap), !has_gap);
  const auto tail = parse_groups(has_gap ? text.substr(gap + 2) : "", true);
  if (!head || !tail) return std::nullopt;
  const std::size_t given = head->size() + tail->size();
  if (has_gap ? given >= IpAddr::kSize : given != IpAddr::kSize) return std::nullopt;
  IpAddr::Octets octets{};
  std::copy(head->begin(), head->end(), octets.begin());
  std::copy_backward(tail->begin(), tail->end(), octets.end());
  return IpAddr(octets);
}

std::string groups_text(std::span<const std::uint16_t> groups) {
  std::string out;
  for (const std::uint16_t group : groups) {
    std::array<char, kGroupDigitsMax> digits{};
    if (!out.empty()) out += ':';
    out.append(digits.data(), std::to_chars(digits.begin(), digits.end(), group, 16).ptr);
  }
  return out;
}

}  // namespace

std::string_view to_string(Family family) {
  return family == Family::ipv4 ? "IPv4" : "IPv6";
}

std::optional<IpAddr> IpAddr::parse(std::string_view text) {
  if (text.contains(':')) return parse_ipv6(text);
  const auto ipv4 = Ipv4Addr::parse(text);
  return ipv4 ? std::optional<IpAddr>(*ipv4) : std::nullopt;
}

std::optional<IpAddr> IpAddr::from_wire(ByteView bytes) {
  if (bytes.size() == 4) return IpAddr(Ipv4Addr{load_u32(bytes)});
  if (bytes.size() != kSize) return std::nullopt;
  Octets octets{};
  std::copy(bytes.begin(), bytes.end(), octets.begin());
  return IpAddr(octets);
}

bool IpAddr::loopback() const {
  if (is_ipv4()) return last_32_bits().value >> 24 == 127;
  Octets one{};
  one.back() = std::byte{1};
  return octets_ == one;
}

bool IpAddr::link_local() const {
  return is_ipv4() ? load_u16(wire()) == 0xa9fe : (load_u16(wire()) & 0xffc0) == 0xfe80;
}

bool IpAddr::multicast() const {
  return is_ipv4() ? last_32_bits().value >> 28 == 0xe : octets_[0] == std::byte{0xff};
}

// "::" stands for the longest run of two or more zero groups, and for the first of equal ones.
std::string IpAddr::text() const {
  if (is_ipv4()) return last_32_bits().text();
  std::array<std::uint16_t, kGroups> groups{};
  std::size_t gap = 0;
  std::size_t gap_size = 0;
  std::size_t run = 0;
  for (std::size_t i = 0; i < kGroups; ++i) {
    groups[i] = load_u16(ByteView(octets_).subspan(2 * i));
    run = groups[i] == 0 ? run + 1 : 0;
    if (run <= gap_size) continue;
    gap_size = run;
    gap = i + 1 - run;
  }
  const std::span<const std::uint16_t> all(groups);
  if (gap_size < 2) return groups_text(all);
  return groups_text(all.first(gap)) + "::" + groups_text(all.subspan(gap + gap_size));
}

std::optional<IpNet> IpNet::make(const IpAddr& addr, unsigned prefix_len) {
  if (prefix_len > bits_of(addr.family())) return std::nullopt;
  return IpNet(addr, static_cast<std::uint8_t>(prefix_len));
}

std::optional<IpNet> IpNet::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  const auto addr = IpAddr::parse(text.substr(0, slash));
  const auto length = parse_u64(text.substr(slash + 1));
  if (!addr || !length || *length > bits_of(Family::ipv6)) return std::nullopt;
  const bool mapped = addr->is_ipv4() && text.contains(':');
  const unsigned skipped = mapped ? kBitsBeforeIpv4 : 0;
  if (*length < skipped) return std::nullopt;
  return make(*addr, static_cast<unsigned>(*length) - skipped);
}

IpNet IpNet::single(const IpAddr& addr) {
  return {addr, static_cast<std::uint8_t>(bits_of(addr.family()))};
}

IpNet IpNet::all(Family family) {
  return {IpAddr::unspecified(family), 0};
}

std::optional<Cidr> IpNet::ipv4() const {
  return addr_.is_ipv4() ? Cidr::make(addr_.last_32_bits(), prefix_len_) : std::nullopt;
}

IpAddr IpNet::with_host_bits(std::byte bits) const {
  IpAddr::Octets octets = addr_.octets();
  unsigned host_bits = bits_of(family()) - prefix_len_;
  for (auto octet = octets.rbegin(); host_bits > 0; ++octet) {
    const unsigned here = std::min(host_bits, 8U);
    const std::byte network = std::byte{0xff} << here;
    *octet = (*octet & network) | (bits & ~network);
    host_bits -= here;
  }
  return IpAddr(octets);
}

IpAddr IpNet::first() const {
  return with_host_bits(std::byte{0});
}

IpAddr IpNet::last() const {
  return with_host_bits(std::byte{0xff});
}

bool IpNet::contains(const IpAddr& address) const {
  return address.family() == family() && first() <= address && address <= last();
}

std::string IpNet::text() const {
  return addr_.text() + "/" + std::to_string(prefix_len_);
}

IpAddr link_local_of(MacAddr mac) {
  constexpr std::uint64_t kLocalBit = 0x02ULL << 56;
  const std::uint64_t identifier =
      (mac.value >> 24) << 40 | 0xfffeULL << 24 | (mac.value & 0xffffff);
  Bytes bytes;
  Writer(bytes).u64(0xfe80ULL << 48).u64(identifier ^ kLocalBit);
  return *IpAddr::from_wire(bytes);
}

}  // namespace weft
