// SPDX-License-Identifier: Apache-2.0
// What this host can say of where its port for direct paths is reached, and which of another host's
// addresses are worth a datagram. Neighbours tell what they see of the port; asked again for each
// attempt, since a NAT soon forgets.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/time_point.h"
#include "router/dataplane/swift/core/candidates.h"

namespace weft::swift {

class OwnAddresses {
 public:
  // Neighbours that are asked: those of the same office see no address of outside.
  static constexpr std::size_t kNeighboursMax = 32;
  // Addresses that are kept. Two that differ in the port tell what kind of NAT there is.
  static constexpr std::size_t kSeenMax = 3;
  static constexpr std::chrono::milliseconds kPatience{1000};
  static constexpr int kRetriesMax = 2;  // in one run of weaver: UDP may be blocked

  // `port`, `families`: of our sockets for direct paths. `pods`: their addresses are no host's.
  OwnAddresses(std::uint16_t port, std::vector<IpNet> pods, SocketFamilies families = {})
      : port_(port), pods_(std::move(pods)), families_(families) {}

  // `asked` neighbours will tell. `local`: addresses of this host, the best first.
  void on_asked(TimePoint now, std::size_t asked, std::vector<IpAddr> local);
  // This host's private addresses, with their subnets.
  void set_subnets(const std::vector<IpNet>& subnets) { subnets_ = subnets; }
  void on_seen(Endpoint seen);
  // True if the neighbors must be asked again, because none has ever replied. An attempt without
  // an outside address would fail, and the next one comes minutes later.
  bool take_retry(TimePoint now);
  // True once, when all have told, or had the time to.
  bool take_complete(TimePoint now);
  bool waiting() const { return until_.has_value(); }
  std::optional<TimePoint> next_deadline() const { return until_; }

  Candidates candidates() const;
  // Those of another host to which we may send. A member that lies gets nothing from us to where no
  // host of the mesh is.
  std::vector<Endpoint> worth_trying(const Candidates& theirs) const;

 private:
  bool may_be_host(Endpoint address) const;
  bool same_outside(const Candidates& theirs) const;

  std::uint16_t port_;
  std::vector<IpNet> pods_, subnets_;
  SocketFamilies families_;
  std::optional<TimePoint> until_;
  std::size_t missing_ = 0;  // neighbours that have not told yet
  int retries_ = 0;
  std::vector<IpAddr> local_;
  std::vector<Endpoint> seen_;   // as neighbours told the last time
  std::vector<Endpoint> fresh_;  // of this time, until it is complete
};

// A NAT that gives each target another port lets nobody in whom it does not know. False: the ports
// that neighbours saw are not the host's own.
bool keeps_port(const Candidates& candidates);
// Only neighbors on its own LAN have seen `host`, while `other` is at a public address.
bool lacks_public_address(const Candidates& host, const Candidates& other);

}  // namespace weft::swift
