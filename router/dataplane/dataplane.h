// SPDX-License-Identifier: Apache-2.0
// The data plane of a weaver as one pure machine on the control thread: MAC learning, unicast relay
// and flooding along the broadcast trees, the overlay switch of each link and its tunnels. The
// driver reads the bridge and the UDP socket, calls in batches, and carries out the output. If
// there are packet workers, they carry swift's frames as this tells them; it then sees only frames
// that come or leave by sleeve or tcp. No allocation per packet: frames go through buffers owned by
// the output.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/mac.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "gossip/effects.h"
#include "router/dataplane/config.h"
#include "router/dataplane/fastdp/core/kernel.h"
#include "router/dataplane/fastdp/core/tunnel.h"
#include "router/dataplane/forwarding/control_wire.h"
#include "router/dataplane/forwarding/decision.h"
#include "router/dataplane/forwarding/fallback_check.h"
#include "router/dataplane/forwarding/forwarding.h"
#include "router/dataplane/forwarding/local_health.h"
#include "router/dataplane/forwarding/log_limiter.h"
#include "router/dataplane/forwarding/mac_contests.h"
#include "router/dataplane/forwarding/mac_lookups.h"
#include "router/dataplane/forwarding/overlay_switch.h"
#include "router/dataplane/forwarding/ping_frame.h"
#include "router/dataplane/forwarding/request_fallback.h"
#include "router/dataplane/forwarding/use_filter.h"
#include "router/dataplane/kernel_links.h"
#include "router/dataplane/output.h"
#include "router/dataplane/sleeve/tunnel.h"
#include "router/dataplane/status.h"
#include "router/dataplane/swift/core/nat/pairs.h"
#include "router/dataplane/swift/core/packets/reassembly.h"
#include "router/dataplane/swift/core/spec.h"
#include "router/dataplane/swift/core/tunnel/tunnel.h"
#include "router/dataplane/tcp/tunnel.h"

namespace weft::dataplane {

class Dataplane {
 public:
  explicit Dataplane(Config config);
  Dataplane(const Dataplane&) = delete;
  Dataplane& operator=(const Dataplane&) = delete;

  // Call when there are workers: new links can then use swift, if `overlays` names it. `rng` makes
  // keys, and outlives this.
  void enable_swift(SwiftConfig config, Rng& rng);
  // The same for the kernel path, which also needs the packet workers. `kernel` outlives this.
  void enable_kernel(TimePoint now, KernelConfig config, const fastdp::Kernel& kernel);
  bool wants_short_ids() const { return kernel_.has_value(); }

  // Tells whether frames would reach a neighbor without our link to it. It is asked, not told,
  // because a second route need not change our routes.
  void find_detours_by(std::function<bool(PeerName)> has_detour) {
    has_detour_ = std::move(has_detour);
  }

  // Tells whether an address of this host's share is in use on its own bridge.
  void find_local_addresses_by(std::function<bool(Ipv4Addr)> is_local) {
    is_local_address_ = std::move(is_local);
  }
  // From the IPAM ring. Without shares, every ARP request and neighbor solicitation is flooded.
  void on_address_owners(overlay::AddressOwners owners);
  // The unknown peer for an address outside the ring.
  PeerName ring_owner(const IpAddr& address) const;

  // Tells whether the peer's kernel has acknowledged everything sent on a link's TCP connection.
  void find_stalls_by(std::function<bool(gossip::LinkId)> is_acknowledged) {
    is_acknowledged_ = std::move(is_acknowledged);
  }

  // Mesh events.
  void on_link_ready(TimePoint now, const gossip::LinkReady& ready, Output& out);
  void on_link_gone(TimePoint now, gossip::LinkId id);
  void on_control(TimePoint now, gossip::LinkId id, ByteView payload, Output& out);
  void on_routes(Routes routes);
  // Another host misses this neighbor's heartbeats.
  void on_suspected(TimePoint now, PeerName peer);
  // These are the addresses of this host's containers, whatever frames have said. Returns those
  // that were behind another host, with that host.
  std::map<MacAddr, PeerName> claim(TimePoint now, const std::vector<MacAddr>& macs, Output& out);
  // Of the addresses that are not claimed, such as those of VRRP routers and nested containers.
  const overlay::MacContests& mac_contests() const { return mac_contests_; }
  // Null: no access rules are enforced.
  void on_sources(std::shared_ptr<const overlay::SourceCheck> check);
  // Gives the bridge a gratuitous ARP or neighbor advertisement on behalf of another host.
  void announce(PeerName host, ByteView frame, Output& out);
  const overlay::FalseClaims& false_claims() const { return false_claims_; }
  // The address from which this host sends to the IPv6 internet, if any. Direct paths try it, even
  // if all links are of IPv4.
  void on_global_address(const std::optional<IpAddr>& address) { global_address_ = address; }
  // Direct paths try the private addresses of hosts in these subnets of ours.
  void on_lan_subnets(const std::vector<IpNet>& subnets) {
    if (pairs_) pairs_->set_subnets(subnets);
  }
  // The hosts that gossip::Node::pairing_hosts names.
  void on_pairing_hosts(std::map<PeerName, gossip::Signer> hosts,
                        const swift::Pairs::Membership& is_member = {});
  void on_peer_restarted(TimePoint now, PeerName peer) {
    if (pairs_) spec_changed_ |= pairs_->on_restarted(now, peer);
  }
  // False: there is a direct path to it, and Output::forgotten will tell when that has ended, too.
  bool on_peer_gone(PeerName peer);

  // Packets. `frame` is a captured Ethernet frame with correct checksums, at most 65,535 bytes;
  // `datagram` is opened in place. flush() ends a batch: nothing is held back after it.
  void on_captured(TimePoint now, ByteView frame, Output& out);
  void on_datagram(TimePoint now, Endpoint from, ByteSpan datagram, Output& out);
  void on_path_mtu(TimePoint now, gossip::LinkId id, int path_mtu, Output& out);
  void flush(TimePoint now, Output& out);

  // The mesh node has dropped an entry of Output::tcp_frames.
  void on_tcp_frames_dropped(std::size_t count) { counters_.dropped_tcp_queue += count; }

  // Sends an echo request; the reply appears in Output::ping_replies. `full_size`: as large as the
  // path's MTU. Returns nothing if there is no path.
  std::optional<PingPath> ping(TimePoint now, PeerName peer, std::uint64_t id, bool full_size,
                               Output& out);
  std::optional<PingPath> path_to(PeerName peer) const;
  // Takes the same path; those of other hosts appear in Output::trace_messages.
  void send_trace_message(TimePoint now, const Output::TraceMessage& message, Output& out);

  // Reports of swift's workers. The hops of `frame` are those that swift does not carry.
  void on_swift_event(TimePoint now, const swift::Event& event, Output& out);
  void on_frame_for_control(TimePoint now, const swift::FrameForControl& frame,
                            std::span<const PeerName> hops, Output& out);
  // All workers use the Spec with this version.
  void on_spec_applied(TimePoint now, std::uint64_t version, Output& out);
  // The kernel refused a datagram of a tunnel (by our index): its path carries IP packets of
  // `path_mtu` bytes.
  void on_swift_path_mtu(TimePoint now, std::uint32_t tunnel, int path_mtu, Output& out);

  // A frame between other peers that the kernel cannot relay, as TapQueue reads it.
  void on_kernel_frame(TimePoint now, swift::VnetHeader header, ByteSpan room, Output& out);

  // From Output::pair_messages of `peer`.
  void on_pair_message(TimePoint now, PeerName peer, ByteView payload, Output& out);
  // To Output::path_messages of a peer that only a direct path reaches. It may get lost.
  void send_path_message(PeerName peer, ByteView payload, Output& out);

  void on_deadline(TimePoint now, Output& out);
  std::optional<TimePoint> next_deadline() const;

  std::vector<RelayedPeer> relayed() const;
  swift::PathCounters path_counters() const {
    return pairs_ ? pairs_->path_counters() : swift::PathCounters{};
  }
  LinkOverlayStatus link_status(gossip::LinkId id) const;
  // The shortest recent round trip to each neighbor that answers over UDP. `by_tcp` is asked
  // where swift has measured none.
  std::map<PeerName, Duration> distances(
      const std::function<std::optional<Duration>(gossip::LinkId)>& by_tcp) const;
  // Learnt here and by the kernel's programs, by address.
  std::vector<MacStatus> macs(TimePoint now) const;
  bool is_mac_table_full() const { return forwarding_.macs().is_full_for_remote(); }
  const Counters& counters() const { return counters_; }

 private:
  struct Link {
    gossip::LinkId id;
    PeerName peer;
    std::string peer_text;
    Endpoint local;
    Endpoint remote;
    overlay::OverlaySwitch overlays;
    std::optional<sleeve::Tunnel> sleeve;
    std::optional<swift::Tunnel> swift;
    std::optional<fastdp::Tunnel> fastdp;
    std::optional<tcp::Tunnel> tcp;
    std::string no_kernel;  // why the kernel path was refused
    std::string failure;    // why the link has no working overlay
    bool queued = false;    // in open_
    bool marks_floods = false;
    bool looks_up = false;
    bool is_shortcut = false;  // see gossip::LinkReady
    overlay::LogLimiter bad_control;
    std::optional<overlay::FallbackCheck> check;  // while sleeve or tcp stands in for swift
    std::optional<TimePoint> silent_since;        // as the mesh node was told
    TimePoint probed_at;  // when the peer's last heartbeat or probe came by sleeve
    TimePoint busy_until;
    bool watched = false;
    bool lossy = false;            // as the mesh node was told
    std::optional<TimePoint> due;  // the earliest deadline of its tunnels and its check

    bool sleeve_alive() const { return sleeve && sleeve->alive(); }
    bool on_swift() const { return swift && swift->up(); }
    bool on_kernel() const {
      return fastdp && fastdp->condition() == overlay::Condition::established;
    }
    bool tcp_granted() const { return tcp && tcp->granted(); }
    bool on_tcp() const { return tcp_granted() && !on_swift() && !on_kernel(); }
  };

  // links.cc
  Link* find(gossip::LinkId id) const;
  // The newest usable link to a neighbour.
  Link* find(PeerName peer) const;
  void index_peers();
  // Call after any input to a link's tunnels; reschedule_all() after one to a tcp tunnel, since
  // those take turns.
  void reschedule(Link& link);
  void reschedule_all();
  void update_due(Link& link) const;
  void find_earliest();
  void start_sleeve(TimePoint now, Link& link, const gossip::LinkReady& ready, Output& out);
  void start_swift(TimePoint now, Link& link, const gossip::LinkReady& ready, Output& out);
  void start_kernel(TimePoint now, Link& link, const gossip::LinkReady& ready);
  static void fail(Link& link, std::string reason, Output& out);
  // Run one input of a link's tunnel, then carry out its effects and update the link's condition.
  template <class Input>
  void with_sleeve(Link& link, Output& out, Input input);
  template <class Input>
  void with_swift(Link& link, Output& out, Input input);
  template <class Input>
  void with_kernel(Link& link, Output& out, Input input);
  template <overlay::Tunnel T>
  void settle(Link& link, const T& tunnel, Output& out);
  void on_condition(Link& link, std::size_t overlay, overlay::Condition condition,
                    const std::string& trouble, Output& out);
  static void send_control(const Link& link, std::string_view overlay, std::uint8_t tag,
                           ByteView body, Output& out);
  static void on_bad_control(TimePoint now, Link& link, const Error& error, Output& out);

  // The buffer for a sleeve tunnel's datagrams; take_datagrams moves them into the output.
  sleeve::Effects& effects_for(Output& out);
  void take_datagrams(const Link& link, Output& out);
  void take_sleeve(Link& link, Output& out);
  void take_swift(Link& link, swift::TunnelEffects& effects, Output& out);
  void take_kernel(Link& link, const fastdp::Tunnel::Effects& effects, Output& out);

  // dataplane.cc
  void run_tunnels(TimePoint now, Link& link, Output& out);

  // pace.cc
  void note_use(TimePoint now, overlay::InUse use, Output& out);
  void on_use(TimePoint now, overlay::InUse use, Output& out);
  void poll_kernel_use(TimePoint now, Output& out);
  void settle_pace(Link& link);
  void choose_watched();

  // quality.cc
  void settle_loss(Link& link, Output& out) const;

  // fallback.cc
  // Starts or ends the link's check as its overlays require. `lost`: a better one has just failed.
  void settle_check(Link& link, bool lost, Output& out);
  void run_check(TimePoint now, Link& link, Output& out);
  void on_answer(TimePoint now, Link& link, Output& out);
  void report_silence(Link& link, Output& out) const;
  overlay::LinkEvidence evidence_on(const Link& link, TimePoint silent_since) const;
  std::string silence_text(const Link& link) const;

  // tcp.cc
  void start_tcp(TimePoint now, Link& link, const gossip::LinkReady& ready);
  template <class Input>
  void with_tcp(Link& link, Output& out, Input input);
  tcp::Situation tcp_situation(const Link& link) const;
  void take_tcp(Link& link, const tcp::Tunnel::Effects& effects, Output& out);
  void review_tcp(Output& out);
  void on_tcp_control(TimePoint now, Link& link, const overlay::ControlMessage& message,
                      Output& out);
  static void send_by_tcp(const Link& link, const sleeve::Frame& frame, Output& out);

  // ping.cc
  void send_ping(TimePoint now, const overlay::PingFrame& ping, Output& out);
  void send_to_daemon(TimePoint now, PeerName peer, ByteView frame, Output& out);
  bool send_as_kernel(const Link& link, ByteView frame, Output& out);
  void on_ping(TimePoint now, const overlay::PingFrame& ping, Output& out);

  // requests.cc
  void on_directed_request(TimePoint now, ByteView frame);
  void flood_unanswered(TimePoint now, Output& out);
  void look_up(TimePoint now, ByteView frame, Output& out);
  void ask_for_macs(TimePoint now, Output& out);
  void release_located(TimePoint now, Output& out);
  void send_located(TimePoint now, ByteView frame, Output& out);

  // kernel.cc
  void on_kernel_link_gone(TimePoint now, const Link& link);
  void relay_from_kernel(TimePoint now, const overlay::Passage& passage, ByteView frame,
                         Output& out);
  // True if the kernel knows that the frame is for a local container.
  bool learn_from_kernel(TimePoint now, PeerName source, ByteView frame);
  void send_unresolved(TimePoint now, const swift::FrameForControl& frame, Output& out);

  // swift.cc
  void publish_spec(Output& out);
  std::optional<swift::Pairs::Direct> direct_paths() const;
  Link* find_tunnel(std::uint32_t index) const;
  void on_learnt(TimePoint now, const swift::Learnt& learnt, Output& out);

  // pairs.cc
  template <class Input>
  void with_pairs(Output& out, Input input);
  void on_pairs_deadline(TimePoint now, Output& out);
  void on_pairs_event(TimePoint now, const swift::Event& event, Output& out);
  void on_pair_traffic(TimePoint now, PeerName peer, Output& out);
  void on_pairs_applied(TimePoint now, std::uint64_t version, Output& out);
  void on_pair_path_mtu(TimePoint now, std::uint32_t tunnel, int path_mtu, Output& out);
  // Has neighbours tell what they see of the port for direct paths, and passes on what they said.
  void look_outside(TimePoint now, Output& out);
  void hold_for_keys(TimePoint now, PeerName destination, ByteView frame, Output& out);
  bool must_seal(PeerName destination) const;
  void forget_outlived(Output& out);
  void add_direct(RelayedPeer& host) const;
  std::vector<PeerName> sealed_destinations() const;
  // To the packet workers: a frame of our own, which they seal and route.
  void send_by_workers(PeerName destination, ByteView frame, Output& out);
  // Whether a frame is for this daemon and not for the bridge; hand_over() takes those.
  bool is_for_daemon(PeerName source, ByteView frame) const;
  void hand_over(TimePoint now, PeerName source, ByteView frame, Output& out);
  void release_held(Output& out);
  std::size_t copy_to_arena(ByteView frame, Output& out);

  // frames.cc. `from` is the neighbour that brought the frame; unknown for frames that begin here.
  void on_frame(TimePoint now, Link& link, const sleeve::Frame& frame, Output& out);
  overlay::Verdict receive(TimePoint now, const overlay::Forwarding::Names& names, ByteView frame,
                           Output& out);
  void carry_out(TimePoint now, const overlay::Verdict& verdict, ByteView frame, PeerName from,
                 Output& out);
  // Returns an ordinary frame as it is, and one in pieces with its last piece.
  std::optional<sleeve::Frame> join_pieces(TimePoint now, const Link& link,
                                           const sleeve::Frame& frame);
  // pass_on.h: how a frame leaves for other peers.
  struct Departure {
    PeerName source;
    PeerName destination;  // not with flood
    bool flood = false;
    bool relayed = false;  // it came from a neighbour
    // The packet workers did not send it: by an older Spec, if swift carries the link by now.
    // Sleeve will do then.
    bool unsent_by_swift = false;
  };
  template <class ForEachHop>
  void pass_on(TimePoint now, const Departure& departure, ByteView frame, ForEachHop for_each_hop,
               Output& out);
  static void trace(const overlay::Decision& decision, Output& out);
  void inject(TimePoint now, const overlay::Verdict& verdict, ByteView frame, Output& out);
  void inject_off_tree(TimePoint now, PeerName source, ByteView frame, PeerName sender,
                       Output& out);
  // Room for a frame to the bridge.
  ByteSpan add_injected(std::size_t size, Output& out);
  sleeve::Sent send(Link& link, const sleeve::Frame& frame, bool flood, Output& out);
  sleeve::Sent send_by_sleeve(Link& link, const sleeve::Frame& frame, bool flood, Output& out);
  void send_by_swift(const Link& link, const sleeve::Frame& frame, bool flood, Output& out);
  void count(sleeve::Sent sent);
  // Tells a sender that its frame was too big for the link, or logs it if there is no way to tell.
  void on_sent(TimePoint now, const Link& link, const sleeve::Frame& frame, sleeve::Sent sent,
               Output& out);
  void on_false_claim(TimePoint now, const overlay::FalseClaim& claim);
  void log_conflict(TimePoint now, MacAddr mac, PeerName owner, Output& out);
  void return_answer(TimePoint now, Output& out);

  Config config_;
  Counters counters_;
  overlay::Forwarding forwarding_;
  std::vector<std::unique_ptr<Link>> links_;               // by id
  std::vector<std::pair<PeerName, Link*>> links_by_peer_;  // by peer, the newest link of each
  std::vector<Link*> open_;  // links with datagrams not yet closed, in the order they were begun
  const Output* open_in_ = nullptr;  // the output, and its batch, whose arena those lie in
  std::uint64_t open_batch_ = 0;
  std::optional<TimePoint> links_deadline_;
  overlay::LocalHealth health_;
  overlay::UseFilter use_filter_;
  bool links_changed_ = false;     // links, overlays or routes have, since the last flush()
  TimePoint now_;                  // of the last event that can change the condition of an overlay
  std::set<PeerName> unanswered_;  // peers whose last sleeve failed: the next one gets more time
  sleeve::Effects effects_;        // reused, empty between calls
  swift::Reassembly pieces_;       // of sleeve's frames

  std::optional<SwiftConfig> swift_;
  Rng* rng_ = nullptr;  // with swift_
  Routes routes_;
  bool spec_changed_ = false;  // since the last Spec
  std::uint64_t spec_version_ = 0;
  std::optional<swift::Pairs> pairs_;  // with swift_
  std::optional<IpAddr> global_address_;
  bool look_outside_ = false;  // the pairs want it
  std::vector<Endpoint> seen_outside_;
  std::set<PeerName> outliving_;  // direct paths lead to them, and no route

  std::optional<KernelLinks> kernel_;

  tcp::Turns tcp_turns_;
  std::optional<TimePoint> udp_lost_at_;  // when the last silent link ended
  PeerName last_on_tcp_;  // the peer of the last link that ended while its TCP fallback was needed
  std::function<bool(PeerName)> has_detour_;
  std::function<bool(gossip::LinkId)> is_acknowledged_;

  overlay::RequestFallback request_fallback_;
  overlay::MacLookups mac_lookups_{counters_.dropped};
  std::function<bool(Ipv4Addr)> is_local_address_;

  TimePoint ping_replies_since_;
  int ping_replies_ = 0;

  overlay::MacContests mac_contests_;
  overlay::FalseClaims false_claims_;
  overlay::LogLimiter conflict_log_;
  overlay::LogLimiter flood_log_;
};

template <class Input>
void Dataplane::with_sleeve(Link& link, Output& out, Input input) {
  input(*link.sleeve, effects_for(out));
  take_sleeve(link, out);
}

template <class Input>
void Dataplane::with_swift(Link& link, Output& out, Input input) {
  swift::TunnelEffects effects;
  input(*link.swift, effects);
  take_swift(link, effects, out);
}

template <class Input>
void Dataplane::with_kernel(Link& link, Output& out, Input input) {
  fastdp::Tunnel::Effects effects;
  input(*link.fastdp, effects);
  take_kernel(link, effects, out);
}

template <class Input>
void Dataplane::with_tcp(Link& link, Output& out, Input input) {
  tcp::Tunnel::Effects effects;
  link.tcp->on_situation(tcp_situation(link), effects);
  input(*link.tcp, effects);
  take_tcp(link, effects, out);
}

}  // namespace weft::dataplane
