// SPDX-License-Identifier: Apache-2.0
// The plugin's persistent state: its attachments, for GC and for a DEL whose namespace is gone, and
// the releases that the daemon has not received yet.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/time_point.h"
#include "plugin/cni/core/config.h"
#include "router/client/release_queue.h"
#include "router/host/linux/pod_guard.h"

namespace weft::cni {

inline constexpr std::string_view kDefaultStateDir = releases::kDefaultDirectory;

struct AttachmentRecord {
  Attachment attachment;
  std::string network;
  std::string ident;       // at the daemon; empty: another plugin allocated the addresses
  std::string guest_link;  // empty: addresses only
  std::string host_link;
  // The source addresses that it may use, to restore the rules if somebody flushes them. None: any.
  std::optional<linux_net::PodGuard> guard{};
  // Gateways of the default routes that the interface has, or would have if no other had one: one
  // for each family at most.
  std::vector<IpAddr> gateways{};
};

class StateDir {
 public:
  explicit StateDir(std::string path) : path_(std::move(path)), queue_(path_) {}

  Result<> remember(const AttachmentRecord& record) const;
  std::optional<AttachmentRecord> recall(const Attachment& attachment) const;
  void forget(const Attachment& attachment) const;
  std::vector<AttachmentRecord> attachments() const;
  std::vector<AttachmentRecord> attachments_of(const std::string& container_id) const;

  // Queued releases are on disk when this returns true.
  bool queue_release(const std::string& ident) const;
  bool release_is_queued(const std::string& ident) const;
  // Removes a release from the queue, since the ident is in use again. Waits for another process
  // that works on the queue; false: that did not finish in time.
  bool withdraw_release(const std::string& ident, Duration patience) const;
  // Calls `release` for each queued ident. Does nothing while another process does so.
  enum class Released { yes, not_this_one, stop };
  void catch_up(const std::function<Released(const std::string& ident)>& release) const;

  // Removes unfinished files of killed processes, and leaves those of running ones alone.
  void sweep() const;

 private:
  std::string path_;
  releases::ReleaseQueue queue_;
};

}  // namespace weft::cni
