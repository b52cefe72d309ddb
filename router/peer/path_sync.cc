// SPDX-License-Identifier: Apache-2.0
#include "router/peer/path_sync.h"

#include <algorithm>
#include <utility>

namespace weft::peer {
namespace {

constexpr std::uint8_t kSnapshotRequest = 1;
constexpr std::uint8_t kSnapshotChunk = 2;

}  // namespace

void PathSync::keep(TimePoint now, PeerName peer) {
  sessions_[peer].until = now + kKeptFor;
  if (!poll_at_) poll_at_ = now;
}

void PathSync::end(PeerName peer) {
  if (auto ended = sessions_.extract(peer)) take_partial(ended.mapped());
}

Bytes PathSync::request(const Session& session) {
  Bytes out;
  Writer writer(out);
  writer.u8(kSnapshotRequest).u64(session.taken).u64(session.partial.serial);
  writer.u32(static_cast<std::uint32_t>(session.partial.bytes.size()));
  return out;
}

void PathSync::on_message(TimePoint now, PeerName from, ByteView message, const Source& source,
                          const Sink& sink, Messages& out) {
  const auto found = sessions_.find(from);
  if (found == sessions_.end()) return;
  Session& session = found->second;
  session.silent_polls = 0;
  Reader in(message);
  const std::uint8_t kind = in.u8();
  if (kind == kSnapshotChunk) return on_chunk(from, session, in, sink, out);
  const std::uint64_t taken = in.u64();
  const std::uint64_t partial = in.u64();
  const std::size_t offset = in.u32();
  if (kind != kSnapshotRequest || in.failed()) return;
  const bool resumes =
      session.served && session.served->serial == partial && offset < session.served->bytes.size();
  if (!resumes) session.served = source(now);
  if (session.served->serial > taken) serve(from, *session.served, resumes ? offset : 0, out);
}

void PathSync::serve(PeerName to, const Snapshot& snapshot, std::size_t offset, Messages& out) {
  const std::size_t last = std::min(snapshot.bytes.size(), offset + kWindow * kChunkSize);
  for (; offset < last; offset += kChunkSize) {
    const std::size_t size = std::min(kChunkSize, last - offset);
    Bytes chunk;
    Writer writer(chunk);
    writer.u8(kSnapshotChunk).u8(offset + size == last ? 1 : 0).u64(snapshot.serial);
    writer.u32(static_cast<std::uint32_t>(snapshot.bytes.size()));
    writer.u32(static_cast<std::uint32_t>(offset)).u16(static_cast<std::uint16_t>(size));
    writer.bytes(ByteView(snapshot.bytes).subspan(offset, size));
    out.push_back({.to = to, .payload = std::move(chunk)});
  }
}

void PathSync::on_chunk(PeerName from, Session& session, Reader in, const Sink& sink,
                        Messages& out) {
  const bool ends_window = in.u8() != 0;
  const std::uint64_t serial = in.u64();
  const std::size_t total = in.u32();
  const std::size_t offset = in.u32();
  const ByteView data = in.take(in.u16());
  if (in.failed() || serial <= session.taken || total > kSnapshotMax ||
      offset + data.size() > total) {
    return;
  }
  if (offset == 0 && serial != session.partial.serial) {
    take_partial(session);
    session.partial.serial = serial;
  }
  // After a loss, the next poll resumes the transfer, which also gives the network a pause.
  if (serial != session.partial.serial || offset != session.partial.bytes.size()) return;
  if (buffered_ + data.size() > kBufferedMax) {
    take_partial(session);  // so that the other transfers can end
    return;
  }
  append(session.partial.bytes, data);
  buffered_ += data.size();
  if (session.partial.bytes.size() == total) {
    if (sink(take_partial(session))) session.taken = serial;
  } else if (ends_window) {
    out.push_back({.to = from, .payload = request(session)});
  }
}

PathSync::Snapshot PathSync::take_partial(Session& session) {
  buffered_ -= session.partial.bytes.size();
  return std::exchange(session.partial, {});
}

bool PathSync::is_current(PeerName peer) const {
  constexpr unsigned kSilentPollsMax = 4;
  const auto found = sessions_.find(peer);
  return found != sessions_.end() && found->second.taken != 0 &&
         found->second.silent_polls <= kSilentPollsMax;
}

void PathSync::on_deadline(TimePoint now, Messages& out) {
  if (!poll_at_ || now < *poll_at_) return;
  for (auto at = sessions_.begin(); at != sessions_.end();) {
    if (now < at->second.until) {
      out.push_back({.to = at->first, .payload = request(at->second)});
      ++at->second.silent_polls;
      ++at;
    } else {
      end((at++)->first);
    }
  }
  poll_at_ = sessions_.empty() ? std::nullopt : std::optional(now + kPollEvery);
}

}  // namespace weft::peer
