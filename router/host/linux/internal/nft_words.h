// SPDX-License-Identifier: Apache-2.0
// The vocabulary of nft's language, as far as Weft's rules use it: types of values, their named
// values, and the fields that a rule can look at. Pure. A further one of each is a row in
// nft_words.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/bytes.h"

namespace weft::linux_net {

struct NftType {
  std::string_view name;
  // nft's own, which `nft list` reads from a set to print its elements (its datatype.h).
  std::uint32_t number = 0;
  std::uint32_t size = 0;
  bool host_order = false;
  bool flags = false;  // the value is a set of bits, and `a,b` matches either
  // For values that are no numbers.
  std::optional<Bytes> (*parse)(std::string_view text) = nullptr;
};
// Null: there is none.
const NftType* find_nft_type(std::string_view name);

// A value as the kernel holds it in a register. nullopt: the type has no such value.
std::optional<Bytes> parse_nft_value(const NftType& type, std::string_view text);

// `a`, `a-b` or `a/length`.
struct NftRange {
  Bytes first, last;
  std::optional<std::uint32_t> prefix;  // the length
  bool single() const { return first == last; }
};
std::optional<NftRange> parse_nft_range(const NftType& type, std::string_view text);
// The first bits are ones.
Bytes nft_prefix_mask(std::size_t size, std::uint32_t length);
// The value as it is after the register was turned to network order.
Bytes nft_network_order(const NftType& type, Bytes value);

enum class NftSource { meta, ct, fib, link_header, network_header, transport_header };

struct NftField {
  std::string_view name;
  std::string_view type;
  NftSource source = NftSource::meta;
  std::uint32_t key = 0;       // the kernel's number of it; of a header: the offset
  std::uint32_t ether = 0;     // the packet must be of this Ethernet type
  std::uint32_t protocol = 0;  // and of this transport protocol
  std::uint32_t mask = 0;      // of a field that is no whole bytes
};
// Null: there is none.
const NftField* find_nft_field(std::string_view name);

class NftLine;
// The field whose name comes next. Null: none does.
const NftField* read_nft_field(NftLine& line);

// 1d, 2h30m. In milliseconds.
std::optional<std::uint64_t> parse_nft_time(std::string_view text);

}  // namespace weft::linux_net
