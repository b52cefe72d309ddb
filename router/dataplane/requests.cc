// SPDX-License-Identifier: Apache-2.0
// The control thread's part in ARP and neighbor discovery suppression: it shares the IPAM ring with
// the packet workers, floods the requests that their owner has not answered, and looks up unknown
// MAC addresses.
#include <utility>

#include "router/dataplane/dataplane.h"

namespace weft::dataplane {
namespace {

// A late frame in the name of a container that has moved would take its address back everywhere.
bool has_sender_left(const overlay::MacTable& macs, ByteView frame, PeerName us) {
  return macs.find(packet::source_mac(frame)).value_or(us) != us;
}

}  // namespace

void Dataplane::on_address_owners(overlay::AddressOwners owners) {
  owners.direct_only = outliving_;
  // Every allocation changes the ring, but few change an owner.
  const auto& known = forwarding_.requests().owners();
  if (known ? *known == owners : owners.shares.empty()) return;
  forwarding_.requests().set_owners(
      std::make_shared<const overlay::AddressOwners>(std::move(owners)));
  spec_changed_ |= swift_.has_value();
}

PeerName Dataplane::ring_owner(const IpAddr& address) const {
  const auto& owners = forwarding_.requests().owners();
  return owners ? owners->owner(address).value_or(PeerName()) : PeerName();
}

void Dataplane::on_directed_request(TimePoint now, ByteView frame) {
  const auto request = overlay::parse_address_request(frame);
  const auto& owners = forwarding_.requests().owners();
  if (!request || !owners) return;
  // A container on this host answers on the bridge, where we cannot see its reply.
  const auto number = owners->mapping.number_of(request->query.target);
  if (number && is_local_address_ && is_local_address_(*number)) return;
  request_fallback_.on_request(now, *request, frame);
}

void Dataplane::flood_unanswered(TimePoint now, Output& out) {
  while (const auto request = request_fallback_.take_due(now)) {
    ++counters_.fallback_requests;
    carry_out(now, {.flood = true, .source = config_.name}, request->frame(), {}, out);
  }
}

void Dataplane::look_up(TimePoint now, ByteView frame, Output& out) {
  const MacAddr mac = packet::destination_mac(frame);
  auto host = forwarding_.macs().find(mac);
  if (!host && kernel_) host = kernel_->find(mac);
  if (!host) {
    mac_lookups_.hold(now, frame);
    return ask_for_macs(now, out);
  }
  // Only the packet worker did not know it.
  forwarding_.macs().add_forced(now, mac, *host);
  out.learnt.push_back({mac, *host});
  release_located(now, out);
  send_located(now, frame, out);
}

void Dataplane::ask_for_macs(TimePoint now, Output& out) {
  bool located = false;
  mac_lookups_.on_deadline(now, [&](ByteView question, ByteView waiting) {
    if (has_sender_left(forwarding_.macs(), waiting, config_.name)) return;
    // An answer that comes by the kernel path never reaches user space.
    const MacAddr mac = packet::destination_mac(waiting);
    if (const auto host = kernel_ ? kernel_->find(mac) : std::nullopt) {
      forwarding_.macs().add_forced(now, mac, *host);
      out.learnt.push_back({mac, *host});
      located = true;
      return;
    }
    carry_out(now, {.flood = true, .source = config_.name}, question, {}, out);
    // A copy for the likely host starts the key exchange, which its answer and the frames need.
    const PeerName owner = forwarding_.requests().destination_owner(waiting);
    if (must_seal(owner)) send_by_workers(owner, question, out);
  });
  if (located) release_located(now, out);
}

void Dataplane::release_located(TimePoint now, Output& out) {
  mac_lookups_.release(forwarding_.macs(), [&](ByteView frame) {
    if (!has_sender_left(forwarding_.macs(), frame, config_.name)) send_located(now, frame, out);
  });
}

void Dataplane::send_located(TimePoint now, ByteView frame, Output& out) {
  const auto verdict = forwarding_.on_captured(now, frame);
  // Under access rules, the MAC table does not decide between hosts that report one address.
  if (verdict.look_up) ++counters_.dropped[overlay::Drop::no_route];
  if (verdict.learnt) out.learnt.push_back({packet::source_mac(frame), config_.name});
  carry_out(now, verdict, frame, {}, out);
  return_answer(now, out);
}

}  // namespace weft::dataplane
