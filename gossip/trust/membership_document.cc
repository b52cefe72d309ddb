// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/membership_document.h"

#include <algorithm>

#include "base/ensure.h"

namespace weft::trust {
namespace {

constexpr std::uint8_t kDocumentVersion = 1;
constexpr std::string_view kDocumentLabel = "weft charter 1";
constexpr std::string_view kRevocationLabel = "weft strike 1";

crypto::HostKey read_key(Reader& reader) {
  crypto::HostKey key;
  std::ranges::copy(reader.take(key.bytes.size()), key.bytes.begin());
  return key;
}

crypto::Signature read_signature(Reader& reader) {
  crypto::Signature signature{};
  std::ranges::copy(reader.take(signature.size()), signature.begin());
  return signature;
}

void read_secrets(Reader& reader, MembershipDocument& document) {
  const std::size_t count = reader.u8();
  if (count == 0 || count > kSecretsMax) reader.fail();
  for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
    const ByteView secret = reader.take(reader.u8());
    if (secret.empty()) reader.fail();
    document.secrets.emplace_back(as_text(secret));
  }
}

void read_roll(Reader& reader, MembershipDocument& document) {
  const std::size_t count = reader.u32();
  if (count > kHostsMax) reader.fail();
  for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
    const auto name = PeerName::from_u48(reader.u48());
    const bool in_order =
        document.member_list.empty() || document.member_list.rbegin()->first < name;
    if (!name.known() || !in_order) reader.fail();
    document.member_list.emplace_hint(document.member_list.end(), name, read_key(reader));
  }
}

Bytes write_unsigned(const MembershipDocument& document) {
  ensure(document.secrets.size() <= kSecretsMax, "a membership document has few secrets");
  Bytes out;
  Writer writer(out);
  writer.u8(kDocumentVersion)
      .u64(document.number)
      .u8(static_cast<std::uint8_t>(document.join_policy))
      .bytes(document.admin.bytes)
      .u8(static_cast<std::uint8_t>(document.secrets.size()));
  for (const auto& secret : document.secrets) {
    ensure(secret.reveal().size() <= kSecretSizeMax, "a document's secrets are short");
    writer.u8(static_cast<std::uint8_t>(secret.reveal().size())).bytes(secret.reveal());
  }
  writer.u32(static_cast<std::uint32_t>(document.member_list.size()));
  for (const auto& [name, key] : document.member_list)
    writer.u48(name.value()).bytes(key.bytes);
  return out;
}

Bytes labelled_text(std::string_view label, ByteView text) {
  Bytes out = to_bytes(as_bytes(label));
  append(out, text);
  return out;
}

}  // namespace

std::string_view to_string(JoinPolicy join_policy) {
  switch (join_policy) {
    case JoinPolicy::weave:
      return "weave";
    case JoinPolicy::secret:
      return "secret";
    case JoinPolicy::invited:
      return "invited";
  }
  return "";
}

std::optional<JoinPolicy> parse_join_policy(std::string_view text) {
  for (const JoinPolicy join_policy :
       {JoinPolicy::weave, JoinPolicy::secret, JoinPolicy::invited}) {
    if (to_string(join_policy) == text) return join_policy;
  }
  return std::nullopt;
}

Result<MembershipDocument> parse_document(ByteView in) {
  Reader reader(in);
  if (reader.u8() != kDocumentVersion) {
    return Error{.code = Errc::unsupported,
                 .what = "unsupported version of the membership document"};
  }
  MembershipDocument document{.number = reader.u64()};
  const std::uint8_t join_policy = reader.u8();
  if (document.number == 0 || join_policy > static_cast<std::uint8_t>(JoinPolicy::invited))
    reader.fail();
  document.join_policy = static_cast<JoinPolicy>(join_policy);
  document.admin = read_key(reader);
  read_secrets(reader, document);
  read_roll(reader, document);
  document.signature = read_signature(reader);
  if (auto ok = reader.finish(); !ok) return ok.error();
  return document;
}

Bytes write(const MembershipDocument& document) {
  Bytes out = write_unsigned(document);
  append(out, document.signature);
  return out;
}

void sign(MembershipDocument& document, const crypto::HostKeyPair& admin) {
  document.admin = admin.public_key();
  document.signature = crypto::sign(admin, labelled_text(kDocumentLabel, write_unsigned(document)));
}

bool is_signed(const MembershipDocument& document) {
  return crypto::has_signed(document.admin, labelled_text(kDocumentLabel, write_unsigned(document)),
                            document.signature);
}

Result<std::vector<Revocation>> parse_revocations(ByteView in) {
  Reader reader(in);
  const std::size_t count = reader.u16();
  if (count > kRevocationsMax) {
    return Error{.code = Errc::too_large, .what = "too many revocations"};
  }
  std::vector<Revocation> revocations;
  for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
    auto key = read_key(reader);
    revocations.push_back({.key = key, .signature = read_signature(reader)});
  }
  if (auto ok = reader.finish(); !ok) return ok.error();
  return revocations;
}

Bytes write(const std::vector<Revocation>& revocations) {
  ensure(revocations.size() <= kRevocationsMax, "strikes are bounded");
  Bytes out;
  Writer writer(out);
  writer.u16(static_cast<std::uint16_t>(revocations.size()));
  for (const Revocation& revocation : revocations)
    writer.bytes(revocation.key.bytes).bytes(revocation.signature);
  return out;
}

Revocation revocation(const crypto::HostKey& key, const crypto::HostKeyPair& admin) {
  return {.key = key, .signature = crypto::sign(admin, labelled_text(kRevocationLabel, key.bytes))};
}

bool is_signed(const Revocation& revocation, const crypto::HostKey& admin) {
  return crypto::has_signed(admin, labelled_text(kRevocationLabel, revocation.key.bytes),
                            revocation.signature);
}

}  // namespace weft::trust
