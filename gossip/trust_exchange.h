// SPDX-License-Identifier: Apache-2.0
// Who may be a neighbour in a mesh with passwords, and how the documents that decide it travel: the
// membership document from host to host, and each host's statement about its secret along the tree
// of that host. The mesh node tells it what happens, and carries out its orders.
// docs/wire/trust.md.
//
// Its functions are in trust_exchange.cc (links, operators, and changes of the members),
// trust_exchange_messages.cc (what neighbours say, and are asked) and trust_exchange_guests.cc
// (stored invitations).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/log.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "base/timers.h"
#include "gossip/effects.h"
#include "gossip/intro.h"
#include "gossip/link.h"
#include "gossip/refused_hosts.h"
#include "gossip/routes.h"
#include "gossip/status.h"
#include "gossip/topology.h"
#include "gossip/trust/members.h"

namespace weft::gossip {

// What a host looks up when it admits the holder of a token.
struct GuestChecks {
  std::function<WallOffset()> wall = [] {
    return WallOffset{};
  };
  // Whether a host other than `guest` holds the nickname. Without it, any nickname is accepted.
  std::function<bool(PeerName guest, const std::string& nickname)> is_reserved{};
};

inline constexpr const char* kNameTaken =
    "our name belongs to another host: if this host is a copy, run weave reset --copy; if it lost "
    "its state, start it with another --name";

// Why a token is refused, for its holder and for the log; empty for other verdicts.
std::string_view token_refusal(trust::Verdict verdict);

class TrustExchange {
 public:
  // The other end of a link, from its introduction on.
  struct Peer {
    LinkId link;
    std::string nickname;
    std::string address;     // for the log
    bool sums = false;       // it compares statements by their sums
    trust::Applicant who{};  // its name, its key, and the secret that it has proved
    std::optional<Standing> standing{};

    std::string text() const { return display_name(who.name, nickname); }
  };

  // Orders to the node. What is to be told on a link that has ended is dropped.
  struct Tell {
    std::vector<LinkId> to;
    trust::Message message;
  };
  struct End {
    LinkId link;
    std::string reason;
    LinkCause cause = LinkCause::other;
  };
  struct PassOn {  // each along the tree of its host
    std::vector<trust::Statement> statements;
  };
  using Order = std::variant<Tell, End, PassOn, LogLine, TrustChanged, Joined>;

  // The others outlive this.
  TrustExchange(const trust::Members::Options& options, Rng& rng, const Topology& topology,
                const Routes& routes, GuestChecks checks = {});
  TrustExchange(const TrustExchange&) = delete;
  TrustExchange& operator=(const TrustExchange&) = delete;

  // Returns what the node is to do next; nothing: that is all. It carries out one order before it
  // asks for another, since an end of a link changes who is in reach, and so what there is to tell.
  std::optional<Order> next();

  // Links. Nothing: the mesh has no password. `was_rejected`: at the last dial of that address.
  std::optional<LinkSecurity> security(TimePoint now, bool outbound, bool was_rejected = false);
  // Whether the peer may be a neighbour. If not, its link is ordered to end.
  enum class Decision : std::uint8_t { admitted, refused, awaits_credentials };
  Decision decide(TimePoint now, Peer peer);
  // Decides again, by the first message of a peer whose credentials are awaited.
  bool admits_with(TimePoint now, Peer peer, ByteView message);
  std::optional<Standing> standing() const;
  void set_roster(const trust::ConfigDocument& roster);
  // Signs that an ephemeral host's lease has ended.
  void expire(TimePoint now, PeerName guest);
  void on_neighbour(TimePoint now, Peer peer);
  void on_neighbour_gone(PeerName peer);
  // A link has ended for want of a common secret.
  RefusedSecret on_unproved(TimePoint now, const Unproved& peer) {
    return refused_hosts_.on_refused(now, peer);
  }
  // See RefusedHosts. The link of such a call proves no secret, and lets nobody in.
  bool calls_back(TimePoint now, const crypto::HostKey& peer) {
    return refused_hosts_.calls_back(now, peer);
  }
  std::optional<LinkSecurity> call_back_security(TimePoint now);
  void on_message(TimePoint now, PeerName from, ByteView body);
  // The topology has forgotten the host.
  void on_peer_gone(PeerName peer) { members_.forget_statement(peer); }

  void on_deadline(TimePoint now);
  std::optional<TimePoint> next_deadline() const { return timers_.next(); }
  // Compares what we have with a neighbour.
  void on_gossip_round() { steps_.push_back(Step::compare); }
  // The last input of each event, when it is known which links are left.
  void on_event_end();

  // Takes a document that the operator has signed on this host. Refused if another one has come
  // since it was drafted.
  Result<> take_document(trust::MembershipDocument document);
  // The operator knows that another document has undone the last one that was signed here.
  void on_undone_told() { undone_.reset(); }
  // See trust::Members::follow.
  void follow_cluster(trust::MembershipDocument document, std::size_t forms);
  // Returns whether one of them was new, and signed by the right key.
  bool take_revocations(const trust::Revocations& revocations);
  // Lets one host in that proves `secret` in the next time, as if it had proved the newest one.
  Result<> invite(TimePoint now, crypto::Password secret, Duration valid);
  void withdraw_invitation() { invitation_.reset(); }
  bool invites(TimePoint now) const;

  const trust::Members& members() const { return members_; }
  bool encrypts() const { return !members_.document().secrets.empty(); }
  bool has_newest(PeerName neighbour) const { return has_newest(neighbours_.at(neighbour)); }
  // That a neighbour has shown on its link.
  std::optional<crypto::HostKey> key_of(PeerName neighbour) const;
  // By a signed record, or as the last neighbor has said; nobody has admitted this host since.
  bool revoked() const;
  bool name_taken() const { return own_verdict_ == trust::Verdict::taken; }
  // Whether the last document that was signed here was undone lately.
  bool undone(TimePoint now) const;
  SecretStatus status() const;

 private:
  // Expired timers run in this order.
  enum class Timer : std::uint8_t {
    document,    // when to ask again for a greater document
    statements,  // when news of others' secrets is passed on
    comparison,  // with a neighbour
    count
  };
  // What is worked out only when the orders before it have been carried out.
  enum class Step : std::uint8_t {
    ask_for_document,
    pass_on_statements,
    compare,
    tell_state,
    tell_revocations,
    tell_guests
  };

  struct Neighbour {
    Peer peer;
    TimePoint since;
    trust::State told{};  // what it last said of its document
    bool asked = false;   // for the statements of all hosts
  };
  struct Invitation {
    crypto::Password secret;
    trust::SecretDigest digest{};
    TimePoint until;
    trust::JoinPolicy made_under{};
  };
  struct Undone {
    TimePoint at;
    std::uint64_t number = 0;
  };

  void take(Step step);
  void recognise_guest(TimePoint now, Peer& peer) const;
  void turn_away(const Peer& peer, trust::Verdict verdict);

  static End our_refusal(LinkId link, trust::Verdict why);
  void review_neighbors();

  bool offers_guest_secret(bool outbound, bool was_rejected) const;
  trust::Verdict judge_peer(Peer& peer);
  trust::Verdict sponsor(const Peer& peer, trust::Admission application);
  trust::Lease new_lease(std::uint32_t seconds) const;
  void send_credentials(const Peer& peer);
  bool take_guest_records(const trust::GuestRecords& records, PeerName from);
  void on_guest_digests(const Neighbour& from, const trust::GuestDigests& theirs);
  void tell_guests(std::vector<LinkId> links);
  std::vector<LinkId> neighbors_with_standing(PeerName except) const;
  std::uint64_t unix_now() const;

  void on_refused(const Neighbour& from, const trust::Refused& refused);
  void on_state(Neighbour& from, const trust::State& theirs);
  void on_wanted(const Neighbour& from, const trust::Wanted& wanted);
  void on_document(const Neighbour& from, const trust::MembershipDocument& document);
  void on_credentials(const trust::Credentials& credentials);
  void on_statements(Neighbour& from, const trust::Statements& statements);
  void on_sums(const Neighbour& from, const trust::Sums& theirs);
  void on_traces(const Neighbour& from, const trust::Traces& traces);

  void on_members_changed();
  void note_undone(const Neighbour& by, std::uint64_t number);
  void remind_of_own(const Neighbour& host, const trust::Statements& told);
  void ask_for_document();
  void ask_for_past(const Neighbour& from);
  void ask_for_statements(Neighbour& from);
  void pass_on_statements();
  void compare();
  void state_own_secret();

  void tell(const Neighbour& to, trust::Message message);
  void tell_all(trust::Message message);
  // Only they understand these messages.
  std::vector<LinkId> neighbours_with_key() const;
  bool may_see_document(const Neighbour& neighbour) const;
  bool has_newest(const Neighbour& neighbour) const;
  trust::State state() const { return members_.state(in_reach()); }
  trust::Members::Known in_reach() const;
  bool knows(PeerName host) const { return topology_.find(host) != nullptr; }

  PeerName name_;
  const crypto::HostKeyPair* host_;
  Rng& rng_;
  const Topology& topology_;
  const Routes& routes_;
  GuestChecks checks_;
  trust::Verdict own_verdict_;  // on this host, by its neighbors
  trust::Members members_;
  RefusedHosts refused_hosts_;
  std::map<PeerName, Neighbour> neighbours_;
  std::deque<Order> orders_;
  std::deque<Step> steps_;  // after the orders
  TimePoint now_{};         // of the event
  Timers<Timer> timers_;
  std::optional<Invitation> invitation_;
  bool own_secret_due_ = false;  // our statement may be out of date
  Duration ask_again_after_{};   // for a document that nobody has given us
  TimePoint ask_for_statements_at_{};
  std::map<PeerName, TimePoint> statements_due_;  // to be passed on
  TimePoint ask_for_past_at_{};
  Duration ask_for_past_after_{};
  std::uint64_t signed_here_ = 0;    // the number of the last document that was signed on this host
  std::optional<Undone> undone_;     // that one
  std::uint64_t revoked_under_ = 0;  // the number of the document at the last revocation
};

}  // namespace weft::gossip
