// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/router/host/linux/nft_print.h"

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <functional>
#include <map>

#include "router/host/linux/internal/netfilter.h"

namespace weft::linux_net::test {
namespace {

using Expression = Attributes<NFTA_EXPR_MAX>;
using Names = std::map<std::uint64_t, std::string>;

const Names kMetaKeys{{NFT_META_PROTOCOL, "protocol"}, {NFT_META_MARK, "mark"},
                      {NFT_META_SKUID, "skuid"},       {NFT_META_IIFNAME, "iifname"},
                      {NFT_META_OIFNAME, "oifname"},   {NFT_META_NFPROTO, "nfproto"},
                      {NFT_META_L4PROTO, "l4proto"}};
const Names kCtKeys{{NFT_CT_STATE, "state"}, {NFT_CT_MARK, "mark"}};
const Names kHeaders{{NFT_PAYLOAD_LL_HEADER, "link"},
                     {NFT_PAYLOAD_NETWORK_HEADER, "network"},
                     {NFT_PAYLOAD_TRANSPORT_HEADER, "transport"}};
const Names kComparisons{{NFT_CMP_EQ, "eq"},   {NFT_CMP_NEQ, "neq"}, {NFT_CMP_LT, "lt"},
                         {NFT_CMP_LTE, "lte"}, {NFT_CMP_GT, "gt"},   {NFT_CMP_GTE, "gte"}};
const Names kUnits{{1, "second"}, {60, "minute"}, {3600, "hour"}, {86'400, "day"}};

// Four bytes each, as the host reads them.
std::string words(ByteView data, const char* format) {
  std::string out;
  for (; !data.empty(); data = data.subspan(std::min<std::size_t>(4, data.size()))) {
    std::uint32_t word = 0;
    std::memcpy(&word, data.data(), std::min<std::size_t>(4, data.size()));
    char text[16];
    std::snprintf(text, sizeof text, format, word);
    out += (out.empty() ? "" : " ") + std::string(text);
  }
  return out;
}

template <int Max>
std::string value(const Attributes<Max>& of, int attribute) {
  const Attributes<NFTA_DATA_MAX> data(of.find(attribute));
  return words(attribute_bytes(data.find(NFTA_DATA_VALUE)), "0x%08x");
}

template <int Max>
std::string number(const Attributes<Max>& of, int attribute, std::size_t size = 4) {
  return std::to_string(of.be(attribute, size));
}

template <int Max>
std::string loaded(const std::string& what, const Attributes<Max>& of, const std::string& key,
                   int to, int from) {
  return of.has(from) ? what + " set " + key + " with reg " + number(of, from)
                      : what + " load " + key + " => reg " + number(of, to);
}

std::string meta(nlattr* data) {
  const Attributes<NFTA_META_MAX> meta(data);
  return loaded("meta", meta, kMetaKeys.at(meta.be(NFTA_META_KEY, 4)), NFTA_META_DREG,
                NFTA_META_SREG);
}

std::string ct(nlattr* data) {
  const Attributes<NFTA_CT_MAX> ct(data);
  return loaded("ct", ct, kCtKeys.at(ct.be(NFTA_CT_KEY, 4)), NFTA_CT_DREG, NFTA_CT_SREG);
}

std::string fib(nlattr* data) {
  const Attributes<NFTA_FIB_MAX> fib(data);
  const bool known = fib.be(NFTA_FIB_FLAGS, 4) == NFTA_FIB_F_SADDR &&
                     fib.be(NFTA_FIB_RESULT, 4) == NFT_FIB_RESULT_ADDRTYPE;
  return (known ? "fib saddr type => reg " : "fib unknown ") + number(fib, NFTA_FIB_DREG);
}

std::string payload(nlattr* data) {
  const Attributes<NFTA_PAYLOAD_MAX> payload(data);
  return "payload load " + number(payload, NFTA_PAYLOAD_LEN) + "b @ " +
         kHeaders.at(payload.be(NFTA_PAYLOAD_BASE, 4)) + " header + " +
         number(payload, NFTA_PAYLOAD_OFFSET) + " => reg " + number(payload, NFTA_PAYLOAD_DREG);
}

std::string cmp(nlattr* data) {
  const Attributes<NFTA_CMP_MAX> cmp(data);
  return "cmp " + kComparisons.at(cmp.be(NFTA_CMP_OP, 4)) + " reg " + number(cmp, NFTA_CMP_SREG) +
         " " + value(cmp, NFTA_CMP_DATA);
}

std::string range(nlattr* data) {
  const Attributes<NFTA_RANGE_MAX> range(data);
  return std::string("range ") + (range.be(NFTA_RANGE_OP, 4) == NFT_RANGE_NEQ ? "neq" : "eq") +
         " reg " + number(range, NFTA_RANGE_SREG) + " " + value(range, NFTA_RANGE_FROM_DATA) + " " +
         value(range, NFTA_RANGE_TO_DATA);
}

std::string bitwise(nlattr* data) {
  const Attributes<NFTA_BITWISE_MAX> bitwise(data);
  return "bitwise reg " + number(bitwise, NFTA_BITWISE_DREG) + " = ( reg " +
         number(bitwise, NFTA_BITWISE_SREG) + " & " + value(bitwise, NFTA_BITWISE_MASK) + " ) ^ " +
         value(bitwise, NFTA_BITWISE_XOR);
}

std::string byteorder(nlattr* data) {
  const Attributes<NFTA_BYTEORDER_MAX> order(data);
  return "byteorder reg " + number(order, NFTA_BYTEORDER_DREG) + " = hton(reg " +
         number(order, NFTA_BYTEORDER_SREG) + ", " + number(order, NFTA_BYTEORDER_SIZE) + ", " +
         number(order, NFTA_BYTEORDER_LEN) + ")";
}

std::string lookup(nlattr* data) {
  const Attributes<NFTA_LOOKUP_MAX> lookup(data);
  std::string out =
      "lookup reg " + number(lookup, NFTA_LOOKUP_SREG) + " set " + lookup.text(NFTA_LOOKUP_SET);
  if (lookup.has(NFTA_LOOKUP_DREG)) out += " dreg " + number(lookup, NFTA_LOOKUP_DREG);
  return lookup.be(NFTA_LOOKUP_FLAGS, 4) == NFT_LOOKUP_F_INV ? out + " 0x1" : out;
}

std::string immediate(nlattr* data) {
  const Names codes{{NF_ACCEPT, "accept"},
                    {NF_DROP, "drop"},
                    {static_cast<std::uint32_t>(NFT_RETURN), "return"},
                    {static_cast<std::uint32_t>(NFT_JUMP), "jump"},
                    {static_cast<std::uint32_t>(NFT_GOTO), "goto"}};
  const Attributes<NFTA_IMMEDIATE_MAX> immediate(data);
  const std::string to = "immediate reg " + number(immediate, NFTA_IMMEDIATE_DREG) + " ";
  const Attributes<NFTA_DATA_MAX> content(immediate.find(NFTA_IMMEDIATE_DATA));
  if (!content.has(NFTA_DATA_VERDICT)) return to + value(immediate, NFTA_IMMEDIATE_DATA);
  const Attributes<NFTA_VERDICT_MAX> verdict(content.find(NFTA_DATA_VERDICT));
  const std::string chain = verdict.text(NFTA_VERDICT_CHAIN);
  return to + codes.at(verdict.be(NFTA_VERDICT_CODE, 4)) + (chain.empty() ? "" : " -> " + chain);
}

std::string counter(nlattr* data) {
  const Attributes<NFTA_COUNTER_MAX> counter(data);
  return "counter pkts " + number(counter, NFTA_COUNTER_PACKETS, 8) + " bytes " +
         number(counter, NFTA_COUNTER_BYTES, 8);
}

std::string masq(nlattr*) {
  return "masq";
}

std::string limit(nlattr* data) {
  const Attributes<NFTA_LIMIT_MAX> limit(data);
  return "limit rate " + number(limit, NFTA_LIMIT_RATE, 8) + "/" +
         kUnits.at(limit.be(NFTA_LIMIT_UNIT, 8)) + " burst " + number(limit, NFTA_LIMIT_BURST) +
         " type packets flags 0x0";
}

std::string log(nlattr* data) {
  const Attributes<NFTA_LOG_MAX> log(data);
  const std::string out = "log prefix " + log.text(NFTA_LOG_PREFIX);
  return !log.has(NFTA_LOG_GROUP) ? out
                                  : out + " group " + number(log, NFTA_LOG_GROUP, 2) + " snaplen " +
                                        number(log, NFTA_LOG_SNAPLEN) + " qthreshold 0";
}

std::string print(nlattr* nested);

std::string dynset(nlattr* data) {
  const Attributes<NFTA_DYNSET_MAX> dynset(data);
  const bool update = dynset.be(NFTA_DYNSET_OP, 4) == NFT_DYNSET_OP_UPDATE;
  return std::string("dynset ") + (update ? "update" : "add") + " reg_key " +
         number(dynset, NFTA_DYNSET_SREG_KEY) + " set " + dynset.text(NFTA_DYNSET_SET_NAME) +
         " expr " + print(dynset.find(NFTA_DYNSET_EXPR));
}

std::string print(nlattr* nested) {
  static const std::map<std::string, std::string (*)(nlattr*)> kPrinters{{"meta", meta},
                                                                         {"ct", ct},
                                                                         {"fib", fib},
                                                                         {"payload", payload},
                                                                         {"cmp", cmp},
                                                                         {"range", range},
                                                                         {"bitwise", bitwise},
                                                                         {"byteorder", byteorder},
                                                                         {"lookup", lookup},
                                                                         {"masq", masq},
                                                                         {"counter", counter},
                                                                         {"limit", limit},
                                                                         {"immediate", immediate},
                                                                         {"dynset", dynset},
                                                                         {"log", log}};
  const Expression expression(nested);
  const std::string name = expression.text(NFTA_EXPR_NAME);
  const auto known = kPrinters.find(name);
  return "[ " +
         (known == kPrinters.end() ? "?" + name : known->second(expression.find(NFTA_EXPR_DATA))) +
         " ]";
}

void each_message(const NftBatch& batch, int type, const std::function<void(nlmsghdr*)>& visit) {
  ByteView rest = batch.messages;
  while (nlmsghdr* message = message_in(rest)) {
    if (message->nlmsg_type == nftables_message(type)) visit(message);
    rest = rest.subspan(message->nlmsg_len);
  }
}

std::string print_set(nlmsghdr* message) {
  const Attributes<NFTA_SET_MAX> set(message, sizeof(nfgenmsg));
  const Attributes<NFTA_SET_DESC_MAX> sizes(set.find(NFTA_SET_DESC));
  char flags[16];
  std::snprintf(flags, sizeof flags, "%x", static_cast<unsigned>(set.be(NFTA_SET_FLAGS, 4)));
  std::string out = set.text(NFTA_SET_NAME) + " " + set.text(NFTA_SET_TABLE) + " " + flags;
  if (set.has(NFTA_SET_TIMEOUT)) out += " timeout " + number(set, NFTA_SET_TIMEOUT, 8) + "ms";
  if (sizes.has(NFTA_SET_DESC_SIZE)) out += " size " + number(sizes, NFTA_SET_DESC_SIZE);
  return out + "\n";
}

}  // namespace

std::string print_rules(const NftBatch& batch) {
  std::string out;
  each_message(batch, NFT_MSG_NEWRULE, [&](nlmsghdr* message) {
    const Attributes<NFTA_RULE_MAX> rule(message, sizeof(nfgenmsg));
    each_nested(rule.find(NFTA_RULE_EXPRESSIONS),
                [&](nlattr* expression) { out += print(expression) + "\n"; });
  });
  return out;
}

std::string print_sets(const NftBatch& batch) {
  std::string out;
  each_message(batch, NFT_MSG_NEWSET, [&](nlmsghdr* message) { out += print_set(message); });
  each_message(batch, NFT_MSG_NEWSETELEM, [&](nlmsghdr* message) {
    const Attributes<NFTA_SET_ELEM_LIST_MAX> list(message, sizeof(nfgenmsg));
    each_nested(list.find(NFTA_SET_ELEM_LIST_ELEMENTS), [&](nlattr* nested) {
      const Attributes<NFTA_SET_ELEM_MAX> element(nested);
      const Attributes<NFTA_DATA_MAX> key(element.find(NFTA_SET_ELEM_KEY));
      out += "element " + words(attribute_bytes(key.find(NFTA_DATA_VALUE)), "%08x") + " : " +
             number(element, NFTA_SET_ELEM_FLAGS) + "\n";
    });
  });
  return out;
}

}  // namespace weft::linux_net::test
