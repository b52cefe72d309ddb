// SPDX-License-Identifier: Apache-2.0
// Reconciles the host with our setup when other programs change it: listens for changes over
// netlink, checks at intervals all the same, and calls the owner of each part to restore it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "router/host/linux/change_monitor.h"
#include "router/host/watch/core/reconciler.h"
#include "router/io/helper_thread.h"
#include "router/io/readable_fd.h"

namespace weft::host_watch {

class HostWatcher {
 public:
  // Checks a part of the host and restores what is missing.
  using Restore = std::function<Finding()>;
  // The same for parts whose check runs programs: runs on a helper thread, so it owns everything
  // that it touches. The returned function runs on the loop's thread.
  using SlowRestore = std::function<Restore()>;

  // `rule_comment` begins the comment of our rules in others' tables. Starts with the loop's next
  // turn; log lines go to `log`.
  HostWatcher(io::EventLoop& loop, std::string rule_comment, std::function<void(LogLine)> log);
  HostWatcher(const HostWatcher&) = delete;
  HostWatcher& operator=(const HostWatcher&) = delete;
  ~HostWatcher();

  // Registers a part, which is checked when one of `concerns` has changed.
  void keep(Part part, linux_net::HostChanges concerns, Restore restore);
  void keep_slowly(Part part, linux_net::HostChanges concerns, SlowRestore restore);
  // Calls `done` once, when every part has been checked.
  void when_settled(std::function<void()> done) { settled_ = std::move(done); }
  // Reports changes of which the kernel sends no notification.
  void on_changes(const linux_net::HostChanges& changes);

  Conditions problems() const { return upkeep_.problems(loop_.now()); }

 private:
  struct Entry {
    linux_net::HostChanges concerns;
    Restore restore;  // one of the two
    SlowRestore slow_restore;
  };
  struct Ear;  // a netlink subscription
  void listen(Result<linux_net::ChangeMonitor> monitor);
  void add(Part part, Entry entry);
  void look();
  void look_at(Reconciler::Id id);
  void on_finding(Reconciler::Id id, Finding finding);

  io::EventLoop& loop_;
  std::function<void(LogLine)> log_;
  Reconciler upkeep_;
  std::vector<Entry> entries_;  // by Reconciler::Id
  std::vector<std::unique_ptr<Ear>> ears_;
  std::function<void()> settled_;
  io::Timer timer_;
  io::HelperThread helper_;
};

}  // namespace weft::host_watch
