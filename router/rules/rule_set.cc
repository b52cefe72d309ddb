// SPDX-License-Identifier: Apache-2.0
#include "router/rules/rule_set.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace weft::rules {

namespace {

constexpr std::string_view kAuditLine = "mode audit";
constexpr std::string_view kEnforceLine = "mode enforce";
constexpr std::string_view kStrictLine = "strict";
constexpr std::string_view kEnforcingStamp = "on-";
constexpr std::size_t kStampDigits = 12;  // with its prefix it fits an interface's name

void read_binding(const std::vector<std::string_view>& words, RuleSet& out) {
  const auto address = words[0] == "name" ? IpAddr::parse(words[2]) : std::nullopt;
  if (address) out.addresses[std::string(words[1])].insert(*address);
  const auto name = words[0] == "host" ? PeerName::parse(words[2]) : std::nullopt;
  if (name && name->known()) out.hosts.emplace(words[1], *name);
}

void read_header(std::string_view header, RuleSet& out) {
  for (const std::string_view line : split(header, '\n')) {
    if (line == kAuditLine) out.mode = Mode::audit;
    if (line == kStrictLine) out.strict = true;
    const std::vector<std::string_view> words = split(line, ' ');
    if (words.size() == 2 && words[0] == "domain") out.domain = words[1];
    if (words.size() == 2 && words[0] == "exempt") {
      out.exempt.insert(PeerName::parse(words[1]).value_or(PeerName()));
    }
    if (words.size() == 3) read_binding(words, out);
  }
  out.exempt.erase(PeerName());
}

// Empty: all are bound.
std::string unbound_host(const Rule& rule, const RuleSet& set) {
  for (const auto* parties : {&rule.sources, &rule.targets}) {
    for (const Party& party : *parties) {
      if (party.host.empty() || !set.tag(party.host).empty()) continue;
      if (!set.hosts.contains(party.host)) return party.host;
    }
  }
  return "";
}

// Adds to `count`, and stops adding parties at the limit.
void resolve_names(const RuleSet& set, std::vector<Party>& parties, std::size_t& count) {
  std::vector<Party> implied;
  for (Party& party : parties) {
    if (party.name.empty()) continue;
    party.name = set.short_name(std::move(party.name));
    const auto bound = set.addresses.find(party.name);
    if (bound == set.addresses.end() || !party.host.empty()) continue;
    count += bound->second.size();
    if (count > kImpliedMax) continue;
    for (const IpAddr& address : bound->second) {
      implied.push_back(
          {.kind = Party::Kind::block, .block = IpNet::single(address), .implied = true});
    }
  }
  parties.insert(parties.end(), implied.begin(), implied.end());
}

void resolve_names(RuleSet& set) {
  for (auto& [name, holders] : std::exchange(set.file.owned_names, {}))
    set.file.owned_names.emplace(set.short_name(name), std::move(holders));
  std::size_t count = 0;
  for (Rule& rule : set.file.rules) {
    const bool fitted = count <= kImpliedMax;
    resolve_names(set, rule.sources, count);
    resolve_names(set, rule.targets, count);
    if (fitted && count > kImpliedMax) {
      set.file.wrong.push_back({rule.line, "the names of dns-add stand for more than " +
                                               std::to_string(kImpliedMax) +
                                               " addresses in all; write IP blocks"});
    }
  }
}

template <class Key>
bool is_holder(const RuleSet& set, const std::multimap<Key, Holders>& lines, const Key& key,
               PeerName peer, const Tags& tags) {
  const auto means_peer = [&](const std::string& word) {
    const std::string_view tag = set.tag(word);
    return tag.empty() ? set.host(word) == peer : tags.contains(tag);
  };
  const auto [first, last] = lines.equal_range(key);
  return std::any_of(first, last, [&](const auto& line) {
    return std::ranges::any_of(line.second.hosts, means_peer);
  });
}

}  // namespace

PeerName RuleSet::host(const std::string& word) const {
  const auto found = hosts.find(word);
  return found == hosts.end() ? PeerName() : found->second;
}

std::string RuleSet::short_name(std::string name) const {
  if (domain.empty() || !name.ends_with("." + domain)) return name;
  std::string rest = name.substr(0, name.size() - domain.size() - 1);
  return is_container_name(rest) ? rest : name;
}

Tags RuleSet::tags() const {
  Tags out;
  for (const auto& [word, line] : file.host_words())
    out.emplace(tag(word));
  out.erase("");
  return out;
}

bool RuleSet::may_name(const std::string& name, PeerName peer, const Tags& peer_tags) const {
  return !file.owned_names.contains(name) ||
         is_holder(*this, file.owned_names, name, peer, peer_tags);
}

bool RuleSet::may_float(const IpAddr& address, PeerName peer, const Tags& peer_tags) const {
  return is_holder(*this, file.floating, address, peer, peer_tags);
}

bool RuleSet::names_internet() const {
  return std::ranges::any_of(file.rules, [](const Rule& rule) {
    return std::ranges::count(rule.sources, Party::Kind::internet, &Party::kind) != 0 ||
           std::ranges::count(rule.targets, Party::Kind::internet, &Party::kind) != 0;
  });
}

std::string write_rule_set(const RuleSet& set) {
  std::string out = std::string(set.mode == Mode::audit ? kAuditLine : kEnforceLine) + "\n";
  for (const auto& [word, name] : set.hosts)
    out += "host " + word + " " + name.text() + "\n";
  if (set.strict) out += std::string(kStrictLine) + "\n";
  for (const PeerName name : set.exempt)
    out += "exempt " + name.text() + "\n";
  if (!set.domain.empty()) out += "domain " + set.domain + "\n";
  for (const auto& [name, addresses] : set.addresses) {
    for (const IpAddr& address : addresses)
      out += "name " + name + " " + address.text() + "\n";
  }
  return out + "\n" + set.text;
}

RuleSet parse_rule_set(std::string_view document) {
  RuleSet out;
  const std::size_t end = document.find("\n\n");
  if (end == std::string_view::npos) {
    out.file.wrong.push_back({1, "the rules are in a format that this version does not know"});
    return out;
  }
  read_header(document.substr(0, end), out);
  out.text = normalized(document.substr(end + 2));
  out.file = parse_rules(out.text);
  std::erase_if(out.file.rules, [&](const Rule& rule) {
    const std::string host = unbound_host(rule, out);
    if (!host.empty()) out.file.wrong.push_back({rule.line, "the host " + host + " is unknown"});
    return !host.empty();
  });
  resolve_names(out);
  return out;
}

Mode mode_of(std::string_view document) {
  RuleSet header;
  const std::size_t end = document.find("\n\n");
  if (end != std::string_view::npos) read_header(document.substr(0, end), header);
  return header.mode;
}

std::string stamp_of(std::string_view document, Mode mode) {
  return std::string(mode == Mode::enforce ? kEnforcingStamp : "au-") +
         short_digest(document, kStampDigits);
}

bool is_enforcing_stamp(std::string_view stamp) {
  return stamp.starts_with(kEnforcingStamp);
}

}  // namespace weft::rules
