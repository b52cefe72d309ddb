// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/nft_words.h"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <string>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>

#include "base/ip_addr.h"
#include "base/mac.h"
#include "base/text.h"
#include "router/host/linux/internal/nft_line.h"

namespace weft::linux_net {
namespace {

using std::string_view;
using U32 = std::uint32_t;

constexpr std::size_t kLinkNameSize = 16;  // IFNAMSIZ
constexpr bool kLittleEndian = std::endian::native == std::endian::little;

// A trailing `*` would be a wildcard, which only a comparison can have.
std::optional<Bytes> link_name(string_view text) {
  if (text.empty() || text.size() >= kLinkNameSize || text.contains('*')) {
    return std::nullopt;
  }
  Bytes out = to_bytes(as_bytes(text));
  out.resize(kLinkNameSize);
  return out;
}

std::optional<Bytes> ipv4(string_view text) {
  const auto address = Ipv4Addr::parse(text);
  if (!address) return std::nullopt;
  Bytes out;
  Writer(out).u32(address->value);
  return out;
}

std::optional<Bytes> ipv6(string_view text) {
  const auto address = IpAddr::parse(text);
  if (!address || !text.contains(':')) return std::nullopt;
  return to_bytes(address->octets());
}

// With all its 32 digits.
std::optional<Bytes> raw128(string_view text) {
  auto out = text.starts_with("0x") ? from_hex(text.substr(2)) : std::nullopt;
  return out && out->size() == IpAddr::kSize ? out : std::nullopt;
}

std::optional<Bytes> mac(string_view text) {
  const auto address = MacAddr::parse(text);
  if (!address) return std::nullopt;
  Bytes out;
  Writer(out).u48(address->value);
  return out;
}

constexpr std::array<NftType, 22> kTypes{{
    {"nf_proto", 2, 1},
    {"ipv4_addr", 7, 4, false, false, ipv4},
    {"ipv6_addr", 8, 16, false, false, ipv6},
    {"ether_addr", 9, 6, false, false, mac},
    {"ether_type", 10, 2},
    {"inet_proto", 12, 1},
    {"inet_service", 13, 2},
    {"tcp_flag", 15, 1, false, true},
    {"mark", 19, 4, true},
    {"iface_index", 20, 4, true},
    {"uid", 24, 4, true},
    {"ct_state", 26, 4, true, true},
    {"ct_dir", 27, 1},
    {"ct_status", 28, 4, true, true},
    {"icmpv6_type", 29, 1},
    {"fib_addrtype", 38, 4, true},
    {"ifname", 41, kLinkNameSize, true, false, link_name},
    {"vlan_id", 4, 2},
    {"iface_type", 21, 2, true},
    {"switch", 4, 1},
    {"hop_limit", 4, 1},
    {"raw128", 4, 16, false, false, raw128},
}};

struct Word {
  string_view type, text;
  U32 value;
};
constexpr std::array<Word, 49> kWords{{
    {"nf_proto", "ipv4", NFPROTO_IPV4},
    {"nf_proto", "ipv6", NFPROTO_IPV6},
    {"ether_type", "ip", 0x0800},
    {"ether_type", "arp", 0x0806},
    {"ether_type", "ip6", 0x86dd},
    {"ether_type", "8021q", 0x8100},
    {"ether_type", "vlan", 0x8100},
    {"ether_type", "8021ad", 0x88a8},
    {"inet_proto", "icmp", 1},
    {"inet_proto", "tcp", 6},
    {"inet_proto", "udp", 17},
    {"inet_proto", "ipv6-icmp", 58},
    {"inet_proto", "sctp", 132},
    {"tcp_flag", "fin", 0x01},
    {"tcp_flag", "syn", 0x02},
    {"tcp_flag", "rst", 0x04},
    {"tcp_flag", "psh", 0x08},
    {"tcp_flag", "ack", 0x10},
    {"tcp_flag", "urg", 0x20},
    // Bits by the connection's state: NF_CT_STATE_BIT of the kernel.
    {"ct_state", "invalid", 1},
    {"ct_state", "established", 1U << (IP_CT_ESTABLISHED + 1)},
    {"ct_state", "related", 1U << (IP_CT_RELATED + 1)},
    {"ct_state", "new", 1U << (IP_CT_NEW + 1)},
    {"ct_state", "untracked", 64},
    {"ct_dir", "original", 0},
    {"ct_dir", "reply", 1},
    {"ct_status", "snat", IPS_SRC_NAT},
    {"ct_status", "dnat", IPS_DST_NAT},
    {"icmpv6_type", "destination-unreachable", 1},
    {"icmpv6_type", "packet-too-big", 2},
    {"icmpv6_type", "time-exceeded", 3},
    {"icmpv6_type", "parameter-problem", 4},
    {"icmpv6_type", "echo-request", 128},
    {"icmpv6_type", "echo-reply", 129},
    {"icmpv6_type", "mld-listener-query", 130},
    {"icmpv6_type", "mld-listener-report", 131},
    {"icmpv6_type", "mld-listener-done", 132},
    {"icmpv6_type", "nd-router-solicit", 133},
    {"icmpv6_type", "nd-router-advert", 134},
    {"icmpv6_type", "nd-neighbor-solicit", 135},
    {"icmpv6_type", "nd-neighbor-advert", 136},
    {"icmpv6_type", "nd-redirect", 137},
    {"icmpv6_type", "mld2-listener-report", 143},
    {"fib_addrtype", "unspec", 0},
    {"fib_addrtype", "unicast", 1},
    {"fib_addrtype", "local", 2},
    {"fib_addrtype", "broadcast", 3},
    {"fib_addrtype", "anycast", 4},
    {"fib_addrtype", "multicast", 5},
}};

constexpr U32 kIp = 0x0800, kArp = 0x0806, kIp6 = 0x86dd;
constexpr U32 kTcp = 6, kUdp = 17, kIcmp6 = 58, kSctp = 132;
using enum NftSource;

constexpr std::array<NftField, 37> kFields{{
    {"iifname", "ifname", meta, NFT_META_IIFNAME},
    {"oifname", "ifname", meta, NFT_META_OIFNAME},
    {"meta oif", "iface_index", meta, NFT_META_OIF},
    {"meta mark", "mark", meta, NFT_META_MARK},
    {"meta iiftype", "iface_type", meta, NFT_META_IIFTYPE},
    {"meta nftrace", "switch", meta, NFT_META_NFTRACE},
    {"meta skuid", "uid", meta, NFT_META_SKUID},
    {"meta protocol", "ether_type", meta, NFT_META_PROTOCOL},
    {"meta l4proto", "inet_proto", meta, NFT_META_L4PROTO},
    {"meta nfproto", "nf_proto", meta, NFT_META_NFPROTO},
    {"ct mark", "mark", ct, NFT_CT_MARK},
    {"ct state", "ct_state", ct, NFT_CT_STATE},
    {"ct direction", "ct_dir", ct, NFT_CT_DIRECTION},
    {"ct status", "ct_status", ct, NFT_CT_STATUS},
    {"fib saddr type", "fib_addrtype", fib, NFTA_FIB_F_SADDR},
    {"ether daddr", "ether_addr", link_header, 0},
    {"ether saddr", "ether_addr", link_header, 6},
    {"ether type", "ether_type", link_header, 12},
    {"vlan id", "vlan_id", link_header, 14, 0, 0, 0x0fff},
    {"arp saddr ether", "ether_addr", network_header, 8, kArp},
    {"arp saddr ip", "ipv4_addr", network_header, 14, kArp},
    {"ip saddr", "ipv4_addr", network_header, 12, kIp},
    {"ip daddr", "ipv4_addr", network_header, 16, kIp},
    {"ip6 hoplimit", "hop_limit", network_header, 7, kIp6},
    {"ip6 saddr", "ipv6_addr", network_header, 8, kIp6},
    {"ip6 daddr", "ipv6_addr", network_header, 24, kIp6},
    {"icmpv6 type", "icmpv6_type", transport_header, 0, kIp6, kIcmp6},
    // The target of neighbour discovery, for which nft 1.0.6 has no name. Commas are words.
    {"@th , 64 , 128", "raw128", transport_header, 8},
    {"th sport", "inet_service", transport_header, 0},
    {"th dport", "inet_service", transport_header, 2},
    {"tcp sport", "inet_service", transport_header, 0, 0, kTcp},
    {"tcp dport", "inet_service", transport_header, 2, 0, kTcp},
    {"tcp flags", "tcp_flag", transport_header, 13, 0, kTcp},
    {"udp sport", "inet_service", transport_header, 0, 0, kUdp},
    {"udp dport", "inet_service", transport_header, 2, 0, kUdp},
    {"sctp sport", "inet_service", transport_header, 0, 0, kSctp},
    {"sctp dport", "inet_service", transport_header, 2, 0, kSctp},
}};

std::optional<std::uint64_t> number(string_view text) {
  if (!text.starts_with("0x")) return parse_u64(text);
  std::uint64_t out = 0;
  const char* end = text.data() + text.size();
  const auto [stop, wrong] = std::from_chars(text.data() + 2, end, out, 16);
  const bool whole = wrong == std::errc() && stop == end;
  return whole ? std::optional(out) : std::nullopt;
}

Bytes register_of(const NftType& type, std::uint64_t value) {
  Bytes out(type.size);
  for (std::size_t i = 0; i < out.size(); ++i, value >>= 8)
    out[out.size() - 1 - i] = static_cast<std::byte>(value);
  if (type.host_order && kLittleEndian) std::reverse(out.begin(), out.end());
  return out;
}

bool in_order(const NftType& type, const NftRange& range) {
  return type.host_order && kLittleEndian
             ? !std::lexicographical_compare(range.last.rbegin(), range.last.rend(),
                                             range.first.rbegin(), range.first.rend())
             : range.first <= range.last;
}

std::optional<NftRange> block(const NftType& type, string_view address, string_view length) {
  const auto first = parse_nft_value(type, address);
  const auto bits = parse_u64(length);
  const bool is_address = type.parse == ipv4 || type.parse == ipv6;
  if (!first || !bits || !is_address || *bits > 8 * type.size) return std::nullopt;
  const auto prefix = static_cast<U32>(*bits);
  const Bytes mask = nft_prefix_mask(type.size, prefix);
  NftRange out{.first = *first, .last = *first, .prefix = prefix};
  for (std::size_t i = 0; i < mask.size(); ++i) {
    out.first[i] &= mask[i];
    out.last[i] |= ~mask[i];
  }
  return out;
}

}  // namespace

const NftType* find_nft_type(string_view name) {
  const auto* at = std::find_if(kTypes.begin(), kTypes.end(),
                                [&](const NftType& type) { return type.name == name; });
  return at == kTypes.end() ? nullptr : at;
}

const NftField* find_nft_field(string_view name) {
  const auto* at = std::find_if(kFields.begin(), kFields.end(),
                                [&](const NftField& field) { return field.name == name; });
  return at == kFields.end() ? nullptr : at;
}

const NftField* read_nft_field(NftLine& line) {
  for (const NftField& field : kFields)
    if (line.accept(field.name)) return &field;
  return nullptr;
}

std::optional<Bytes> parse_nft_value(const NftType& type, string_view text) {
  if (type.parse != nullptr) return type.parse(text);
  const auto* word = std::find_if(kWords.begin(), kWords.end(), [&](const Word& w) {
    return w.type == type.name && w.text == text;
  });
  if (word != kWords.end()) return register_of(type, word->value);
  const auto value = number(text);
  if (!value || *value >> (8 * type.size) != 0) return std::nullopt;
  return register_of(type, *value);
}

std::optional<NftRange> parse_nft_range(const NftType& type, string_view text) {
  if (auto one = parse_nft_value(type, text)) return NftRange{*one, *one, std::nullopt};
  if (const auto slash = text.find('/'); slash != string_view::npos) {
    return block(type, text.substr(0, slash), text.substr(slash + 1));
  }
  const auto dash = text.find('-');  // which may also be part of a name
  if (dash == string_view::npos || type.parse == link_name) return std::nullopt;
  auto first = parse_nft_value(type, text.substr(0, dash));
  auto last = parse_nft_value(type, text.substr(dash + 1));
  if (!first || !last) return std::nullopt;
  NftRange out{.first = std::move(*first), .last = std::move(*last), .prefix = std::nullopt};
  return in_order(type, out) ? std::optional(std::move(out)) : std::nullopt;
}

Bytes nft_prefix_mask(std::size_t size, U32 length) {
  Bytes out(size);
  for (U32 bit = 0; bit < length && bit < 8 * size; ++bit)
    out[bit / 8] |= std::byte{0x80} >> (bit % 8);
  return out;
}

Bytes nft_network_order(const NftType& type, Bytes value) {
  if (type.host_order && kLittleEndian) std::reverse(value.begin(), value.end());
  return value;
}

std::optional<std::uint64_t> parse_nft_time(string_view text) {
  constexpr std::array<std::pair<char, U32>, 4> kUnits{
      {{'d', 86'400'000}, {'h', 3'600'000}, {'m', 60'000}, {'s', 1'000}}};
  constexpr std::uint64_t kCountMax = 1'000'000;
  std::uint64_t out = 0;
  if (text.empty()) return std::nullopt;
  while (!text.empty()) {
    const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size() - 1);
    const auto* unit = std::find_if(kUnits.begin(), kUnits.end(),
                                    [&](const auto& u) { return u.first == text[digits]; });
    const auto count = parse_u64(text.substr(0, digits));
    if (unit == kUnits.end() || !count || *count > kCountMax) return std::nullopt;
    out += *count * unit->second;
    text.remove_prefix(digits + 1);
  }
  return out;
}

}  // namespace weft::linux_net
