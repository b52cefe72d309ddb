// SPDX-License-Identifier: Apache-2.0
// The interface of an overlay. Each is a directory with a class Tunnel that carries frames to one
// neighbour over one link, and is driven by the data plane. The interface is a concept and not a
// base class, so that no frame costs a virtual call.
#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time_point.h"

namespace weft::overlay {

//     absent ──taken up──▶ trying ───▶ established ◀──▶ on_hold
//                             └──────────────┴─────────────┴───▶ failed
enum class Condition : std::uint8_t {
  absent,       // both ends know the overlay, and it is not in use here: it only keeps its number
  trying,       // not known to work yet; takes frames if there is nothing better
  established,  // carries frames both ways
  on_hold,      // carries none now, and may again
  failed,       // carries none for the life of the link
};

template <class T>
concept Tunnel = requires(const T& tunnel) {
  // As offered in the handshake.
  { T::kName } -> std::convertible_to<std::string_view>;
  { tunnel.condition() } -> std::same_as<Condition>;
  { tunnel.encrypted() } -> std::same_as<bool>;
  // The largest Ethernet payload that fits, in bytes.
  { tunnel.mtu() } -> std::same_as<int>;
  // Why it is not established, and which port and direction to look at; else empty.
  { tunnel.waiting_for() } -> std::same_as<std::string>;
  { tunnel.next_deadline() } -> std::same_as<std::optional<TimePoint>>;
}
&&requires(T& tunnel, TimePoint now, ByteView body, typename T::Effects& out) {
  // A message of the other end's tunnel, over the link's TCP connection: its tag and its body.
  tunnel.on_control(now, std::uint8_t{}, body, out);
  // The kernel reports that the path takes IP packets of this many bytes.
  tunnel.on_path_mtu(now, int{}, out);
  tunnel.on_deadline(now, out);
};

}  // namespace weft::overlay
