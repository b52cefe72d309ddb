// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/roster.h"

namespace weft::trust {
namespace {

constexpr std::uint8_t kRosterVersion = 1;

void write_tags(Writer& out, const Tags& tags) {
  out.u8(static_cast<std::uint8_t>(tags.size()));
  for (const std::string& tag : tags)
    write_short_text(out, tag);
}

Tags read_tags(Reader& in) {
  Tags out;
  for (std::size_t left = in.u8(); left > 0 && !in.failed(); --left) {
    if (!is_tag_name(*out.insert(read_short_text(in)).first)) in.fail();
  }
  if (out.size() > kTagsMax) in.fail();
  return out;
}

Invitation read_invitation(Reader& in) {
  Invitation out;
  read_into(in, out.ticket.bytes);
  out.expires = in.u64();
  out.cancelled = in.u8() != 0;
  out.lease_seconds = in.u32();
  out.tags = read_tags(in);
  out.replaces = PeerName::from_u48(in.u48());
  if (out.replaces.known()) read_into(in, out.replaced_key.bytes);
  return out;
}

}  // namespace

InvitationId invitation_id(const crypto::HostKey& ticket) {
  return std::max<InvitationId>(load_u32(ticket.bytes), 1);
}

std::string invitation_text(InvitationId id) {
  Bytes bytes;
  Writer(bytes).u32(id);
  return to_hex(bytes);
}

void write_short_text(Writer& out, std::string_view text) {
  text = text.substr(0, UINT8_MAX);
  out.u8(static_cast<std::uint8_t>(text.size())).bytes(as_bytes(text));
}

std::string read_short_text(Reader& in) {
  return std::string(as_text(in.take(in.u8())));
}

void write_lease(Writer& out, const Lease& lease) {
  out.u32(lease.seconds);
  if (lease.seconds == 0) return;
  out.u48(lease.keeper.value()).u8(static_cast<std::uint8_t>(lease.witnesses.size()));
  for (const PeerName witness : lease.witnesses)
    out.u48(witness.value());
}

Lease read_lease(Reader& in) {
  Lease out{.seconds = in.u32()};
  if (out.seconds == 0) return out;
  out.keeper = PeerName::from_u48(in.u48());
  const std::size_t count = in.u8();
  if (count > kWitnessesMax || out.seconds < kLeaseSecondsMin) in.fail();
  while (out.witnesses.size() < count && !in.failed())
    out.witnesses.push_back(PeerName::from_u48(in.u48()));
  return out;
}

std::map<std::string, std::vector<std::string>> hosts_by_tag(
    const std::map<PeerName, Guest>& hosts) {
  std::map<std::string, std::vector<std::string>> out;
  for (const auto& [name, guest] : hosts) {
    for (const std::string& tag : guest.tags)
      out[tag_word(tag)].push_back(name.text());
  }
  return out;
}

const Invitation* Roster::find(const crypto::HostKey& ticket) const {
  const auto found = std::ranges::find(invitations, ticket, &Invitation::ticket);
  return found == invitations.end() ? nullptr : &*found;
}

Bytes write(const Roster& roster) {
  Bytes bytes;
  Writer out(bytes);
  out.u8(kRosterVersion).u64(roster.routes_number).u64(roster.rules_number);
  out.u16(static_cast<std::uint16_t>(roster.invitations.size()));
  for (const Invitation& one : roster.invitations) {
    out.bytes(one.ticket.bytes).u64(one.expires).u8(one.cancelled ? 1 : 0).u32(one.lease_seconds);
    write_tags(out, one.tags);
    out.u48(one.replaces.value());
    if (one.replaces.known()) out.bytes(one.replaced_key.bytes);
  }
  out.u16(static_cast<std::uint16_t>(roster.hosts.size()));
  for (const auto& [name, guest] : roster.hosts) {
    out.u48(name.value()).bytes(guest.key.bytes).u32(guest.invitation);
    write_tags(out, guest.tags);
    write_lease(out, guest.lease);
  }
  return bytes;
}

// A later version may append fields.
Result<Roster> parse_roster(ByteView in) {
  Reader reader(in);
  if (reader.u8() != kRosterVersion) reader.fail();
  Roster out{.routes_number = reader.u64(), .rules_number = reader.u64()};
  const std::size_t count = reader.u16();
  if (count > kInvitationsMax) reader.fail();
  while (out.invitations.size() < count && !reader.failed())
    out.invitations.push_back(read_invitation(reader));
  for (std::size_t left = reader.u16(); left > 0 && !reader.failed(); --left) {
    Guest& guest = out.hosts[PeerName::from_u48(reader.u48())];
    read_into(reader, guest.key.bytes);
    guest.invitation = reader.u32();
    guest.tags = read_tags(reader);
    guest.lease = read_lease(reader);
  }
  if (reader.failed()) return Error{Errc::bad_value, 0, "the list of invitations is unreadable"};
  return out;
}

}  // namespace weft::trust
