// SPDX-License-Identifier: Apache-2.0
// Elements of nftables sets and maps as netlink messages (linux/netfilter/nf_tables.h). Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ip_addr.h"
#include "router/host/linux/nft.h"

namespace weft::linux_net {

// The key of an element in the kernel's format: the parts of a concatenation one after another, in
// network order, each padded to four bytes.
class NftKey {
 public:
  NftKey& ip(const IpAddr& address);
  NftKey& protocol(std::uint8_t number);
  NftKey& port(std::uint16_t number);
  NftKey& link(std::string_view name);  // 16 bytes
  const Bytes& bytes() const { return bytes_; }

 private:
  Bytes bytes_;
};

struct NftElement {
  Bytes key;
  std::string chain;          // of a verdict map: the target of its `goto`. Empty in a set
  std::uint64_t packets = 0;  // of its counter, if it has one; read-only
  friend auto operator<=>(const NftElement&, const NftElement&) = default;
};

struct NftSetName {
  NftFamily family = NftFamily::inet;
  std::string table;
  std::string set;
  friend auto operator<=>(const NftSetName&, const NftSetName&) = default;
};

// Elements to add to one set, or to remove. An element of a map must be removed before another of
// the same key is added.
struct NftElementChange {
  NftSetName where;
  bool remove = false;
  std::vector<NftElement> elements;
};

// One transaction: its messages are numbered from `first`, the number of the one that opens it.
// Nothing, if an element does not fit into a message.
struct NftBatch {
  Bytes messages;
  std::uint32_t first = 0;
  std::uint32_t last = 0;  // of the last change: the only one whose success is answered
};
std::optional<NftBatch> write_batch(std::span<const NftElementChange> changes, std::uint32_t first);

// The elements in one message of a listing, except those that are not plain elements.
std::vector<NftElement> parse_elements(ByteView message);

// The kernel's answer to one message of a transaction.
struct NftAnswer {
  std::uint32_t sequence = 0;
  int sys_errno = 0;  // 0: success
};
std::vector<NftAnswer> parse_answers(ByteView messages);

}  // namespace weft::linux_net
