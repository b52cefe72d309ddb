// SPDX-License-Identifier: Apache-2.0
#include "router/cli/draft_review.h"

#include <algorithm>
#include <cstdio>
#include <istream>

#include "base/os/file.h"
#include "base/text.h"
#include "crypto/hash.h"
#include "gossip/trust/rules.h"

namespace weft::cli {
namespace {

constexpr const char* kRecordSuffix = ".signed";

bool lists_password(const trust::MembershipDocument& document, const crypto::Password& wanted) {
  return std::ranges::any_of(document.secrets, [&](const crypto::Password& one) {
    return crypto::equal_tags(one.reveal(), wanted.reveal());
  });
}

// By peer name and in full, because nicknames come from weaver too.
void print_member_changes(const Context& context, const trust::MemberList& before,
                          const trust::MemberList& after) {
  std::vector<std::string> changes;
  for (const auto& [name, key] : after) {
    const auto known = before.find(name);
    if (known != before.end() && known->second == key) continue;
    if (trust::is_placeholder(key)) {
      changes.push_back("reserves the name " + name.text());
    } else if (known == before.end()) {
      changes.push_back("adds " + name.text());
    } else {
      changes.push_back("changes the key of " + name.text());
    }
  }
  for (const auto& [name, key] : before) {
    if (!after.contains(name)) changes.push_back("removes " + name.text());
  }
  if (!changes.empty()) context.err << "The new member list " << join(changes, ", ") << ".\n";
}

}  // namespace

DraftReview::DraftReview(const std::string& key_file, const crypto::HostKeyPair& admin)
    : path_(key_file + kRecordSuffix), admin_(admin) {
  auto recorded = trust::parse_document(as_bytes(os::text_or_empty(path_)));
  if (recorded && recorded->admin == admin_.public_key()) last_ = std::move(*recorded);
}

void DraftReview::consider(const trust::MembershipDocument& in_force) {
  if (in_force.admin != admin_.public_key() || !trust::is_signed(in_force)) return;
  if (!last_ || in_force.number >= last_->number) last_ = with_digests(in_force);
}

Result<void, Failure> DraftReview::approve(const Context& context, const Change& change) const {
  if (!last_) return {};
  if (!change.policy_chosen && change.next.join_policy < last_->join_policy) {
    const std::string policy(trust::to_string(last_->join_policy));
    return Failure{"nothing was signed: weaver proposes the join policy " +
                   std::string(trust::to_string(change.next.join_policy)) +
                   ", but this key last signed " + policy +
                   ". If you have replaced the password files or the state since, run `weave "
                   "secret join-policy " +
                   policy + "`. Otherwise this host may be compromised"};
  }
  print_member_changes(context, last_->member_list, change.next.member_list);
  const auto is_unsigned = [&](const crypto::Password& one) {
    return lists_password(change.draft, one) && !lists_password(*last_, digest(one));
  };
  if (std::ranges::none_of(change.next.secrets, is_unsigned)) return {};
  context.err
      << "weaver proposes a password that the last signed document does not have. Unless "
         "you have replaced the password files or the state, this host may be compromised.\n";
  if (context.terminal == nullptr) return {};
  context.err << "Sign it? [y/N] " << std::flush;
  std::string answer;
  std::getline(*context.terminal, answer);
  if (answer.starts_with('y') || answer.starts_with('Y')) return {};
  return Failure{.text = "nothing was signed", .cause = {.code = Errc::refused}};
}

void DraftReview::record(const Context& context, const trust::MembershipDocument& document) const {
  const auto written =
      os::replace_file(path_, as_text(trust::write(with_digests(document))), {.concurrent = true});
  if (written) return;
  context.err << path_ << " " << to_string(written.error())
              << ", so the next change cannot be compared with this one.\n";
}

// The record outlives passwords that another copy of the key retires.
crypto::Password DraftReview::digest(const crypto::Password& password) const {
  return crypto::Password(
      to_hex(crypto::hmac_sha256(admin_.seed().reveal(), password.reveal()).reveal()));
}

trust::MembershipDocument DraftReview::with_digests(trust::MembershipDocument document) const {
  for (crypto::Password& password : document.secrets)
    password = digest(password);
  document.signature = {};  // it would allow guessing a password
  return document;
}

void forget_signed_document(const std::string& key_file) {
  std::remove((key_file + kRecordSuffix).c_str());
}

}  // namespace weft::cli
