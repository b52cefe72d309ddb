// SPDX-License-Identifier: Apache-2.0
// The expressions of one rule, as the kernel's virtual machine runs them: loads into registers,
// tests, and what becomes of the packet. `nft --debug=netlink` prints the same. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include <linux/netfilter/nf_tables.h>

#include "router/host/linux/internal/nft_messages.h"
#include "router/host/linux/internal/nft_words.h"

namespace weft::linux_net {

// A set or map of the rule's table.
struct NftSetRef {
  std::string_view name;
  std::uint32_t id = 0;  // of a set without a name of its own
};

class NftExpressions {
 public:
  // Registers have 16 bytes, or four parts of 4. `part` counts from the first one, into which all
  // loads go that name none.
  void load(const NftField& field, std::uint32_t part = 0);
  // Only the first `size` bytes of a header's field.
  void load_start(const NftField& field, std::uint32_t size);
  void load(ByteView value);
  // False: a rule cannot write that.
  bool store(const NftField& field);

  void compare(nft_cmp_ops how, ByteView with);
  void outside(ByteView first, ByteView last);
  // The register becomes (register & mask) ^ toggled.
  void bitwise(ByteView mask, ByteView toggled);
  void to_network_order(std::uint32_t size);
  void lookup(const NftSetRef& set, bool absent);
  void verdict_of(const NftSetRef& map);

  void verdict(int code, std::string_view chain);
  void counter();
  void masquerade();
  void notrack();
  void nat(nft_nat_types type, std::uint32_t family);  // to the address in the register
  void reject(std::uint8_t icmp_code);                 // of "destination unreachable"
  void lower_mss();                                    // to the value in the register
  void limit(std::uint64_t packets, std::uint64_t seconds, std::uint32_t burst);
  struct Log {
    std::string_view prefix;
    std::uint32_t group = 0, length = 0;
    bool to_group = false;
  };
  void log(const Log& log);
  // Adds the register to the set, or finds it there, and counts the packet.
  void count_in(const NftSetRef& set);

  ByteView view() const { return out_.view(); }
  bool too_long() const { return out_.too_long(); }

 private:
  template <class Fill>
  void expression(std::string_view name, Fill fill);
  void payload(const NftField& field, std::uint32_t part, std::uint32_t size);

  NftAttributes out_;
};

}  // namespace weft::linux_net
