// SPDX-License-Identifier: Apache-2.0
// What this host tells its neighbours of the topology, and when. To those that speak delta gossip
// news goes along a tree, as differences; to some of the others as whole records. Comparing
// summaries finds what a peer missed or forgot, so we need not remember what a neighbour has.
// docs/wire/gossip-delta.md.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "base/endpoint.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "base/timers.h"
#include "gossip/delta_wire.h"
#include "gossip/link_id.h"
#include "gossip/record_signing.h"
#include "gossip/routes.h"
#include "gossip/sender.h"
#include "gossip/topology.h"
#include "gossip/topology_encoder.h"

namespace weft::gossip {

class TopologyExchange {
 public:
  struct Neighbour {
    LinkId link;
    PeerRecord introduced;  // its name, nickname, UID and short ID
    RemoteAddress remote;
    bool outbound = false;
    bool delta = false;       // both ends speak delta gossip
    bool signatures = false;  // with signed records
  };

  // Orders to the node.
  struct Tell {  // at once
    LinkId to;
    DeltaMessage message;
  };
  struct Gossip {  // on the topology's channel, when the stream has room
    std::vector<LinkId> to;
    Datum datum;
  };
  using Order = std::variant<Tell, Gossip>;

  // What can be made of the differences that a neighbour has told.
  struct Rebuilt {
    std::vector<PeerRecord> records;
    std::set<PeerName> strangers;  // see NewsItem
    Wanted wanted;                 // in place of those that do not fit
  };

  // The others outlive this.
  TopologyExchange(Topology& topology, RecordSigning& signing, const Routes& routes, Rng& rng)
      : topology_(topology),
        signing_(signing),
        routes_(routes),
        rng_(rng),
        encoder_(topology, signing, routes) {}

  // Returns what the node is to do next; nothing: that is all.
  std::optional<Order> next();

  // Our record lists the neighbours.
  void on_neighbour(TimePoint now, Neighbour neighbour);
  void on_neighbour_gone(TimePoint now, PeerName name);
  // The overlay carries packets to the neighbour.
  void on_established(TimePoint now, PeerName neighbour);
  // It no longer does, although the link stays open.
  void on_stalled(TimePoint now, PeerName neighbor);
  // The connection is advertised with this address from now on.
  void on_address(TimePoint now, PeerName neighbor, const RemoteAddress& address);

  void on_summary(TimePoint now, PeerName from, const Summary& theirs);
  void on_versions(PeerName from, const Versions& theirs);
  void on_wanted(PeerName from, const Wanted& wanted);
  Rebuilt rebuild(const Records& told) const;
  // Records that a neighbour has brought were applied.
  void on_applied(TimePoint now, PeerName from, const Topology::Applied& applied);
  // Is to be passed on once the routes are settled, but not to `from`.
  void relay(PeerName from, const News& news);
  void on_routes_settled();
  // Tells neighbours with delta gossip what the others are told by a broadcast.
  void tell_along_tree(PeerName except, const News& news);

  // Picks another short ID, if a peer with a lower name has ours.
  void repair_short_id(TimePoint now);

  // To be called with settled routes.
  // Compares the topology with some neighbors soon.
  void note_change(TimePoint now);
  void on_deadline(TimePoint now);
  std::optional<TimePoint> next_deadline() const { return timers_.next(); }

  // Draws random neighbours as the protocol does, with or without delta gossip. The two kinds are
  // counted apart, since one does not do the work of the other.
  std::vector<PeerName> some_neighbours(PeerName except, bool delta);
  // Whether there were changes between the last two comparisons.
  bool amid_changes() const { return changes_go_on_; }

  // For a neighbour with delta gossip: its messages. For others: payloads of the channel.
  std::vector<Bytes> encode_delta(PeerName to, const Datum& datum);
  std::vector<Bytes> encode_whole(const Datum& datum);

  std::size_t relay_count() const { return relays_.size(); }
  std::size_t own_news_count() const { return own_update_about_.size(); }

 private:
  // Expired timers run in this order.
  enum class Timer : std::uint8_t { own_update, comparison, count };
  // Bits and total of a summary, which order summaries by how much their senders know.
  using SummaryHead = std::pair<unsigned, std::uint64_t>;
  struct Session {
    LinkId link;
    bool delta = false;
    bool signatures = false;
    TimePoint since;
    std::optional<SummaryHead> first_summary{};  // that we sent
    bool heard_summary = false;
  };
  // News along the tree is worked out when its turn comes: for many neighbours it is much.
  struct TreeNews {
    PeerName to;
    std::shared_ptr<const News> news;
  };

  // The topology has changed: soon we compare summaries with some neighbours.
  // Our record has, by its connection to `about` or by itself: all are told in a moment.
  void note_own_change(TimePoint now, PeerName about);
  bool crosses_ours(TimePoint now, const Session& session, const Summary& theirs) const;
  bool may_teach_us(TimePoint now, const Session& session, const Summary& theirs);
  // Chooses the neighbours without delta gossip that get news.
  std::vector<PeerName> listeners(PeerName except);
  void gossip_to(const std::vector<PeerName>& peers, Datum datum);
  void tell_news(const Session& session, News news);
  void tell_own_update();
  void compare_with_some(TimePoint now);
  News news_for(const TreeNews& due) const;

  Topology& topology_;
  RecordSigning& signing_;
  const Routes& routes_;
  Rng& rng_;
  TopologyEncoder encoder_;
  std::map<PeerName, Session> neighbours_;
  std::size_t delta_count_ = 0;  // of the neighbours that speak delta gossip
  std::deque<std::variant<Tell, Gossip, TreeNews>> orders_;
  Timers<Timer> timers_;

  std::set<PeerName> own_update_about_;
  std::uint64_t own_told_ = 0;       // the version of our record that all neighbours have been told
  std::map<PeerName, News> relays_;  // by the neighbour not to tell
  unsigned comparisons_left_ = 0;
  bool compared_after_change_ = false;  // since the mesh was last quiet
  bool changes_go_on_ = false;
  LinkId taught_by_;  // the link on which a newcomer learns the topology
  TimePoint taught_until_{};
};

}  // namespace weft::gossip
