// SPDX-License-Identifier: Apache-2.0
// Two hosts whose direct path has outlived their last relay have no gossip. Each then polls the
// other for a snapshot of its state, which comes in datagrams. docs/wire/path-sync.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::peer {

class PathSync {
 public:
  static constexpr std::chrono::seconds kPollEvery{1};
  static constexpr std::chrono::seconds kKeptFor{15};  // after the last call of keep()
  static constexpr std::size_t kChunkSize = 1024;
  static constexpr std::size_t kWindow = 16;  // chunks for one request
  // Enough for the largest documents, report and names of one host.
  static constexpr std::size_t kSnapshotMax = 5UL * 1024 * 1024;
  static constexpr std::size_t kBufferedMax = 32UL * 1024 * 1024;  // of all partial snapshots

  struct Snapshot {
    std::uint64_t serial = 0;  // from 1
    Bytes bytes;
  };
  struct Message {
    PeerName to;
    Bytes payload;
  };
  using Messages = std::vector<Message>;
  using Source = std::function<std::shared_ptr<const Snapshot>(TimePoint)>;
  // Returns whether the snapshot is authentic. If not, it is fetched again.
  using Sink = std::function<bool(const Snapshot&)>;

  void keep(TimePoint now, PeerName peer);
  void end(PeerName peer);
  void on_message(TimePoint now, PeerName from, ByteView message, const Source& source,
                  const Sink& sink, Messages& out);
  // Whether we have its state, and have heard from it in the last seconds.
  bool is_current(PeerName peer) const;
  void on_deadline(TimePoint now, Messages& out);
  std::optional<TimePoint> next_deadline() const { return poll_at_; }

 private:
  struct Session {
    TimePoint until;
    std::uint64_t taken = 0;  // the serial of the last complete snapshot
    unsigned silent_polls = 0;
    Snapshot partial;
    // A transfer ends with the snapshot that it began with, however often our state changes.
    std::shared_ptr<const Snapshot> served;
  };

  static Bytes request(const Session& session);
  static void serve(PeerName to, const Snapshot& snapshot, std::size_t offset, Messages& out);
  void on_chunk(PeerName from, Session& session, Reader in, const Sink& sink, Messages& out);
  Snapshot take_partial(Session& session);

  std::map<PeerName, Session> sessions_;
  std::size_t buffered_ = 0;
  std::optional<TimePoint> poll_at_;
};

}  // namespace weft::peer
