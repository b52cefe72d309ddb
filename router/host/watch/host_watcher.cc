// SPDX-License-Identifier: Apache-2.0
#include "router/host/watch/host_watcher.h"

#include <utility>

namespace weft::host_watch {

// One netlink subscription on the loop.
struct HostWatcher::Ear {
  Ear(HostWatcher& watcher, linux_net::ChangeMonitor opened)
      : monitor(std::move(opened)), readable(watcher.loop_, monitor.fd(), [this, &watcher] {
          watcher.on_changes(monitor.take());
        }) {}

  linux_net::ChangeMonitor monitor;
  io::ReadableFd readable;
};

HostWatcher::HostWatcher(io::EventLoop& loop, std::string rule_comment,
                         std::function<void(LogLine)> log)
    : loop_(loop), log_(std::move(log)), timer_(loop, [this] { look(); }), helper_(loop) {
  listen(linux_net::ChangeMonitor::of_interfaces());
  listen(linux_net::ChangeMonitor::of_rules(std::move(rule_comment)));
}

HostWatcher::~HostWatcher() = default;

void HostWatcher::listen(Result<linux_net::ChangeMonitor> monitor) {
  if (monitor) {
    ears_.push_back(std::make_unique<Ear>(*this, std::move(*monitor)));
    return;
  }
  log_({.level = LogLevel::warning,
        .component = "host",
        .text = to_string(monitor.error()) + ": changes by other programs will be detected late"});
}

void HostWatcher::keep(Part part, linux_net::HostChanges concerns, Restore restore) {
  add(std::move(part), {.concerns = concerns, .restore = std::move(restore), .slow_restore = {}});
}

void HostWatcher::keep_slowly(Part part, linux_net::HostChanges concerns, SlowRestore restore) {
  add(std::move(part), {.concerns = concerns, .restore = {}, .slow_restore = std::move(restore)});
}

void HostWatcher::add(Part part, Entry entry) {
  upkeep_.add(loop_.now(), std::move(part));
  entries_.push_back(std::move(entry));
  timer_.arm(upkeep_.next_deadline());
}

void HostWatcher::on_changes(const linux_net::HostChanges& changes) {
  for (Reconciler::Id id = 0; id < entries_.size(); ++id) {
    if (entries_[id].concerns.overlap(changes)) upkeep_.on_change(loop_.now(), id);
  }
  timer_.arm(upkeep_.next_deadline());
}

void HostWatcher::look() {
  for (const Reconciler::Id id : upkeep_.take_due(loop_.now()))
    look_at(id);
  timer_.arm(upkeep_.next_deadline());
}

void HostWatcher::look_at(Reconciler::Id id) {
  if (entries_[id].restore) return on_finding(id, entries_[id].restore());
  const bool taken =
      helper_.run([this, id, work = entries_[id].slow_restore]() -> io::HelperThread::Then {
        return [this, id, finish = work()] {
          on_finding(id, finish());
          timer_.arm(upkeep_.next_deadline());
        };
      });
  if (!taken) on_finding(id, {.put_back = {}, .wrong = {"too many checks are queued"}});
}

void HostWatcher::on_finding(Reconciler::Id id, Finding finding) {
  for (LogLine& line : upkeep_.on_finding(loop_.now(), id, std::move(finding)))
    log_(std::move(line));
  if (settled_ && upkeep_.settled()) std::exchange(settled_, nullptr)();
}

}  // namespace weft::host_watch
