// SPDX-License-Identifier: Apache-2.0
// What `weave secret`, `invite`, `join` and `revoke` ask of the daemon, over trust.sock: the
// progress of a secret, membership documents to sign, invitations.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "gossip/trust/link_cause.h"
#include "gossip/trust/membership_document.h"
#include "gossip/trust/secret_text.h"
#include "router/cli/admin_key.h"
#include "router/cli/api.h"

namespace weft::cli {

// A host as people know it.
struct NamedHost {
  std::string name;
  std::string label;  // its nickname, or its name if that is unknown
  std::size_t peers = 0;
};

struct SecretProgress {
  std::uint64_t document = 0;  // its number; 0: nobody has signed any
  std::string join_policy, admin_key;
  std::size_t secrets = 0;
  std::size_t hosts = 0, holders = 0;
  std::vector<NamedHost> behind, away, keyless, need_older, need_older_elsewhere;
  std::vector<NamedHost> member_list;      // of the document
  std::vector<NamedHost> newcomers;        // would be on the next one's, too
  std::vector<NamedHost> revoked_members;  // revoked, but may have been told the secrets
  std::size_t connections = 0, connections_newest = 0;
  std::size_t established = 0;  // connections that carry frames
  std::size_t spreading = 0;    // neighbors that lack this host's document
  std::uint64_t undone = 0;     // the last document signed here, if another replaced it
  std::string address;          // of this host, as others reach it
  std::string trouble;          // why a peer does not let this host in
  trust::LinkCause cause{};     // of that
  std::string barred;           // why it may not allocate addresses
  std::map<std::string, std::string> missing_options;  // that the inviting host has
  std::map<std::string, std::string> options;          // that a new host needs
  std::map<std::string, std::string> adopted_options;  // from a token, and not configured yet
  std::string identity;                                // begins with the peer name
  bool revoked = false;
  std::string json;  // as the daemon told it
};

inline constexpr std::chrono::milliseconds kPollInterval{100};

class SecretClient {
 public:
  explicit SecretClient(const Context& context);
  Result<SecretProgress, Failure> progress() const;
  // Asks for the progress until `over`, or until the time is up; weaver may be restarting
  // meanwhile.
  SecretProgress watch(std::chrono::seconds limit,
                       const std::function<bool(const SecretProgress&)>& over) const;
  // The next document, to be changed and signed.
  Result<trust::MembershipDocument, Failure> draft() const;
  Result<std::string, Failure> hand_over(const trust::MembershipDocument& document) const;
  Result<std::string, Failure> revoke(const std::vector<trust::Revocation>& revocations) const;
  // The operator has been told what `undone` says.
  void forget_undone() const;

  Result<std::string, Failure> invite(const std::string& secret, std::chrono::seconds valid) const;
  // Waits for the host that comes by the invitation; nothing: none has come in time. The invitation
  // ends with this program.
  Result<std::optional<NamedHost>, Failure> await_guest() const;
  Result<std::string, Failure> join(const std::string& secret, const std::string& peer,
                                    const std::string& http_proxy) const;
  Result<std::string, Failure> take_back_join() const;

  // Any request of trust.sock.
  Result<std::string, Failure> ask(const HttpCall& call) const;

 private:
  std::string socket_;
};

// Why a change that was signed does not count.
inline constexpr std::string_view kOvertaken =
    "another change was signed at the same moment and replaced this one: check weave secret, and "
    "retry if needed";

// Signs membership documents in answer to the daemon's drafts, with the admin key of this host.
class Signer {
 public:
  // Both outlive it.
  Signer(const Context& context, const std::string& key_file)
      : context_(context), key_file_(key_file), client_(context) {}

  // Reads the draft and the key; creates the key if nobody has signed yet.
  Result<void, Failure> prepare();
  trust::MembershipDocument& document() { return document_; }
  // Whether the signed member list has only a placeholder for this host.
  bool has_reserved(PeerName host) const;
  void choose_join_policy(trust::JoinPolicy policy);
  const crypto::HostKeyPair& admin() const { return *admin_; }
  const SecretClient& client() const { return client_; }
  // Signs and gives it to the daemon, and waits until the neighbors have it, for two admins may
  // have signed at once. Fails if the other change is known to have won.
  Result<void, Failure> hand_over();
  // Fails if another document has superseded the one that was handed over.
  Result<void, Failure> check_not_undone(const SecretProgress& now) const;
  // Whether a secret of the document that was handed over still counts. An older weaver tells of no
  // undoing, but every one has a next draft.
  bool accepts(const std::string& secret) const;
  // As hand_over(), and tries again on top of whatever came first: for what is to hold in any case.
  // `change` is applied to each draft.
  Result<void, Failure> insist(const std::function<void(trust::MembershipDocument&)>& change);
  // Whether all neighbors had the document before hand_over() gave up waiting.
  bool settled() const { return settled_; }

 private:
  Result<void, Failure> settle();
  std::optional<trust::Fingerprint> expected_key() const;

  const Context& context_;
  const std::string& key_file_;
  SecretClient client_;
  trust::MembershipDocument draft_, document_;
  std::optional<trust::MembershipDocument> in_force_;
  bool policy_chosen_ = false;
  std::optional<crypto::HostKeyPair> admin_;
  bool settled_ = false;
};

// "a, b, c"; of many the first ones, and how many more.
std::string listed(std::vector<std::string> items);
std::string full_name(const NamedHost& host);
PeerName peer_name_of(const NamedHost& host);
std::string labels_of(const std::vector<NamedHost>& hosts);

// Lists the hosts that a change adds to the member list. A host that is revoked later may have
// brought one of them in, and this line is the only notice.
void print_newcomers(const Context& context, const SecretProgress& before);

}  // namespace weft::cli
