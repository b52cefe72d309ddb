// SPDX-License-Identifier: Apache-2.0
#include "router/rules/gate.h"

#include <utility>

#include "router/rules/rule_set.h"

namespace weft::rules {

void Gate::set_wanted(TimePoint now, std::string stamp) {
  // Further changes must not keep outdated rules in force.
  if (loaded_ || wanted_.empty()) due_ = now + kCompileTime;
  wanted_ = std::move(stamp);
}

void Gate::update(TimePoint now, std::string_view kernel_stamp, bool followed) {
  const bool current = kernel_stamp == wanted_;
  const bool previous_suffice = !closed_ && is_enforcing_stamp(kernel_stamp) && now < due_;
  // Tables of an earlier run may still list addresses whose owners the source check does not know.
  closed_ = is_enforcing_stamp(wanted_) && !(followed && (current || previous_suffice));
  loaded_ = current && !closed_;
}

}  // namespace weft::rules
