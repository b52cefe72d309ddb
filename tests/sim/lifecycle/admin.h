// SPDX-License-Identifier: Apache-2.0
// The signing commands, with the product's drafts and in the order of router/cli. They run on host
// 0.
#pragma once

#include "gossip/trust/drafts.h"
#include "tests/sim/lifecycle/ledger.h"

namespace weft::sim::lifecycle {

class Admin {
 public:
  // Both outlive this.
  Admin(Fleet& fleet, Ledger& ledger) : fleet_(fleet), ledger_(ledger) {}

  void init(bool invite_only);
  void run(const Step& step);

 private:
  void invite(std::size_t id, trust::Invitation invitation);
  void replace(const Step& step);
  void cancel(std::size_t id);
  void tag(std::size_t host);
  void revoke(const Step& step);
  void take_over(std::size_t host);
  void note_revoked(PeerName name, const trust::Removal& removal, bool takes_effect);

  trust::MembershipDocument draft() const { return fleet_.members(0).draft().value(); }
  trust::Roster draft_roster() const;
  void list_newcomers();
  void sign(trust::MembershipDocument document);
  void sign_with_new_password(trust::MembershipDocument document);
  void sign(const trust::Roster& roster);
  // Whether the name means this machine, on the admin's host.
  bool knows(std::size_t host) const;

  Fleet& fleet_;
  Ledger& ledger_;
  crypto::HostKeyPair key_ = crypto::HostKeyPair::from_seed({});
  std::set<PeerName> mentioned_;
};

}  // namespace weft::sim::lifecycle
