// SPDX-License-Identifier: Apache-2.0
// nftables as far as weft's tables of policies use it: takes the steps that a NodePolicy gives,
// refuses what the kernel would refuse, and says what becomes of a packet. It reads the very text
// that is compiled for the kernel.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "plugin/npc/core/kernel_step.h"

namespace weft::npc::test {

struct Packet {
  IpAddr from, to;
  std::uint8_t protocol = 6;
  std::uint16_t port = 0;
  std::uint8_t icmp6_type = 128, hop_limit = 64;
  bool forwarded = true;    // passed the forward hook, as all but the node's own
  bool from_local = false;  // the source is an address of the node
  bool cut = false;         // its connection carries the mark
  std::string in = "weave", out = "weave";
};

class KernelModel {
 public:
  // What is wrong with the step, or nothing. A step with a problem changes nothing.
  std::string apply(const Step& step);
  KernelTables list(bool elements) const;
  void flush_ruleset() { *this = {}; }

  // What a hook's chain says; all do if there is none.
  struct Fate {
    bool accepted = true;
    std::string logged;  // the prefix, if any rule has logged it
  };
  Fate pass(const std::string& base_chain, const Packet& packet) const;

  // Chains with their rules and sets with their elements: the same for what does the same.
  std::string text() const;
  std::size_t element_count() const;

 private:
  using Match = std::function<bool(const KernelModel&, const Packet&)>;
  struct Rule {
    std::string text;
    std::vector<Match> matches;
    std::string verdict, target;  // "goto" and a chain, "vmap" and a map, …
    bool by_source = false;       // vmap
    std::string log;
  };
  struct Chain {
    Table table = Table::inet;
    std::string hook;
    std::vector<Rule> rules;
  };
  struct Set {
    Table table = Table::inet;
    std::string type;
    bool map = false, interval = false;
    std::map<std::string, std::string> elements;              // key → chain
    std::vector<std::pair<std::string, std::string>> ranges;  // of keys
  };
  friend class RuleParser;

  std::string run(const std::string& command);
  std::string add(std::vector<std::string> words, const std::string& command);
  std::string remove(const std::vector<std::string>& words, bool flush);
  std::string change(const ElementChange& change);
  std::string dangling() const;
  bool in_set(const std::string& name, const std::string& key) const;
  bool in_ranges(const std::string& name, const std::string& key) const;

  std::set<Table> tables_;
  std::map<std::string, Chain> chains_;
  std::map<std::string, Set> sets_;
};

}  // namespace weft::npc::test
