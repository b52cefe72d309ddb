// SPDX-License-Identifier: Apache-2.0
// The links that the kernel carries: from when, until when, and what its programs know of them. The
// data plane owns the links' tunnels, and carries the frames that the programs leave to it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/mac.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "gossip/effects.h"
#include "router/dataplane/config.h"
#include "router/dataplane/fastdp/core/kernel.h"
#include "router/dataplane/fastdp/core/maps.h"
#include "router/dataplane/fastdp/core/tunnel.h"
#include "router/dataplane/status.h"

namespace weft::dataplane {

class KernelLinks {
 public:
  // `port` is our control port. `kernel` outlives this.
  KernelLinks(TimePoint now, PeerName us, std::uint16_t port, KernelConfig config,
              const fastdp::Kernel& kernel);

  void on_routes(const Routes& routes);

  // Returns the tunnel of a link that both ends can leave to the kernel. `weft`: see TunnelConfig.
  fastdp::Tunnel start(TimePoint now, const gossip::LinkReady& ready, bool weft);
  // Call it when the short IDs may have changed.
  void set_ids(fastdp::Tunnel& tunnel, PeerName peer) const;
  // Passes on what the kernel has seen of the peer, and that the tunnel's deadline is over.
  void on_deadline(TimePoint now, PeerName peer, fastdp::Tunnel& tunnel,
                   fastdp::Tunnel::Effects& effects) const;

  // The peers to which the kernel has sent unicast frames since the last call. It looks at most
  // once a second, which is the resolution of the kernel's records.
  std::vector<PeerName> newly_used(TimePoint now, const Routes& routes);

  // The kernel carries the link from now on.
  void carry(PeerName peer, int mtu) { maps_.carry(peer, mtu); }
  // The kernel is to stop once the packet workers have the Spec with that version: they flood to
  // the peer by then.
  void leave(PeerName peer, std::uint64_t version) { leaving_.emplace_back(version, peer); }
  void on_spec_applied(std::uint64_t version, const std::function<bool(PeerName)>& is_carried);
  // The kernel stops at once.
  void release(PeerName peer) { maps_.release(peer); }
  // The last link to the peer has ended. `well`: the kernel carried it to the end.
  void on_gone(TimePoint now, PeerName peer, bool well) { maps_.on_gone(now, peer, well); }

  // Appends what the programs are to be told. Returns true if flooded() has changed.
  bool settle(TimePoint now, std::vector<fastdp::Store>& out);
  std::optional<TimePoint> next_deadline() const { return maps_.next_deadline(); }
  // The neighbours, sorted, to which the packet workers need not flood our pods' frames.
  const std::vector<PeerName>& flooded() const { return flooded_; }
  // True if the kernel sends frames that `origin` floods to `hop`.
  bool floods(PeerName origin, PeerName hop) const { return maps_.floods(origin, hop); }

  // User space has seen the address behind that peer.
  void learn(MacAddr mac, PeerName peer, std::vector<fastdp::Store>& out) const {
    maps_.learn(mac, peer, out);
  }
  // The peer behind which the programs have seen the address.
  std::optional<PeerName> find(MacAddr mac) const;
  bool is_local(MacAddr mac) const { return kernel_.is_local(mac); }
  // Adds the addresses that the programs have seen, and sorts by address. One that is in both
  // tables stays once, with the later sighting.
  void add_macs(TimePoint now, std::vector<MacStatus>& out) const;

  struct Ends {
    PeerName source;
    PeerName destination;     // ours in a flood
    bool flood_copy = false;  // these two as in fastdp::RelayedNames
    bool contest = false;
  };
  // The peers between which a frame travels that the kernel could not relay. Removes their names
  // from it, see fastdp::take_names.
  std::optional<Ends> take_ends(ByteSpan frame) const;

 private:
  PeerName us_;
  std::uint16_t port_;
  int mtu_;  // of the bridge
  const fastdp::Kernel& kernel_;
  fastdp::Maps maps_;
  std::vector<PeerName> flooded_;
  std::vector<std::pair<std::uint64_t, PeerName>> leaving_;
  std::vector<std::uint32_t> last_sent_;  // by short ID
  TimePoint next_look_;
};

}  // namespace weft::dataplane
