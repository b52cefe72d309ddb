// SPDX-License-Identifier: Apache-2.0
// The kernel's known state, and the steps from there to the wanted one. New chains and sets come
// first, while nothing refers to them; then, in one batch, everything that refers to them; unused
// ones are deleted last. In between the old policy is in force, whole.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "plugin/npc/core/base_rules.h"
#include "plugin/npc/core/members.h"

namespace weft::npc {

struct Wanted {
  Definitions definitions;
  LocalElements local;
  std::uint64_t edition = 0;  // changes whenever the others do
  // Rules have the addresses of names, so a change on any host makes them stale.
  bool has_resolved_names = false;
};

class KernelView {
 public:
  explicit KernelView(const NodePolicyOptions& options)
      : options_(options), base_name_(base_name(options)) {}

  bool known() const { return known_; }
  void forget() { known_ = false; }
  // Somebody else may have changed anything: the next steps rewrite all rules, in place, besides
  // what the next listing shows.
  void doubt() { known_ = false, doubtful_ = true; }
  // Whether the kernel holds what steps() said last, as far as anybody knows.
  bool intact() const { return known_ && base_ && !doubtful_; }
  // `tables` has elements, or none if they were known before.
  void on_listed(KernelTables tables, bool with_elements, const Wanted& wanted, Members& members);
  bool has_base(const KernelTables& tables) const;
  // Makes the next steps recreate everything; `whole`: the tables themselves, too.
  void distrust(bool whole) { base_ = false, whole_ = whole; }

  // Whether the kernel has hooks, and the addresses of closed pods.
  bool based() const { return base_; }
  // Returns the steps and assumes that they succeed. Without a base they make that alone: pods are
  // open until then, and must not wait for the rest. `permissions_taken`: something may be
  // forbidden that was allowed.
  std::vector<Step> steps(const Wanted& wanted, Members& members, bool& permissions_taken);
  // Whether steps() put something off.
  bool unfinished() const { return !idle_.empty(); }

 private:
  void make_base(const Wanted& wanted, std::vector<Step>& out);
  void make_new(const Wanted& wanted, Members& members, std::vector<Step>& out);
  bool change_local(const Wanted& wanted, ChangeElements& batch);
  bool has_rules(const KernelTables& tables, const Wanted& wanted) const;
  void find_unused(const Wanted& wanted);
  void remove_unused(std::vector<Step>& out);

  const NodePolicyOptions options_;
  const std::string base_name_;
  bool known_ = false;
  bool doubtful_ = false;  // rules may be others than their chains' names say
  bool whole_ = false;     // the next base comes with new tables
  bool base_ = false;      // both tables have the base that this process wants
  KernelTables there_;     // names only
  LocalElements local_;
  std::set<std::string> idle_;  // chains and sets that nobody uses
  // The edition that the three above were compared with. Most updates change members of sets alone,
  // and need not walk through thousands of names.
  std::optional<std::uint64_t> compared_;
};

}  // namespace weft::npc
