// SPDX-License-Identifier: Apache-2.0
// The control thread's part in ARP and neighbor discovery suppression: it shares the IPAM ring with
// the packet workers, and floods the requests that their owner has not answered.
#include "router/dataplane/dataplane.h"

namespace weft::dataplane {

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

}  // namespace weft::dataplane
