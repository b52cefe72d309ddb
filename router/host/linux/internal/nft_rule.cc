// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/nft_rule.h"

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include <linux/netfilter.h>

#include "router/host/linux/internal/nft_expressions.h"
#include "router/host/linux/internal/nft_sets.h"
#include "router/host/linux/internal/nft_words.h"

namespace weft::linux_net {
namespace {

using std::string_view;
using U32 = std::uint32_t;
using Fields = std::vector<const NftField*>;

constexpr std::size_t kCommentMax = 127;  // nft's
constexpr std::size_t kFieldsMax = 5;     // as many as a set's key may have
constexpr U32 kEthernetDevice = 1;        // ARPHRD_ETHER
constexpr U32 kEtherTypeIp = 0x0800, kEtherTypeIp6 = 0x86dd;

// Reads one rule. What a field says about a packet stays known for the rest of the rule: `tcp
// dport` needs no second look at the protocol behind `meta l4proto tcp`.
class RuleReader {
 public:
  explicit RuleReader(const NftCommand& command)
      : command_(command),
        line_(command.line),
        ether_(command.family == NFPROTO_IPV4   ? kEtherTypeIp
               : command.family == NFPROTO_IPV6 ? kEtherTypeIp6
                                                : 0) {}

  void read() {
    if (line_.at_end()) line_.refuse("an empty rule");
    while (!line_.at_end())
      statement();
    if (out_.too_long()) line_.refuse("too long for nftables");
  }
  const NftExpressions& expressions() const { return out_; }
  string_view comment() const { return comment_; }

 private:
  void statement();
  void counter() { out_.counter(); }
  void masquerade() { out_.masquerade(); }
  void notrack() { out_.notrack(); }
  void dnat();
  void snat();
  void reject();
  void mss();
  void comment_text();
  void limit();
  void log();
  void update();
  void network_bits();

  Fields more_fields(const NftField& first);
  void load_all(const Fields& fields);
  string_view set_name();
  Bytes value(const NftType& type);

  void about(const NftField& first);
  void masked(const NftField& field);
  void compare(const NftField& field, bool differs, bool exactly);
  void compare_range(const NftField& field, const NftRange& range, bool differs);
  void assign(const NftField& to);
  void operation(const NftType& type);

  void require(const NftField& field);
  void require_ether(const NftField& field);
  void must_be(string_view name, U32 number);
  void learn(const NftField& field, ByteView value);

  const NftCommand& command_;
  NftLine& line_;
  NftExpressions out_;
  string_view comment_;
  U32 ether_;         // the packet's Ethernet type, as far as it is known
  U32 protocol_ = 0;  // and its transport protocol
};

void RuleReader::statement() {
  struct Statement {
    string_view word;
    void (RuleReader::*read)();
  };
  static constexpr std::array<Statement, 12> kStatements{
      {{"counter", &RuleReader::counter},
       {"masquerade", &RuleReader::masquerade},
       {"notrack", &RuleReader::notrack},
       {"dnat to", &RuleReader::dnat},
       {"snat to", &RuleReader::snat},
       {"reject with", &RuleReader::reject},
       {"tcp option maxseg size set", &RuleReader::mss},
       {"comment", &RuleReader::comment_text},
       {"limit rate", &RuleReader::limit},
       {"log", &RuleReader::log},
       {"@nh ,", &RuleReader::network_bits},
       {"update", &RuleReader::update}}};
  struct Verdict {
    string_view word;
    int code;
    bool to_chain = false;
  };
  static constexpr std::array<Verdict, 5> kVerdicts{{{"accept", NF_ACCEPT},
                                                     {"drop", NF_DROP},
                                                     {"return", NFT_RETURN},
                                                     {"jump", NFT_JUMP, true},
                                                     {"goto", NFT_GOTO, true}}};
  for (const Statement& known : kStatements)
    if (line_.accept(known.word)) return (this->*known.read)();
  for (const Verdict& known : kVerdicts) {
    if (!line_.accept(known.word)) continue;
    return out_.verdict(known.code, known.to_chain ? line_.word() : string_view());
  }
  if (const NftField* field = read_nft_field(line_)) return about(*field);
  line_.refuse("unknown in a rule", line_.word());
}

// `OFFSET,LENGTH VALUE`, in bits, of up to four whole bytes.
void RuleReader::network_bits() {
  const auto offset = static_cast<U32>(line_.number(8 * 255));
  line_.expect(",");
  const auto length = static_cast<U32>(line_.number(32));
  if (offset % 8 != 0 || length % 8 != 0 || length == 0) return line_.refuse("not whole bytes");
  Bytes wanted;
  Writer(wanted).u32(static_cast<U32>(line_.number((std::uint64_t{1} << length) - 1)));
  out_.load_start({.source = NftSource::network_header, .key = offset / 8}, length / 8);
  out_.compare(NFT_CMP_EQ, ByteView(wanted).last(length / 8));
}

void RuleReader::dnat() {
  if (command_.family != NFPROTO_IPV4) return line_.refuse("dnat needs a table of the family ip");
  out_.load(value(*find_nft_type("ipv4_addr")));
  out_.nat(NFT_NAT_DNAT, NFPROTO_IPV4);
}

// Only to the packet's own source, which keeps later chains from translating it.
void RuleReader::snat() {
  const bool ipv4 = command_.family == NFPROTO_IPV4;
  if (!ipv4 && command_.family != NFPROTO_IPV6) return line_.refuse("snat needs ip or ip6");
  const string_view source = ipv4 ? "ip saddr" : "ip6 saddr";
  line_.expect(source);
  out_.load(*find_nft_field(source));
  out_.nat(NFT_NAT_SNAT, command_.family);
}

void RuleReader::reject() {
  constexpr std::uint8_t kHostUnreachable = 1, kNoRoute = 0;
  constexpr std::uint8_t kPortUnreachable = 3, kPortUnreachable6 = 4;
  const bool ipv4 = command_.family == NFPROTO_IPV4;
  if (!ipv4 && command_.family != NFPROTO_IPV6) return line_.refuse("reject needs ip or ip6");
  if (line_.accept(ipv4 ? "icmp port-unreachable" : "icmpv6 port-unreachable"))
    return out_.reject(ipv4 ? kPortUnreachable : kPortUnreachable6);
  line_.expect(ipv4 ? "icmp host-unreachable" : "icmpv6 no-route");
  out_.reject(ipv4 ? kHostUnreachable : kNoRoute);
}

void RuleReader::mss() {
  Bytes size;
  Writer(size).u16(static_cast<std::uint16_t>(line_.number(0xffff)));
  out_.load(size);
  out_.lower_mss();
}

void RuleReader::comment_text() {
  comment_ = line_.word();
  if (comment_.size() > kCommentMax) line_.refuse("too long a comment", comment_);
}

// `10/second burst 20 packets`
void RuleReader::limit() {
  constexpr std::array<std::pair<string_view, std::uint64_t>, 4> kUnits{
      {{"second", 1}, {"minute", 60}, {"hour", 3600}, {"day", 86'400}}};
  constexpr U32 kBurst = 5;  // nft's, where the rule says nothing
  const string_view rate = line_.word();
  const std::size_t slash = std::min(rate.find('/'), rate.size());
  const auto* unit = std::find_if(kUnits.begin(), kUnits.end(), [&](const auto& known) {
    return known.first == rate.substr(std::min(slash + 1, rate.size()));
  });
  NftLine number(rate.substr(0, slash));
  const std::uint64_t packets = number.number(~U32{0});
  if (unit == kUnits.end() || packets == 0) return line_.refuse("no rate", rate);
  U32 burst = kBurst;
  if (line_.accept("burst")) {
    burst = static_cast<U32>(line_.number(~U32{0}));
    line_.expect("packets");
  }
  out_.limit(packets, unit->second, burst);
}

// `prefix "…" group 86 snaplen 96`
void RuleReader::log() {
  NftExpressions::Log log;
  while (true) {
    if (line_.accept("prefix")) {
      log.prefix = line_.word();
    } else if (line_.accept("group")) {
      log.group = static_cast<U32>(line_.number(0xffff));
      log.to_group = true;
    } else if (log.to_group && line_.accept("snaplen")) {
      log.length = static_cast<U32>(line_.number(~U32{0}));
    } else {
      return out_.log(log);
    }
  }
}

// `@set { a . b counter }`
void RuleReader::update() {
  const string_view set = set_name();
  line_.expect("{");
  const NftField* first = read_nft_field(line_);
  if (first == nullptr) return line_.refuse("no key of a set", line_.word());
  const Fields fields = more_fields(*first);
  line_.expect("counter }");
  load_all(fields);
  out_.count_in({.name = set});
}

// The fields of `a . b . c`, with what must be true of the packet before they mean anything.
Fields RuleReader::more_fields(const NftField& first) {
  Fields out{&first};
  while (line_.accept(".")) {
    const NftField* next = read_nft_field(line_);
    if (next == nullptr || out.size() == kFieldsMax) {
      line_.refuse("not another field", line_.word());
      break;
    }
    out.push_back(next);
  }
  for (const NftField* field : out)
    require(*field);
  return out;
}

void RuleReader::load_all(const Fields& fields) {
  U32 part = 0;
  for (const NftField* field : fields) {
    out_.load(*field, part);
    if (field->mask != 0) {
      if (fields.size() > 1) return line_.refuse("cannot be in a key", field->name);
      const NftType& type = *find_nft_type(field->type);
      out_.bitwise(*parse_nft_value(type, std::to_string(field->mask)), Bytes(type.size));
    }
    part += (find_nft_type(field->type)->size + 3) / 4;
  }
}

string_view RuleReader::set_name() {
  const string_view word = line_.word();
  if (word.size() < 2 || word[0] != '@') line_.refuse("no @set", word);
  return word.substr(std::min<std::size_t>(1, word.size()));
}

// One word, or for flags `a,b` and `(a | b)`.
Bytes RuleReader::value(const NftType& type) {
  Bytes out(type.size);
  const bool nested = type.flags && line_.accept("(");
  do {
    const string_view word = line_.word();
    const auto one = parse_nft_value(type, word);
    if (!one) {
      line_.refuse("no " + std::string(type.name), word);
      return out;
    }
    for (std::size_t i = 0; i < out.size(); ++i)
      out[i] |= (*one)[i];
  } while (type.flags && (line_.accept(",") || line_.accept("|")));
  if (nested) line_.expect(")");
  return out;
}

// What follows a field: a match of it, or of several in a set; or a new value.
void RuleReader::about(const NftField& first) {
  if (line_.accept("set")) return assign(first);
  const Fields fields = more_fields(first);
  if (line_.accept("vmap")) {
    load_all(fields);
    return out_.verdict_of({.name = set_name()});
  }
  const bool single = fields.size() == 1;
  if (single && (line_.accept("and") || line_.accept("&"))) return masked(first);
  const bool differs = line_.accept("!=");
  const bool exactly = differs || line_.accept("==");
  if (line_.peek().starts_with('@')) {
    load_all(fields);
    return out_.lookup({.name = set_name()}, differs);
  }
  if (!single) return line_.refuse("several fields need a set", line_.word());
  if (line_.peek() != "{") return compare(first, differs, exactly);
  load_all(fields);
  out_.lookup(write_nft_rule_set(command_, *find_nft_type(first.type)), differs);
}

// `MASK == value`
void RuleReader::masked(const NftField& field) {
  const NftType& type = *find_nft_type(field.type);
  const Bytes mask = value(type);
  const bool differs = line_.accept("!=");
  if (!differs) line_.expect("==");
  load_all({&field});
  out_.bitwise(mask, Bytes(type.size));
  out_.compare(differs ? NFT_CMP_NEQ : NFT_CMP_EQ, value(type));
}

void RuleReader::compare(const NftField& field, bool differs, bool exactly) {
  const NftType& type = *find_nft_type(field.type);
  const auto how = differs ? NFT_CMP_NEQ : NFT_CMP_EQ;
  if (type.flags) {
    const Bytes flags = value(type);
    load_all({&field});
    if (exactly) return out_.compare(how, flags);
    out_.bitwise(flags, Bytes(type.size));  // any of them
    return out_.compare(NFT_CMP_NEQ, Bytes(type.size));
  }
  const string_view text = line_.word();
  if (field.type == "ifname" && text.ends_with('*') && !text.ends_with("\\*")) {
    const string_view prefix = text.substr(0, text.size() - 1);
    if (!parse_nft_value(type, prefix)) return line_.refuse("no ifname", text);
    load_all({&field});
    return out_.compare(how, as_bytes(prefix));
  }
  const auto range = parse_nft_range(type, text);
  if (!range) return line_.refuse("no " + std::string(type.name), text);
  if (!range->single()) return compare_range(field, *range, differs);
  load_all({&field});
  out_.compare(how, range->first);
  if (!differs) learn(field, range->first);
}

void RuleReader::compare_range(const NftField& field, const NftRange& range, bool differs) {
  const NftType& type = *find_nft_type(field.type);
  const auto how = differs ? NFT_CMP_NEQ : NFT_CMP_EQ;
  if (range.prefix && *range.prefix != 0 && *range.prefix % 8 == 0) {
    const U32 size = *range.prefix / 8;
    out_.load_start(field, size);
    return out_.compare(how, ByteView(range.first).first(size));
  }
  load_all({&field});
  if (range.prefix) {
    out_.bitwise(nft_prefix_mask(type.size, *range.prefix), Bytes(type.size));
    return out_.compare(how, range.first);
  }
  if (type.host_order) out_.to_network_order(type.size);
  const Bytes first = nft_network_order(type, range.first);
  const Bytes last = nft_network_order(type, range.last);
  if (differs) return out_.outside(first, last);
  out_.compare(NFT_CMP_GTE, first);
  out_.compare(NFT_CMP_LTE, last);
}

// `VALUE`, `OTHER FIELD` or `FIELD or VALUE`
void RuleReader::assign(const NftField& to) {
  const NftType& type = *find_nft_type(to.type);
  if (const NftField* from = read_nft_field(line_)) {
    if (from->type != to.type) return line_.refuse("of another type", from->name);
    out_.load(*from);
    operation(type);
  } else {
    out_.load(value(type));
  }
  if (!out_.store(to)) line_.refuse("a rule cannot set", to.name);
}

void RuleReader::operation(const NftType& type) {
  const Bytes zeros(type.size), ones(type.size, std::byte{0xff});
  if (line_.accept("and") || line_.accept("&")) return out_.bitwise(value(type), zeros);
  if (line_.accept("xor") || line_.accept("^")) return out_.bitwise(ones, value(type));
  if (!line_.accept("or") && !line_.accept("|")) return;
  const Bytes bits = value(type);
  Bytes others = ones;
  for (std::size_t i = 0; i < bits.size(); ++i)
    others[i] ^= bits[i];
  out_.bitwise(others, bits);
}

void RuleReader::require(const NftField& field) {
  if (field.protocol != 0 && field.protocol == protocol_) return;
  if (field.source == NftSource::link_header && command_.family != NFPROTO_BRIDGE)
    must_be("meta iiftype", kEthernetDevice);
  if (field.ether != 0) require_ether(field);
  if (field.protocol == 0) return;
  if (protocol_ != 0) return line_.refuse("such packets have no", field.name);
  must_be("meta l4proto", field.protocol);
  protocol_ = field.protocol;
}

void RuleReader::require_ether(const NftField& field) {
  if (ether_ == field.ether) return;
  const bool is_ip = field.ether == kEtherTypeIp || field.ether == kEtherTypeIp6;
  if (ether_ != 0 || (command_.family == NFPROTO_INET && !is_ip)) {
    return line_.refuse("such packets have no", field.name);
  }
  if (command_.family == NFPROTO_INET) {
    must_be("meta nfproto", field.ether == kEtherTypeIp ? NFPROTO_IPV4 : NFPROTO_IPV6);
  } else {
    must_be("meta protocol", field.ether);
  }
  ether_ = field.ether;
}

void RuleReader::must_be(string_view name, U32 number) {
  const NftField& field = *find_nft_field(name);
  out_.load(field);
  out_.compare(NFT_CMP_EQ, *parse_nft_value(*find_nft_type(field.type), std::to_string(number)));
}

void RuleReader::learn(const NftField& field, ByteView value) {
  const auto number = std::to_integer<U32>(value.back());
  if (field.name == "meta l4proto") protocol_ = number;
  if (field.name == "meta nfproto") ether_ = number == NFPROTO_IPV4 ? kEtherTypeIp : kEtherTypeIp6;
  if (field.type == "ether_type") ether_ = load_u16(value);
}

}  // namespace

void write_nft_rule(const NftCommand& command) {
  NftLine& line = command.line;
  const std::uint64_t handle = line.accept("handle") ? line.number(~std::uint64_t{0}) : 0;
  RuleReader rule(command);
  rule.read();
  if (!line.refusal().empty()) return;
  NftAttributes out;
  out.text(NFTA_RULE_TABLE, command.table).text(NFTA_RULE_CHAIN, command.name);
  if (handle != 0) out.u64(NFTA_RULE_POSITION, handle);
  out.bytes(NFTA_RULE_EXPRESSIONS | NLA_F_NESTED, rule.expressions().view());
  if (!rule.comment().empty()) {
    constexpr std::uint8_t kComment = 0;  // the kind of note
    Bytes notes;
    Writer(notes)
        .u8(kComment)
        .u8(static_cast<std::uint8_t>(rule.comment().size() + 1))
        .bytes(as_bytes(rule.comment()))
        .u8(0);
    out.bytes(NFTA_RULE_USERDATA, notes);
  }
  command.out.add(command.type, command.flags, command.family, out);
}

void write_nft_rule_deletion(const NftCommand& command) {
  command.line.expect("handle");
  NftAttributes out;
  out.text(NFTA_RULE_TABLE, command.table)
      .text(NFTA_RULE_CHAIN, command.name)
      .u64(NFTA_RULE_HANDLE, command.line.number(~std::uint64_t{0}));
  command.out.add(command.type, command.flags, command.family, out);
}

}  // namespace weft::linux_net
