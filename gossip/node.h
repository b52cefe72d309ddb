// SPDX-License-Identifier: Apache-2.0
// The mesh node: all decisions of the gossip protocol, as one deterministic machine. It accepts and
// dials links, introduces itself, keeps the topology and the routes, relays gossip and chooses
// peers to connect to. The driver feeds it bytes and deadlines and carries out its effects. No
// sockets, no clock, no randomness of its own.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "base/timers.h"
#include "crypto/host_key.h"
#include "crypto/secret.h"
#include "gossip/address_book.h"
#include "gossip/address_checks.h"
#include "gossip/channels.h"
#include "gossip/connector.h"
#include "gossip/discovery.h"
#include "gossip/effects.h"
#include "gossip/failed_inbound.h"
#include "gossip/link_end.h"
#include "gossip/link_plan.h"
#include "gossip/links.h"
#include "gossip/outbox.h"
#include "gossip/pairing_hosts.h"
#include "gossip/record_signing.h"
#include "gossip/routes.h"
#include "gossip/status.h"
#include "gossip/stranger_limits.h"
#include "gossip/surrogate.h"
#include "gossip/target_peers.h"
#include "gossip/topology.h"
#include "gossip/topology_exchange.h"
#include "gossip/trust_exchange.h"

namespace weft::gossip {

struct LinkPath;
struct PeerPaths;
struct Whereabouts;

struct NodeConfig {
  PeerName name;
  std::string nickname;
  PeerUid uid;  // random, new at every start
  // Accepted passwords, the newest first; none: nothing is encrypted. There are two while a mesh
  // changes its password.
  std::vector<crypto::Password> secrets{};
  std::size_t newest_forms = 1;  // forms of the newest password: cleaned, and as it was
  // This host's identity; needed with a password. It is the same after each start.
  std::optional<crypto::HostKeyPair> host_key{};
  std::uint16_t port = 6783;     // control port, and the default of targets
  std::size_t conn_limit = 200;  // in + out; 0: none
  bool partial_mesh = false;     // the operator has set no limit: a large mesh follows LinkPlan
  bool discovery = true;
  std::vector<IpNet> trusted_subnets;
  std::vector<std::string> overlays{"sleeve"};  // ours, most preferred first
  // The ID by which other hosts know this one from an earlier run; else one is drawn.
  std::optional<ShortId> short_id{};
  bool delta_gossip = true;    // tell differences to peers that understand them
  bool pairs = false;          // there are packet workers that can seal what a relay passes on
  bool direct_paths = false;   // and that find direct paths beside relays
  trust::StoredTrust trust{};  // from an earlier run
  SocketFamilies families{};   // by which this host can have links
  std::optional<IpNet>
      pods6{};            // the prefix of our pods' IPv6 addresses, for neighbours to compare
  MeshOptions options{};  // for hosts that we invite
  std::uint16_t extra_port = 0;  // another port that accepts TCP; 0: none
  bool http_proxy = false;       // the operator's targets are dialed through a proxy
  bool answers_ping = false;
  bool signed_config = false;  // the channel "weft-config" has an owner here
  GuestChecks guest_checks{};
  Duration rekey_interval = std::chrono::seconds(120);
  MachineState machine = MachineState::unchanged;
};

class Node {
 public:
  // `rng` and `channels` outlive the node.
  Node(NodeConfig config, Rng& rng, const ChannelStates& channels);
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Links. on_accept returns nothing (and the driver closes) when the accept rate is exceeded.
  std::optional<LinkId> on_accept(TimePoint now, Endpoint local, Endpoint remote, Effects& out);
  void on_dialled(TimePoint now, LinkId id, Endpoint local, Effects& out);
  void on_dial_failed(TimePoint now, LinkId id, std::string_view reason, Effects& out);
  // The same, if the driver knows the cause.
  void on_dial_error(TimePoint now, LinkId id, std::string_view reason, LinkCause cause,
                     Effects& out);
  void on_bytes(TimePoint now, LinkId id, ByteView bytes, Effects& out);
  // The kernel has taken everything sent on the link: more may be encoded.
  void on_drained(TimePoint now, LinkId id, Effects& out);
  void on_closed(TimePoint now, LinkId id, std::string_view reason, Effects& out);
  // The ports of the addresses are not looked at.
  void on_resolved(TimePoint now, std::string_view host, std::vector<Endpoint> addresses,
                   std::string_view error, Effects& out);

  // This host has a new address or route: what has failed may work now.
  void on_network_change(TimePoint now, Effects& out);
  // This host has lost a public address: peers in the LAN must learn the one that it has now.
  void on_public_address_lost(TimePoint now, Effects& out);

  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

  // Results from the overlay for a link that LinkReady announced.
  void on_overlay_established(TimePoint now, LinkId id, Effects& out);
  void on_overlay_failed(TimePoint now, LinkId link, std::string_view reason, Effects& out);
  // Whether the other end answers over UDP, on a link that was established.
  void on_overlay_answering(TimePoint now, LinkId id, bool answering, Effects& out);
  // The other end's kernel answers, but its daemon does not: the link stays, without routes.
  void on_overlay_stalled(TimePoint now, LinkId id, Effects& out);
  // A silent link's path does not carry TCP either; repeated while that lasts. `rerouted`: the
  // route to the peer has another source address than when the link began.
  void on_overlay_cut(TimePoint now, LinkId id, bool rerouted, Effects& out);
  // While the peer answers over a lossy path, late gossip does not end the link.
  void on_overlay_lossy(TimePoint now, LinkId id, bool lossy, Effects& out);
  // Heartbeats are missing: the peer's other neighbors are asked to probe it.
  void on_overlay_overdue(TimePoint now, LinkId id, Effects& out);
  // Unicast frames go to the peer, or over the link to it. Traffic is reported every second.
  void on_traffic(TimePoint now, PeerName peer, Effects& out);
  void send_overlay_control(TimePoint now, LinkId id, ByteView payload, Effects& out);
  // The same for a message of frames, which yields to gossip. Returns false if it is dropped.
  bool send_overlay_frames(TimePoint now, LinkId id, Bytes payload, Effects& out);

  // Channels owned by the composition.
  void broadcast(TimePoint now, Channel channel, Effects& out);  // our state, to all
  // How each neighbor compares the channel's state with ours.
  std::vector<std::pair<PeerName, Comparison>> comparisons(Channel channel) const;
  // Sends the channel's hash to a neighbor that can compare it. A host without a state asks an
  // older neighbor for its state instead.
  void compare(TimePoint now, Channel channel, PeerName neighbor, Effects& out);
  // Broadcasts along one branch of our tree: to the neighbor, and to the hosts behind it.
  void broadcast_through(TimePoint now, Channel channel, PeerName neighbor, const Datum& datum,
                         Effects& out);
  // Relays our state, changed by a broadcast of `origin`, along its tree.
  void relay_broadcast(TimePoint now, Channel channel, PeerName origin, Effects& out);
  // Sends one message, of ours or of another `origin`, along the origin's tree: for channels whose
  // news is much smaller than their state.
  void broadcast_message(TimePoint now, Channel channel, PeerName origin, Bytes payload,
                         Effects& out);
  // Returns false if there is no route to `destination`.
  bool unicast(TimePoint now, Channel channel, PeerName destination, ByteView payload,
               Effects& out);
  // From our owner of a channel to that of a neighbor that compares its parts.
  void tell_owner(TimePoint now, Channel channel, PeerName peer, Bytes payload, Effects& out);
  // The owner refused a message: the link is closed with this reason, as in Weave.
  void on_channel_error(TimePoint now, LinkId link, std::string_view reason, Effects& out);

  // Who belongs to the mesh: see TrustExchange.
  Result<> take_document(TimePoint now, trust::MembershipDocument document, Effects& out);
  void on_undone_told(TimePoint now, Effects& out);
  void follow_cluster(TimePoint now, trust::MembershipDocument document, std::size_t forms,
                      Effects& out);
  bool take_revocations(TimePoint now, const trust::Revocations& revocations, Effects& out);
  Result<> invite(TimePoint now, crypto::Password secret, Duration valid, Effects& out);
  void withdraw_invitation(TimePoint now, Effects& out);
  void set_roster(TimePoint now, const trust::ConfigDocument& roster, Effects& out);
  // The host may have been rolled back to a version without end-to-end encryption.
  void forget_keys(TimePoint now, PeerName host, Effects& out);
  void expire(TimePoint now, PeerName guest, Effects& out);
  // From now on, the changed machine counts as this host's own.
  void adopt_machine();

  // Operator. Targets are "host[:port]" strings; each is checked and the bad ones are named.
  Result<> connect(TimePoint now, const std::vector<std::string>& targets, bool replace,
                   Effects& out);
  void forget(TimePoint now, const std::vector<std::string>& targets, Effects& out);
  const std::vector<std::string>& targets() const;

  // The address book. Call restore_addresses() after the first connect(), which may clear it.
  void restore_addresses(TimePoint now, PeerAddresses stored, OtherAddresses other, Effects& out);
  void forget_address_of(PeerName peer);
  const AddressBook& address_book() const { return book_; }
  OtherAddresses other_addresses() const;
  // Grows with every change of the two.
  std::uint64_t addresses_revision() const { return book_.revision() + target_peers_.revision(); }
  struct Neighbor {
    PeerName peer;
    IpAddr address;
    Endpoint local{};  // our address on the connection, with the port on which we listen
  };
  std::vector<Neighbor> neighbors() const;
  // Where the operator's targets are, as far as their names are resolved.
  std::vector<IpAddr> target_addresses() const { return connector_.direct_addresses(); }
  // Of peers on our LAN, which gossip reports only by their public addresses.
  void set_lan_addresses(TimePoint now, LanNeighbors::Reported addresses, Effects& out);
  // The last addresses of removed hosts, where their replacements wait to be dialed.
  void expect_peers(TimePoint now, const std::map<PeerName, IpAddr>& peers, Effects& out);
  // Keeps discovery from dialing addresses that the host routes into the overlay.
  void avoid_addresses(TimePoint now, Discovery::Avoided avoided, Effects& out);

  // Views; references stay valid until the next non-const call.
  PeerName name() const;
  bool knows(PeerName peer) const;
  // Direct targets that are not marked "never retry", for the quorum guess.
  std::size_t active_target_count() const;
  const Topology& topology() const { return topology_; }
  const Routes& routes() const { return routes_; }
  const std::map<PeerName, Signer>& pairing_hosts() const { return pairing_.hosts(); }
  const std::map<PeerName, Signer>& remembered_keys() const { return pairing_.remembered(); }
  bool reachable(PeerName peer) const;  // by gossip: a route over any links
  MeshStatus status(TimePoint now, Detail detail = Detail::full) const;
  SecretStatus secret_status() const { return trust_.status(); }
  const trust::Members& members() const { return trust_.members(); }
  // The options of the host whose invitation we have followed, until we restart.
  const MeshOptions& inviter_options() const { return inviter_options_; }
  bool revoked() const { return trust_.revoked(); }
  bool yielded() const { return config_.machine == MachineState::yielded; }
  bool refused() const { return revoked() || trust_.name_taken() || yielded(); }
  bool name_collides(TimePoint now) const;  // ours, lately
  std::optional<crypto::HostKey> host_key() const {
    return config_.host_key ? std::optional(config_.host_key->public_key()) : std::nullopt;
  }
  // None without a password. It is ours as long as the node lives.
  const crypto::HostKeyPair* own_keys() const {
    return config_.host_key ? &*config_.host_key : nullptr;
  }
  NodeLoad load() const;

 private:
  // Expired timers run in this order.
  enum class Timer : std::uint8_t {
    links,    // not later than any link's deadline
    answers,  // when there may be room for an answer to a stranger
    collection,
    routes,
    limit,  // routes were settled with more connections than the limit
    spare_links,
    abandoned_links,
    topology,  // the exchange's own deadline
    gossip,
    trust,      // the exchange's own deadline
    connector,  // its own deadline, as of its last turn
    discovery,
    address_checks,
    count
  };

  // One event from outside. It holds the time and the destination of effects until its end, when
  // the consequences are worked out once.
  class EventScope {
   public:
    EventScope(Node& node, TimePoint now, Effects& out) : node_(node) {
      node_.now_ = now;
      node_.out_ = &out;
      node_.outbox_.on_event(now, out);
    }
    EventScope(const EventScope&) = delete;
    EventScope& operator=(const EventScope&) = delete;
    ~EventScope() {
      node_.finish();
      node_.out_ = nullptr;
    }

   private:
    Node& node_;
  };
  void start();
  void finish();
  // Makes the connector's turn due at the end of this event.
  void run_connector_now();

  // node_links.cc
  void open_stream(PeerLink& link);
  void give_up_dial(const PeerLink& link, std::string_view reason, LinkCause cause);
  void pump(LinkId id);
  void on_introduced(PeerLink& link, const FeatureMap& features);
  void on_credentials(PeerLink& link, ByteView message);
  void on_admitted(LinkId id);
  std::optional<LinkEnding> refuse(PeerLink& link, const Introduction& theirs);
  // Returns false if it closed the link, because another link to the peer survives, or the table is
  // full.
  bool make_room(PeerLink& link);
  void refuse_double(PeerLink& link, PeerLink& other);
  void add_to_table(PeerLink& link);
  void log(LogLevel level, const PeerLink& link, std::string text) const;

  // node_clones.cc
  // For two links with one name. Returns true if it closed the newcomer, which is a clone.
  bool order_clone_out(PeerLink& newcomer, PeerLink& current);
  void on_yield_order(const PeerLink& from);
  // Its links are closed at the end of the event.
  void yield_to_original(const PeerLink& witness);

  // node_link_end.cc
  void close_link(LinkId id, LinkEnding ending);
  void report_inbound(const PeerLink& link, const LinkEnding& ending, const EndedLink& ended,
                      RefusedSecret refused);
  void call_back(const PeerLink& refused);
  void end_call_back(const PeerLink& link);
  void remove_from_table(const PeerLink& link, LinkEnd end);

  // node_strangers.cc
  // Makes room for one more.
  void limit_unfinished_links();
  void await_credentials(PeerLink& link);
  // Answers as many waiting peers as the limit of guesses allows.
  void answer_strangers();
  void answer(PeerLink& link);

  // node_link_limits.cc
  // Returns false if it closed the link, because the table is full.
  bool admit_at_limit(PeerLink& link);
  // Whether a peer may have a connection although the table is full.
  bool let_in(const Introduction& newcomer) const;
  // Closes a connection whose peer is reachable without it, if there are more than `keep`.
  void shed(std::size_t keep, std::string_view why);
  bool may_close_spare_links() const;
  void close_spare_links();
  bool is_unneeded_target(Endpoint at, PeerName peer, bool refused) const;
  void cancel_unneeded_handshakes();

  // node_health.cc
  void on_suspicion(const PeerLink& from, ByteView body);
  // Returns false if the peer was suspected too recently. `from` is unknown for our own suspicion.
  bool spread_suspicion(PeerLink& suspect, PeerName from);
  void note_unrouted();
  void note_abandoned_links();
  void close_abandoned_links();

  // node_introduction.cc
  Introduction introduction(const PeerLink& link) const;
  // Of a peer whose link uses a private address, if it was also connected at a public one.
  std::optional<Endpoint> public_address(const PeerLink& link) const;
  void note_public_address(const PeerLink& link);
  RemoteAddress reported_address(const PeerLink& link) const;
  LinkReady link_ready(const PeerLink& link) const;

  // node_addresses.cc
  // Where the peer of a link listens.
  Endpoint address_of(const PeerLink& link) const;
  void remember_address(const PeerLink& link);
  void forget_addresses(const std::vector<std::string>& targets);
  void forget_revoked();

  // node_paths.cc
  LinkPath path_of(const PeerLink& link) const;
  PeerPaths paths_of(const PeerLink& link) const;
  bool may_dial(Endpoint at) const;
  // `known`, and then those that the peer reports for the link's address.
  std::vector<Endpoint> public_addresses(const PeerLink& link, std::optional<Endpoint> known) const;
  // Where to dial for links that would replace connections.
  std::map<Endpoint, PeerName> dials_beside() const;
  // Returns false if the dial is no longer wanted.
  bool name_predecessor(PeerLink& dial);
  bool has_left_public_address(const PeerLink& link) const;
  void keep_public_address(const PeerLink& link);
  void on_seen_at(const PeerLink& link, Endpoint at);
  void assign_checks();
  void run_checks();
  // Returns true if it closed the admitted link, because that was only a check.
  bool finish_check(PeerLink& link);
  void on_check_failed(const AddressChecks::Due& check, bool stranger);

  // node_status.cc
  std::vector<LinkStatus> listed_links(TimePoint now) const;
  Whereabouts whereabouts(const LinkStatus& link, const std::map<Endpoint, PeerName>& beside) const;

  // node_rings.cc
  void check_ring_first(PeerLink& link);
  void check_remaining_rings();

  // node_gossip.cc
  void on_message(PeerLink& link, ByteView message);
  void on_gossip(PeerLink& link, ByteView body);
  void on_broadcast(PeerLink& link, ByteView body);
  void on_unicast(PeerLink& link, ByteView body);
  void on_overlay_message(PeerLink& link, ByteView message);
  Topology::Applied apply_records(PeerLink& link, std::vector<PeerRecord> records);
  void pass_to_owner(const PeerLink& from, const RecordDelta& claim);
  // Returns nothing if the payload is unreadable; then the link is closed.
  std::optional<Topology::Applied> apply_topology(PeerLink& link, ByteView payload);
  // `compared`: neighbours with delta gossip are left out.
  void gossip_to_some(std::string_view channel, PeerName except, const Datum& datum,
                      bool compared = false);
  void broadcast_from(std::string_view channel, PeerName origin, const Datum& datum);
  // The connection on which to send messages for `destination`, if there is one.
  PeerLink* towards(PeerName destination);

  // node_trust.cc
  void carry_out_trust();
  void review_unlisted();
  // Returns whether they have changed.
  bool find_pairing_hosts();
  // Each goes along the tree of its host.
  void pass_on_statements(const std::vector<trust::Statement>& statements);

  // node_delta.cc
  void on_delta(PeerLink& link, ByteView body);
  void carry_out_topology();
  void on_records(PeerLink& link, const Records& told);
  void on_channel_summary(PeerLink& link, const ChannelSummary& theirs);
  void on_owner_message(PeerLink& link, const OwnerMessage& message);

  // node_timers.cc
  void request_routes();
  void schedule_collection();
  void on_timer(Timer timer);
  void settle_routes();  // if they are out of date
  void recalculate_routes();
  bool are_routes_held_back() const;  // see kRoutesDelayBusy
  void send_statements();
  void collect_peers();
  void gossip_periodically();
  void tend_links();
  void run_connector();
  Connector::Surroundings surroundings() const;
  // Whether other peers lead to the peer, or if its name is unknown, to a host at that address.
  bool within_reach(Endpoint at, PeerName peer) const;

  struct Collision {
    TimePoint at;
    std::string text;
    PeerName name;
    std::vector<std::pair<IpAddr, std::string>> hosts{};  // by address and nickname, if known
  };

  NodeConfig config_;
  Topology topology_;
  Routes routes_;
  PairingHosts pairing_;
  TrustExchange trust_;
  RecordSigning signing_;
  TopologyExchange exchange_;
  Links links_;
  Outbox outbox_;
  Connector connector_;
  bool connector_due_ = false;  // something changed that affects the connector: its turn comes soon
  Rng& rng_;
  const ChannelStates& channels_;
  Surrogates surrogates_;
  AcceptLimit accepts_;
  GuessLimit guesses_;
  std::set<LinkId> asking_;  // peers that wait for an answer to their secrets
  std::uint64_t terminations_ = 0, stray_connections_ = 0;
  FailedInbound failed_inbound_;
  std::optional<Collision> collision_;

  TimePoint now_{};         // of the event
  Effects* out_ = nullptr;  // output of the current event; null between events
  Timers<Timer> timers_;
  TokenBucket prompt_routes_{10, std::chrono::seconds(1)};  // see kRoutesDelayBusy
  bool routes_back_off_ = false;
  std::map<PeerName, trust::Statement> unsent_statements_;  // They wait for current routes.
  bool started_ = false;
  TimePoint ring_awaited_until_{};  // we have none, and have asked a neighbour
  std::optional<TimePoint> collect_latest_;
  std::optional<TimePoint> connector_ran_at_;
  std::map<PeerName, TimePoint> unrouted_since_;  // peers that gossip reaches, and frames do not
  LinkPlan plan_;
  Discovery discovery_;
  AddressBook book_;
  TargetPeers target_peers_{connector_};
  AddressChecks checks_;
  MeshOptions inviter_options_;
};

}  // namespace weft::gossip
