// SPDX-License-Identifier: Apache-2.0
// Plays histories of membership. Exits with status 1 if one breaks an invariant.
//
// usage: weft-lifecycle FIRST..LAST     generated histories
//        weft-lifecycle --reduce SEED   prints the steps that its failure needs
//        weft-lifecycle --replay FILE   a stored history, with the hosts' logs
#include <fstream>
#include <iostream>
#include <sstream>

#include "base/text.h"
#include "tests/sim/lifecycle/admin.h"
#include "tests/sim/lifecycle/recovery.h"

namespace weft::sim::lifecycle {
namespace {

using std::chrono::seconds;

class Player {
 public:
  Player(const Step& mesh, bool verbose)
      : verbose_(verbose), fleet_(mesh.a, std::bind_front(&Player::on_event, this)) {
    admin_.init(mesh.b != 0);
  }

  // Returns the first breach; empty: none.
  std::string play(const Script& script) {
    for (const Step& step : script) {
      if (verbose_) std::cout << to_text(step) << '\n';
      shares_.before(step);
      run(step);
      std::erase_if(fleet_.departed,
                    [this](PeerName name) { return fleet_.find(0, name).has_value(); });
      ledger_.check_directory();
      shares_.check();
      if (step.verb == Verb::wait && step.a > 4000) check_gateways(fleet_, ledger_);
      if (!ledger_.breach().empty()) return ledger_.breach();
    }
    heal();
    if (std::string open = settle(); !open.empty()) return open;
    check_addresses();
    if (std::string open = end_theft() ? settle() : ""; !open.empty()) return open;
    shares_.after_healing();
    while (shares_.check())
      world_.run_for(seconds(1));
    check_gateways(fleet_, ledger_);
    follow_advice(script.front().a % 4 == 0);
    fleet_.reuse_addresses();
    check_addresses();
    return ledger_.breach();
  }
  const Ledger& ledger() const { return ledger_; }

 private:
  void run(const Step& step) {
    if (step.verb == Verb::reuse) return fleet_.reuse_addresses();
    if (step.verb <= Verb::rmpeer) return admin_.run(step);
    if (step.verb >= Verb::steal) return run_as_thief(step);
    run_on_host(step);
    change_surroundings(step);
  }

  // A claim that was lost is repeated within two of the allocator's ticks.
  void check_addresses() {
    constexpr int kDenialSeconds = 11;
    for (int second = 0; second < kDenialSeconds && ledger_.find_duplicate(); ++second)
      world_.run_for(seconds(1));
    const auto host = ledger_.find_duplicate();
    ledger_.require(!host, "7, its address is in use twice", host.value_or(0));
  }

  void on_event(std::size_t host, const peer::PeerEffects& out) {
    ledger_.on_event(host, out);
    for (const gossip::Effect& effect : out.mesh) {
      const auto* line = std::get_if<LogLine>(&effect);
      if (verbose_ && line != nullptr && line->level != LogLevel::debug)
        std::cout << "  host " << host << ": " << line->peer << ' ' << line->text << '\n';
    }
  }

  void install(const Step& step, const TokenRecord* token) {
    Machine& machine = fleet_.machines.at(step.a);
    if (machine.installed || !world_.up(step.b) || fleet_.members(step.b).token()) return;
    machine.installed = true;
    machine.targets = {ScaleWorld::address(step.b).text()};
    ledger_.hosts.at(step.a).token = token;
    if (step.verb == Verb::impersonate) {
      machine.name = fleet_.machines.at(step.c).name;
      ledger_.hosts.at(step.a).hostile = true;
    }
    if (token == nullptr) {
      machine.password_file = fleet_.members(step.b).document().secrets;
    } else {
      if (token->token.replaces.known()) machine.name = token->token.replaces;
      machine.trust.document = trust::joining(crypto::Password(trust::token_text(token->token)));
    }
    if (step.verb == Verb::rejoin) {
      Machine& expired = fleet_.machines.at(step.c);
      machine.allocator.owned = expired.allocator.owned;
      expired.lost = true;
      world_.kill(step.c);
    }
    for (std::size_t old = 0; old < kHostCount; ++old) {
      if (old != step.a && fleet_.machines.at(old).name == machine.name)
        ledger_.on_taken_over(old, step.b);
    }
    ledger_.on_installed(step.a);
    fleet_.start(step.a);
  }

  // The daemon's health reports carry the departure to the hosts in reach.
  void leave(std::size_t host) {
    const PeerName name = fleet_.machines.at(host).name;
    const PeerUid run = world_.node(host).topology().self().uid;
    ledger_.hosts.at(host).left = ledger_.hosts.at(host).ephemeral();
    fleet_.ask(host, ipam::GiveAllAway{});
    world_.run_for(std::chrono::milliseconds(200));
    for (std::size_t other = 0; other < kHostCount; ++other) {
      if (!world_.up(other) || !world_.node(other).reachable(name)) continue;
      world_.call(other, [&](peer::Peer& peer, auto&) { peer.on_host_left(name, run); });
      if (other == 0) fleet_.departed.insert(name);
    }
  }

  void run_on_host(const Step& step) {
    if (step.verb == Verb::join && ledger_.tokens.contains(step.c))
      install(step, &ledger_.tokens.at(step.c));
    if (step.verb == Verb::enter) install(step, nullptr);
    if (step.verb == Verb::rejoin && world_.up(step.c) &&
        world_.peer_of(step.c).should_rejoin(world_.now()))
      install(step, ledger_.hosts.at(step.c).token);
    if (step.verb == Verb::allocate)
      fleet_.ask(step.a, ipam::Allocate{std::to_string(fleet_.requests()), Fleet::range()});
    if (step.verb == Verb::start) fleet_.start(step.a);
    if (step.verb == Verb::reset && world_.up(step.a)) leave(step.a);
    const bool for_good = step.verb == Verb::lose || step.verb == Verb::reset;
    if (for_good) fleet_.machines.at(step.a).lost = true;
    if (for_good || step.verb == Verb::stop) world_.kill(step.a);
  }

  void change_surroundings(const Step& step) {
    if (step.verb == Verb::wait) world_.run_for(std::chrono::milliseconds(step.a));
    if (step.verb == Verb::slow) fleet_.machines.at(step.a).clock_behind = step.b * kDay;
    if (step.verb == Verb::age) {
      world_.run_for(seconds(2));  // no message is under way for days
      fleet_.epoch += step.a * kDay;
    }
    if (step.verb != Verb::split) return;
    std::set<std::size_t> apart;
    for (std::size_t host = 0; host < kHostCount; ++host) {
      if ((step.a >> host & 1U) != 0) apart.insert(host);
      fleet_.redial(host);
    }
    world_.partition(apart);
  }

  void run_as_thief(const Step& step) {
    if (step.verb == Verb::steal) ledger_.hosts.at(stolen_ = step.a).hostile = true;
    const TokenRecord* token = ledger_.hosts.at(stolen_).token;
    if (token == nullptr) return;
    if (step.verb == Verb::impersonate) install(step, token);
    if (!world_.up(stolen_) || fleet_.members(stolen_).token()) return;
    if (step.verb == Verb::forge) forge(step, *token);
    if (step.verb != Verb::expire) return;
    for (HostRecord& record : ledger_.hosts)
      record.name_expired = record.name_expired || (record.forged && token->ephemeral);
    world_.call(stolen_, [&](peer::Peer& peer, auto& out) {
      for (const Machine& victim : fleet_.machines)
        peer.on_mesh(world_.now(), out, &gossip::Node::expire, victim.name);
    });
  }

  // The record is written into the state file, from which the peer spreads it. Its time is 0, so it
  // supersedes an honest one, and precedes any expiry of the token.
  void forge(const Step& step, const TokenRecord& token) {
    Machine& thief = fleet_.machines.at(stolen_);
    const PeerName name = fleet_.machines.at(step.a).name;
    trust::Admission forged = trust::apply_with(token.token, name, fleet_.machines.at(step.b).key);
    if (token.ephemeral) forged.lease = {.seconds = kLease, .keeper = thief.name};
    trust::countersign(forged, thief.name, Fleet::keys_of(stolen_));
    trust::Chain chain = fleet_.members(stolen_).own_chain();
    chain.insert(chain.begin(), forged);
    for (std::size_t host = 0; host < kHostCount; ++host) {
      HostRecord& record = ledger_.hosts.at(host);
      if (record.listed == 0 && (host == step.b || fleet_.machines.at(host).name == name))
        record.displaced = true;
      // It now holds an uncancelled token, in effect.
      if (record.key_spared && !token.cancelled && host == step.b &&
          fleet_.machines.at(host).name == name)
        record.displaced = true;
    }
    ledger_.hosts.at(step.a).forged = true;
    world_.kill(stolen_);
    thief.guests[name] = {.name = name, .record = {.chains = {chain}}};
    fleet_.start(stolen_);
  }

  // Every host dials the earlier ones.
  void heal() {
    if (verbose_) std::cout << "healing\n";
    world_.partition({});
    std::vector<std::string> earlier;
    for (std::size_t host = 0; host < kHostCount; ++host) {
      fleet_.machines.at(host).targets = earlier;
      fleet_.start(host);
      if (world_.up(host)) earlier.push_back(ScaleWorld::address(host).text());
    }
    world_.run_for(seconds(10));
    ledger_.check_guests();
  }

  // Returns whether there was one.
  bool end_theft() {
    for (std::size_t host = 0; host < kHostCount; ++host) {
      if (ledger_.hosts.at(host).hostile) world_.kill(host);
    }
    for (const auto& [id, token] : ledger_.tokens) {
      if (&token == ledger_.hosts.at(stolen_).token) admin_.run({Verb::cancel, id});
    }
    return stolen_ != 0;
  }

  // One signing. Returns the first breach.
  std::string settle() {
    admin_.run({Verb::tag, 0});
    world_.run_for(seconds(2));
    constexpr int kSettleSeconds = 180;
    for (int second = 0; second < kSettleSeconds && !ledger_.unsettled().empty(); ++second)
      world_.run_for(seconds(1));
    return ledger_.breach().empty() ? ledger_.unsettled() : ledger_.breach();
  }

  // Runs the command that the text names for this host. Returns whether there is one.
  bool follow(const std::string& advice, std::size_t host, bool replaces) {
    const std::string name = fleet_.machines.at(host).name.text();
    const auto says = [&](const std::string& command) {
      return advice.contains(command + " " + name);
    };
    constexpr std::size_t kSpare = kHostCount - 1, kToken = 1000;
    if (replaces && !fleet_.machines[kSpare].installed && says("weave invite --replace")) {
      admin_.run({Verb::replace, kToken, host});
      run_on_host({Verb::join, kSpare, 0, kToken});
    } else if (says("weave rmpeer")) {
      ledger_.on_taken_over(host, 0);
      fleet_.ask(0, ipam::TakeOver{.peer = name});
    } else if (says("weave revoke")) {
      admin_.run({Verb::revoke, host});
    } else {
      return false;
    }
    return true;
  }

  void follow_advice(bool replaces) {
    for (const Condition& one : admins_conditions(fleet_)) {
      std::size_t host = 1;
      while (host < kHostCount && !follow(one.text, host, replaces))
        ++host;
      if (host == kHostCount) continue;
      if (verbose_) std::cout << "followed: " << one.text << '\n';
      world_.run_for(seconds(3));
      // A takeover from an outdated ring can bring the owner's last entries to light.
      if (ledger_.has_outdated_ring() && one.code == "peer-unreachable")
        follow(one.text, host, false);
      for (const Condition& left : admins_conditions(fleet_)) {
        if (verbose_) std::cout << "left: " << left.text << '\n';
        ledger_.require(left.code != one.code || left.subject != one.subject,
                        "11, the advice does not end " + one.code, host);
      }
    }
  }

  bool verbose_;
  Fleet fleet_;
  ScaleWorld& world_ = fleet_.world;
  Ledger ledger_{fleet_};
  Admin admin_{fleet_, ledger_};
  ShareWatch shares_{fleet_, ledger_};
  std::size_t stolen_ = 0;
};

std::string breach_in(const Script& script, bool verbose = false) {
  return Player(script.front(), verbose).play(script);
}

int reduce(Script script) {
  const std::string breach = breach_in(script);
  for (std::size_t before = 0; std::exchange(before, script.size()) != script.size();) {
    for (std::size_t at = script.size() - 1; at > 0 && !breach.empty(); --at) {
      Script shorter = script;
      shorter.erase(shorter.begin() + static_cast<std::ptrdiff_t>(at));
      if (breach_in(shorter) == breach) script = std::move(shorter);
    }
  }
  std::cout << "# " << breach << '\n';
  for (const Step& step : script)
    std::cout << to_text(step) << '\n';
  return breach.empty() ? 0 : 1;
}

int replay(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  const auto script = parse_script(text.str());
  const std::string breach = script ? breach_in(*script, true) : "it cannot be read";
  if (!breach.empty()) std::cout << "broken " << path << ": " << breach << '\n';
  return breach.empty() ? 0 : 1;
}

int run(const std::vector<std::string>& words) {
  if (words.size() == 2 && words[0] == "--replay") return replay(words[1]);
  const auto seeds = split(words.empty() ? std::string_view() : words.back(), '.');
  const auto first = parse_u64(seeds.front()), last = parse_u64(seeds.back());
  if (!first || !last) {
    std::cerr << "usage: weft-lifecycle FIRST..LAST | --reduce SEED | --replay FILE\n";
    return 2;
  }
  if (words[0] == "--reduce") return reduce(generate(*first));
  std::size_t broken = 0;
  std::map<std::string, std::size_t> excused;
  for (std::uint64_t seed = *first; seed <= *last; ++seed) {
    const Script script = generate(seed);
    Player player(script.front(), false);
    const std::string breach = player.play(script);
    for (const std::string& excuse : player.ledger().excuses())
      ++excused[excuse];
    if (breach.empty()) continue;
    ++broken;
    std::cout << "broken " << seed << ": " << breach << std::endl;
  }
  for (const auto& [excuse, count] : excused)
    std::cout << "the excuse " << excuse << " applies to " << count << '\n';
  std::cout << *last - *first + 1 << " histories, " << broken << " broken\n";
  return broken == 0 ? 0 : 1;
}

}  // namespace
}  // namespace weft::sim::lifecycle

int main(int argc, char** argv) {
  return weft::sim::lifecycle::run({argv + 1, argv + argc});
}
