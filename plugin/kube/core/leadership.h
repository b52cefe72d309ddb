// SPDX-License-Identifier: Apache-2.0
// Failover between the weave-kube processes of one node: decides which of them runs weaver. There
// are several if the pod of weave-net has a standby, or while a rollout with a surge replaces it.
// Pure.
//
// One serves, the others wait. A standby serves while weave-net's pod is being replaced, and hands
// over as soon as there is a new one. A rollout starts the new standby beside the old one, which
// keeps its place until it is asked to end.
//
//   waiting ─may_serve─▶ serving ─must_hand_over─▶ waiting (a standby)
//      └─may_leave─▶ over   └──────may_end──────▶ over        (once an end was asked)
#pragma once

#include <cstdint>
#include <optional>

#include "base/time_point.h"

namespace weft::kube {

enum class Role : std::uint8_t {
  primary,  // serves whenever nobody else does
  standby,  // serves while no primary is there, after one was
};

// State of the other processes of this node, at one moment.
struct Others {
  bool serving = false;  // one leads
  bool heir = false;     // a primary waits to lead
  bool standby = false;  // a standby is available, serving or not; one at a time is
  bool leaving = false;  // the one that leads is ending
};

class Leadership {
 public:
  // A rollout of both DaemonSets ends both pods of a node at about the same time. So the serving
  // process waits this long before it looks for a successor, which might be about to end, too.
  static constexpr Duration kSettle = std::chrono::seconds(2);
  // How long it keeps serving until the other is back; a kubelet takes ten seconds to replace a
  // pod. With weaver's own ten it is less than the pods' terminationGracePeriodSeconds.
  static constexpr Duration kPatience = std::chrono::seconds(40);
  // A standby that was not seen for this long is not waited for.
  static constexpr Duration kRemembered = std::chrono::minutes(1);
  // How long a standby waits for a process that it has not seen serve, if Weft served here before:
  // the node may be booting, or the standby itself was restarted while it served.
  static constexpr Duration kAbsence = std::chrono::seconds(30);
  // For this long after another process served, the stored state is as good as the API server's
  // answer.
  static constexpr Duration kFresh = std::chrono::seconds(30);
  // After the others' places were lost, the serving process takes its own again within this time.
  static constexpr Duration kRenewal = std::chrono::seconds(3);

  explicit Leadership(Role role) : role_(role) {}

  // Call it often: every call counts as the present state.
  void on_look(TimePoint now, const Others& others);
  // Whether, according to the stored state, Weft has served this node before, and Weave not since.
  void on_history(bool ours) { ours_before_ = ours; }
  // Drops all observations of others.
  void forget(TimePoint now);
  // SIGTERM. Calls after the first change nothing.
  void on_end_asked(TimePoint now);
  // What the API server last said: our pod is deleted, and a new standby is meant to run here. A
  // stuck rollout deletes the last working pod as soon as it is unready, for example together with
  // its node. kPatience does not run out meanwhile.
  void on_being_replaced(bool replaced) { being_replaced_ = replaced; }
  // The kubelet is shutting the node down, so no successor can come.
  void on_node_shutdown(bool shutting_down) { shutting_down_ = shutting_down; }
  bool end_asked() const { return end_asked_.has_value(); }

  // For a process that starts: whether it must show that it could serve, or else exit. Others give
  // up the node for whoever takes part, so only a primary that is alone may simply try.
  bool needs_preflight() const;
  // For a process that waits. A standby takes over from a process that it has seen serve. Otherwise
  // it does so after a while, and only if Weft served here before: it must not serve where Weave
  // runs, or nothing yet.
  bool may_serve(TimePoint now) const;
  // For a process that waits and was asked to end. A standby stays while the process that counts on
  // it ends.
  bool may_leave() const;
  // For a process that serves.
  bool must_hand_over() const;
  // For a process that serves and was asked to end: true if there is a successor, or no hope of
  // one.
  bool may_end(TimePoint now) const;

  // For a process that serves: it was asked to end longer ago than a rollout takes.
  bool overdue(TimePoint now) const { return end_asked_ && now - *end_asked_ > kPatience; }

  // For a process that begins to serve: another served until a moment ago.
  bool fresh(TimePoint now) const;
  bool sees_standby() const { return others_.standby; }

 private:
  bool successor() const;
  bool hopes(TimePoint now) const;

  Role role_;
  Others others_;
  bool ours_before_ = false;
  bool being_replaced_ = false;
  bool shutting_down_ = false;
  std::optional<TimePoint> replacement_seen_;
  std::optional<TimePoint> serving_seen_;
  std::optional<TimePoint> standby_seen_;
  std::optional<TimePoint> nobody_since_;
  std::optional<TimePoint> not_before_;
  std::optional<TimePoint> end_asked_;
};

}  // namespace weft::kube
