// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/nft_expressions.h"

#include <linux/netfilter.h>

namespace weft::linux_net {
namespace {

using U32 = std::uint32_t;

constexpr U32 kRegister = NFT_REG_1;

// The same place has two numbers, and nft writes the old one where there is one.
U32 register_at(U32 part) {
  return part % 4 == 0 ? NFT_REG_1 + part / 4 : NFT_REG32_00 + part;
}

U32 payload_base(NftSource source) {
  if (source == NftSource::link_header) return NFT_PAYLOAD_LL_HEADER;
  return source == NftSource::network_header ? NFT_PAYLOAD_NETWORK_HEADER
                                             : NFT_PAYLOAD_TRANSPORT_HEADER;
}

void counter_from_zero(NftAttributes& out) {
  out.u64(NFTA_COUNTER_BYTES, 0).u64(NFTA_COUNTER_PACKETS, 0);
}

}  // namespace

template <class Fill>
void NftExpressions::expression(std::string_view name, Fill fill) {
  out_.nest(NFTA_LIST_ELEM, [&] { out_.text(NFTA_EXPR_NAME, name).nest(NFTA_EXPR_DATA, fill); });
}

void NftExpressions::load(const NftField& field, U32 part) {
  const U32 to = register_at(part);
  switch (field.source) {
    case NftSource::meta:
      return expression("meta",
                        [&] { out_.u32(NFTA_META_DREG, to).u32(NFTA_META_KEY, field.key); });
    case NftSource::ct:
      return expression("ct", [&] { out_.u32(NFTA_CT_KEY, field.key).u32(NFTA_CT_DREG, to); });
    case NftSource::fib:
      return expression("fib", [&] {
        out_.u32(NFTA_FIB_FLAGS, field.key)
            .u32(NFTA_FIB_RESULT, NFT_FIB_RESULT_ADDRTYPE)
            .u32(NFTA_FIB_DREG, to);
      });
    case NftSource::link_header:
    case NftSource::network_header:
    case NftSource::transport_header:
      return payload(field, part, find_nft_type(field.type)->size);
  }
}

void NftExpressions::load_start(const NftField& field, U32 size) {
  payload(field, 0, size);
}

void NftExpressions::payload(const NftField& field, U32 part, U32 size) {
  expression("payload", [&] {
    out_.u32(NFTA_PAYLOAD_DREG, register_at(part))
        .u32(NFTA_PAYLOAD_BASE, payload_base(field.source))
        .u32(NFTA_PAYLOAD_OFFSET, field.key)
        .u32(NFTA_PAYLOAD_LEN, size);
  });
}

void NftExpressions::load(ByteView value) {
  expression("immediate",
             [&] { out_.u32(NFTA_IMMEDIATE_DREG, kRegister).value(NFTA_IMMEDIATE_DATA, value); });
}

bool NftExpressions::store(const NftField& field) {
  if (field.source == NftSource::meta) {
    expression("meta", [&] { out_.u32(NFTA_META_KEY, field.key).u32(NFTA_META_SREG, kRegister); });
  } else if (field.source == NftSource::ct) {
    expression("ct", [&] { out_.u32(NFTA_CT_KEY, field.key).u32(NFTA_CT_SREG, kRegister); });
  }
  return field.source == NftSource::meta || field.source == NftSource::ct;
}

void NftExpressions::compare(nft_cmp_ops how, ByteView with) {
  expression("cmp", [&] {
    out_.u32(NFTA_CMP_SREG, kRegister).u32(NFTA_CMP_OP, how).value(NFTA_CMP_DATA, with);
  });
}

void NftExpressions::outside(ByteView first, ByteView last) {
  expression("range", [&] {
    out_.u32(NFTA_RANGE_SREG, kRegister)
        .u32(NFTA_RANGE_OP, NFT_RANGE_NEQ)
        .value(NFTA_RANGE_FROM_DATA, first)
        .value(NFTA_RANGE_TO_DATA, last);
  });
}

void NftExpressions::bitwise(ByteView mask, ByteView toggled) {
  expression("bitwise", [&] {
    out_.u32(NFTA_BITWISE_SREG, kRegister)
        .u32(NFTA_BITWISE_DREG, kRegister)
        .u32(NFTA_BITWISE_OP, NFT_BITWISE_BOOL)
        .u32(NFTA_BITWISE_LEN, static_cast<U32>(mask.size()))
        .value(NFTA_BITWISE_MASK, mask)
        .value(NFTA_BITWISE_XOR, toggled);
  });
}

void NftExpressions::to_network_order(U32 size) {
  expression("byteorder", [&] {
    out_.u32(NFTA_BYTEORDER_SREG, kRegister)
        .u32(NFTA_BYTEORDER_DREG, kRegister)
        .u32(NFTA_BYTEORDER_OP, NFT_BYTEORDER_HTON)
        .u32(NFTA_BYTEORDER_LEN, size)
        .u32(NFTA_BYTEORDER_SIZE, size);
  });
}

void NftExpressions::lookup(const NftSetRef& set, bool absent) {
  expression("lookup", [&] {
    out_.u32(NFTA_LOOKUP_SREG, kRegister).text(NFTA_LOOKUP_SET, set.name);
    if (set.id != 0) out_.u32(NFTA_LOOKUP_SET_ID, set.id);
    if (absent) out_.u32(NFTA_LOOKUP_FLAGS, NFT_LOOKUP_F_INV);
  });
}

void NftExpressions::verdict_of(const NftSetRef& map) {
  expression("lookup", [&] {
    out_.u32(NFTA_LOOKUP_SREG, kRegister)
        .u32(NFTA_LOOKUP_DREG, NFT_REG_VERDICT)
        .text(NFTA_LOOKUP_SET, map.name);
  });
}

void NftExpressions::verdict(int code, std::string_view chain) {
  expression("immediate", [&] {
    out_.u32(NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT).nest(NFTA_IMMEDIATE_DATA, [&] {
      out_.nest(NFTA_DATA_VERDICT, [&] {
        out_.u32(NFTA_VERDICT_CODE, static_cast<U32>(code));
        if (!chain.empty()) out_.text(NFTA_VERDICT_CHAIN, chain);
      });
    });
  });
}

void NftExpressions::counter() {
  expression("counter", [&] { counter_from_zero(out_); });
}

void NftExpressions::masquerade() {
  expression("masq", [] {});
}

void NftExpressions::notrack() {
  expression("notrack", [] {});
}

void NftExpressions::nat(nft_nat_types type, U32 family) {
  expression("nat", [&] {
    out_.u32(NFTA_NAT_TYPE, type)
        .u32(NFTA_NAT_FAMILY, family)
        .u32(NFTA_NAT_REG_ADDR_MIN, kRegister);
  });
}

void NftExpressions::reject(std::uint8_t icmp_code) {
  expression("reject", [&] {
    out_.u32(NFTA_REJECT_TYPE, NFT_REJECT_ICMP_UNREACH)
        .bytes(NFTA_REJECT_ICMP_CODE, Bytes{Byte{icmp_code}});
  });
}

void NftExpressions::lower_mss() {
  constexpr Byte kMssOption{2};
  expression("exthdr", [&] {
    out_.u32(NFTA_EXTHDR_SREG, kRegister)
        .bytes(NFTA_EXTHDR_TYPE, Bytes{kMssOption})
        .u32(NFTA_EXTHDR_OFFSET, 2)
        .u32(NFTA_EXTHDR_LEN, 2)
        .u32(NFTA_EXTHDR_OP, NFT_EXTHDR_OP_TCPOPT);
  });
}

void NftExpressions::limit(std::uint64_t packets, std::uint64_t seconds, U32 burst) {
  expression("limit", [&] {
    out_.u64(NFTA_LIMIT_RATE, packets)
        .u64(NFTA_LIMIT_UNIT, seconds)
        .u32(NFTA_LIMIT_BURST, burst)
        .u32(NFTA_LIMIT_TYPE, NFT_LIMIT_PKTS)
        .u32(NFTA_LIMIT_FLAGS, 0);
  });
}

void NftExpressions::log(const Log& log) {
  expression("log", [&] {
    if (!log.prefix.empty()) out_.text(NFTA_LOG_PREFIX, log.prefix);
    if (!log.to_group) return;
    out_.u16(NFTA_LOG_GROUP, static_cast<std::uint16_t>(log.group));
    out_.u32(NFTA_LOG_SNAPLEN, log.length);
  });
}

void NftExpressions::count_in(const NftSetRef& set) {
  expression("dynset", [&] {
    out_.u32(NFTA_DYNSET_SREG_KEY, kRegister)
        .u32(NFTA_DYNSET_OP, NFT_DYNSET_OP_UPDATE)
        .text(NFTA_DYNSET_SET_NAME, set.name)
        .nest(NFTA_DYNSET_EXPR, [&] {
          out_.text(NFTA_EXPR_NAME, "counter").nest(NFTA_EXPR_DATA, [&] {
            counter_from_zero(out_);
          });
        });
  });
}

}  // namespace weft::linux_net
