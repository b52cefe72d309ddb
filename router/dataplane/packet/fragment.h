// SPDX-License-Identifier: Apache-2.0
// IPv4 fragmentation: cuts a packet in an Ethernet frame into fragments that fit an MTU, for paths
// on which the outer packet cannot be fragmented. Options are copied to every fragment, as Weave
// does.
#pragma once

#include <cstddef>

#include "base/bytes.h"
#include "router/dataplane/packet/headers.h"

namespace weft::packet {

class Ipv4Fragmenter {
 public:
  // Error: not untagged IPv4, DF set on a unicast frame, fragments below 8 bytes, or an offset too
  // large for its field. `frame` must outlive the fragmenter. Padding of the frame is dropped;
  // short fragments are padded again.
  static Result<Ipv4Fragmenter> make(ByteView frame, std::size_t mtu);

  // Size of the next frame; 0 when all are written.
  std::size_t next_size() const;
  // Writes next_size() bytes to the front of `out`.
  void write_next(ByteSpan out);

 private:
  Ipv4Fragmenter(ByteView frame, const Layers& layers, std::size_t piece)
      : frame_(frame), layers_(layers), piece_(piece), at_(layers.transport_at) {}

  // Bytes of payload in the next fragment.
  std::size_t next_payload() const;

  ByteView frame_;
  Layers layers_;
  std::size_t piece_;  // payload bytes per fragment, a multiple of 8
  std::size_t at_;
};

}  // namespace weft::packet
