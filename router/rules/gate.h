// SPDX-License-Identifier: Apache-2.0
// Decides when a host drops all IP traffic from other hosts because the kernel lacks the access
// rules. It goes by the stamps of rule_set.h.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "base/time_point.h"

namespace weft::rules {

class Gate {
 public:
  // The previous rules stay in force this long while the next are compiled.
  static constexpr std::chrono::seconds kCompileTime{5};

  void set_wanted(TimePoint now, std::string stamp);
  // `kernel_stamp` is empty if the kernel has no rules. `followed`: weave-npc has read a view of
  // this run of weaver.
  void update(TimePoint now, std::string_view kernel_stamp, bool followed);

  bool closed() const { return closed_; }
  bool loaded() const { return loaded_; }

 private:
  std::string wanted_;
  TimePoint due_;
  bool closed_ = false, loaded_ = false;
};

}  // namespace weft::rules
