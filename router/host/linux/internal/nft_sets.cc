// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/nft_sets.h"

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <vector>

namespace weft::linux_net {
namespace {

using std::string_view;
using U32 = std::uint32_t;

constexpr std::size_t kKeyPartsMax = 5;         // as many as fit into the number of the key's type
constexpr std::size_t kElementsBytes = 60'000;  // an attribute's length has 16 bits
constexpr std::size_t kAroundKey = 20;          // headers and flags of one element
constexpr string_view kNamedByKernel = "__set%d";

struct Set {
  string_view name;
  std::vector<const NftType*> key;
  std::vector<const NftField*> fields{};  // of `typeof`
  U32 flags = 0;
  U32 size = 0;
  std::uint64_t timeout_ms = 0;
};

// An element; of intervals it is the first value of one, or the first behind its end.
struct Bound {
  Bytes key;
  bool end = false;
};

constexpr std::size_t padded(std::size_t size) {
  return (size + 3) / 4 * 4;
}

// nft's notes are type, length and value; a number is in the host's order.
Bytes note_of(std::uint8_t type, ByteView value) {
  Bytes out;
  Writer(out).u8(type).u8(static_cast<std::uint8_t>(value.size())).bytes(value);
  return out;
}

Bytes numbered_notes(std::initializer_list<U32> values) {
  Bytes out;
  std::uint8_t type = 0;
  for (const U32& value : values)
    append(out, note_of(type++, std::as_bytes(std::span(&value, 1))));
  return out;
}

// Kinds of expressions, and the transport header, as nft numbers them (expression.h, proto.h).
constexpr U32 kPayloadExpression = 7, kMetaExpression = 9, kConcatExpression = 13;
constexpr U32 kTransportBase = 3;

Bytes expression_note(U32 kind, ByteView details) {
  Bytes out = numbered_notes({kind});
  append(out, note_of(1, details));
  return out;
}

// Without it `nft list` prints a set that nft refuses to load, and with it the whole saved ruleset.
Bytes typeof_note(const Set& set) {
  Bytes parts;
  for (std::size_t i = 0; i < set.fields.size(); ++i) {
    const NftField& field = *set.fields[i];
    const Bytes raw = numbered_notes({0, 0, kTransportBase, 8 * field.key, 8 * set.key[i]->size});
    const Bytes part = field.source == NftSource::meta
                           ? expression_note(kMetaExpression, numbered_notes({field.key}))
                           : expression_note(kPayloadExpression, raw);
    append(parts, note_of(static_cast<std::uint8_t>(i), part));
  }
  return expression_note(kConcatExpression, parts);
}

// The notes by which `nft list` knows how to print elements. Without them it prints the names of
// interfaces back to front.
Bytes notes_of(const Set& set) {
  enum Note : std::uint8_t { key_order, data_order, key_typeof = 3 };
  enum Order : U32 { none, host, network };  // of nft, written in the host's order
  const Order order = set.key.size() > 1 ? none : set.key[0]->host_order ? host : network;
  Bytes out;
  const auto note = [&](Note what, const Order& value) {
    append(out, note_of(what, std::as_bytes(std::span(&value, 1))));
  };
  note(key_order, order);
  if ((set.flags & NFT_SET_MAP) != 0) note(data_order, none);
  if (!set.fields.empty()) append(out, note_of(key_typeof, typeof_note(set)));
  return out;
}

U32 add_set(const NftCommand& command, const Set& set) {
  U32 type = 0, length = 0;
  for (const NftType* part : set.key) {
    type = type << 6 | part->number;
    length += static_cast<U32>(set.key.size() == 1 ? part->size : padded(part->size));
  }
  const U32 id = command.out.next_set();
  NftAttributes out;
  out.text(NFTA_SET_TABLE, command.table)
      .text(NFTA_SET_NAME, set.name)
      .u32(NFTA_SET_FLAGS, set.flags)
      .u32(NFTA_SET_KEY_TYPE, type)
      .u32(NFTA_SET_KEY_LEN, length)
      .u32(NFTA_SET_ID, id);
  if ((set.flags & NFT_SET_MAP) != 0) {
    constexpr U32 kVerdictSize = 16;
    out.u32(NFTA_SET_DATA_TYPE, NFT_DATA_VERDICT).u32(NFTA_SET_DATA_LEN, kVerdictSize);
  }
  if (set.timeout_ms != 0) out.u64(NFTA_SET_TIMEOUT, set.timeout_ms);
  if (set.size != 0) out.nest(NFTA_SET_DESC, [&] { out.u32(NFTA_SET_DESC_SIZE, set.size); });
  out.bytes(NFTA_SET_USERDATA, notes_of(set));
  command.out.add(NFT_MSG_NEWSET, NLM_F_CREATE, command.family, out);
  return id;
}

// How the elements go: `type` and `flags` of their messages, and to which set.
struct Elements {
  int type = NFT_MSG_NEWSETELEM;
  int flags = NLM_F_CREATE;
  NftSetRef set;
};

void add_elements(const NftCommand& command, const Elements& how, std::span<const Bound> bounds) {
  while (!bounds.empty()) {
    std::size_t count = 0, size = 0;
    while (count < bounds.size() && size < kElementsBytes)
      size += kAroundKey + padded(bounds[count++].key.size());
    NftAttributes out;
    out.text(NFTA_SET_ELEM_LIST_TABLE, command.table).text(NFTA_SET_ELEM_LIST_SET, how.set.name);
    if (how.set.id != 0) out.u32(NFTA_SET_ELEM_LIST_SET_ID, how.set.id);
    out.nest(NFTA_SET_ELEM_LIST_ELEMENTS, [&] {
      for (const Bound& bound : bounds.first(count)) {
        out.nest(NFTA_LIST_ELEM, [&] {
          if (bound.end) out.u32(NFTA_SET_ELEM_FLAGS, NFT_SET_ELEM_INTERVAL_END);
          out.value(NFTA_SET_ELEM_KEY, bound.key);
        });
      }
    });
    command.out.add(how.type, how.flags, command.family, out);
    bounds = bounds.subspan(count);
  }
}

// The next value; nullopt behind the last one.
std::optional<Bytes> successor(Bytes value) {
  for (std::size_t i = value.size(); i-- > 0;) {
    value[i] = static_cast<std::byte>(std::to_integer<unsigned>(value[i]) + 1);
    if (value[i] != std::byte{0}) return value;
  }
  return std::nullopt;
}

// The kernel wants intervals that neither overlap nor touch, in order, and an end below the first.
std::vector<Bound> intervals(std::vector<NftRange> ranges) {
  std::sort(ranges.begin(), ranges.end(),
            [](const NftRange& a, const NftRange& b) { return a.first < b.first; });
  std::vector<Bound> out;
  bool open = false;  // the last one has no end, as it goes up to the last value
  for (NftRange& range : ranges) {
    if (open) break;
    auto behind = successor(std::move(range.last));
    if (!out.empty() && range.first <= out.back().key) {
      if (behind && *behind <= out.back().key) continue;
      out.pop_back();
    } else {
      out.push_back({.key = std::move(range.first)});
    }
    open = !behind;
    if (behind) out.push_back({.key = std::move(*behind), .end = true});
  }
  const auto is_zero = [](std::byte b) {
    return b == std::byte{0};
  };
  if (!out.empty() && !std::all_of(out[0].key.begin(), out[0].key.end(), is_zero)) {
    out.insert(out.begin(), {.key = Bytes(out[0].key.size()), .end = true});
  }
  return out;
}

std::vector<Bound> bounds_of(std::vector<NftRange> ranges, bool are_intervals) {
  if (are_intervals) return intervals(std::move(ranges));
  std::vector<Bound> out;
  out.reserve(ranges.size());
  for (NftRange& range : ranges)
    out.push_back({.key = std::move(range.first)});
  return out;
}

// Intervals are compared byte by byte, which numbers in the host's order do not allow.
void check_intervals(NftLine& line, const NftType& type) {
  if (type.host_order) line.refuse("no set can have intervals of", type.name);
}

bool any_interval(const std::vector<NftRange>& ranges) {
  return std::any_of(ranges.begin(), ranges.end(), [](const NftRange& r) { return !r.single(); });
}

void read_comma(NftLine& line) {
  if (line.peek() != "}") line.expect(",");
}

// `{ a, b-c, d/8 }`
std::vector<NftRange> read_ranges(NftLine& line, const NftType& type) {
  std::vector<NftRange> out;
  for (line.expect("{"); line.inside("}"); read_comma(line)) {
    const string_view text = line.word();
    auto range = parse_nft_range(type, text);
    if (!range) {
      line.refuse("no " + std::string(type.name), text);
      break;
    }
    out.push_back(std::move(*range));
  }
  return out;
}

void read_type(NftLine& line, Set& set) {
  do {
    const string_view name = line.word();
    const NftType* type = find_nft_type(name);
    if (type == nullptr) return line.refuse("an unknown type", name);
    set.key.push_back(type);
  } while (line.accept("."));
  if (set.key.size() > kKeyPartsMax) return line.refuse("too many parts in a key");
  if (line.accept(":")) {
    line.expect("verdict");
    set.flags |= NFT_SET_MAP;
  }
}

void read_typeof(NftLine& line, Set& set) {
  do {
    const NftField* field = read_nft_field(line);
    if (field == nullptr) return line.refuse("an unknown field", line.word());
    if (field->source != NftSource::meta && !field->name.starts_with('@')) {
      return line.refuse("no set can be of the type of", field->name);
    }
    set.fields.push_back(field);
    set.key.push_back(find_nft_type(field->type));
  } while (line.accept("."));
  if (set.key.size() == 1) line.refuse("the type of a single field");
  if (set.key.size() > kKeyPartsMax) line.refuse("too many parts in a key");
}

void read_flags(NftLine& line, Set& set) {
  constexpr std::array<std::pair<string_view, U32>, 4> kFlags{{{"constant", NFT_SET_CONSTANT},
                                                               {"interval", NFT_SET_INTERVAL},
                                                               {"timeout", NFT_SET_TIMEOUT},
                                                               {"dynamic", NFT_SET_EVAL}}};
  do {
    const string_view name = line.word();
    const auto* flag = std::find_if(kFlags.begin(), kFlags.end(),
                                    [&](const auto& known) { return known.first == name; });
    if (flag == kFlags.end()) return line.refuse("an unknown flag", name);
    set.flags |= flag->second;
  } while (line.accept(","));
}

void read_timeout(NftLine& line, Set& set) {
  const string_view text = line.word();
  const auto time = parse_nft_time(text);
  if (!time) return line.refuse("no time", text);
  set.timeout_ms = *time;
}

Bytes read_element(NftLine& line) {
  constexpr std::array<string_view, 4> kAddresses{"ether_addr", "ipv4_addr", "ipv6_addr", "raw128"};
  if (line.at_quotes()) {
    const string_view name = line.word();
    if (auto value = parse_nft_value(*find_nft_type("ifname"), name)) return *value;
    line.refuse("no name of an interface", name);
    return {};
  }
  const string_view text = line.word();
  for (const string_view type : kAddresses)
    if (auto value = parse_nft_value(*find_nft_type(type), text)) return *value;
  line.refuse("neither an address nor a name in quotes", text);
  return {};
}

}  // namespace

void write_nft_set(const NftCommand& command) {
  NftLine& line = command.line;
  Set set{.name = command.name};
  std::vector<NftRange> ranges;
  if (line.accept("{ typeof")) {
    read_typeof(line, set);
  } else {
    line.expect("{ type");
    read_type(line, set);
  }
  line.expect(";");
  while (line.inside("}")) {
    if (line.accept("flags")) {
      read_flags(line, set);
    } else if (line.accept("size")) {
      set.size = static_cast<U32>(line.number(~U32{0}));
    } else if (line.accept("timeout")) {
      read_timeout(line, set);
    } else if (set.key.size() == 1 && line.accept("elements =")) {
      ranges = read_ranges(line, *set.key[0]);
    } else {
      line.refuse("unknown in a set", line.word());
    }
    line.expect(";");
  }
  const bool are_intervals = (set.flags & NFT_SET_INTERVAL) != 0;
  if (!are_intervals && any_interval(ranges)) line.refuse("a set of intervals needs their flag");
  if (are_intervals && !set.key.empty()) check_intervals(line, *set.key[0]);
  if (!line.refusal().empty()) return;
  add_set(command, set);
  add_elements(command, {.set = {.name = set.name}}, bounds_of(std::move(ranges), are_intervals));
}

void write_nft_elements(const NftCommand& command) {
  NftLine& line = command.line;
  std::vector<Bound> elements;
  for (line.expect("{"); line.inside("}"); read_comma(line)) {
    Bytes key = read_element(line);
    while (line.accept(".")) {
      key.resize(padded(key.size()));
      append(key, read_element(line));
      key.resize(padded(key.size()));
    }
    elements.push_back({.key = std::move(key)});
  }
  add_elements(command,
               {.type = command.type, .flags = command.flags, .set = {.name = command.name}},
               elements);
}

NftSetRef write_nft_rule_set(const NftCommand& rule, const NftType& type) {
  std::vector<NftRange> ranges = read_ranges(rule.line, type);
  const bool are_intervals = any_interval(ranges);
  if (ranges.empty()) rule.line.refuse("an empty set");
  if (are_intervals) check_intervals(rule.line, type);
  if (!rule.line.refusal().empty()) return {};
  const std::vector<Bound> elements = bounds_of(std::move(ranges), are_intervals);
  Set set{.name = kNamedByKernel,
          .key = {&type},
          .flags = NFT_SET_ANONYMOUS | NFT_SET_CONSTANT,
          .size = static_cast<U32>(elements.size())};
  if (are_intervals) set.flags |= NFT_SET_INTERVAL;
  const NftSetRef made{.name = set.name, .id = add_set(rule, set)};
  add_elements(rule, {.set = made}, elements);
  return made;
}

}  // namespace weft::linux_net
