// SPDX-License-Identifier: Apache-2.0
// A queue on disk of releases that the daemon has not heard of yet: pending/<ident>, empty files,
// and pending.lock, held by the process that works on them. See README.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/os/unique_fd.h"
#include "base/time_point.h"

namespace weft::releases {

inline constexpr std::string_view kDefaultDirectory = "/var/lib/weave/cni";

class ReleaseQueue {
 public:
  // Holds the lock for as long as it lives.
  class Work {
   public:
    std::vector<std::string> idents() const;
    // The owner was released, or had no addresses any more.
    void done(const std::string& ident) const;

   private:
    friend class ReleaseQueue;
    Work(std::string folder, int fd) : folder_(std::move(folder)), fd_(fd) {}
    std::string folder_;
    UniqueFd fd_;
  };

  explicit ReleaseQueue(std::string folder) : folder_(std::move(folder)) {}

  // On disk when this returns true. False: see errno.
  bool add(const std::string& ident) const;
  bool holds(const std::string& ident) const;
  // Takes no lock, so another process may be about to change it.
  bool empty() const;
  // nullopt: another process held the lock for longer than `patience`.
  std::optional<Work> take(Duration patience) const;

 private:
  std::string pending() const { return folder_ + "/pending/"; }

  std::string folder_;
};

}  // namespace weft::releases
