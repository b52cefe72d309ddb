// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/flow_table.h"

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "router/host/linux/internal/netfilter.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

constexpr int kFlowMessage = netfilter_message(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_NEW);
constexpr int kListMessage = netfilter_message(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_GET);

struct Tuple {
  Family family = Family::ipv4;
  std::uint8_t protocol = 0;
  Endpoint from, to;
};

std::optional<Tuple> read_tuple(nlattr* nest) {
  const Attributes<CTA_TUPLE_MAX> tuple(nest);
  const Attributes<CTA_IP_MAX> ip(tuple.find(CTA_TUPLE_IP));
  const Attributes<CTA_PROTO_MAX> proto(tuple.find(CTA_TUPLE_PROTO));
  const bool ipv6 = ip.has(CTA_IP_V6_SRC);
  const auto from = ip.ip(ipv6 ? CTA_IP_V6_SRC : CTA_IP_V4_SRC);
  const auto to = ip.ip(ipv6 ? CTA_IP_V6_DST : CTA_IP_V4_DST);
  if (!from || !to) return std::nullopt;
  const auto port = [&](int attribute) {
    return static_cast<std::uint16_t>(proto.be(attribute, 2));
  };
  return Tuple{.family = ipv6 ? Family::ipv6 : Family::ipv4,
               .protocol = proto.u8(CTA_PROTO_NUM).value_or(0),
               .from = {*from, port(CTA_PROTO_SRC_PORT)},
               .to = {*to, port(CTA_PROTO_DST_PORT)}};
}

nfgenmsg flow_header(Family family) {
  return netfilter_header(family == Family::ipv4 ? NFPROTO_IPV4 : NFPROTO_IPV6);
}

void identify_flow(Request& request, const Flow& flow) {
  request.fixed(flow_header(flow.family)).bytes(CTA_TUPLE_ORIG | NLA_F_NESTED, flow.tuple);
  if (flow.zone != 0) {
    const std::uint16_t zone = htons(flow.zone);
    request.bytes(CTA_ZONE, std::as_bytes(std::span(&zone, 1)));
  }
}

bool closed(nlattr* protocol_info) {
  const Attributes<CTA_PROTOINFO_MAX> info(protocol_info);
  const Attributes<CTA_PROTOINFO_TCP_MAX> tcp(info.find(CTA_PROTOINFO_TCP));
  const std::uint8_t state = tcp.u8(CTA_PROTOINFO_TCP_STATE).value_or(TCP_CONNTRACK_NONE);
  return state == TCP_CONNTRACK_LAST_ACK || state == TCP_CONNTRACK_TIME_WAIT ||
         state == TCP_CONNTRACK_CLOSE;
}

// Without the handshake the kernel lacks the window scale, and so gives up checking windows.
bool is_picked_up(nlattr* protocol_info) {
  const Attributes<CTA_PROTOINFO_MAX> info(protocol_info);
  const Attributes<CTA_PROTOINFO_TCP_MAX> tcp(info.find(CTA_PROTOINFO_TCP));
  const ByteView flags = attribute_bytes(tcp.find(CTA_PROTOINFO_TCP_FLAGS_ORIGINAL));
  constexpr Byte kRelevant{IP_CT_TCP_FLAG_BE_LIBERAL | IP_CT_TCP_FLAG_WINDOW_SCALE};
  return !flags.empty() && (flags[0] & kRelevant) == Byte{IP_CT_TCP_FLAG_BE_LIBERAL};
}

void write_tuple(Request& request, int attribute, Endpoint from, Endpoint to,
                 std::uint8_t protocol = IPPROTO_TCP) {
  const bool ipv4 = from.ip.is_ipv4();
  request.nest(attribute | NLA_F_NESTED, [&] {
    request.nest(CTA_TUPLE_IP | NLA_F_NESTED, [&] {
      request.ip(ipv4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, from.ip)
          .ip(ipv4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, to.ip);
    });
    request.nest(CTA_TUPLE_PROTO | NLA_F_NESTED, [&] {
      request.u8(CTA_PROTO_NUM, protocol);
      request.u16(CTA_PROTO_SRC_PORT, htons(from.port)).u16(CTA_PROTO_DST_PORT, htons(to.port));
    });
  });
}

}  // namespace

std::optional<Flow> parse_flow(ByteView message) {
  nlmsghdr* header = message_in(message);
  if (header == nullptr || header->nlmsg_type != kFlowMessage) return std::nullopt;
  const Attributes<CTA_MAX> attributes(header, sizeof(nfgenmsg));
  const auto original = read_tuple(attributes.find(CTA_TUPLE_ORIG));
  const auto reply = read_tuple(attributes.find(CTA_TUPLE_REPLY));
  if (!original || !reply) return std::nullopt;
  return Flow{.family = original->family,
              .protocol = original->protocol,
              .from = original->from,
              .to = original->to,
              .server = reply->from,
              .mark = static_cast<std::uint32_t>(attributes.be(CTA_MARK, 4)),
              .ended = closed(attributes.find(CTA_PROTOINFO)),
              .tuple = to_bytes(attribute_bytes(attributes.find(CTA_TUPLE_ORIG))),
              .zone = static_cast<std::uint16_t>(attributes.be(CTA_ZONE, 2)),
              .client = reply->to.ip,
              .picked_up = is_picked_up(attributes.find(CTA_PROTOINFO)),
              .replied = (attributes.be(CTA_STATUS, 4) & IPS_SEEN_REPLY) != 0};
}

Result<FlowTable> FlowTable::open() {
  auto netlink = Netlink::open_netfilter();
  if (!netlink) return netlink.error();
  return FlowTable(std::move(*netlink));
}

Result<> FlowTable::each(const std::function<void(Flow)>& visit) {
  Request request(kListMessage, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(NFPROTO_UNSPEC));
  auto done = netlink_.query(request, "cannot list connections", [&](nlmsghdr* answer) {
    if (auto flow = parse_flow(view_of(answer))) visit(std::move(*flow));
  });
  // EAGAIN: the table has changed meanwhile, as it always does.
  if (!done && done.error().sys_errno != EAGAIN) return done;
  return {};
}

Result<Endpoint> FlowTable::tcp_server(Endpoint from, Endpoint to) {
  Request request(kListMessage, NLM_F_REQUEST);
  request.fixed(flow_header(from.ip.family()));
  write_tuple(request, CTA_TUPLE_ORIG, from, to);
  std::optional<Flow> found;
  const auto done = netlink_.query(request, "cannot look a connection up", [&](nlmsghdr* answer) {
    if (auto flow = parse_flow(view_of(answer))) found = std::move(flow);
  });
  if (!done) return done.error();
  if (!found) return Error{Errc::not_found, 0, "no such connection"};
  // The kernel finds it by either direction: then `from` may be the server, and `to` its client.
  return found->from == from ? found->server : to;
}

Result<bool> FlowTable::set_mark(const Flow& flow, std::uint32_t bits, std::uint32_t mask) {
  Request request(kFlowMessage, NLM_F_REQUEST);
  identify_flow(request, flow);
  request.be32(CTA_MARK, bits).be32(CTA_MARK_MASK, mask);
  const auto done = netlink_.call(request, "cannot mark a connection");
  if (done) return true;
  if (done.error().code == Errc::not_found) return false;
  return done.error();
}

Result<> FlowTable::add_tcp(Endpoint client, Endpoint server) {
  constexpr std::uint32_t kSeconds = 150;  // outlasts the longest pause between retransmissions
  static constexpr nf_ct_tcp_flags kLiberal{IP_CT_TCP_FLAG_BE_LIBERAL, IP_CT_TCP_FLAG_BE_LIBERAL};
  Request request(kFlowMessage, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL);
  request.fixed(flow_header(client.ip.family())).be32(CTA_TIMEOUT, kSeconds);
  write_tuple(request, CTA_TUPLE_ORIG, client, server);
  write_tuple(request, CTA_TUPLE_REPLY, server, client);
  request.nest(CTA_PROTOINFO | NLA_F_NESTED, [&] {
    request.nest(CTA_PROTOINFO_TCP | NLA_F_NESTED, [&] {
      request.u8(CTA_PROTOINFO_TCP_STATE, TCP_CONNTRACK_ESTABLISHED);
      for (const int side : {CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, CTA_PROTOINFO_TCP_FLAGS_REPLY})
        request.bytes(side, std::as_bytes(std::span(&kLiberal, 1)));
    });
  });
  const auto done = netlink_.call(request, "cannot add a connection");
  return !done && done.error().sys_errno == EEXIST ? Result<>() : done;
}

Result<> FlowTable::remove(const Flow& flow) {
  Request request(netfilter_message(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_DELETE), NLM_F_REQUEST);
  identify_flow(request, flow);
  const auto done = netlink_.call(request, "cannot delete a connection");
  return !done && done.error().code == Errc::not_found ? Result<>() : done;
}

Result<> FlowTable::remove(std::uint8_t protocol, Endpoint from, Endpoint to) {
  Request request(netfilter_message(NFNL_SUBSYS_CTNETLINK, IPCTNL_MSG_CT_DELETE), NLM_F_REQUEST);
  request.fixed(flow_header(from.ip.family()));
  write_tuple(request, CTA_TUPLE_ORIG, from, to, protocol);
  const auto done = netlink_.call(request, "cannot delete a connection");
  return !done && done.error().code == Errc::not_found ? Result<>() : done;
}

}  // namespace weft::linux_net
