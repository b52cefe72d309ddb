// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/plugin/npc/core/rule_parser.h"

#include <algorithm>

#include "base/text.h"

namespace weft::npc::test {

namespace {

constexpr std::uint8_t kTcp = 6, kIcmp6 = 58;

std::uint8_t protocol_number(const std::string& name) {
  return name == "tcp" ? kTcp : name == "udp" ? 17 : name == "sctp" ? 132 : 0;
}

std::pair<IpAddr, IpAddr> address_range(const std::string& text) {
  if (auto cidr = IpNet::parse(text)) return {cidr->first(), cidr->last()};
  const auto parts = split(text, '-');
  return {*IpAddr::parse(parts.front()), *IpAddr::parse(parts.back())};
}

std::string port_key(const Packet& packet) {
  Bytes out = to_bytes(as_bytes(key_of_address(packet.to)));
  Writer(out).u8(packet.protocol).zeros(3).u16(packet.port).zeros(2);
  return std::string(as_text(out));
}

std::string interface_key(std::string name) {
  name.resize(16);
  return name;
}

std::string unquoted(const std::string& text) {
  return text.size() > 1 && text.front() == '"' ? text.substr(1, text.size() - 2) : text;
}

}  // namespace

std::vector<std::string> words_of(const std::string& text) {
  std::vector<std::string> out;
  for (std::string_view word : split(text, ' '))
    if (!word.empty()) out.emplace_back(word);
  return out;
}

std::string key_of_address(const IpAddr& address) {
  return std::string(as_text(address.wire()));
}

std::string key_of_port(std::uint16_t port) {
  Bytes out;
  Writer(out).u16(port);
  return std::string(as_text(out));
}

bool RuleParser::next(const std::string& pattern) {
  const std::vector<std::string> wanted = words_of(pattern);
  if (at_ + wanted.size() > words_.size()) return false;
  std::vector<std::string> taken;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    const std::string& word = words_[at_ + i];
    if (wanted[i] == "*") {
      taken.push_back(word);
    } else if (wanted[i] == "@*" && word[0] == '@') {
      taken.push_back(word.substr(1));
    } else if (wanted[i] != word) {
      return false;
    }
  }
  at_ += wanted.size();
  taken_ = std::move(taken);
  return true;
}

void RuleParser::require(Family family) {
  require([family](const KernelModel&, const Packet& p) { return p.from.family() == family; });
}

// Each of these matches packets of one family only.
bool RuleParser::addresses(Family family) {
  const std::string ip = family == Family::ipv4 ? "ip" : "ip6";
  const auto look_up = [&](std::string (*key)(const Packet&)) {
    require([set = taken_[0], key](const KernelModel& k, const Packet& p) {
      return k.in_set(set, key(p));
    });
  };
  if (next(ip + " saddr . " + ip + " daddr @*")) {
    look_up([](const Packet& p) { return key_of_address(p.from) + key_of_address(p.to); });
  } else if (next(ip + " daddr . meta l4proto . th dport @*")) {
    look_up(port_key);
  } else if (next("oifname . " + ip + " daddr @*")) {
    look_up([](const Packet& p) { return interface_key(p.out) + key_of_address(p.to); });
  } else if (next("iifname . " + ip + " saddr @*")) {
    look_up([](const Packet& p) { return interface_key(p.in) + key_of_address(p.from); });
  } else if (!one_address(ip + " saddr ", true) && !one_address(ip + " daddr ", false) &&
             !next("ether type " + ip) &&
             !next(family == Family::ipv4 ? "meta nfproto ipv4" : "meta nfproto ipv6")) {
    return false;
  }
  require(family);
  return true;
}

bool RuleParser::one_address(const std::string& field, bool source) {
  auto address = [source](const Packet& p) {
    return source ? p.from : p.to;
  };
  if (next(field + "vmap @*")) {
    rule_.verdict = "vmap";
    rule_.target = taken_[0];
    rule_.by_source = source;
    return true;
  }
  if (next(field + "@*")) {
    require([set = taken_[0], address](const KernelModel& k, const Packet& p) {
      const std::string key = key_of_address(address(p));
      return k.in_set(set, key) || k.in_ranges(set, key);
    });
    return true;
  }
  const bool differs = next(field + "!= *");
  if (!differs && !next(field + "*")) return false;
  require([range = address_range(taken_[0]), address, differs](auto&, const Packet& p) {
    return (range.first <= address(p) && address(p) <= range.second) != differs;
  });
  return true;
}

bool RuleParser::icmp6() {
  if (next("ip6 hoplimit 255")) {
    require([](auto&, const Packet& p) { return !p.from.is_ipv4() && p.hop_limit == 255; });
    return true;
  }
  if (!next("icmpv6 type {")) return false;
  const std::map<std::string, int> known{
      {"mld-listener-query", 130},  {"mld-listener-report", 131}, {"mld-listener-done", 132},
      {"nd-neighbor-solicit", 135}, {"nd-neighbor-advert", 136},  {"mld2-listener-report", 143}};
  std::set<int> types;
  while (!next("}") && next("*"))
    types.insert(known.at(taken_[0].substr(0, taken_[0].find(','))));
  require([types](auto&, const Packet& p) {
    return p.protocol == kIcmp6 && types.contains(p.icmp6_type);
  });
  return true;
}

bool RuleParser::ports() {
  for (const std::string protocol : {"tcp", "udp", "sctp"}) {
    const std::uint8_t number = protocol_number(protocol);
    if (next(protocol + " dport @*")) {
      require([set = taken_[0], number](const KernelModel& k, const Packet& p) {
        return p.protocol == number && k.in_ranges(set, key_of_port(p.port));
      });
      return true;
    }
    if (next(protocol + " dport *")) {
      const auto parts = split(taken_[0], '-');
      require([first = *parse_u64(parts.front()), last = *parse_u64(parts.back()), number](
                  const KernelModel&, const Packet& p) {
        return p.protocol == number && first <= p.port && p.port <= last;
      });
      return true;
    }
  }
  if (!next("meta l4proto *")) return false;
  require([number = protocol_number(taken_[0])](const KernelModel&, const Packet& p) {
    return p.protocol == number;
  });
  return true;
}

bool RuleParser::metadata() {
  auto add = [&](KernelModel::Match test) {
    require(std::move(test));
    return true;
  };
  if (next("ether type != ip6"))
    return add([](auto&, const Packet& p) { return p.from.is_ipv4(); });
  if (next("ct state established,related") || next("ether type arp")) {
    return add([](const KernelModel&, const Packet&) { return false; });
  }
  if (next("ct mark and * != 0")) return add([](auto&, const Packet& p) { return p.cut; });
  if (next("ct mark and * == 0")) return add([](auto&, const Packet& p) { return !p.cut; });
  if (next("ct mark and * == *")) return add([](auto&, const Packet& p) { return p.cut; });
  if (next("meta skuid 0-4294967295")) {  // a process of this node has sent it
    return add([](auto&, const Packet& p) { return !p.forwarded && p.from_local; });
  }
  if (next("meta mark and * != 0")) return add([](auto&, const Packet& p) { return p.forwarded; });
  if (next("meta mark and * == 0")) return add([](auto&, const Packet& p) { return !p.forwarded; });
  if (next("meta oif 0")) return add([](auto&, const Packet& p) { return p.out.empty(); });
  if (next("fib saddr type local")) return add([](auto&, const Packet& p) { return p.from_local; });
  if (next("iifname != @*")) {
    return add([set = taken_[0]](const KernelModel& k, const Packet& p) {
      return !k.in_set(set, interface_key(p.in));
    });
  }
  if (next("iifname != *")) {
    return add([name = unquoted(taken_[0])](auto&, const Packet& p) { return p.in != name; });
  }
  if (next("oifname != *")) {
    return add([name = unquoted(taken_[0])](auto&, const Packet& p) { return p.out != name; });
  }
  if (next("oifname \"weave\"")) {
    return add([](auto&, const Packet& p) { return p.out == "weave"; });
  }
  if (next("iifname @*")) {
    return add([set = taken_[0]](const KernelModel& k, const Packet& p) {
      return k.in_set(set, interface_key(p.in));
    });
  }
  if (next("oifname @*")) {
    return add([set = taken_[0]](const KernelModel& k, const Packet& p) {
      return k.in_set(set, interface_key(p.out));
    });
  }
  return false;
}

bool RuleParser::statements() {
  if (next("tcp flags & (fin | syn | rst | ack) == syn")) {
    require([](const KernelModel&, const Packet& p) { return p.protocol == kTcp; });
    return true;
  }
  if (next("log prefix \"weft *")) {
    rule_.log = "weft " + taken_[0].substr(0, taken_[0].size() - 1);
    return next("group 86 snaplen 96");
  }
  return next("counter") || next("limit rate 10/second burst 20 packets") ||
         next("update @blocked { meta l4proto . th dport counter }");
}

bool RuleParser::verdicts() {
  for (const std::string word : {"accept", "drop", "return"}) {
    if (!next(word)) continue;
    rule_.verdict = word;
    return true;
  }
  for (const std::string word : {"jump", "goto"}) {
    if (!next(word + " *")) continue;
    rule_.verdict = word;
    rule_.target = taken_[0];
    return true;
  }
  return false;
}

std::optional<KernelModel::Rule> RuleParser::parse() {
  const std::string marks = " meta mark set meta mark or *";
  if (next("iifname \"weave\"" + marks) || next("oifname \"weave\"" + marks)) return rule_;
  while (at_ < words_.size()) {
    if (!statements() && !addresses(Family::ipv4) && !addresses(Family::ipv6) && !icmp6() &&
        !ports() && !metadata() && !verdicts()) {
      return std::nullopt;
    }
  }
  return rule_;
}

}  // namespace weft::npc::test
