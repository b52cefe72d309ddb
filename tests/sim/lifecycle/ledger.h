// SPDX-License-Identifier: Apache-2.0
// An independent record of what the operator has ordered and signed, against which the hosts are
// judged. It uses none of the product's rules. README.md numbers the invariants.
#pragma once

#include "tests/sim/lifecycle/fleet.h"

namespace weft::sim::lifecycle {

struct TokenRecord {
  trust::Token token;
  bool ephemeral = false;
  bool cancelled = false;  // by a command that names it or one of its hosts
};

// Numbers are those of documents, and 0 means never.
struct HostRecord {
  const TokenRecord* token = nullptr;  // null: it has used the password
  std::set<std::size_t> sponsors;
  std::uint64_t listed = 0, on_roster = 0, tagged = 0;
  std::uint64_t barred = 0;  // it must get no password from this document on
  bool named = false;        // by `revoke` or `--replace`
  bool revoked = false;
  bool hostile = false;
  bool left = false;  // it is ephemeral, and has run `reset`
  // The documented limits:
  bool displaced = false;        // before it was listed, another host has claimed its name
  bool forged = false;           // the thief has signed an admission with its name
  bool name_expired = false;     // and then its expiry, which only older members have
  bool key_spared = false;       // by `revoke`, which has warned of the key's second name
  bool late = false;             // its token expired before a roster could list it
  bool missed_password = false;  // so only it can bring its unknown guests up to date
  bool unheard = false;          // its guests may never reach the admin's host

  bool ephemeral() const { return token != nullptr && token->ephemeral; }
};

class Ledger {
 public:
  // `fleet` outlives this.
  explicit Ledger(const Fleet& fleet) : fleet_(fleet) {}

  void on_signed(const trust::MembershipDocument& document);
  void on_signed(const trust::Roster& roster, std::uint64_t number);
  // Before the document `number` brings a new password.
  void on_new_password(std::uint64_t number, const trust::MemberList& members, bool swept);
  void on_installed(std::size_t host);
  // `heir` decides from its ring what becomes of the share of `host`.
  void on_taken_over(std::size_t host, std::size_t heir);
  void on_event(std::size_t host, const peer::PeerEffects& out);

  void check_directory();
  // After all partitions have healed.
  void check_guests();
  // What has not settled yet; empty: nothing. While a stolen token is open, members may disagree
  // about the hosts that the thief has forged or displaced.
  std::string unsettled() const;
  // A host that shares an address with a connected one, although neither has fenced it.
  std::optional<std::size_t> find_duplicate() const;
  // The documented limits that apply to this history.
  std::set<std::string> excuses() const;
  // A listed permanent host that no command has named.
  bool is_protected(std::size_t host) const;
  bool may_be_evicted(std::size_t host) const;
  // A share was taken from an outdated ring, or two hosts have had one name.
  bool rings_may_conflict() const;
  bool has_outdated_ring() const { return outdated_ring_; }

  void require(bool holds, const std::string& invariant, std::size_t host);
  const std::string& breach() const { return breach_; }

  std::array<HostRecord, kHostCount> hosts;
  std::map<std::size_t, TokenRecord> tokens;
  std::map<PeerName, std::uint64_t> reserved;  // from this membership document on

 private:
  void note_admission(std::size_t viewer, const trust::Admission& admission);
  void check_view(std::size_t viewer);
  bool has_unknown_sponsor(std::size_t host) const;
  bool is_active(std::size_t host) const;
  void check_fence(std::size_t host);
  std::set<Ipv4Addr> unfenced(std::size_t host) const;
  bool agrees_on_guests(std::size_t viewer) const;

  const Fleet& fleet_;
  std::map<const TokenRecord*, std::uint64_t> barred_tokens_;
  bool outdated_ring_ = false;
  trust::SecretDigest password_{};
  std::string breach_;
};

}  // namespace weft::sim::lifecycle
