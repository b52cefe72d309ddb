// SPDX-License-Identifier: Apache-2.0
// Peer discovery and reconnection with exponential back-off. Decides which addresses to dial and
// when: the operator's targets, and with discovery those that peers report. Failed attempts back
// off; names are looked up again for every attempt. It owns no link: the node tells it the outcome
// of each attempt. docs/wire/gossip.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "gossip/link_end.h"
#include "gossip/status.h"
#include "gossip/target.h"

namespace weft::gossip {

// Weave's back-off.
inline constexpr Duration kRetryFirst = std::chrono::seconds(2);
inline constexpr Duration kRetryMax = std::chrono::minutes(6);
// A connection that lived this long was fine: it is tried again at once.
inline constexpr Duration kLivedLong = std::chrono::minutes(1);
// Hosts are often launched together, so a direct target that was never reached gets a few quick
// retries before the back-off begins. Weft only.
inline constexpr Duration kQuickRetries[] = {
    std::chrono::milliseconds(100), std::chrono::milliseconds(200), std::chrono::milliseconds(400),
    std::chrono::seconds(1)};
// A member that stops answering is retried this often, so that traffic resumes within seconds of an
// outage that no interface shows. After so many failures the usual back-off takes over, because
// such frequent dials keep a firewall's rate limit closed. Weft only.
inline constexpr Duration kMemberRetryMax = std::chrono::seconds(4);
inline constexpr std::uint64_t kMemberRetries = 30;
// While the mesh does not lead to an address, its dials are 20 to 25 s apart at most, however long
// that lasts. A host behind NAT cannot be dialed, so nothing else would end its outage.
inline constexpr Duration kCutOffRetry = std::chrono::seconds(20);
inline constexpr Duration kCutOffSpread = std::chrono::seconds(5);
// Limits on the dials that peers' reports can cause.
inline constexpr std::size_t kDiscoveredMax = 4'096;
inline constexpr std::size_t kDiallingMax = 64;
// Handshakes are costly, so only this many dials start at a time. One that gets no answer gives its
// turn up after kHandshakeTurn.
inline constexpr std::size_t kHandshakesMax = 8;
inline constexpr Duration kHandshakeTurn = std::chrono::seconds(1);
// In a partial mesh, a host with this many connections expects gossip to lead to its other targets.
// It then dials them one by one, and pauses after each that answers.
inline constexpr std::size_t kJoinedConnections = 3;
inline constexpr Duration kTargetInterval = std::chrono::milliseconds(100);
inline constexpr Duration kTargetPause = std::chrono::seconds(2);
// Limit of remembered addresses that the operator has removed from the targets.
inline constexpr std::size_t kGivenUpMax = 4'096;

class Connector {
 public:
  struct Config {
    std::uint16_t port = 6783;
    std::size_t conn_limit = 0;  // 0: none
    bool http_proxy = false;     // the operator's targets are dialed through a proxy
  };
  // `rng` outlives the connector.
  Connector(Config config, Rng& rng) : config_(config), rng_(rng) {}

  // The present connections, and the addresses at which peers may be found.
  struct Surroundings {
    std::set<PeerName> peers;
    std::set<Endpoint> remotes;
    std::set<IpAddr> inbound_ips;
    std::size_t connections = 0;
    const std::map<Endpoint, PeerName>* discovered = nullptr;  // null: nobody
    // Whether the peer at an address is reachable through others. The name, if known, is that of
    // the last peer there, or the one reported. Null: all are reachable.
    std::function<bool(Endpoint, PeerName)> within_reach{};
    // Set in a partial mesh: whether one of the operator's targets need not be dialed now. The name
    // is as above, and the flag tells whether that peer has refused us at its connection limit.
    std::function<bool(Endpoint, PeerName, bool)> is_unneeded{};
    std::uint64_t order = 0;  // of dials; it differs between hosts, so that they spread their load
    std::map<Endpoint, PeerName> beside{};  // better addresses of peers that are connected
  };
  struct Plan {
    std::vector<Endpoint> dial;
    std::vector<std::string> resolve;  // host names
  };
  // Returns the look-ups and dials that are due now, and counts them as begun.
  Plan plan(TimePoint now, const Surroundings& around);
  std::optional<TimePoint> next_deadline() const;

  // The operator's targets. Adding an existing one tries it now. Returns true if the list has
  // changed.
  bool add(TimePoint now, const std::vector<Target>& targets, bool replace);
  // Removes the targets that match the texts: as they were given, or as status shows them.
  bool forget(const std::vector<std::string>& texts);
  const std::vector<std::string>& texts() const { return texts_; }
  // Number of direct targets that may still be reached; a name counts once for each of its
  // addresses, of one family.
  std::size_t active_count() const;
  std::size_t candidate_count() const { return candidates_.size(); }
  bool is_direct(Endpoint to) const;
  // The "host:port" to ask the proxy for; empty if the address is dialed directly.
  std::string proxy_target(Endpoint to) const;
  std::vector<IpAddr> direct_addresses() const;
  // The target at this address, as the operator gave it; empty if there is none.
  std::string target_text(Endpoint to) const;
  // Null if that is no target, and empty while its name is not resolved.
  const std::vector<Endpoint>* addresses_of(const std::string& target) const;
  // The operator has removed this target, and no peer has come from there since.
  bool was_given_up(Endpoint at) const { return given_up_.contains(at); }
  // The peer at this address has connected by itself.
  void on_came(Endpoint from) { given_up_.erase(from); }
  // Whether the last attempt at this address failed.
  bool failed(Endpoint to) const;
  bool was_rejected(Endpoint to) const;

  void on_resolved(TimePoint now, std::string_view host, std::vector<Endpoint> addresses,
                   std::string_view error);
  // False: nobody named the address here, and it has failed so often that it is no news.
  // `member`: the address is in the address book.
  bool on_dial_failed(TimePoint now, Endpoint to, std::string_view error, bool member = false,
                      LinkCause cause = LinkCause::dial_failed);
  // Ends every back-off, because this host has a new address or route.
  void retry_now(TimePoint now);
  void retry_now(TimePoint now, Endpoint to);  // only that one
  void on_connected(Endpoint to, PeerName peer);
  struct Ending {
    std::string error;
    LinkCause cause = LinkCause::other;
    Retry retry = Retry::after_back_off;
    PeerName peer;          // if it got so far as to introduce itself
    bool at_limit = false;  // see LinkStatus
    bool greeted = false;   // see LinkStatus
    RefusedSecret refused_secret = RefusedSecret::none;
  };
  void on_terminated(TimePoint now, Endpoint to, Ending ending);

  // Adds the targets that are not connected, in Weave's terms.
  void report(std::vector<LinkStatus>& out) const;

 private:
  struct BackOff {
    TimePoint due;
    Duration interval = kRetryFirst;
    std::size_t quick = 0;  // quick retries used up
  };
  struct Direct {
    Target target;
    std::vector<Endpoint> addresses;  // IPv4 first
    // For names only: whether the addresses are of this round, and whether an answer is due.
    bool fresh = false;
    bool resolving = false;
    std::string error;
    BackOff retry;  // of the look-up while there is no address
    std::uint64_t attempts = 0;
  };
  enum class State : std::uint8_t { waiting, attempting, connected, suspended };
  struct Candidate {
    State state = State::waiting;
    bool direct = false;
    bool never_retry = false;
    bool reached = false;  // it was connected once
    std::string error;
    LinkCause cause = LinkCause::other;
    BackOff retry;
    std::uint64_t attempts = 0;
    std::uint64_t failures = 0;  // of dials, since it was connected
    PeerName peer;               // the last peer that answered there
    bool answered = false;       // at the last attempt
    bool at_limit = false;
    bool greeted = false;
    RefusedSecret refused_secret = RefusedSecret::none;
    bool paced = false;  // see kJoinedConnections
    TimePoint dialed_at;
  };

  std::uint16_t port_of(const Target& target) const { return target.port.value_or(config_.port); }
  // A link-local address means nothing to the proxy.
  bool is_proxied(const Target& target) const {
    return config_.http_proxy && target.zone().empty();
  }
  bool give_up(const Direct& direct);  // always true
  bool is_meant(const Direct& direct, const std::string& text) const;
  void mark_direct();
  std::set<Endpoint> valid_targets(const Surroundings& around) const;
  bool is_connected(const Direct& direct, Endpoint to, const Surroundings& around) const;
  bool ipv4_may_do(const Direct& direct) const;
  bool worthwhile(const Direct& direct, Endpoint to, const Surroundings& around) const;
  void refresh_candidates(TimePoint now, const Surroundings& around);
  void plan_lookups(TimePoint now, Plan& plan);
  std::vector<Endpoint> due_candidates(TimePoint now, const Surroundings& around);
  bool awaits_lookup(Endpoint to) const;
  static bool is_cut_off(Endpoint to, const Candidate& candidate, const Surroundings& around);
  void limit_back_off(TimePoint now, Endpoint to, Candidate& candidate, const Surroundings& around);
  bool has_room(Endpoint to, const Candidate& candidate, const Surroundings& around) const;
  bool due(const Candidate& candidate, TimePoint now) const {
    return candidate.state == State::waiting && !candidate.never_retry &&
           candidate.retry.due <= now;
  }
  void back_off(TimePoint now, BackOff& retry, bool quick);

  Config config_;
  Rng& rng_;
  std::vector<Direct> directs_;     // in the order given
  std::vector<std::string> texts_;  // of directs_
  std::set<Endpoint> given_up_;
  std::uint32_t proxied_names_ = 0;
  std::map<Endpoint, Candidate> candidates_;
  TimePoint next_turn_;   // for a dial, if all turns are taken
  TimePoint next_paced_;  // for a paced one
};

}  // namespace weft::gossip
