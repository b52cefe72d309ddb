// SPDX-License-Identifier: Apache-2.0
#include "gossip/signed_record.h"

#include "crypto/hash.h"

namespace weft::gossip {
namespace {

constexpr std::string_view kLabel = "weft record 1";
constexpr std::uint16_t kNoShortId = 0xffff;
// As in delta gossip.
constexpr std::uint8_t kSignedOutbound = 2;
constexpr std::uint8_t kSignedEstablished = 4;
constexpr std::uint8_t kSignedOddAddress = 8;

void write_signed_text(Writer& w, std::string_view text) {
  w.u16(static_cast<std::uint16_t>(text.size())).bytes(as_bytes(text));
}

crypto::Secret<32> hash(const std::vector<ConnectionRecord>& connections) {
  Bytes text;
  Writer w(text);
  for (const ConnectionRecord& connection : connections) {
    const auto at = connection.remote_address.number();
    const unsigned flags = (connection.outbound ? kSignedOutbound : 0U) |
                           (connection.established ? kSignedEstablished : 0U) |
                           (at ? 0U : kSignedOddAddress);
    w.u48(connection.peer.value()).u8(static_cast<std::uint8_t>(flags));
    if (at) {
      w.u32(at->ip.value).u16(at->port);
    } else {
      write_signed_text(w, connection.remote_address.text());
    }
  }
  return crypto::sha256(text);
}

Bytes text_of(const PeerRecord& record) {
  Bytes text;
  Writer w(text);
  w.bytes(as_bytes(kLabel)).u48(record.name.value()).u64(record.uid.value).u64(record.version);
  w.u16(record.short_id ? record.short_id->value() : kNoShortId).u8(record.signer->abilities);
  write_signed_text(w, record.nickname);
  w.bytes(hash(record.connections).reveal());
  return text;
}

}  // namespace

void sign(PeerRecord& record, const crypto::HostKeyPair& host) {
  record.signature = crypto::sign(host, text_of(record));
}

bool is_signed(const PeerRecord& record) {
  return record.signer && record.signature &&
         crypto::has_signed(record.signer->key, text_of(record), *record.signature);
}

}  // namespace weft::gossip
