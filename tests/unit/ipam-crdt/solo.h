// SPDX-License-Identifier: Apache-2.0
// One allocator, the disk it stores to and a mesh whose peers the test plays: what is asked comes
// back as words, what the allocator says to peers is kept for the test to look at.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "ipam-crdt/allocator.h"
#include "ipam-crdt/ring.h"

namespace weft::ipam::test {

inline constexpr PeerName kSelf = PeerName::from_u48(0x7a0000000001ULL);
inline constexpr PeerName kOther = PeerName::from_u48(0x7a0000000002ULL);
inline constexpr const char* kBoth = "seed=7a:0:0:0:0:1,7a:0:0:0:0:2";
inline constexpr const char* kAlone = "seed=7a:0:0:0:0:1";

struct SoloConfig {
  std::string universe = "10.32.0.0/24";
  std::string init = kAlone;
  PeerName name = kSelf;
  StoredAllocator disk = {};
};

class Solo {
 public:
  explicit Solo(SoloConfig given);

  // Starts again from what is stored, under another name or range if the config was changed.
  void restart();
  Allocator& operator*() { return *allocator_; }
  Allocator* operator->() { return allocator_.get(); }

  // The address, "done", "8 taken over", "cancelled", "refused: <why>", or "" while it is pending.
  std::string ask(Request request);
  std::string allocate(const std::string& owner, const std::string& subnet = "");
  std::string claim(const std::string& owner, const std::string& address, bool no_error = false);
  // What was answered to the last request meanwhile.
  const std::string& answer() const { return answer_; }
  // "" or the refusal's words.
  std::string release(const std::string& owner, const std::string& address = "");
  std::string hear(const RingData& ring, PeerName from = kOther);
  std::string hear(const PaxosState& votes, PeerName from = kOther);
  // The votes that are told to peers; nothing if none are.
  std::optional<PaxosState> votes() const;
  void deny(IpRange range, PeerName from = kOther);
  void ask(IpRange range, PeerName from = kOther);
  void pass(Duration time);  // with the deadlines in it
  // For a neighbour that knows differences of rings: its state is another one; it says something.
  void compare(PeerName neighbour);
  std::string hear(ByteView message, PeerName neighbour);
  // What was said to it since the last call, and not to others.
  std::vector<Bytes> take_told() { return std::exchange(told_, {}); }
  void quiet() { said_.clear(); }

  RingData ring() const;
  // "broadcast", "relay 7a:…", "ask 10.32.0.1-10.32.0.1", "deny …", "update" and log texts
  // ("log: …").
  const std::vector<std::string>& said() const { return said_; }
  bool said(const std::string& part) const;

  SoloConfig config;
  std::set<PeerName> reachable, ephemeral;
  bool wants_share = false;

 private:
  class Mesh final : public MeshView {
   public:
    explicit Mesh(const Solo& solo) : solo_(solo) {}
    bool known(PeerName peer) const override { return reachable(peer); }
    bool reachable(PeerName peer) const override { return solo_.reachable.contains(peer); }
    std::size_t active_target_count() const override { return 0; }
    std::size_t peer_count() const override { return solo_.reachable.size() + 1; }
    bool is_ephemeral(PeerName peer) const override { return solo_.ephemeral.contains(peer); }
    bool wants_share() const override { return solo_.wants_share; }

   private:
    const Solo& solo_;
  };

  void carry_out(const Effects& effects);
  void note(const effect::Unicast& unicast);

  Mesh mesh_{*this};
  SeededRng rng_{7};
  TimePoint now_{std::chrono::seconds(100)};
  std::unique_ptr<Allocator> allocator_;
  std::uint64_t request_ = 0;
  std::string answer_;
  std::vector<std::string> said_;
  std::vector<Bytes> told_;
};

}  // namespace weft::ipam::test
