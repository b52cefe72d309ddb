// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/leadership.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include "base/rng.h"
#include "plugin/kube/core/replacement.h"

namespace leadership_test {

using namespace weft;
using namespace weft::kube;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr TimePoint kStart{};

Leadership seen(Role role, const Others& others, TimePoint now = kStart) {
  Leadership leadership(role);
  leadership.on_look(now, others);
  return leadership;
}

}  // namespace

TEST_CASE("leadership: a primary serves whenever nobody does") {
  CHECK(seen(Role::primary, {}).may_serve(kStart));
  CHECK(seen(Role::primary, {.standby = true}).may_serve(kStart));
  CHECK_FALSE(seen(Role::primary, {.serving = true}).may_serve(kStart));
}

TEST_CASE(
    "leadership: a standby takes over from those that it has seen serve, unless there is an heir") {
  Leadership leadership(Role::standby);
  leadership.on_look(kStart, {});
  CHECK_FALSE(leadership.may_serve(kStart));  // Weave may run here
  leadership.on_look(kStart, {.serving = true});
  CHECK_FALSE(leadership.may_serve(kStart));
  leadership.on_look(kStart, {.heir = true});
  CHECK_FALSE(leadership.may_serve(kStart));
  leadership.on_look(kStart, {});
  CHECK(leadership.may_serve(kStart));
}

TEST_CASE("leadership: what was forgotten must be seen anew, and nobody serves for a while") {
  Leadership leadership = seen(Role::standby, {.serving = true});
  leadership.forget(kStart);
  leadership.on_look(kStart, {});
  CHECK_FALSE(leadership.may_serve(kStart + seconds(10)));
  Leadership primary = seen(Role::primary, {.serving = true});
  primary.forget(kStart);
  primary.on_look(kStart, {});
  CHECK_FALSE(primary.may_serve(kStart + seconds(2)));
  CHECK(primary.may_serve(kStart + Leadership::kRenewal));
}

TEST_CASE("leadership: where Weft served before, a standby does not wait for a primary for ever") {
  Leadership leadership(Role::standby);
  leadership.on_history(true);
  leadership.on_look(kStart, {});
  CHECK_FALSE(leadership.may_serve(kStart + seconds(29)));
  CHECK(leadership.may_serve(kStart + Leadership::kAbsence));
  leadership.on_look(kStart + seconds(29), {.heir = true});
  leadership.on_look(kStart + seconds(30), {});
  CHECK_FALSE(leadership.may_serve(kStart + seconds(59)));  // from when it was gone again
  leadership.on_history(false);
  CHECK_FALSE(leadership.may_serve(kStart + seconds(90)));
}

TEST_CASE("leadership: asked to end, a waiting standby stays for the one that counted on it") {
  Leadership leadership = seen(Role::standby, {.serving = true, .leaving = true});
  CHECK_FALSE(leadership.may_leave());  // nobody has asked
  leadership.on_end_asked(kStart);
  CHECK_FALSE(leadership.may_leave());
  leadership.on_look(kStart, {.serving = true, .heir = true, .leaving = true});
  CHECK(leadership.may_leave());
  leadership.on_look(kStart, {.serving = true});
  CHECK(leadership.may_leave());
  leadership.on_look(kStart, {});
  CHECK(leadership.may_serve(kStart));  // it has gone meanwhile
}

TEST_CASE("leadership: asked to end, a waiting primary begins nothing") {
  Leadership leadership = seen(Role::primary, {.serving = true});
  leadership.on_end_asked(kStart);
  CHECK(leadership.may_leave());
  leadership.on_look(kStart, {});
  CHECK_FALSE(leadership.may_serve(kStart));
}

TEST_CASE("leadership: fresh is what another served until a moment ago") {
  Leadership leadership = seen(Role::primary, {});
  CHECK_FALSE(leadership.fresh(kStart));
  leadership.on_look(kStart, {.serving = true});
  CHECK(leadership.fresh(kStart + seconds(1)));
  CHECK_FALSE(leadership.fresh(kStart + Leadership::kFresh));
}

TEST_CASE("leadership: a standby hands over to an heir, a primary does not") {
  CHECK(seen(Role::standby, {.heir = true}).must_hand_over());
  CHECK_FALSE(seen(Role::standby, {}).must_hand_over());
  CHECK_FALSE(seen(Role::primary, {.heir = true}).must_hand_over());
}

TEST_CASE("leadership: alone, a primary ends at once") {
  Leadership leadership = seen(Role::primary, {});
  CHECK_FALSE(leadership.may_end(kStart));  // nobody has asked
  leadership.on_end_asked(kStart);
  CHECK(leadership.may_end(kStart));
}

TEST_CASE(
    "leadership: whoever is followed by another ends a little later, if that one is still there") {
  for (const auto& [role, others] : {std::pair{Role::primary, Others{.standby = true}},
                                     {Role::primary, Others{.heir = true}},
                                     {Role::standby, Others{.heir = true}}}) {
    Leadership leadership = seen(role, others);
    leadership.on_end_asked(kStart);
    CHECK_FALSE(leadership.may_end(kStart + milliseconds(1999)));
    CHECK(leadership.may_end(kStart + Leadership::kSettle));
    leadership.on_end_asked(kStart + seconds(1));  // asked again: no more patience than before
    CHECK(leadership.may_end(kStart + Leadership::kSettle));
  }
}

TEST_CASE("leadership: a standby that has just gone is waited for, for a while") {
  Leadership leadership = seen(Role::primary, {.standby = true});
  leadership.on_end_asked(kStart);
  leadership.on_look(kStart + seconds(1), {});
  CHECK_FALSE(leadership.may_end(kStart + seconds(3)));
  leadership.on_look(kStart + seconds(12), {.standby = true});
  CHECK(leadership.may_end(kStart + seconds(12)));
  leadership.on_look(kStart + seconds(13), {});
  CHECK_FALSE(leadership.may_end(kStart + seconds(39)));
  CHECK(leadership.may_end(kStart + Leadership::kPatience));
}

TEST_CASE("leadership: one that was seen long ago is not") {
  Leadership leadership = seen(Role::primary, {.standby = true});
  const TimePoint later = kStart + Leadership::kRemembered;
  leadership.on_look(later, {});
  leadership.on_end_asked(later);
  CHECK(leadership.may_end(later));
}

TEST_CASE("leadership: a standby that serves waits for a primary, for a while") {
  Leadership leadership = seen(Role::standby, {.serving = true});
  leadership.on_look(kStart, {});
  leadership.on_end_asked(kStart);
  CHECK_FALSE(leadership.may_end(kStart + seconds(39)));
  CHECK(leadership.may_end(kStart + Leadership::kPatience));
}

TEST_CASE("leadership: a pod that is being replaced stays until a successor or an uninstall") {
  for (const Role role : {Role::primary, Role::standby}) {
    Leadership leadership = seen(role, {.standby = true});
    leadership.on_end_asked(kStart);
    leadership.on_being_replaced(true);
    CHECK_FALSE(leadership.overdue(kStart + seconds(39)));
    const TimePoint later = kStart + std::chrono::hours(48);
    leadership.on_look(later, {});
    CHECK_FALSE(leadership.may_end(later));
    CHECK(leadership.overdue(later));

    Leadership repaired = leadership;
    repaired.on_look(later, {.standby = true});
    CHECK(repaired.may_end(later));

    // Not at once: an undo leaves the node without a standby pod for a moment.
    leadership.on_being_replaced(false);
    leadership.on_look(later + seconds(39), {});
    CHECK_FALSE(leadership.may_end(later + seconds(39)));
    CHECK(leadership.may_end(later + Leadership::kPatience));
  }
}

TEST_CASE("leadership: only a deleted pod beside a wanted standby is being replaced") {
  const auto pod = [](const std::string& name, const std::string& set, bool deleted) {
    return R"({"metadata":{"name":")" + name + R"(","labels":{"name":")" + set + R"("})" +
           (deleted ? R"(,"deletionTimestamp":"2026-01-01T00:00:00Z"}})" : "}}");
  };
  const PodPlace own{.name_space = "kube-system", .pod = "own", .node = "k1"};
  const auto among = [&own](const std::string& a, const std::string& b) {
    return is_being_replaced(own, {.status = kOk, .body = R"({"items":[)" + a + "," + b + "]}"});
  };
  const std::string standby = "weave-net-standby";
  CHECK(among(pod("own", standby, true), pod("new", standby, false)) == true);
  CHECK(among(pod("own", "weave-net", true), pod("new", standby, false)) == true);
  // A node's shutdown, a forced deletion, an uninstall, and a rollback to Weave.
  CHECK(among(pod("own", "weave-net", false), pod("new", standby, false)) == false);
  CHECK(among(pod("other", "weave-net", true), pod("new", standby, false)) == false);
  CHECK(among(pod("own", "weave-net", true), pod("new", standby, true)) == false);
  CHECK(among(pod("own", standby, true), pod("weave", "weave-net", false)) == false);
  CHECK(is_being_replaced(own, {.status = 401, .body = "{}"}) == false);
  CHECK(is_being_replaced(own, {.status = 403, .body = "{}"}) == false);
  CHECK_FALSE(is_being_replaced(own, {.status = kUnavailable, .body = "{}"}).has_value());
}

namespace {

// What a pod's template leads to.
enum class Fault : std::uint8_t { none, no_image, cannot_serve };

// One pod of a node, of either DaemonSet.
struct Process {
  Role role = Role::primary;
  Leadership leadership{Role::primary};
  int revision = 0;
  Fault fault = Fault::none;
  bool here = false, serving = false, heir = false, standby = false, leaving = false;
  TimePoint starts{};             // its container
  TimePoint serves_from{};        // weaver takes a moment to start
  std::optional<TimePoint> ends;  // and to end: until then it leads
  bool goes = false;              // with the end of weaver
  bool gone = false;
};

// A node with its kubelet and both DaemonSet controllers. `surge`: the standby has maxSurge.
class Node {
 public:
  Node(std::uint64_t seed, bool surge) : rng_(seed), surge_(surge) {
    for (const Role role : {Role::primary, Role::standby})
      create(role, kStart);
  }

  void step(TimePoint now) {
    for (const Role role : {Role::primary, Role::standby})
      control(role, now);
    for (Process& p : all_) {
      if (!p.here && !p.gone && p.fault != Fault::no_image && now >= p.starts) start(p, now);
      if (p.here) act(p, now);
    }
    std::erase_if(all_, [](const Process& p) { return p.gone; });
    if (std::ranges::count(all_, true, &Process::serving) > 1) FAIL("two serve at once");
    const bool served = std::any_of(all_.begin(), all_.end(), [&](const Process& p) {
      return p.serving && p.fault == Fault::none && !p.ends && now >= p.serves_from;
    });
    if (served) last_served_ = now;
    longest_gap_ = std::max(longest_gap_, now - last_served_);
  }
  void roll(Role role, Fault fault) { wanted_[role] = {wanted_[role].first + 1, fault}; }
  Duration longest_gap() const { return longest_gap_; }
  bool rolled_out() {
    return all_.size() == 2 && std::ranges::all_of(all_, [&](const Process& p) {
             return p.revision == wanted_[p.role].first &&
                    (p.role == Role::primary ? p.serving : p.standby);
           });
  }

 private:
  void create(Role role, TimePoint starts) {
    all_.push_back({.role = role,
                    .leadership = Leadership(role),
                    .revision = wanted_[role].first,
                    .fault = wanted_[role].second,
                    .starts = starts,
                    .ends = {}});
  }
  void control(Role role, TimePoint now) {
    const bool surge = surge_ && role == Role::standby;
    const auto is_new = [&, revision = wanted_[role].first](const Process& p) {
      return p.role == role && p.revision == revision;
    };
    const auto next = std::ranges::find_if(all_, is_new);
    const bool available = next != all_.end() && next->here && now >= next->starts + seconds(5);
    bool has_old = false;
    for (Process& p : all_) {
      if (p.role != role || is_new(p)) continue;
      has_old = true;
      p.gone = !p.here;
      if (!surge || available) p.leadership.on_end_asked(now);
    }
    if (next == all_.end() && (surge || !has_old))
      create(role, now + (surge_ ? milliseconds(rng_.next() % 14000)
                                 : seconds(8) + milliseconds(rng_.next() % 6000)));
  }
  void start(Process& p, TimePoint now) {
    p.leadership = Leadership(p.role);
    look(p, now);
    p.here = p.fault == Fault::none || !p.leadership.needs_preflight();
    if (!p.here) p.starts = now + seconds(10);
  }
  void act(Process& p, TimePoint now) {
    if (p.ends) {
      if (now < *p.ends) return;
      p.serving = p.leaving = false;
      p.ends.reset();
      if (p.goes) return go(p);
    }
    look(p, now);
    if (p.serving) {
      serve(p, now);
    } else if (p.leadership.may_serve(now)) {
      p.serving = true;
      p.heir = false;
      p.serves_from = now + milliseconds(300);
    } else if (p.leadership.may_leave()) {
      go(p);
    } else {
      p.heir = p.role == Role::primary;
    }
  }
  void serve(Process& p, TimePoint now) {
    if (p.leadership.must_hand_over()) {
      p.ends = now + milliseconds(rng_.next() % 300);
      p.goes = false;
    } else if (p.leadership.may_end(now)) {
      p.leaving = true;
      p.ends = now + milliseconds(rng_.next() % 300);
      p.goes = true;
    }
  }
  void look(Process& p, TimePoint now) {
    Others others;
    for (const Process& q : all_) {
      if (&q == &p || !q.here) continue;
      others.serving = others.serving || q.serving;
      others.heir = others.heir || q.heir;
      others.standby = others.standby || q.standby;
      others.leaving = others.leaving || q.leaving;
    }
    p.standby = p.role == Role::standby && !p.leadership.end_asked() && !others.standby;
    p.leadership.on_look(now, others);
  }
  static void go(Process& p) {
    p.here = false;
    p.gone = true;
  }

  SeededRng rng_;
  bool surge_;
  std::map<Role, std::pair<int, Fault>> wanted_;  // each DaemonSet's revision
  std::vector<Process> all_;
  TimePoint last_served_ = kStart;
  Duration longest_gap_{0};
};

struct Outcome {
  Duration longest_gap;
  bool rolled_out;
};

// Each change reaches both DaemonSets within `apart`, in either order, and stands for 100 s.
Outcome after_changes(std::uint64_t seed, bool surge, milliseconds apart,
                      const std::vector<Fault>& changes) {
  SeededRng rng(seed);
  Node node(seed, surge);
  TimePoint now = kStart;
  const auto run = [&](Duration time) {
    for (const TimePoint end = now + time; now < end; now += milliseconds(50))
      node.step(now);
  };
  run(seconds(1));
  for (const Fault fault : changes) {
    const bool primary_first = rng.next() % 2 == 0;
    node.roll(primary_first ? Role::primary : Role::standby, fault);
    run(milliseconds(rng.below(static_cast<std::uint64_t>(apart.count()))));
    node.roll(primary_first ? Role::standby : Role::primary, fault);
    run(seconds(100));
  }
  return {node.longest_gap(), node.rolled_out()};
}

}  // namespace

TEST_CASE(
    "leadership: one serves at all times, however the rollouts of both DaemonSets fall together") {
  for (std::uint64_t seed = 1; seed <= 1000; ++seed) {
    CAPTURE(seed);
    const Outcome node = after_changes(seed, false, seconds(5), {Fault::none});
    CHECK(node.longest_gap < milliseconds(800));
    CHECK(node.rolled_out);
  }
}

TEST_CASE("leadership: with a surge, mistakes that hit both DaemonSets leave the node served") {
  for (std::uint64_t seed = 1; seed <= 180; ++seed) {
    CAPTURE(seed);
    const Outcome node = after_changes(
        seed, true, seconds(20),
        {static_cast<Fault>(seed % 3), static_cast<Fault>(seed / 3 % 3), Fault::none});
    // Two handovers may follow each other directly.
    CHECK(node.longest_gap < 2 * milliseconds(800));
    CHECK(node.rolled_out);
  }
  for (const Fault fault : {Fault::no_image, Fault::cannot_serve})
    CHECK(after_changes(1, false, seconds(5), {fault}).longest_gap > seconds(30));
}

TEST_CASE("leadership: of two standbys, the one that holds the place takes over") {
  Leadership second = seen(Role::standby, {.serving = true, .standby = true});
  second.on_look(kStart, {.standby = true});
  CHECK_FALSE(second.may_serve(kStart));
  Leadership first = seen(Role::standby, {.standby = true});
  first.on_end_asked(kStart);
  CHECK(first.may_end(kStart + Leadership::kSettle));
}

TEST_CASE("leadership: a node that shuts down is served until SIGTERM, and no longer") {
  kube::Node node{.conditions = {{.type = "Ready", .message = "PLEG is not healthy"}}};
  CHECK_FALSE(is_shutting_down(node));
  node.conditions[0].message = "[PLEG is not healthy, node is shutting down]";
  for (const Role role : {Role::primary, Role::standby}) {
    Leadership serving = seen(role, {.standby = true});
    serving.on_node_shutdown(is_shutting_down(node));
    serving.on_look(kStart, {});
    CHECK_FALSE(serving.may_end(kStart));
    serving.on_end_asked(kStart);
    CHECK(serving.may_end(kStart));
  }
}

}  // namespace leadership_test
