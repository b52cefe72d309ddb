// SPDX-License-Identifier: Apache-2.0
// Joins the peer, the data plane, the state file and the two drivers on the control thread, and
// keeps the one order that matters: state is durable before a message or an answer tells of it.
// The data plane does not wait for the disk. If the disk refuses a commit or stalls, everything
// continues except address allocation.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/address_mapping.h"
#include "base/result.h"
#include "gossip/relay_choice.h"
#include "router/daemon/control/control.h"
#include "router/daemon/state/state_writer.h"
#include "router/daemon/state/unstored_turn.h"
#include "router/dataplane/output.h"
#include "router/io/event_loop.h"
#include "router/peer/peer.h"

namespace weft::dataplane {
class Dataplane;
}

namespace weft::daemon {

class MeshDriver;
class PacketDriver;

class Engine {
 public:
  // All of them outlive the engine.
  struct Parts {
    io::EventLoop& loop;
    peer::Peer& peer;
    dataplane::Dataplane& dataplane;
    StateWriter& state;
    AddressMapping mapping{};
  };
  explicit Engine(Parts parts);
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;
  ~Engine();

  void attach(MeshDriver& mesh, PacketDriver& packets);
  // Moves relayed frames to the nearest relays. Call it every few seconds.
  void review_relays();

  using PeerCall = std::function<void(TimePoint, peer::PeerEffects&)>;
  using PacketCall = std::function<void(TimePoint, dataplane::Output&)>;
  // Runs `call` now; its effects are carried out at the end of this turn of the loop.
  void with_peer(const PeerCall& call);
  // Passes on an event of the mesh node, as peer::Peer::on_mesh.
  template <class Event, class... Args>
  auto on_mesh(Event event, Args&&... args) {
    schedule();
    return parts_.peer.on_mesh(parts_.loop.now(), pending_, event, std::forward<Args>(args)...);
  }
  // Runs `call` now and sends the packets it made; its rare events go to the peer.
  void with_packets(const PacketCall& call);
  // Runs `done` when all earlier changes are durable, or were refused: see stored().
  void after_commit(std::function<void()> done);
  const std::string& storage_problem() const { return parts_.state.problem(); }
  Result<void, Failure> stored() const { return parts_.state.writable(); }

  // Passes the reply to `id` to `done`, once. `asked` is for requests that may bring an address:
  // such a request is refused if the address cannot be stored.
  void expect_reply(ipam::RequestId id, IpamCallback done,
                    std::optional<AddressRequest> asked = std::nullopt);
  void drop_reply(ipam::RequestId id);
  // Called when the ring has changed.
  void on_ring_change(std::function<void()> handler) { ring_changed_ = std::move(handler); }
  // Called when a local frame first contests a MAC address of another host.
  void on_mac_contest(std::function<void()> handler) { mac_contested_ = std::move(handler); }
  // Called when a host has come by our invitation.
  void on_joined(std::function<void(const gossip::Joined&)> handler) {
    joined_ = std::move(handler);
  }
  // Called when other hosts' pods have been announced.
  void on_pod_news(std::function<void()> handler) { pod_news_ = std::move(handler); }
  using PingReplyHandler = std::function<void(const dataplane::Output::PingReply&)>;
  // Called inside with_packets(), which the handler therefore must not call.
  void on_ping_reply(PingReplyHandler handler) { ping_reply_ = std::move(handler); }
  using TraceHandler = std::function<void(const dataplane::Output::TraceMessage&)>;
  // Likewise.
  void on_trace_message(TraceHandler handler) { trace_message_ = std::move(handler); }
  // Called when a signed document or a host's report has changed.
  void on_config_news(std::function<void()> handler) { config_news_ = std::move(handler); }
  // Called when this host's leases or container names have changed.
  void on_containers_change(std::function<void()> handler) {
    containers_changed_ = std::move(handler);
  }

 private:
  // The effects of some iterations of the loop that wait for one commit.
  struct Turn {
    peer::PeerEffects effects;  // of `store` only the ring is kept
    std::vector<std::function<void()>> done;

    void append(Turn later);
  };

  void schedule();
  void flush();
  void on_settled(std::uint64_t batch, bool stored);
  void on_stall();
  void on_recovery();
  // Takes out of a turn what must not be said while it is not stored.
  void withhold_from(peer::PeerEffects& turn);
  // Sends a turn's messages without waiting for its commit.
  void send_unstored(const std::vector<peer::PeerEffects*>& turns);
  void set_muted();
  void finish(Turn turn);
  void carry_out(gossip::Effects effects);
  void pass_to_tunnels(const std::vector<const gossip::Effect*>& steps);
  void carry_out_one(const gossip::Effect& effect);
  void answer(const ipam::effect::Reply& reply);
  void pass_on_events();
  bool measure_relays();  // returns whether a distance has changed
  void copy_routes();
  void note_restarts();
  void copy_address_owners();
  void on_timer();
  void arm();

  Parts parts_;
  WallOffset wall_;  // as the peer knows it
  std::map<PeerName, PeerUid> uids_;
  std::uint64_t identity_revision_ = 0;  // of the topology that they are from
  gossip::RelayChoice relays_;
  MeshDriver* mesh_ = nullptr;
  PacketDriver* packets_ = nullptr;
  peer::PeerEffects pending_;
  dataplane::Output output_;
  std::vector<std::function<void()>> after_commit_;
  std::map<ipam::RequestId, IpamCallback> callbacks_;
  std::map<ipam::RequestId, AddressRequest> address_requests_;
  std::map<std::uint64_t, Turn> waiting_;  // by the state writer's batch
  bool disk_refuses_ = false;
  bool disk_stalls_ = false;
  std::function<void()> ring_changed_, pod_news_, config_news_, containers_changed_;
  std::function<void()> mac_contested_;
  std::size_t mac_contests_seen_ = 0;
  std::function<void(const gossip::Joined&)> joined_;
  PingReplyHandler ping_reply_;
  TraceHandler trace_message_;
  bool scheduled_ = false;
  std::optional<TimePoint> armed_;
  io::Timer timer_;
  io::Timer stall_;
};

}  // namespace weft::daemon
