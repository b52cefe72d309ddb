// SPDX-License-Identifier: Apache-2.0
// Plays random histories of who belongs to a mesh, on the product's rules (gossip/trust): changes
// of the secret, revocations, splits, hosts that are away, peers without a key, a leaked secret,
// and revoked hosts that come back under other names. Any two hosts of one side meet, so what
// matters is who lets whom in, and who is told what.
//
// usage: weft-members FIRST..LAST    the last line counts; exit code 1 if a history is broken
// WEFT_MUTANT names a bug in the rules, which must break one.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/text.h"
#include "gossip/trust/members.h"

namespace weft::trust {
namespace {

using crypto::HostKey;
using crypto::HostKeyPair;
using crypto::Password;

bool mutant(std::string_view name) {
  static const char* const kChosen = std::getenv("WEFT_MUTANT");
  return kChosen != nullptr && name == kChosen;
}

const HostKeyPair& admin_key() {
  static const auto kPair = HostKeyPair::from_seed({});
  return kPair;
}

struct Host {
  Host(unsigned number, Rng& rng)
      : name(PeerName::from_u48(0x7a0000000000U + number)),
        pair(HostKeyPair::generate(rng)),
        members({.name = name, .host = &pair, .given = {Password("the first")}}) {}

  PeerName name;
  HostKeyPair pair;
  Members members;
  bool up = true;
  bool out = false;  // revoked
  unsigned side = 0;

  HostKey key() const { return pair.public_key(); }
  const std::vector<Password>& secrets() const { return members.document().secrets; }
};

// A host that an attacker makes up: it has a key, and all secrets that the attacker knows.
struct Stranger {
  PeerName name;
  HostKey key;
};

class World {
 public:
  explicit World(std::uint64_t seed) : rng_(seed) {
    const auto count = 4 + rng_.below(5);
    for (unsigned i = 0; i < count; ++i)
      hosts_.push_back(std::make_unique<Host>(i, rng_));
    keyless_.assign(rng_.below(3), digest_of(Password("the first")));
    settle();
  }

  // Returns what is wrong; empty: nothing.
  std::string play() {
    constexpr int kSteps = 14;
    for (int step = 0; step < kSteps; ++step) {
      act();
      settle();
      if (std::string wrong = check_whole(); !wrong.empty()) {
        return "step " + std::to_string(step) + ", " + last_ + ": " + wrong;
      }
    }
    return check_end();
  }

 private:
  Host& admin() { return *hosts_.front(); }

  Verdict judges(const Host& host, const Applicant& who) const {
    Knowledge known = host.members.knowledge();
    static const Struck kNobody;
    if (mutant("struck_ignored")) {
      return judge({.document = known.document, .struck = kNobody, .met = known.met}, who);
    }
    if (mutant("old_proof_counts") && who.key && !known.struck.contains(*who.key)) {
      const auto noted = known.met.find(who.name);
      if (noted != known.met.end() && noted->second.key == *who.key) return Verdict::admitted;
    }
    return judge(known, who);
  }
  static bool tells(const Host& host, PeerName name, const HostKey& key) {
    return mutant("told_to_all") || gives(host.members.knowledge(), name, key);
  }

  // Whether a host admits one of the attacker's, with all secrets that the attacker knows.
  bool lets_in(const Host& host, const Stranger& one) const {
    return judges(host, {.name = one.name, .key = one.key, .secret = common(host, known_)}) ==
           Verdict::admitted;
  }
  // The newest secret of `host` that is among the others.
  static std::optional<SecretDigest> common(const Host& host,
                                            const std::set<SecretDigest>& others) {
    for (const Password& secret : host.secrets()) {
      if (others.contains(digest_of(secret))) return digest_of(secret);
    }
    return std::nullopt;
  }
  static std::set<SecretDigest> digests(const Host& host) {
    std::set<SecretDigest> out;
    for (const Password& secret : host.secrets())
      out.insert(digest_of(secret));
    return out;
  }

  bool admit_one_another(const Host& a, const Host& b) const {
    const auto lets_in = [this](const Host& host, const Host& guest) {
      return judges(host, {.name = guest.name,
                           .key = guest.key(),
                           .secret = common(host, digests(guest))}) == Verdict::admitted;
    };
    return lets_in(a, b) && lets_in(b, a);
  }
  static void note(Host& host, const Host& guest) {
    if (const auto proved = common(host, digests(guest))) {
      host.members.note(guest.name, {.key = guest.key(), .secret = *proved});
    }
  }
  static void tell(const Host& from, Host& to) {
    if (from.members.document().number != 0 && tells(from, to.name, to.key())) {
      (void)to.members.offer(from.members.document());
    }
    (void)to.members.offer(from.members.revocations());
  }
  // A link between two hosts; true if it stays.
  bool meet(Host& a, Host& b) const {
    if (!admit_one_another(a, b)) return false;
    note(a, b);
    note(b, a);
    tell(a, b);
    tell(b, a);
    return admit_one_another(a, b);  // judged again with what was learnt
  }

  // Until no host learns anything more.
  void settle() {
    constexpr int kRoundsMax = 6;
    for (int round = 0; round < kRoundsMax; ++round) {
      const auto before = numbers();
      for (auto& a : hosts_) {
        for (auto& b : hosts_) {
          if (a->name < b->name && a->up && b->up && !a->out && !b->out && a->side == b->side) {
            meet(*a, *b);
          }
        }
      }
      listen();
      if (round > 0 && before == numbers()) break;
    }
  }
  std::vector<std::uint64_t> numbers() const {
    std::vector<std::uint64_t> out;
    for (const auto& host : hosts_)
      out.push_back(host->members.document().number + host->members.revocations().size() * 1000);
    return out;
  }

  // What the attacker hears from hosts that still let one of its own in.
  void listen() {
    for (const auto& host : hosts_) {
      if (host->out || !host->up) continue;
      for (const Stranger& stranger : strangers_)
        hear(*host, stranger.name, stranger.key);
      for (const auto& revoked : hosts_) {
        if (revoked->out && revoked->side == host->side) hear(*host, revoked->name, revoked->key());
      }
    }
  }
  void hear(const Host& host, PeerName name, const HostKey& key) {
    if (lets_in(host, {name, key}) && tells(host, name, key)) known_.merge(digests(host));
  }

  Stranger make_stranger() {
    Stranger made{.name = PeerName::from_u48(0x660000000000U + strangers_.size()), .key = {}};
    rng_.fill(made.key.bytes);
    strangers_.push_back(made);
    return made;
  }
  // The attacker tries every host, under new names and those of its revoked hosts. Returns who lets
  // it in.
  std::vector<PeerName> attack() {
    std::vector<PeerName> open;
    for (const auto& host : hosts_) {
      if (host->out || !host->up) continue;
      std::vector<Stranger> tries;
      if (!kept_) tries.push_back(make_stranger());
      for (const auto& revoked : hosts_) {
        if (revoked->out) tries.push_back({revoked->name, revoked->key()});
      }
      for (const Stranger& one : tries) {
        if (!lets_in(*host, one)) continue;
        const auto proved = common(*host, known_);
        open.push_back(host->name);
        if (proved) host->members.note(one.name, {.key = one.key, .secret = *proved});
      }
    }
    listen();
    return open;
  }

  // As `weave secret` and `revoke` do it.
  void sign(std::vector<Password> secrets) {
    auto document = *admin().members.draft();
    std::erase_if(document.member_list, [](const auto& one) { return is_placeholder(one.second); });
    if (mutant("away_left_off")) {
      for (const auto& host : hosts_) {
        if (!host->up) document.member_list.erase(host->name);
      }
    }
    if (!admin().members.struck_on_roll().empty()) secrets.resize(1, Password(""));
    document.secrets = std::move(secrets);
    trust::sign(document, admin_key());
    (void)admin().members.offer(document);
  }
  Password new_secret() { return Password("secret " + std::to_string(++made_)); }

  void change() {
    if (admin().secrets().size() != 1) return;
    const SecretDigest before = digest_of(admin().secrets().front());
    sign({new_secret(), admin().secrets().front()});
    if (rng_.below(2) != 0) known_.insert(before);  // it has leaked
  }
  void finish() {
    if (admin().secrets().size() != 2) return;
    settle();
    // The operator gives the newest to peers without a key first: the command insists.
    keyless_.assign(keyless_.size(), digest_of(admin().secrets().front()));
    sign({admin().secrets().front()});
    kept_ = false;
  }
  // As --keep-secret allows, the secret may stay, for the sake of peers without a key: then who is
  // revoked can come back under a new name, so the attacker does not try that.
  void revoke() {
    Host& host = *hosts_[1 + rng_.below(hosts_.size() - 1)];
    const auto& member_list = admin().members.document().member_list;
    const auto revoked = std::ranges::count_if(hosts_, [](const auto& h) { return h->out; });
    if (host.out || revoked == 2 || !member_list.contains(host.name)) return;
    known_.merge(digests(host));
    host.out = true;
    (void)admin().members.offer(Revocations{revocation(host.key(), admin_key())});
    kept_ = admin().secrets().size() == 1 && rng_.below(3) == 0;
    Password secret = kept_ ? admin().secrets().front() : new_secret();
    keyless_.assign(keyless_.size(), digest_of(secret));
    sign({std::move(secret)});
  }

  void act() {
    const std::uint64_t choice = rng_.below(9);
    static constexpr const char* kNames[] = {"change", "finish", "revoke", "split", "heal",
                                             "down",   "up",     "attack", "wait"};
    last_ = kNames[choice];
    if (last_ == "change") change();
    if (last_ == "finish") finish();
    if (last_ == "revoke") revoke();
    if (last_ == "attack" && !known_.empty()) attack();
    if (last_ == "down") hosts_[1 + rng_.below(hosts_.size() - 1)]->up = false;
    for (const auto& host : hosts_) {
      if (last_ == "split") host->side = static_cast<unsigned>(rng_.below(2));
      if (last_ == "heal") host->side = 0;
      if (last_ == "up") host->up = true;
    }
  }

  // Hosts that can reach one another are one mesh, and peers without a key are let in somewhere.
  std::string check_whole() {
    std::vector<Host*> there;
    for (const auto& host : hosts_) {
      if (host->up && !host->out && host->side == admin().side) there.push_back(host.get());
    }
    std::set<Host*> reached{&admin()};
    std::vector<Host*> next{&admin()};
    while (!next.empty()) {
      Host* const host = next.back();
      next.pop_back();
      for (Host* other : there) {
        if (reached.contains(other) || !admit_one_another(*host, *other)) continue;
        reached.insert(other);
        next.push_back(other);
      }
    }
    for (Host* host : there) {
      if (!reached.contains(host)) return host->name.text() + " is cut off";
    }
    for (const SecretDigest& secret : keyless_) {
      const bool welcome = std::ranges::any_of(there, [&](const Host* host) {
        return judges(*host, {.name = PeerName::from_u48(1), .key = {}, .secret = secret}) ==
               Verdict::admitted;
      });
      if (!welcome) return "a peer without a key is alone";
    }
    return "";
  }

  // When all have heard of everything the attacker is out, and all agree.
  std::string check_end() {
    for (const auto& host : hosts_) {
      host->up = true;
      host->side = 0;
    }
    settle();
    for (const auto& host : hosts_) {
      for (const auto& revoked : hosts_) {
        if (revoked->out && !host->out && lets_in(*host, {revoked->name, revoked->key()})) {
          return host->name.text() + " lets in a revoked host";
        }
      }
    }
    if (kept_) {
      change();
      settle();
    }
    if (admin().secrets().size() > 1) {
      sign({admin().secrets().front()});
      settle();
    }
    kept_ = false;
    for (const Stranger& stranger : strangers_) {
      const bool listed = admin().members.document().member_list.contains(stranger.name);
      if (listed) return "a stranger is on the roll";
      for (const auto& host : hosts_) {
        if (!host->out && lets_in(*host, stranger)) return host->name.text() + " keeps a stranger";
      }
    }
    if (!known_.empty()) {
      if (const auto open = attack(); !open.empty())
        return open[0].text() + " lets the attacker in";
    }
    for (const auto& host : hosts_) {
      if (!host->out && host->members.document().number != admin().members.document().number) {
        return host->name.text() + " has another charter";
      }
    }
    return "";
  }

  SeededRng rng_;
  std::vector<std::unique_ptr<Host>> hosts_;  // the first has the admin key
  std::vector<SecretDigest> keyless_;         // by which secret each peer without a key comes
  std::set<SecretDigest> known_;              // to the attacker
  std::vector<Stranger> strangers_;
  int made_ = 0;
  bool kept_ = false;  // the secret, when a host was revoked
  std::string last_;
};

int run(std::uint64_t first, std::uint64_t last) {
  std::size_t broken = 0;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    const std::string wrong = World(seed).play();
    if (wrong.empty()) continue;
    ++broken;
    std::printf("broken %llu: %s\n", static_cast<unsigned long long>(seed), wrong.c_str());
  }
  const unsigned long long played = last - first + 1;
  std::printf("%llu histories, %zu broken\n", played, broken);
  return broken == 0 ? 0 : 1;
}

}  // namespace
}  // namespace weft::trust

int main(int argc, char** argv) {
  const auto seeds = weft::split(argc == 2 ? argv[1] : "", '.');
  const auto first = weft::parse_u64(seeds.front());
  const auto last = weft::parse_u64(seeds.back());
  if (!first || !last) {
    std::fputs("usage: weft-members FIRST..LAST\n", stderr);
    return 2;
  }
  return weft::trust::run(*first, *last);
}
