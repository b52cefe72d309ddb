// SPDX-License-Identifier: Apache-2.0
// Access rules as the admin key signs them: the operator's text behind a header that says whether
// they are enforced, and binds each host that they mention to a peer name. Nicknames prove nothing,
// so they are resolved once, when the rules are applied. Format: docs/wire/access-rules.md.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/peer_name.h"
#include "base/tag_name.h"
#include "router/rules/language.h"

namespace weft::rules {

enum class Mode : std::uint8_t { enforce, audit };

// Hosts report the syntax that they read.
inline constexpr std::uint8_t kTagSyntax = 2;  // net:internet, tags, `addresses` and `domain`
inline constexpr std::uint8_t kDeclarationSyntax = 3;  // the lines `name` and `floating`
inline constexpr std::uint8_t kSyntax = kDeclarationSyntax;
// `weave` recognizes a node by this problem in its report, so the text must not change.
inline constexpr std::string_view kInCluster =
    "it belongs to a Kubernetes cluster; use NetworkPolicy";
inline constexpr std::string_view kIgnoresNames =
    "its version ignores names of dns-add and names with the domain; upgrade";
// Of bound addresses, counted for each mention of their name.
inline constexpr std::size_t kImpliedMax = 20'000;

struct RuleSet {
  Mode mode = Mode::enforce;
  std::map<std::string, PeerName> hosts;                // by the word behind '@'
  std::map<std::string, std::set<IpAddr>> addresses{};  // that a name means beside its containers
  std::string domain{};  // "weave.local", which names may end with; empty: none does
  // Hosts that report no containers are cut off, except the exempt ones.
  bool strict = false;
  std::set<PeerName> exempt{};
  std::string text;  // normalized
  RuleFile file;     // parsed from it

  // The unknown peer, which matches nothing, for a word that is not bound.
  PeerName host(const std::string& word) const;
  std::string short_name(std::string name) const;
  // The tag that the word means; empty: it is a host. Older versions bind any word to a host.
  std::string_view tag(const std::string& word) const {
    return hosts.contains(word) ? "" : tag_in(word);
  }
  Tags tags() const;
  // False if lines `name` give it to other hosts.
  bool may_name(const std::string& name, PeerName peer, const Tags& peer_tags) const;
  // Whether a line `floating` gives it to this host.
  bool may_float(const IpAddr& address, PeerName peer, const Tags& peer_tags) const;
  bool names_internet() const;
  bool binds_names() const { return !addresses.empty() || !domain.empty(); }
};

std::string write_rule_set(const RuleSet& set);
// Never fails: what is not understood allows nothing and is among `file.wrong`, and an unknown mode
// enforces. An empty document means that there are no rules, and is not for this function.
RuleSet parse_rule_set(std::string_view document);
// The same for the mode alone, which is quick.
Mode mode_of(std::string_view document);

// A short name for the rules of a document, which weave-npc leaves in the kernel with them.
std::string stamp_of(std::string_view document, Mode mode);
bool is_enforcing_stamp(std::string_view stamp);

}  // namespace weft::rules
