// SPDX-License-Identifier: Apache-2.0
// The language of access rules, an allowlist: `SOURCES -> TARGETS [PORTS]`, one rule a line.
// Users' guide: docs/access-rules.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/result.h"

namespace weft::rules {

inline constexpr std::size_t kTextMax = 256UL * 1024;  // as a signed document holds
inline constexpr std::size_t kRulesMax = 10'000;
inline constexpr std::size_t kListMax = 64;  // sources, targets or ports of one rule
inline constexpr std::size_t kNameMax = 253;

// A source or target.
struct Party {
  enum class Kind : std::uint8_t { anything, containers, host, block, internet };
  Kind kind = Kind::anything;
  std::string name{};  // of containers, in lower case; empty: all of `host`
  std::string host{};  // as written; empty: any
  IpNet block{};
  bool implied = false;  // not written: it is an address that a name is bound to
  std::string text() const;
  friend auto operator<=>(const Party&, const Party&) = default;
};

// IP protocol numbers. `icmp` also stands for ICMPv6.
enum class Protocol : std::uint8_t { icmp = 1, tcp = 6, udp = 17, sctp = 132 };
std::string_view to_string(Protocol protocol);
std::optional<Protocol> protocol_of(std::uint8_t number, Family family);

struct Ports {
  Protocol protocol = Protocol::tcp;
  std::uint16_t first = 0, last = 65535;
  bool whole() const { return first == 0 && last == 65535; }
  friend auto operator<=>(const Ports&, const Ports&) = default;
};
// "tcp/80,443 udp/53"
std::string ports_text(const std::vector<Ports>& ports);

struct Rule {
  std::size_t line = 0;  // from 1
  std::vector<Party> sources, targets;
  std::vector<Ports> ports;  // empty: every protocol
  std::string text() const;
  friend bool operator==(const Rule&, const Rule&) = default;
};
std::string parties_text(const std::vector<Party>& parties);

struct WrongLine {
  std::size_t line = 0;
  std::string why;  // with the right form
  std::string text() const { return "line " + std::to_string(line) + ": " + why; }
};

// The hosts of a line `name NAME @HOST,...` or `floating ADDRESS @HOST,...`.
struct Holders {
  std::size_t line = 0;
  std::vector<std::string> hosts;  // the words behind '@'
};

struct RuleFile {
  std::vector<Rule> rules;
  bool multicast = false;
  // Several lines for one name or address add up.
  std::multimap<std::string, Holders> owned_names;
  std::multimap<IpAddr, Holders> floating;
  std::vector<WrongLine> wrong;  // these allow nothing
  std::size_t declaration_count() const { return owned_names.size() + floating.size(); }
  // Each word behind an '@', with a line that has it.
  std::map<std::string, std::size_t> host_words() const;
  std::size_t count() const { return rules.size() + (multicast ? 1 : 0); }
};

// Undoes what editors and copying do to UTF-8 text: line ends become LF, unusual spaces plain ones,
// and other control characters '?'. Lines keep their numbers.
std::string normalized(std::string_view text);
// Of normalized text. One wrong line never affects another.
RuleFile parse_rules(std::string_view text);

Result<Party, Failure> parse_party(std::string_view word);
Result<std::vector<Ports>, Failure> parse_ports(std::string_view text);
// Whether a rule can name a container by it.
bool is_container_name(std::string_view name);
// Whether a rule can name a host by it: a nickname or a peer name.
bool is_host_word(std::string_view word);

}  // namespace weft::rules
