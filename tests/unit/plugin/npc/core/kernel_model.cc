// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/plugin/npc/core/kernel_model.h"

#include <algorithm>

#include "base/text.h"
#include "router/host/linux/nft_language.h"
#include "tests/unit/plugin/npc/core/rule_parser.h"

namespace weft::npc::test {

namespace {

using Verb = ElementChange::Verb;

std::size_t key_size(const std::string& type) {
  std::size_t size = 0;
  for (const std::string& part : words_of(type)) {
    if (part == "ipv6_addr" || part == "ifname") size += 16;
    if (part == "ipv4_addr" || part == "inet_proto" || part == "inet_service") size += 4;
  }
  return size;
}

// What stands between two pieces of text.
std::string between(const std::string& text, const std::string& before, const std::string& after) {
  const std::size_t start = text.find(before);
  if (start == std::string::npos) return "";
  const std::size_t from = start + before.size();
  return std::string(trim(std::string_view(text).substr(from, text.find(after, from) - from)));
}

// A mapped address in a set of IPv6 has 16 bytes, too.
std::string key_of_text(std::string_view text) {
  const auto address = IpAddr::parse(text);
  if (!address) return key_of_port(static_cast<std::uint16_t>(parse_u64(text).value_or(0)));
  const bool ipv6 = text.contains(':');
  return ipv6 ? std::string(as_text(ByteView(address->octets()))) : key_of_address(*address);
}

}  // namespace

std::string KernelModel::apply(const Step& step) {
  const KernelModel before = *this;
  std::string problem;
  if (const auto* text = std::get_if<RunNft>(&step)) {
    // The text that the kernel would get must be one that we can send to it.
    const auto script = linux_net::compile_nft(text->commands, 1);
    if (!script) problem = script.error().text;
    for (std::string_view line : split(text->commands, '\n')) {
      if (problem.empty() && !line.empty()) problem = run(std::string(line));
    }
  } else if (const auto* elements = std::get_if<ChangeElements>(&step)) {
    for (const ElementChange& part : elements->changes)
      if (problem.empty()) problem = change(part);
  }
  if (problem.empty()) problem = dangling();
  if (!problem.empty()) *this = before;
  return problem;
}

std::string KernelModel::run(const std::string& command) {
  const std::vector<std::string> words = words_of(command);
  if (words.size() < 4 || words[3] != kTableName) return "not ours: " + command;
  if (words[0] == "add") return add(words, command);
  if (words[0] == "flush" || words[0] == "delete") return remove(words, words[0] == "flush");
  return "unknown: " + command;
}

std::string KernelModel::add(std::vector<std::string> words, const std::string& command) {
  const Table table = words[2] == "inet" ? Table::inet : Table::bridge;
  if (words[1] == "table") {
    tables_.insert(table);
    return "";
  }
  if (!tables_.contains(table)) return "no table: " + command;
  // Sets of one name in both tables are the markers, which hold nothing.
  const std::string& name = words[4];
  if (words[1] == "set" || words[1] == "map") {
    Set set{.table = table, .type = between(command, "type ", ";"), .map = words[1] == "map"};
    set.interval = command.contains("flags interval");
    const std::string elements = between(command, "elements = {", "}");
    for (std::string_view element : split(elements, ',')) {
      if (elements.empty()) break;
      const auto ends = split(trim(element), '-');
      set.ranges.emplace_back(key_of_text(ends.front()), key_of_text(ends.back()));
    }
    const auto [there, made] =
        sets_.try_emplace(name[0] == 'v' && table == Table::bridge ? name + "/bridge" : name, set);
    if (!made)
      there->second.ranges.insert(there->second.ranges.end(), set.ranges.begin(), set.ranges.end());
  } else if (words[1] == "chain") {
    chains_.try_emplace(name, Chain{.table = table, .hook = between(command, "hook ", ";")});
  } else if (words[1] == "rule") {
    auto chain = chains_.find(name);
    if (chain == chains_.end()) return "no chain: " + command;
    const std::string text = command.substr(command.find(" " + name + " ") + name.size() + 2);
    auto rule = RuleParser(text).parse();
    if (!rule) return "no rule that we know: " + command;
    chain->second.rules.push_back(std::move(*rule));
  } else if (words[1] == "element") {
    const std::string list = between(command, "{", "}");
    for (std::string_view element : split(list, ',')) {
      std::string key;
      for (const std::string& word : words_of(std::string(element)))
        if (word != ".") key += key_of_address(*IpAddr::parse(word));
      if (key.size() != key_size(sets_.at(name).type)) return "keys of another size in " + name;
      sets_.at(name).elements[key];
    }
  }
  return "";
}

std::string KernelModel::remove(const std::vector<std::string>& words, bool flush) {
  const Table table = words[2] == "inet" ? Table::inet : Table::bridge;
  if (words[1] == "table") {
    if (!tables_.contains(table)) return "no such table";
    for (auto& [name, chain] : chains_)
      if (chain.table == table) chain.rules.clear();
    if (flush) return "";
    std::erase_if(chains_, [&](const auto& entry) { return entry.second.table == table; });
    std::erase_if(sets_, [&](const auto& entry) { return entry.second.table == table; });
    tables_.erase(table);
    return "";
  }
  std::string name = words[4];
  if (name[0] == 'v' && table == Table::bridge) name += "/bridge";
  if (words[1] == "chain") {
    auto chain = chains_.find(name);
    if (chain == chains_.end()) return "no such chain: " + name;
    chain->second.rules.clear();
    if (!flush) chains_.erase(chain);
    return "";
  }
  auto set = sets_.find(name);
  if (set == sets_.end()) return "no such set: " + name;
  set->second.elements.clear();
  set->second.ranges.clear();
  if (!flush) sets_.erase(set);
  return "";
}

std::string KernelModel::change(const ElementChange& change) {
  auto found = sets_.find(change.set);
  if (found == sets_.end() || found->second.table != change.table) return "no set " + change.set;
  Set& set = found->second;
  const Elements& elements = change.elements;
  if (elements.key_size != key_size(set.type)) return "keys of another size in " + change.set;
  const bool chains = set.map && change.verb == Verb::add;
  if (elements.chains.size() != (chains ? elements.count() : 0)) return "chains in " + change.set;
  for (std::size_t i = 0; i < elements.count(); ++i) {
    const std::string key(as_text(elements.key(i)));
    if (change.verb == Verb::remove) {
      if (set.elements.erase(key) == 0) return "ENOENT in " + change.set;
      continue;
    }
    const std::string chain = chains ? elements.chains[i] : "";
    if (set.elements.try_emplace(key, chain).first->second != chain)
      return "EEXIST in " + change.set;
  }
  return "";
}

// What refers to something that is not there: the kernel would have refused to take it away.
std::string KernelModel::dangling() const {
  for (const auto& [name, set] : sets_) {
    for (const auto& [key, chain] : set.elements)
      if (!chain.empty() && !chains_.contains(chain)) return name + " leads to no chain " + chain;
  }
  for (const auto& [name, chain] : chains_) {
    for (const Rule& rule : chain.rules) {
      const bool to_chain = rule.verdict == "jump" || rule.verdict == "goto";
      if (to_chain && !chains_.contains(rule.target)) return name + " leads to no " + rule.target;
      for (const std::string& word : words_of(rule.text)) {
        if (word[0] == '@' && !sets_.contains(word.substr(1))) return name + " uses no " + word;
      }
    }
  }
  return "";
}

bool KernelModel::in_set(const std::string& name, const std::string& key) const {
  auto set = sets_.find(name);
  return set != sets_.end() && set->second.elements.contains(key);
}

bool KernelModel::in_ranges(const std::string& name, const std::string& key) const {
  auto set = sets_.find(name);
  return set != sets_.end() &&
         std::any_of(set->second.ranges.begin(), set->second.ranges.end(),
                     [&](const auto& range) { return range.first <= key && key <= range.second; });
}

KernelTables KernelModel::list(bool elements) const {
  KernelTables out;
  for (const auto& [name, chain] : chains_)
    (chain.table == Table::inet ? out.inet_names : out.bridge_names).insert(name);
  for (const auto& [name, set] : sets_) {
    (set.table == Table::inet ? out.inet_names : out.bridge_names)
        .insert(name.substr(0, name.find('/')));
    if (!elements || set.elements.empty()) continue;
    Elements& into = out.elements[name];
    into.key_size = key_size(set.type);
    for (const auto& [key, chain] : set.elements) {
      append(into.keys, as_bytes(key));
      if (set.map) into.chains.push_back(chain);
    }
  }
  for (const auto& [name, chain] : chains_)
    if (elements) out.rules[name] = chain.rules.size();
  return out;
}

KernelModel::Fate KernelModel::pass(const std::string& base_chain, const Packet& packet) const {
  Fate fate;
  std::vector<std::pair<const std::vector<Rule>*, std::size_t>> stack;
  auto enter = [&](const std::string& name) {
    stack.emplace_back(&chains_.at(name).rules, 0);
  };
  if (!chains_.contains(base_chain)) return fate;
  enter(base_chain);
  while (!stack.empty()) {
    auto& [rules, at] = stack.back();
    if (at == rules->size()) {
      stack.pop_back();
      continue;
    }
    const Rule& rule = (*rules)[at++];
    const bool matches = std::all_of(rule.matches.begin(), rule.matches.end(),
                                     [&](const Match& match) { return match(*this, packet); });
    if (!matches) continue;
    if (!rule.log.empty()) fate.logged = rule.log;
    if (rule.verdict == "accept") return fate;
    if (rule.verdict == "drop") {
      fate.accepted = false;
      return fate;
    }
    std::string target = rule.target;
    if (rule.verdict == "vmap") {
      const auto& elements = sets_.at(rule.target).elements;
      auto found = elements.find(key_of_address(rule.by_source ? packet.from : packet.to));
      if (found == elements.end()) continue;
      target = found->second;
    }
    if (rule.verdict == "return" || rule.verdict == "goto" || rule.verdict == "vmap") {
      stack.pop_back();
    }
    if (!target.empty()) enter(target);
  }
  return fate;
}

std::string KernelModel::text() const {
  std::string out;
  for (const auto& [name, set] : sets_) {
    out += "set " + name + " " + set.type;
    for (const auto& [key, chain] : set.elements)
      out += " " + to_hex(as_bytes(key)) + chain;
    for (const auto& [first, last] : set.ranges)
      out += " " + to_hex(as_bytes(first)) + "-" + to_hex(as_bytes(last));
    out += "\n";
  }
  for (const auto& [name, chain] : chains_) {
    out += "chain " + name + " " + chain.hook + "\n";
    for (const Rule& rule : chain.rules)
      out += "  " + rule.text + "\n";
  }
  return out;
}

std::size_t KernelModel::element_count() const {
  std::size_t count = 0;
  for (const auto& [name, set] : sets_)
    count += set.elements.size();
  return count;
}

}  // namespace weft::npc::test
