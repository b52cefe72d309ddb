// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/messages.h"

#include <algorithm>

#include "base/overloaded.h"
#include "crypto/hash.h"

namespace weft::trust {
namespace {

enum class Kind : std::uint8_t {
  refused = 0,  // 1 to 3 are the proof of a secret, before the link is open
  state = 4,
  wanted = 5,
  document = 6,
  revocations = 7,
  statements = 8,
  sums = 10,
  traces = 11,
  credentials = 12,
  guest_digests = 13,
  guest_records = 14,
};
constexpr std::string_view kSecretIdLabel = "weft secret id 1";
constexpr std::string_view kStatementLabel = "weft statement 1";

template <class Piece>
Piece read_array(Reader& reader) {
  Piece piece{};
  std::ranges::copy(reader.take(piece.size()), piece.begin());
  return piece;
}

void write_unsigned(Writer& writer, const Statement& statement) {
  writer.u48(statement.name.value())
      .bytes(statement.key.bytes)
      .u64(statement.version)
      .bytes(statement.secret)
      .u8(statement.older);
}

Bytes signed_text(const Statement& statement) {
  Bytes text = to_bytes(as_bytes(kStatementLabel));
  Writer writer(text);
  write_unsigned(writer, statement);
  return text;
}

Result<Message> finished(const Reader& reader, Message message) {
  if (auto ok = reader.finish(); !ok) return ok.error();
  return message;
}

Result<Message> read_refused(Reader& reader) {
  const std::uint8_t why = reader.u8();
  // A newer version may know more reasons.
  const bool known = why != 0 && why <= static_cast<std::uint8_t>(Verdict::no_sponsor);
  return finished(reader, Refused{known ? static_cast<Verdict>(why) : Verdict::no_secret});
}

Result<Message> read_state(Reader& reader) {
  State state{.number = reader.u64(),
              .document = read_array<ShortHash>(reader),
              .revocations = read_array<ShortHash>(reader),
              .statements = reader.u32(),
              .statements_hash = read_array<ShortHash>(reader)};
  return finished(reader, state);
}

Result<Message> read_wanted(Reader& reader) {
  const std::uint8_t what = reader.u8();
  if (what == 0 || what > static_cast<std::uint8_t>(Wanted::What::statements)) reader.fail();
  return finished(reader, Wanted{static_cast<Wanted::What>(what)});
}

Result<Message> read_statements(Reader& reader) {
  const std::size_t count = reader.u32();
  if (count > kHostsMax) reader.fail();
  Statements statements;
  for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
    Statement one{.name = PeerName::from_u48(reader.u48())};
    one.key.bytes = read_array<decltype(one.key.bytes)>(reader);
    one.version = reader.u64();
    one.secret = read_array<ShortHash>(reader);
    one.older = reader.u8();
    one.signature = read_array<crypto::Signature>(reader);
    if (!one.name.known()) reader.fail();
    statements.all.push_back(one);
  }
  return finished(reader, std::move(statements));
}

Result<Message> read_sums(Reader& reader) {
  Sums sums{.bits = reader.u8(), .buckets = {}};
  if (sums.bits > Sums::kBitsMax) reader.fail();
  const std::size_t count = reader.failed() ? 0 : std::size_t{1} << sums.bits;
  for (std::size_t i = 0; i < count && !reader.failed(); ++i)
    sums.buckets.push_back(reader.u32());
  return finished(reader, std::move(sums));
}

Result<Message> read_traces(Reader& reader) {
  const std::size_t count = reader.u8();
  if (count > Traces::kMax) reader.fail();
  Traces traces;
  for (std::size_t i = 0; i < count && !reader.failed(); ++i)
    traces.all.push_back(read_array<Trace>(reader));
  return finished(reader, std::move(traces));
}

template <class Document>
std::optional<Document> read_optional(Reader& reader, Result<Document> (*parse)(ByteView)) {
  const ByteView bytes = reader.take(reader.u32());
  if (bytes.empty()) return std::nullopt;
  auto document = parse(bytes);
  if (document) return std::move(*document);
  reader.fail();
  return std::nullopt;
}

Result<Message> read_credentials(Reader& reader) {
  Credentials out{.members = read_optional(reader, parse_document),
                  .roster = read_optional(reader, parse_config_document),
                  .chain = read_chain(reader)};
  return finished(reader, std::move(out));
}

void write_credentials(Writer& writer, const Credentials& credentials) {
  for (const Bytes& bytes : {credentials.members ? write(*credentials.members) : Bytes(),
                             credentials.roster ? write(*credentials.roster) : Bytes()}) {
    writer.u32(static_cast<std::uint32_t>(bytes.size())).bytes(bytes);
  }
  write_chain(writer, credentials.chain);
}

Result<Message> read_guest_digests(Reader& reader) {
  GuestDigests out;
  for (std::size_t left = reader.u16(); left > 0 && !reader.failed(); --left)
    out.all.push_back(reader.u64());
  return finished(reader, std::move(out));
}

template <class T>
Result<Message> as_message(Result<T> parsed) {
  if (!parsed) return parsed.error();
  return Message(std::move(*parsed));
}

}  // namespace

ShortHash short_hash(ByteView text) {
  const auto digest = crypto::sha256(text);
  ShortHash out{};
  std::copy_n(digest.reveal().begin(), out.size(), out.begin());
  return out;
}

ShortHash secret_id(const crypto::Password& secret, PeerName name, const crypto::HostKey& key) {
  Bytes text = to_bytes(as_bytes(kSecretIdLabel));
  Writer(text).u48(name.value()).bytes(key.bytes);
  const auto whole = crypto::hmac_sha256(secret.reveal(), text);
  ShortHash out{};
  std::copy_n(whole.reveal().begin(), out.size(), out.begin());
  return out;
}

void sign(Statement& statement, const crypto::HostKeyPair& host) {
  statement.key = host.public_key();
  statement.signature = crypto::sign(host, signed_text(statement));
}

bool is_signed(const Statement& statement) {
  return crypto::has_signed(statement.key, signed_text(statement), statement.signature);
}

Result<Message> parse_message(ByteView in) {
  Reader reader(in);
  switch (static_cast<Kind>(reader.u8())) {
    case Kind::refused:
      return read_refused(reader);
    case Kind::state:
      return read_state(reader);
    case Kind::wanted:
      return read_wanted(reader);
    case Kind::document:
      return as_message(parse_document(reader.rest()));
    case Kind::revocations:
      return as_message(parse_revocations(reader.rest()));
    case Kind::statements:
      return read_statements(reader);
    case Kind::sums:
      return read_sums(reader);
    case Kind::traces:
      return read_traces(reader);
    case Kind::credentials:
      return read_credentials(reader);
    case Kind::guest_digests:
      return read_guest_digests(reader);
    case Kind::guest_records:
      return as_message(parse_guest_records(reader.rest()));
  }
  return Error{.code = Errc::unsupported, .what = "a message of an unknown kind"};
}

Bytes write_message(const Message& message) {
  Bytes out;
  Writer writer(out);
  const auto begin = [&](Kind kind) -> Writer& {
    return writer.u8(static_cast<std::uint8_t>(kind));
  };
  std::visit(
      Overloaded{
          [&](const Refused& refused) {
            begin(Kind::refused).u8(static_cast<std::uint8_t>(refused.why));
          },
          [&](const State& state) {
            begin(Kind::state).u64(state.number).bytes(state.document).bytes(state.revocations);
            writer.u32(state.statements).bytes(state.statements_hash);
          },
          [&](const Wanted& wanted) {
            begin(Kind::wanted).u8(static_cast<std::uint8_t>(wanted.what));
          },
          [&](const MembershipDocument& document) { begin(Kind::document).bytes(write(document)); },
          [&](const Revocations& revocations) {
            begin(Kind::revocations).bytes(write(revocations));
          },
          [&](const Statements& statements) {
            begin(Kind::statements).u32(static_cast<std::uint32_t>(statements.all.size()));
            for (const Statement& one : statements.all) {
              write_unsigned(writer, one);
              writer.bytes(one.signature);
            }
          },
          [&](const Sums& sums) {
            begin(Kind::sums).u8(static_cast<std::uint8_t>(sums.bits));
            for (const std::uint32_t sum : sums.buckets)
              writer.u32(sum);
          },
          [&](const Credentials& told) { write_credentials(begin(Kind::credentials), told); },
          [&](const GuestDigests& digests) {
            begin(Kind::guest_digests).u16(static_cast<std::uint16_t>(digests.all.size()));
            for (const std::uint64_t digest : digests.all)
              writer.u64(digest);
          },
          [&](const GuestRecords& records) { begin(Kind::guest_records).bytes(write(records)); },
          [&](const Traces& traces) {
            begin(Kind::traces).u8(static_cast<std::uint8_t>(traces.all.size()));
            for (const Trace& trace : traces.all)
              writer.bytes(trace);
          },
      },
      message);
  return out;
}

}  // namespace weft::trust
