// SPDX-License-Identifier: Apache-2.0
// Path MTU discovery (RFC 1191, with probes as in RFC 8899): finds the largest Ethernet payload
// that reaches a neighbour unfragmented. A search tests the current MTU first, and then bisects
// downwards, or upwards to the kernel's path MTU. Driven by the tunnel, which sends the tests.
//
//     unknown ──path MTU──▶ testing(candidate) ──nothing left to test──▶ settled
//                            ▲ ▲   │ verified, or 8 tests lost: next candidate │
//                            │ └───┘                                           │
//                            └───── path MTU, or in use 4 s after a search ────┘
//
// A repeated test is followed by a tiny *witness* test, and counts as lost only if that arrives.
// So an outage or a stalled peer never lowers the MTU, and a verdict needs no long timeout.
// Congestion passes tiny packets, though. So before the MTU is lowered, it gets a last test whose
// witnesses have as many bytes as the test itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/endpoint.h"
#include "base/time_point.h"

namespace weft::sleeve {

class PathMtu {
 public:
  // Assumed until the kernel reports the path MTU.
  static constexpr int kUnknown = 65535;
  // The smallest MTU of an IPv4 link, RFC 791: the result if a path carries less.
  static constexpr int kMin = 68;
  // An answer repeats only the size, so the size of a witness tells which candidate it is for.
  static constexpr int kWitnessMin = 33;
  static constexpr int kWitnessSizes = 32;
  static constexpr int kLossesPerCandidate = 8;
  // Keeps the witnesses below the rate at which a peer answers. Doubles while none is answered.
  static constexpr std::chrono::milliseconds kRetryInterval{40};
  static constexpr int kDoublingsMax = 6;
  static constexpr std::chrono::seconds kCheckInterval{4};

  // `packet_overhead`: the datagram's own header, 6 or 30 bytes.
  explicit PathMtu(std::size_t packet_overhead, Family family = Family::ipv4);

  // The kernel refused a datagram: the path takes IP packets of `path_mtu` bytes.
  void on_path_mtu(TimePoint now, int path_mtu);
  // The neighbour has received a test of that size. True if that settled the search.
  bool on_verified(TimePoint now, int size);
  // The path carries frames, so its MTU must be checked. True if that set a deadline.
  bool on_use(TimePoint now);
  void on_deadline(TimePoint now);
  std::optional<TimePoint> next_deadline() const { return deadline_; }
  // Returns the size of the next test that must be sent now, until none is left.
  std::optional<int> take_test();

  int mtu() const { return mtu_; }
  // Largest UDP payload for datagrams with DF.
  std::size_t max_payload() const;
  bool searching() const { return candidate_ != 0; }

 private:
  void start(TimePoint now, int limit);
  void try_candidate(TimePoint now, int candidate);
  bool search(TimePoint now);
  void settle(TimePoint now, int mtu);
  int witness() const {
    return last_test_ ? good_ - witness_offset_ : kWitnessMin + witness_offset_;
  }
  int witness_count() const;

  std::size_t ip_udp_size_;
  int overhead_;  // IP, UDP, datagram, frame header, Ethernet
  int mtu_ = kUnknown;
  int good_ = 0;
  int bad_ = 0;
  int candidate_ = 0;  // 0: not searching
  int witness_offset_ = 0;
  int losses_ = 0;
  int doublings_ = 0;
  bool test_due_ = false;
  bool last_test_ = false;
  int witnesses_due_ = 0;
  int answered_size_ = 0, answered_count_ = 0;  // the latest witnesses of the last test
  TimePoint settled_at_;
  std::optional<TimePoint> deadline_;  // of the next test, or of the next search
};

}  // namespace weft::sleeve
