// SPDX-License-Identifier: Apache-2.0
#include "router/rules/language.h"

#include <algorithm>
#include <array>

#include "base/printable.h"
#include "base/tag_name.h"
#include "base/text.h"
#include "base/word_lists.h"
#include "router/rules/inventory.h"

namespace weft::rules {

namespace {

using std::string_view;

constexpr std::array kProtocols{Protocol::tcp, Protocol::udp, Protocol::sctp, Protocol::icmp};
constexpr string_view kArrow = "->";
constexpr string_view kRuleForm = "write SOURCE -> TARGET [PORTS], as in: web -> db tcp/5432";
constexpr string_view kPartyForm =
    "write NAME, NAME@HOST, *@HOST, @HOST, an IP block, net:internet or *";
constexpr string_view kInternet = "net:internet";
constexpr string_view kPortForm = "write tcp/80, tcp/80,443, udp/5000-5100, tcp or icmp";
constexpr string_view kNameForm = "write name NAME HOSTS, as in: name db @h1,@tag:prod";
constexpr string_view kFloatingForm =
    "write floating ADDRESS HOSTS, as in: floating 10.32.0.100 @h1,@h2";
constexpr std::size_t kQuotedMax = 60;
// Beyond it nobody reads on, and a file of another kind would give thousands.
constexpr std::size_t kWrongMax = 100;

Failure wrong_word(string_view word, string_view why, string_view form) {
  const std::string shown =
      printable(word.substr(0, kQuotedMax)) + (word.size() > kQuotedMax ? "..." : "");
  return Failure{"'" + shown + "' " + std::string(why) + "; " + std::string(form)};
}

std::string lowered(string_view text) {
  std::string out(text);
  for (char& c : out)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return out;
}

bool made_of(string_view word, string_view others) {
  return std::ranges::all_of(word, [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           others.contains(c);
  });
}

std::optional<Protocol> protocol_named(string_view word) {
  const std::string lower = lowered(word);
  for (const Protocol protocol : kProtocols)
    if (to_string(protocol) == lower) return protocol;
  return std::nullopt;
}

Result<Party, Failure> parse_block(string_view word) {
  const auto address = IpAddr::parse(word);
  const auto block = address ? IpNet::single(*address) : IpNet::parse(word);
  if (!block) return wrong_word(word, "is not a name or an IP block", kPartyForm);
  if (!block->is_subnet()) {
    return wrong_word(word, "has host bits set",
                      "write " + block->subnet().text() + ", or " + block->addr().text());
  }
  if (block->addr().multicast()) {
    return wrong_word(word, "is multicast", "allow that with a line of its own: multicast");
  }
  if (block->addr().link_local() && block->family() == Family::ipv6) {
    return wrong_word(word, "is link-local, which never passes", "use the container's name");
  }
  return Party{.kind = Party::Kind::block, .block = *block};
}

Result<std::vector<Party>, Failure> parse_parties(string_view list) {
  std::vector<Party> out;
  for (const string_view word : split(list, ',')) {
    if (word.empty()) return wrong_word(list, "has a comma without a name", "write web,cache");
    if (out.size() == kListMax) {
      return wrong_word(list, "has more than " + std::to_string(kListMax) + " entries",
                        "use several lines");
    }
    auto party = parse_party(word);
    if (!party) return party.error();
    out.push_back(std::move(*party));
  }
  return out;
}

// "80" or "5000-5100"
std::optional<Ports> parse_range(Protocol protocol, string_view text) {
  const std::size_t dash = text.find('-');
  const auto first = parse_u64(text.substr(0, dash));
  const auto last = dash == string_view::npos ? first : parse_u64(text.substr(dash + 1));
  if (protocol == Protocol::icmp || !first || !last) return std::nullopt;
  if (*first == 0 || *first > *last || *last > Ports().last) return std::nullopt;
  return Ports{protocol, static_cast<std::uint16_t>(*first), static_cast<std::uint16_t>(*last)};
}

// A number alone continues the protocol of the port before it: "tcp/80,443".
Result<void, Failure> add_ports(string_view list, std::vector<Ports>& out) {
  std::optional<Protocol> numbered;
  for (const string_view word : split(list, ',')) {
    const std::size_t slash = word.find('/');
    const auto named = protocol_named(word.substr(0, slash));
    std::optional<Ports> ports;
    if (named && slash == string_view::npos) {
      ports = Ports{.protocol = *named};
    } else if (named || numbered) {
      ports = named ? parse_range(*named, word.substr(slash + 1)) : parse_range(*numbered, word);
    }
    if (!ports) return wrong_word(list, "is not a protocol with ports from 1 to 65535", kPortForm);
    if (out.size() == kListMax) {
      return wrong_word(list, "makes more than " + std::to_string(kListMax) + " ports",
                        "use ranges or several lines");
    }
    numbered = ports->whole() ? std::nullopt : std::optional(ports->protocol);
    out.push_back(*ports);
  }
  return {};
}

Result<Rule, Failure> parse_rule(string_view text) {
  const std::size_t arrow = text.find(kArrow);
  if (arrow == string_view::npos) return wrong_word(text, "has no ->", kRuleForm);
  const string_view behind = text.substr(arrow + kArrow.size());
  const std::vector<std::string> left = split_lists(text.substr(0, arrow));
  std::vector<std::string> right = split_lists(behind);
  if (behind.contains(kArrow) || text.contains('<')) {
    return wrong_word(text, "has more than one direction", "write one line for each");
  }
  if (left.empty()) return wrong_word(text, "has no source", kRuleForm);
  if (right.empty()) return wrong_word(text, "has no target", kRuleForm);
  if (left.size() > 1) {
    return wrong_word(trim(text.substr(0, arrow)), "is several words",
                      "join sources with commas: web,cache -> db");
  }
  auto sources = parse_parties(left.front());
  if (!sources) return sources.error();
  auto targets = parse_parties(right.front());
  if (!targets) return targets.error();
  right.erase(right.begin());
  auto ports = parse_ports(join(right, " "));
  if (!ports) return ports.error();
  return Rule{
      .sources = std::move(*sources), .targets = std::move(*targets), .ports = std::move(*ports)};
}

Result<void, Failure> add_declaration(string_view text, std::size_t line, RuleFile& out) {
  const std::vector<std::string> words = split_lists(text);
  const bool of_name = lowered(words.front()) == "name";
  const string_view form = of_name ? kNameForm : kFloatingForm;
  if (words.size() != 3) return wrong_word(text, "does not have three parts", form);
  const auto parties = parse_parties(words[2]);
  if (!parties) return parties.error();
  Holders holders{.line = line, .hosts = {}};
  for (const Party& party : *parties) {
    if (party.kind != Party::Kind::host) return wrong_word(party.text(), "is not @HOST", form);
    holders.hosts.push_back(party.host);
  }
  if (of_name) {
    if (!is_container_name(words[1])) return wrong_word(words[1], "is not one name", form);
    out.owned_names.emplace(lowered(words[1]), std::move(holders));
    return {};
  }
  const auto address = IpAddr::parse(words[1]);
  if (!address || !is_reportable(*address)) {
    return wrong_word(words[1], "is not one unicast address", form);
  }
  out.floating.emplace(*address, std::move(holders));
  return {};
}

Result<void, Failure> add_line(string_view text, std::size_t line, RuleFile& out) {
  const std::string first = lowered(text.substr(0, text.find(' ')));
  // With an arrow, these words are the names of containers.
  if ((first == "name" || first == "floating") && !text.contains(kArrow)) {
    return add_declaration(text, line, out);
  }
  auto rule = parse_rule(text);
  if (!rule) return rule.error();
  rule->line = line;
  out.rules.push_back(std::move(*rule));
  return {};
}

}  // namespace

std::string_view to_string(Protocol protocol) {
  switch (protocol) {
    case Protocol::icmp:
      return "icmp";
    case Protocol::tcp:
      return "tcp";
    case Protocol::udp:
      return "udp";
    case Protocol::sctp:
      break;
  }
  return "sctp";
}

std::optional<Protocol> protocol_of(std::uint8_t number, Family family) {
  constexpr std::uint8_t kIcmpV6 = 58;
  const bool ipv4 = family == Family::ipv4;
  if (number == (ipv4 ? static_cast<std::uint8_t>(Protocol::icmp) : kIcmpV6)) return Protocol::icmp;
  for (const Protocol protocol : {Protocol::tcp, Protocol::udp, Protocol::sctp})
    if (number == static_cast<std::uint8_t>(protocol)) return protocol;
  return std::nullopt;
}

std::string Party::text() const {
  if (kind == Kind::internet) return std::string(kInternet);
  if (kind == Kind::block) {
    return block == IpNet::single(block.addr()) ? block.addr().text() : block.text();
  }
  const std::string what = kind != Kind::host && name.empty() ? "*" : name;
  return host.empty() ? what : what + "@" + host;
}

std::string parties_text(const std::vector<Party>& parties) {
  std::string out;
  for (const Party& party : parties) {
    if (!party.implied) out += (out.empty() ? "" : ",") + party.text();
  }
  return out;
}

std::string ports_text(const std::vector<Ports>& ports) {
  std::string out;
  const Ports* before = nullptr;
  for (const Ports& one : ports) {
    if (before != nullptr && before->protocol == one.protocol && !before->whole() && !one.whole()) {
      out += ',';
    } else {
      out += (out.empty() ? "" : " ") + std::string(to_string(one.protocol));
      if (!one.whole()) out += '/';
    }
    if (!one.whole()) out += std::to_string(one.first);
    if (!one.whole() && one.last != one.first) out += "-" + std::to_string(one.last);
    before = &one;
  }
  return out;
}

std::string Rule::text() const {
  const std::string ends = parties_text(sources) + " -> " + parties_text(targets);
  return ports.empty() ? ends : ends + " " + ports_text(ports);
}

std::map<std::string, std::size_t> RuleFile::host_words() const {
  std::map<std::string, std::size_t> out;
  for (const Rule& rule : rules) {
    for (const auto* parties : {&rule.sources, &rule.targets}) {
      for (const Party& party : *parties)
        out.try_emplace(party.host, rule.line);
    }
  }
  const auto add = [&out](const auto& declaration) {
    for (const std::string& word : declaration.second.hosts)
      out.try_emplace(word, declaration.second.line);
  };
  std::ranges::for_each(owned_names, add);
  std::ranges::for_each(floating, add);
  out.erase("");
  return out;
}

bool is_container_name(std::string_view name) {
  // Without the last two conditions, "db, 5432" or "db, tcp" would open every port of db.
  return !name.empty() && name.size() <= kNameMax && made_of(name, "._-") &&
         made_of(name.substr(0, 1), "_") && made_of(name.substr(name.size() - 1), "_") &&
         name.find_first_not_of("0123456789.-") != string_view::npos && !protocol_named(name);
}

bool is_host_word(std::string_view word) {
  return !word.empty() && word.size() <= kNameMax && made_of(word, "._-:");
}

Result<Party, Failure> parse_party(std::string_view word) {
  if (word == "*") return Party{};
  if (lowered(word) == kInternet) return Party{Party::Kind::internet};
  const std::size_t at = word.find('@');
  const string_view name = word.substr(0, at);
  if (at == string_view::npos) {
    if (word.starts_with(kTagPrefix)) {
      return wrong_word(
          word, "needs an @",
          "write *@tag:NAME for the containers of those hosts, or @tag:NAME for the hosts");
    }
    if (is_container_name(name)) return Party{Party::Kind::containers, lowered(name)};
    if (!protocol_named(word.substr(0, word.find('/')))) return parse_block(word);
    return wrong_word(word, "is a protocol where a name belongs", kRuleForm);
  }
  const std::string host(word.substr(at + 1));
  const bool named = is_container_name(name);
  if (!is_host_word(host) || (!named && !name.empty() && name != "*")) {
    return wrong_word(word, "is not a name on a host", kPartyForm);
  }
  return Party{name.empty() ? Party::Kind::host : Party::Kind::containers,
               named ? lowered(name) : "", host};
}

Result<std::vector<Ports>, Failure> parse_ports(std::string_view text) {
  std::vector<Ports> out;
  for (const std::string& list : split_lists(text))
    if (const auto added = add_ports(list, out); !added) return added.error();
  return out;
}

std::string normalized(std::string_view text) {
  constexpr std::array<std::pair<string_view, string_view>, 11> kReplaced{{
      {"\r\n", "\n"},
      {"\r", "\n"},
      {"\n", "\n"},
      {"\t", " "},
      {"\xC2\xA0", " "},       // no-break space
      {"\xE2\x80\xAF", " "},   // narrow no-break space
      {"\xE3\x80\x80", " "},   // ideographic space
      {"\xE2\x80\x8B", ""},    // zero-width space
      {"\xEF\xBB\xBF", ""},    // byte-order mark, also within files that were joined
      {"\xE2\x86\x92", "->"},  // the arrow that word processors make of it
      {"\x1A", ""},            // the end of a file in DOS
  }};
  std::string out;
  while (!text.empty()) {
    const auto* known = std::ranges::find_if(
        kReplaced, [&](const auto& pair) { return text.starts_with(pair.first); });
    const bool plain = known == kReplaced.end();
    const bool control = static_cast<unsigned char>(text.front()) < ' ' || text.front() == '\x7f';
    out += !plain ? known->second : control ? "?" : text.substr(0, 1);
    text.remove_prefix(plain ? 1 : known->first.size());
  }
  if (!out.empty() && !out.ends_with('\n')) out += '\n';
  return out;
}

RuleFile parse_rules(std::string_view text) {
  RuleFile out;
  if (text.size() > kTextMax) {
    out.wrong.push_back({1, "the rules have more than " + std::to_string(kTextMax) + " bytes"});
    return out;
  }
  std::size_t number = 0;
  for (const string_view line : split(text, '\n')) {
    ++number;
    const string_view said = trim(line.substr(0, line.find('#')));
    if (said.empty()) continue;
    if (lowered(said) == "multicast") {
      out.multicast = true;
      continue;
    }
    if (out.rules.size() + out.declaration_count() == kRulesMax) {
      out.wrong.push_back({number, "more than " + std::to_string(kRulesMax) +
                                       " rules; join sources or targets with commas"});
      break;
    }
    const auto added = add_line(said, number, out);
    if (!added && out.wrong.size() < kWrongMax) out.wrong.push_back({number, added.error().text});
  }
  return out;
}

}  // namespace weft::rules
