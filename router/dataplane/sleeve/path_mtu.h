// SPDX-License-Identifier: Apache-2.0
// Path MTU discovery (RFC 1191, with probes as in RFC 8899): finds the largest Ethernet payload
// that reaches a neighbour unfragmented. It tries the kernel's path MTU first and, if no answer
// comes, halves it towards a floor. Driven by the tunnel, which sends the tests.
//
//     unknown ──path MTU──▶ testing(candidate) ──verified or exhausted──▶ settled
//                              ▲     │ 8 tests lost, or candidate verified: next candidate
//                              └─────┘        (a smaller path MTU starts again at any time)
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
  // The search stops here (Weave: 552, an old minimum of the Internet).
  static constexpr int kFloor = 552;
  // The smallest MTU of an IPv4 link, RFC 791: the result if a path reports less.
  static constexpr int kMin = 68;
  static constexpr int kTestsPerCandidate = 8;
  static constexpr std::chrono::milliseconds kFirstTimeout{10};

  // `packet_overhead`: the datagram's own header, 6 or 30 bytes.
  explicit PathMtu(std::size_t packet_overhead, Family family = Family::ipv4);

  // The kernel refused a datagram: the path takes IP packets of `path_mtu` bytes.
  void on_path_mtu(TimePoint now, int path_mtu);
  // The neighbour has received a test for `mtu`. True if that settled the search.
  bool on_verified(TimePoint now, int mtu);
  // True if the deadline settled the search.
  bool on_deadline(TimePoint now);
  std::optional<TimePoint> next_deadline() const { return deadline_; }
  // Returns the MTU for which a test must be sent now, if one is due.
  std::optional<int> take_test();

  int mtu() const { return mtu_; }
  // Largest UDP payload for datagrams with DF.
  std::size_t max_payload() const { return max_payload_; }
  bool searching() const { return candidate_ != 0; }

 private:
  void test(TimePoint now);
  bool search(TimePoint now);

  std::size_t ip_udp_size_;
  int overhead_;  // IP, UDP, datagram, frame header, Ethernet
  int mtu_ = kUnknown;
  std::size_t max_payload_;
  int good_ = 0;
  int bad_ = 0;
  int candidate_ = 0;  // 0: not searching
  int tests_ = 0;
  bool test_due_ = false;
  std::optional<TimePoint> deadline_;
};

}  // namespace weft::sleeve
