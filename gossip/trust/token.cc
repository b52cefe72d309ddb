// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/token.h"

#include "base/text.h"
#include "crypto/hash.h"
#include "gossip/trust/secret_text.h"

namespace weft::trust {
namespace {

constexpr std::size_t kChecksumSize = 4;

std::uint32_t token_checksum(ByteView body) {
  return load_u32(crypto::sha256(body).reveal());
}

}  // namespace

crypto::HostKeyPair Token::ticket() const {
  return crypto::HostKeyPair::from_seed(crypto::Secret<32>(ticket_seed));
}

bool is_plain_option(std::string_view text) {
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.:/_-";
  return !text.empty() && text.find_first_not_of(kAllowed) == std::string_view::npos;
}

std::string token_text(const Token& token) {
  Bytes bytes;
  Writer out(bytes);
  out.bytes(token.admin.bytes).bytes(token.ticket_seed).u64(token.expires);
  out.u64(token.members_number).u64(token.roster_number);
  out.u8(static_cast<std::uint8_t>(token.options.size()));
  for (const auto& [name, value] : token.options) {
    write_short_text(out, name);
    write_short_text(out, value);
  }
  out.u48(token.replaces.value());
  if (token.replaces.known()) out.bytes(token.retirement);
  out.u32(token_checksum(bytes));
  return std::string(kTokenPrefix) + base32(bytes);
}

Result<Token> parse_token(std::string_view text) {
  const Error damaged{Errc::bad_value, 0, "the token is damaged or incomplete; copy it again"};
  if (!text.starts_with(kTokenPrefix) || text.size() > kTokenSizeMax) return damaged;
  const auto bytes = from_base32(text.substr(kTokenPrefix.size()));
  if (!bytes || bytes->size() < kChecksumSize) return damaged;
  const ByteView body = ByteView(*bytes).first(bytes->size() - kChecksumSize);
  if (token_checksum(body) != load_u32(ByteView(*bytes).last(kChecksumSize))) return damaged;
  Reader in(body);
  Token out;
  read_into(in, out.admin.bytes);
  read_into(in, out.ticket_seed);
  out.expires = in.u64();
  out.members_number = in.u64();
  out.roster_number = in.u64();
  for (std::size_t left = in.u8(); left > 0 && !in.failed(); --left) {
    const std::string name = read_short_text(in);
    out.options[name] = read_short_text(in);
    if (!is_plain_option(out.options[name])) in.fail();
  }
  out.replaces = PeerName::from_u48(in.u48());
  if (out.replaces.known()) read_into(in, out.retirement);
  if (in.failed()) return damaged;
  return out;
}

JoinLine split_join_line(std::string_view text) {
  std::string lines(text);
  std::ranges::replace(lines, '\r', '\n');
  std::string line;
  // Outside ASCII, editors add no-break spaces and typographic quotes.
  const auto is_blank = [](unsigned char c) {
    return c <= ' ' || c > '~' || c == '"' || c == '\'';
  };
  for (const std::string_view one : split(lines, '\n')) {
    if (!trim(one).starts_with('#')) line.append(one).append(" ");
  }
  // The secret may be wrapped, but whatever follows the address is not part of it.
  if (const auto mark = std::ranges::find(line, '@'); mark != line.end()) {
    const auto address = std::find_if_not(mark + 1, line.end(), is_blank);
    line.erase(std::find_if(address, line.end(), is_blank), line.end());
  }
  std::erase_if(line, is_blank);
  constexpr std::string_view kCommand = "weavejoin";
  if (line.starts_with(kCommand)) line.erase(0, kCommand.size());
  const std::size_t at = line.rfind('@');
  return {.secret = line.substr(0, at), .peer = at == std::string::npos ? "" : line.substr(at + 1)};
}

}  // namespace weft::trust
