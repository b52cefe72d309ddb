// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/admission.h"

namespace weft::trust {
namespace {

void write_application(Writer& out, const Admission& one) {
  out.u48(one.name.value()).bytes(one.key.bytes).bytes(one.ticket.bytes).bytes(one.retirement);
}

void write_sponsorship(Writer& out, const Admission& one) {
  write_application(out, one);
  out.bytes(one.by_ticket).u64(one.at).u48(one.sponsor.value()).bytes(one.sponsor_key.bytes);
  write_lease(out, one.lease);
}

void write_expiry(Writer& out, const Expiry& one) {
  out.u48(one.name.value()).bytes(one.key.bytes);
  write_lease(out, one.lease);
  out.u64(one.at).u48(one.signer.value()).bytes(one.signer_key.bytes);
}

template <class Record>
struct Covered {
  std::string_view label;
  void (*write_fields)(Writer&, const Record&);

  Bytes of(const Record& record) const {
    Bytes text = to_bytes(as_bytes(label));
    Writer out(text);
    write_fields(out, record);
    return text;
  }
};
constexpr Covered<Admission> kByTicket{"weft application 1", write_application};
constexpr Covered<Admission> kBySponsor{"weft sponsorship 1", write_sponsorship};
constexpr Covered<Expiry> kByGrantor{"weft expiry 1", write_expiry};

Admission read_admission(Reader& in) {
  Admission out{.name = PeerName::from_u48(in.u48())};
  read_into(in, out.key.bytes);
  read_into(in, out.ticket.bytes);
  read_into(in, out.retirement);
  read_into(in, out.by_ticket);
  out.at = in.u64();
  out.sponsor = PeerName::from_u48(in.u48());
  read_into(in, out.sponsor_key.bytes);
  out.lease = read_lease(in);
  read_into(in, out.by_sponsor);
  if (!out.name.known()) in.fail();
  return out;
}

Expiry read_expiry(Reader& in) {
  Expiry out{.name = PeerName::from_u48(in.u48())};
  read_into(in, out.key.bytes);
  out.lease = read_lease(in);
  out.at = in.u64();
  out.signer = PeerName::from_u48(in.u48());
  read_into(in, out.signer_key.bytes);
  read_into(in, out.signature);
  return out;
}

}  // namespace

Admission apply_with(const Token& token, PeerName name, const crypto::HostKey& key) {
  const crypto::HostKeyPair ticket = token.ticket();
  Admission out{
      .name = name, .key = key, .ticket = ticket.public_key(), .retirement = token.retirement};
  out.by_ticket = crypto::sign(ticket, kByTicket.of(out));
  return out;
}

bool has_ticket_signature(const Admission& admission) {
  return crypto::has_signed(admission.ticket, kByTicket.of(admission), admission.by_ticket);
}

void countersign(Admission& admission, PeerName sponsor, const crypto::HostKeyPair& keys) {
  admission.sponsor = sponsor;
  admission.sponsor_key = keys.public_key();
  admission.by_sponsor = crypto::sign(keys, kBySponsor.of(admission));
}

bool is_signed(const Admission& admission) {
  return has_ticket_signature(admission) &&
         crypto::has_signed(admission.sponsor_key, kBySponsor.of(admission), admission.by_sponsor);
}

void write_chain(Writer& out, const Chain& chain) {
  out.u8(static_cast<std::uint8_t>(chain.size()));
  for (const Admission& one : chain) {
    write_sponsorship(out, one);
    out.bytes(one.by_sponsor);
  }
}

Chain read_chain(Reader& in) {
  const std::size_t count = in.u8();
  if (count > kChainMax) in.fail();
  Chain out;
  while (out.size() < count && !in.failed())
    out.push_back(read_admission(in));
  return in.failed() ? Chain() : out;
}

void sign(Expiry& expiry, const crypto::HostKeyPair& keys) {
  expiry.signer_key = keys.public_key();
  expiry.signature = crypto::sign(keys, kByGrantor.of(expiry));
}

bool is_signed(const Expiry& expiry) {
  return crypto::has_signed(expiry.signer_key, kByGrantor.of(expiry), expiry.signature);
}

Bytes write(const GuestRecords& records) {
  Bytes bytes;
  Writer out(bytes);
  out.u16(static_cast<std::uint16_t>(records.chains.size()));
  out.u16(static_cast<std::uint16_t>(records.expiries.size()));
  for (const Chain& chain : records.chains)
    write_chain(out, chain);
  for (const Expiry& expiry : records.expiries) {
    write_expiry(out, expiry);
    out.bytes(expiry.signature);
  }
  return bytes;
}

Result<GuestRecords> parse_guest_records(ByteView in) {
  Reader reader(in);
  const std::size_t chains = reader.u16();
  const std::size_t expiries = reader.u16();
  if (std::max(chains, expiries) > GuestRecords::kMax) reader.fail();
  GuestRecords out;
  while (out.chains.size() < chains && !reader.failed()) {
    if (out.chains.emplace_back(read_chain(reader)).empty()) reader.fail();
  }
  while (out.expiries.size() < expiries && !reader.failed())
    out.expiries.push_back(read_expiry(reader));
  if (const auto whole = reader.finish(); !whole) return whole.error();
  return out;
}

}  // namespace weft::trust
