// SPDX-License-Identifier: Apache-2.0
// Writes the state file while the daemon runs, on a helper thread, so that a slow disk does not
// stall the control thread. One batch is written at a time, and what comes meanwhile forms the
// next. If the disk refuses a batch, the newest value of each thing is held and tried again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "router/daemon/state/store.h"
#include "router/io/helper_thread.h"

namespace weft::daemon {

// A write that takes longer is reported, and no longer holds back messages to peers.
inline constexpr std::chrono::seconds kDiskStall{3};

class StateWriter {
 public:
  // Both outlive this. Once the loop runs, nothing else may use `store`.
  StateWriter(io::EventLoop& loop, Store& store);
  StateWriter(const StateWriter&) = delete;
  StateWriter& operator=(const StateWriter&) = delete;
  // Waits for the batch under way, and tries to write the rest.
  ~StateWriter();

  void write(const std::vector<peer::StoreOp>& changes);
  enum class Setting : std::uint8_t {
    attached,
    docker,
    exposed,
    gateway,
    given,
    host_key,
    hosts,
    http_proxy,
    living_claims,
    machine,
    name_server,
    own_changes,
    revoked,
    routes,
    signed_with,
    weave_seen
  };
  // Runs on the helper thread, so it owns what it writes.
  using Write = std::function<Result<>(Store&)>;
  // Replaces an earlier value of the setting that is not written yet.
  void set(Setting setting, Write write);

  // Calls `done` when all changes so far are durable (true) or were refused; at once if !busy().
  void when_settled(std::function<void(bool stored)> done);
  bool busy() const { return dirty_ || writing_ != nullptr; }
  // The number of the batch with the latest change.
  std::uint64_t batch() const { return started_ + (dirty_ ? 1 : 0); }
  // Called when a write succeeds after a refusal.
  void on_recovery(std::function<void()> handler) { recovered_ = std::move(handler); }

  // "FILE: the state file cannot be written: No space left on device"; empty: nothing was refused.
  const std::string& problem() const { return problem_; }
  // The same as a result, for callers that pass it on.
  Result<void, Failure> writable() const {
    if (problem_.empty()) return {};
    return Failure{problem_};
  }
  // Whether a change of this kind has yet to reach the disk.
  bool holds(Setting setting) const {
    return held_.settings.contains(setting) || (writing_ && writing_->settings.contains(setting));
  }
  template <class Change>
  bool holds(const std::function<bool(const Change&)>& matches = {}) const {
    const auto is_one = [&](const auto& entry) {
      const auto* change = std::get_if<Change>(&entry.second.second);
      return change != nullptr && (!matches || matches(*change));
    };
    return std::ranges::any_of(held_.changes, is_one) ||
           (writing_ && std::ranges::any_of(writing_->changes, is_one));
  }
  // As problem(), or that the disk stalls.
  std::string trouble() const;
  // The ring and addresses in the file, by the writes so far; nothing if it could not be read.
  const std::optional<StoredState>& durable() const { return durable_; }
  // The file, for reading; null while it is written.
  const Store* store() const { return writing_ ? nullptr : &store_; }

 private:
  // Identifies what a change replaces: the ring, the targets, the membership document, one holder's
  // addresses, one name, or what is noted of one host.
  using Thing = std::pair<std::size_t, std::string>;
  struct Batch {
    // With a serial number: changes are applied in the order in which they were made.
    std::map<Thing, std::pair<std::uint64_t, peer::StoreOp>> changes;
    std::map<Setting, Write> settings;

    Result<> write_to(Store& store) const;
  };

  static Thing thing_of(const peer::StoreOp& change);
  void schedule();
  void start();
  void on_written(const Result<>& result);
  void note_durable(const Batch& batch);

  io::EventLoop& loop_;
  Store& store_;
  std::optional<StoredState> durable_;
  std::string problem_;
  Batch held_;
  bool dirty_ = false;  // `held_` is to be written as soon as the disk is free
  std::uint64_t serial_ = 0;
  std::uint64_t started_ = 0;
  std::shared_ptr<Batch> writing_;
  TimePoint writing_since_;
  std::future<void> written_;
  std::multimap<std::uint64_t, std::function<void(bool)>> waiting_;  // by batch
  std::function<void()> recovered_;
  io::Timer retry_;
  io::HelperThread helper_;
};

}  // namespace weft::daemon
