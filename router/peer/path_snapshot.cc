// SPDX-License-Identifier: Apache-2.0
#include "router/peer/path_snapshot.h"

#include <algorithm>

#include "crypto/signature.h"

namespace weft::peer {
namespace {

Bytes snapshot_text(std::uint64_t serial, PeerUid run, ByteView body) {
  Bytes out;
  Writer(out).bytes(as_bytes("weft path state 1")).u64(run.value).u64(serial).bytes(body);
  return out;
}

}  // namespace

PathSync::Snapshot sign_snapshot(const PathState& state, std::uint64_t serial, PeerUid run,
                                 const crypto::HostKeyPair& host) {
  Bytes body;
  for (const Bytes* part : {&state.config, &state.names})
    Writer(body).u32(static_cast<std::uint32_t>(part->size())).bytes(*part);
  PathSync::Snapshot out{.serial = serial, .bytes = {}};
  Writer(out.bytes).bytes(crypto::sign(host, snapshot_text(serial, run, body))).bytes(body);
  return out;
}

std::optional<PathState> open_snapshot(const PathSync::Snapshot& snapshot, PeerUid run,
                                       const crypto::HostKey& host) {
  Reader in(snapshot.bytes);
  crypto::Signature signature{};
  std::ranges::copy(in.take(signature.size()), signature.begin());
  const ByteView body = in.rest();
  PathState out;
  for (Bytes* part : {&out.config, &out.names})
    *part = to_bytes(in.take(in.u32()));
  if (in.failed() ||
      !crypto::has_signed(host, snapshot_text(snapshot.serial, run, body), signature))
    return std::nullopt;
  return out;
}

}  // namespace weft::peer
