// SPDX-License-Identifier: Apache-2.0
// Recognizes the requests and replies of ARP (RFC 826) and IPv6 neighbor discovery (RFC 4861).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ip_addr.h"
#include "base/mac.h"

namespace weft::overlay {

// What a request asks, and what its reply answers.
struct AddressQuery {
  MacAddr requester;
  IpAddr target;

  friend bool operator==(const AddressQuery&, const AddressQuery&) = default;
};

struct AddressRequest {
  // Linux sends 42 bytes for ARP, and 86 for a neighbor solicitation.
  static constexpr std::size_t kSizeMax = 128;

  AddressQuery query;
  IpAddr sender;
};

// A broadcast ARP request or a multicast neighbor solicitation, without a VLAN tag. Gratuitous ARP,
// ARP probes and duplicate address detection do not count, since they concern every host.
std::optional<AddressRequest> parse_address_request(ByteView frame);
// A unicast ARP reply or neighbor advertisement.
std::optional<AddressQuery> parse_address_reply(ByteView frame);

// What a frame can write into its receivers' neighbor caches: that `address` has `mac`.
struct AddressClaim {
  enum class Kind : std::uint8_t {
    none,  // the frame is neither ARP nor neighbor discovery
    plain,
    // Its effect cannot be checked: it is malformed, hides behind extension headers, or sets
    // routes.
    opaque,
  };
  Kind kind = Kind::none;
  IpAddr address{};
  MacAddr mac{};
};
AddressClaim parse_address_claim(ByteView frame);
// The destination of an IP packet, or the target of an ARP message with a unicast MAC address.
std::optional<IpAddr> addressee_of(ByteView frame);

}  // namespace weft::overlay
