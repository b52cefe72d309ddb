// SPDX-License-Identifier: Apache-2.0
#include "gossip/record_signing.h"

#include <utility>

#include "gossip/internal/records.h"
#include "gossip/signed_record.h"

namespace weft::gossip {
namespace {

// Minimum time between log lines about records that their host did not sign.
constexpr std::chrono::minutes kComplainedEvery{1};
// And between claims that are passed on: two hosts that lack a route could send one to and fro.
constexpr std::chrono::milliseconds kClaimPassedEvery{100};

}  // namespace

void RecordSigning::sign_own() {
  if (active()) topology_.sign_own(*options_.host);
}

bool RecordSigning::weave_may_join() const {
  return trust_.members().document().join_policy == trust::JoinPolicy::weave;
}

RecordSigning::Findings RecordSigning::sift(TimePoint now, PeerName from,
                                            std::vector<PeerRecord>& records) {
  if (!active()) return {};
  const PeerName self = topology_.self().name;
  const bool open = weave_may_join();
  bool lied = false;
  std::vector<PeerRecord> forged;
  std::erase_if(records, [&](PeerRecord& record) {
    const auto* stored = topology_.find(record.name);
    // Others change nothing, and what is said in our own name only makes us speak again.
    const bool news = stored == nullptr || supersedes(record, *stored);
    if (!news || record.name == self) return false;
    // This is no forgery: a new host's record may arrive before the document that lists it.
    if (is_excluded(record) && (stored == nullptr || !stored->signer)) {
      excluded_ = true;
      return true;
    }
    if (record.signature && !lied && open && stored != nullptr && record.signer == stored->signer) {
      return false;  // while unsigned records count, a signature only shows whose the key is
    }
    if (vouched_for(from, record)) {
      // A check costs 56 us, so a wrong signature ends them. A rejected key does not: an honest
      // neighbor may not know that its host has expired.
      lied = lied || (record.signature && !is_signed(record));
      if (!record.signature || !lied) return false;
    }
    if (!open) {
      forged.push_back(record);
      return true;
    }
    record.signer.reset();
    record.signature.reset();
    return false;
  });
  return forged.empty() ? Findings{} : report(now, forged);
}

// A claim may be true, and of a time when the host had another key: whoever has it believes nothing
// older. Its host has to hear of it to outbid it, and those in between ignore it as we do.
RecordSigning::Findings RecordSigning::report(TimePoint now,
                                              const std::vector<PeerRecord>& forged) {
  Findings findings;
  const PeerRecord& claim = forged.front();
  if (!claim_passed_at_ || now - *claim_passed_at_ >= kClaimPassedEvery) {
    findings.claim = RecordDelta{
        .name = claim.name, .uid = claim.uid, .version = claim.version, .nickname = claim.nickname};
  }
  forged_count_ += forged.size();
  if (complained_at_ && now - *complained_at_ < kComplainedEvery) return findings;
  complained_at_ = now;
  const auto* about = topology_.find(claim.name);
  findings.complaint = "sent a topology record of " +
                       display_name(claim.name, about == nullptr ? "" : about->nickname) +
                       " that is not signed with an accepted key: ignored; so far " +
                       std::to_string(forged_count_);
  return findings;
}

// Checks the key, and leaves the signature to the caller.
bool RecordSigning::vouched_for(PeerName from, const PeerRecord& record) const {
  const auto* stored = topology_.find(record.name);
  const bool signs = stored != nullptr && stored->signer;
  const bool open = weave_may_join();
  if (!record.signature) {
    // Others only tell that there is a host of that name.
    const bool bare = record.version == 0 && record.connections.empty();
    return open || bare || record.name == from;
  }
  // A neighbour has shown its key on the link itself.
  const auto shown = trust_.key_of(record.name);
  if (shown && *shown != record.signer->key) return false;
  if (shown && trust_.members().is_unlisted(record.name, *shown)) return true;
  const bool in_use = signs && stored->signer->key != record.signer->key;
  return trust_.members().may_have(record.name, record.signer->key, in_use);
}

bool RecordSigning::is_excluded(const PeerRecord& record) const {
  const trust::Members& members = trust_.members();
  if (!record.signer || members.tolerates_unlisted() || record.name == topology_.self().name)
    return false;
  return members.is_unlisted(record.name, record.signer->key) &&
         trust_.key_of(record.name) != record.signer->key;
}

}  // namespace weft::gossip
