// SPDX-License-Identifier: Apache-2.0
// weaver drafts the membership documents that the admin key signs, and weaver parses network input.
// So each draft is compared with the last signed document, of which a record is beside the key.
#pragma once

#include "gossip/trust/membership_document.h"
#include "router/cli/roster_client.h"

namespace weft::cli {

class DraftReview {
 public:
  // `admin` outlives this.
  DraftReview(const std::string& key_file, const crypto::HostKeyPair& admin);

  // A copy of the key may have signed since. The document counts only if its signature holds, and
  // it is not older than the record.
  void consider(const trust::MembershipDocument& in_force);

  struct Change {
    const trust::MembershipDocument& draft;  // weaver's
    const trust::MembershipDocument& next;   // after the command's own changes
    bool policy_chosen = false;              // by the operator
  };
  // Prints what weaver has put into the next document. Refuses a weaker join policy, and asks on a
  // terminal about a password that the key has not signed.
  Result<void, Failure> approve(const Context& context, const Change& change) const;

  void record(const Context& context, const trust::MembershipDocument& document) const;

 private:
  crypto::Password digest(const crypto::Password& password) const;
  trust::MembershipDocument with_digests(trust::MembershipDocument document) const;

  std::string path_;
  const crypto::HostKeyPair& admin_;
  std::optional<trust::MembershipDocument> last_;  // with digests in place of passwords
};

// A command carries text over from the document in force, which it gets from weaver.
Result<void, Failure> check_predecessor(const Context& context, const trust::ConfigDocument& before,
                                        trust::ConfigKind kind, const crypto::HostKey& admin);
// Compares weaver's draft with the roster of `before`. Refuses a right that no signed invitation
// gives, and prints the other differences.
Result<void, Failure> review_roster(const Context& context, const ConfigState& before,
                                    const trust::Roster& draft);
// After a warning: asks on a terminal, and goes on in a script.
bool may_continue(const Context& context);

// For a key that begins a new mesh.
void forget_signed_document(const std::string& key_file);

// The signed roster; empty if there is none.
trust::Roster roster_in(const ConfigState& state);

}  // namespace weft::cli
