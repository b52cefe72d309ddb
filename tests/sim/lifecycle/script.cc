// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/lifecycle/script.h"

#include <algorithm>
#include <array>

#include "base/rng.h"
#include "base/text.h"

namespace weft::sim::lifecycle {
namespace {

struct VerbInfo {
  std::string_view word;
  std::size_t arguments = 0;
  std::size_t weight = 0;
};
// In the order of Verb.
constexpr std::array<VerbInfo, 28> kVerbs{
    {{"mesh", 2, 0},        {"invite", 3, 4}, {"replace", 2, 3},  {"cancel", 1, 1},
     {"tag", 1, 4},         {"apply", 1, 3},  {"revoke", 2, 4},   {"interrupt", 1, 1},
     {"takeover", 1, 0},    {"rotate", 0, 1}, {"rmpeer", 1, 3},   {"join", 3, 9},
     {"enter", 2, 1},       {"rejoin", 3, 0}, {"allocate", 1, 5}, {"stop", 1, 2},
     {"start", 1, 3},       {"lose", 1, 1},   {"reset", 1, 2},    {"split", 1, 9},
     {"wait", 1, 2},        {"age", 1, 3},    {"slow", 2, 1},     {"steal", 1, 0},
     {"impersonate", 3, 4}, {"forge", 2, 7},  {"expire", 0, 4},   {"reuse", 0, 0}}};

class Generator {
 public:
  explicit Generator(std::uint64_t seed)
      : rng_(seed), hostile_(seed % 2 == 1), reuses_(seed % 7 > 1) {
    script_.push_back({Verb::mesh, seed, rng_.below(2)});
    add({Verb::invite, tokens_++, days(), 0});
    add({Verb::join, hosts_++, 0, 0}, kJoinTime);
    add(draw(Verb::invite));
    add({Verb::join, hosts_++, rng_.below(2), 1}, kJoinTime);
    if (hostile_) add({Verb::steal, kStolen});
    for (std::size_t left = 4 + rng_.below(20); left > 0; --left) {
      if (rng_.below(6) == 0) add_absence();
      if (rng_.below(20) == 0) add_runner();
      if (rng_.below(30) == 0) add_false_removal();
      if (hostile_ && rng_.below(6) == 0) add_attack();
      constexpr std::array<std::size_t, 6> kPauses{0, 30, 300, 1500, 1500, 4000};
      const Step step = draw(draw_verb());
      add(step, kPauses.at(rng_.below(kPauses.size())));
    }
  }
  const Script& script() const { return script_; }

 private:
  static constexpr std::size_t kJoinTime = 2000, kStolen = 2;

  void add(const Step& step, std::size_t pause = 300) {
    script_.push_back(step);
    if (pause != 0) script_.push_back({Verb::wait, pause});
    if (reuses_) script_.push_back({Verb::reuse});
  }
  std::size_t days() { return rng_.below(2) == 0 ? 1 : 60; }
  std::size_t host() { return rng_.below(hosts_); }
  std::size_t guest() { return 1 + rng_.below(hosts_ - 1); }
  // The last host never joins, and lends its name and key to forgeries.
  std::size_t next_host() { return hosts_ + 1 < kHostCount ? hosts_++ : 0; }
  std::size_t victim() { return rng_.below(2) == 0 ? kHostCount - 1 : host(); }

  // Independent steps would rarely form these sequences.
  // Hosts join while the admin's host is cut off, and it signs before it is back.
  void add_absence() {
    add({Verb::split, 1});
    const Step join = draw(Verb::join);
    add({Verb::join, join.a, rng_.below(2) == 0 ? 1 : guest(), join.c}, kJoinTime);
    constexpr std::array kCommands{Verb::age, Verb::tag, Verb::replace, Verb::revoke, Verb::rotate};
    for (std::size_t left = 1 + rng_.below(3); left > 0; --left)
      add(draw(kCommands.at(rng_.below(kCommands.size()))));
    add({Verb::split, 0}, kJoinTime);
  }
  // An ephemeral host starts a container, and ends in one of three ways.
  void add_runner() {
    const std::size_t through = rng_.below(2), runner = next_host();
    if (runner == 0) return;
    add({Verb::invite, tokens_, 60, 1});
    add({Verb::join, runner, through, tokens_++}, kJoinTime);
    add({Verb::allocate, runner}, kJoinTime);
    constexpr std::array kEnds{Verb::reset, Verb::lose, Verb::stop};
    const Verb end = kEnds.at(rng_.below(kEnds.size()));
    add({end, runner}, end == Verb::reset ? 8000 : 30'000);
    if (end != Verb::stop) return;
    add({Verb::start, runner}, kJoinTime);
    add({Verb::rejoin, next_host(), through, runner}, kJoinTime);
  }
  void add_false_removal() {
    const std::size_t target = guest();
    add({Verb::allocate, target}, kJoinTime);
    add({Verb::split, std::size_t{1} << target}, kJoinTime);
    add({Verb::takeover, target});
    add({Verb::split, 0}, kJoinTime);
  }
  void add_attack() {
    if (rng_.below(3) != 0) {
      add(draw(Verb::forge), kJoinTime);
      return add(rng_.below(2) == 0 ? Step{Verb::expire} : Step{Verb::revoke, kHostCount - 1});
    }
    const std::size_t target = guest();
    add({Verb::apply, target});
    add({Verb::revoke, target}, kJoinTime);
    add({Verb::impersonate, next_host(), host(), target}, kJoinTime);
  }

  Verb draw_verb() {
    const auto count = static_cast<std::size_t>(hostile_ ? Verb::reuse : Verb::steal);
    while (true) {
      const std::size_t index = rng_.below(count);
      if (rng_.below(9) < kVerbs.at(index).weight) return static_cast<Verb>(index);
    }
  }

  Step draw(Verb verb) {
    const std::size_t through = host();
    if (verb == Verb::invite) return {verb, tokens_++, days(), rng_.below(2)};
    if (verb == Verb::cancel) return {verb, rng_.below(tokens_)};
    if (verb == Verb::join) return {verb, next_host(), through, rng_.below(tokens_)};
    if (verb == Verb::enter || verb == Verb::impersonate)
      return {verb, next_host(), through, guest()};
    if (verb == Verb::forge) return {verb, victim(), rng_.below(3) == 0 ? victim() : host()};
    if (verb == Verb::wait) return {verb, 25'000};
    if (verb == Verb::age) return {verb, rng_.below(4) == 0 ? 40U : 2U};
    if (verb == Verb::slow) return {verb, through, 3};
    if (verb == Verb::stop || verb == Verb::start || verb == Verb::allocate) return {verb, through};
    if (verb == Verb::split)
      return {verb, rng_.below(3) == 0 ? rng_.below(1U << kHostCount) : rng_.below(2)};
    if (verb == Verb::revoke)
      return {verb, hostile_ && rng_.below(2) == 0 ? kStolen : guest(), rng_.below(2)};
    if (verb != Verb::replace) return {verb, guest()};
    const std::size_t lost = guest();
    add({rng_.below(2) == 0 ? Verb::lose : Verb::stop, lost}, kJoinTime);
    add({verb, tokens_, lost});
    return {Verb::join, next_host(), rng_.below(2) * through, tokens_++};
  }

  SeededRng rng_;
  bool hostile_, reuses_;
  std::size_t hosts_ = 1, tokens_ = 0;
  Script script_;
};

}  // namespace

Script generate(std::uint64_t seed) {
  return Generator(seed).script();
}

std::string to_text(const Step& step) {
  const VerbInfo& info = kVerbs.at(static_cast<std::size_t>(step.verb));
  std::vector<std::string> words{std::string(info.word), std::to_string(step.a),
                                 std::to_string(step.b), std::to_string(step.c)};
  words.resize(1 + info.arguments);
  return join(words, " ");
}

std::optional<Script> parse_script(std::string_view text) {
  Script out;
  for (const std::string_view line : split(text, '\n')) {
    if (line.empty() || line.starts_with('#')) continue;
    auto words = split(line, ' ');
    const auto* info = std::ranges::find(kVerbs, words.front(), &VerbInfo::word);
    if (info == kVerbs.end() || words.size() != 1 + info->arguments) return std::nullopt;
    words.resize(4, "0");
    const auto a = parse_u64(words[1]), b = parse_u64(words[2]), c = parse_u64(words[3]);
    if (!a || !b || !c) return std::nullopt;
    out.push_back({static_cast<Verb>(info - kVerbs.begin()), *a, *b, *c});
  }
  if (out.empty() || out.front().verb != Verb::mesh) return std::nullopt;
  return out;
}

}  // namespace weft::sim::lifecycle
