// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/packet_log.h"

#include <linux/netfilter/nfnetlink_log.h>
#include <netinet/in.h>

#include "router/host/linux/internal/netfilter.h"
#include "router/host/linux/internal/netlink_listener.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

constexpr int kPacketMessage = netfilter_message(NFNL_SUBSYS_ULOG, NFULNL_MSG_PACKET);
constexpr int kConfigMessage = netfilter_message(NFNL_SUBSYS_ULOG, NFULNL_MSG_CONFIG);
// Enough for both headers with any IPv4 options, or 40 bytes of IPv6 extension headers.
constexpr std::uint32_t kCopiedBytes = 96;
// Time for which the kernel gathers packets before it wakes us, in hundredths of a second.
constexpr std::uint32_t kGatherTime = 10;
constexpr int kLogReadsMax = 16;
constexpr std::uint16_t kFragmentOffset = 0x1fff;
constexpr std::size_t kTcpFlags = 13;  // their offset in its header
constexpr std::uint8_t kSyn = 0x02, kRst = 0x04, kAck = 0x10;

bool has_ports(std::uint8_t protocol) {
  return protocol == IPPROTO_TCP || protocol == IPPROTO_UDP || protocol == IPPROTO_SCTP;
}

void read_ports(ByteView segment, LoggedPacket& into) {
  if (!has_ports(into.protocol) || segment.size() < 4) return;
  into.from.port = load_u16(segment);
  into.to.port = load_u16(segment.subspan(2));
  if (into.protocol == IPPROTO_TCP && segment.size() > kTcpFlags) {
    const auto flags = std::to_integer<std::uint8_t>(segment[kTcpFlags]);
    into.opens = (flags & (kSyn | kAck)) == kSyn;
    into.continues = (flags & (kSyn | kRst | kAck)) == kAck;
  }
}

bool read_ipv4(ByteView packet, LoggedPacket& into) {
  Reader in(packet);
  const std::uint8_t first = in.u8();
  in.skip(5);
  const bool later_fragment = (in.u16() & kFragmentOffset) != 0;
  in.skip(1);
  into.protocol = in.u8();
  in.skip(2);
  into.from.ip = Ipv4Addr{in.u32()};
  into.to.ip = Ipv4Addr{in.u32()};
  const std::size_t header_size = (first & 15U) * 4U;
  if (in.failed() || first >> 4U != 4 || header_size < 20) return false;
  if (!later_fragment && header_size <= packet.size())
    read_ports(packet.subspan(header_size), into);
  return true;
}

bool is_extension(std::uint8_t header) {
  return header == IPPROTO_HOPOPTS || header == IPPROTO_ROUTING || header == IPPROTO_FRAGMENT ||
         header == IPPROTO_DSTOPTS;
}

// RFC 8200. An extension header begins with the next one's type, and its own length in units of 8
// bytes after the first; that of a fragment has 8 bytes, and the offset in bits 16 to 28.
bool read_ipv6(ByteView packet, LoggedPacket& into) {
  constexpr std::size_t kHeaderSize = 40, kUnit = 8;
  if (packet.size() < kHeaderSize || (packet[0] >> 4) != std::byte{6}) return false;
  into.protocol = std::to_integer<std::uint8_t>(packet[6]);
  into.from.ip = *IpAddr::from_wire(packet.subspan(8, IpAddr::kSize));
  into.to.ip = *IpAddr::from_wire(packet.subspan(24, IpAddr::kSize));
  ByteView rest = packet.subspan(kHeaderSize);
  while (is_extension(into.protocol) && rest.size() >= kUnit) {
    const bool fragment = into.protocol == IPPROTO_FRAGMENT;
    const std::size_t size = kUnit * (fragment ? 1 : 1 + std::to_integer<std::size_t>(rest[1]));
    into.protocol = std::to_integer<std::uint8_t>(rest[0]);
    if (size > rest.size() || (fragment && load_u16(rest.subspan(2)) >> 3 != 0)) return true;
    rest = rest.subspan(size);
  }
  read_ports(rest, into);
  return true;
}

int on_logged(nl_msg* message, void* taken) {
  if (auto packet = parse_logged_packet(view_of(nlmsg_hdr(message)))) {
    static_cast<PacketLog::Taken*>(taken)->packets.push_back(std::move(*packet));
  }
  return NL_OK;
}

int on_log_refusal(sockaddr_nl*, nlmsgerr* refusal, void* kernel_errno) {
  *static_cast<int*>(kernel_errno) = -refusal->error;
  return NL_STOP;
}

}  // namespace

std::optional<LoggedPacket> parse_logged_packet(ByteView message) {
  nlmsghdr* header = message_in(message);
  if (header == nullptr || header->nlmsg_type != kPacketMessage) return std::nullopt;
  const Attributes<NFULA_MAX> attributes(header, sizeof(nfgenmsg));
  LoggedPacket out{.prefix = attributes.text(NFULA_PREFIX)};
  const ByteView packet = attribute_bytes(attributes.find(NFULA_PAYLOAD));
  if (!read_ipv6(packet, out) && !read_ipv4(packet, out)) return std::nullopt;
  return out;
}

struct PacketLog::State {
  NetlinkListener listener;
  int kernel_errno = 0;

  // The group belongs to the socket that requests it.
  Result<> configure(Request& request) {
    if (request.failed()) return sys_error(EMSGSIZE, "cannot ask for logged packets");
    nlmsg_hdr(request.message())->nlmsg_flags |= NLM_F_ACK;
    int rc = nl_send_auto(listener.socket(), request.message());
    if (rc >= 0) rc = nl_wait_for_ack(listener.socket());
    if (rc >= 0) return {};
    // The kernel refuses a group that another socket has bound with either errno.
    if (kernel_errno == EBUSY || kernel_errno == EPERM) {
      return Error{Errc::conflict, kernel_errno, "another program reads this group's packets"};
    }
    return sys_error(kernel_errno != 0 ? kernel_errno : EIO, "cannot read logged packets");
  }
};

PacketLog::PacketLog(std::unique_ptr<State> state) : state_(std::move(state)) {}
PacketLog::PacketLog(PacketLog&&) noexcept = default;
PacketLog& PacketLog::operator=(PacketLog&&) noexcept = default;
PacketLog::~PacketLog() = default;

Result<PacketLog> PacketLog::open(std::uint16_t group) {
  auto state = std::make_unique<State>();
  nl_sock* socket = state->listener.socket();
  if (socket == nullptr) return sys_error(ENOMEM, "cannot make a netlink socket");
  nl_socket_set_local_port(socket, 0);
  if (nl_connect(socket, NETLINK_NETFILTER) < 0) {
    return sys_error(errno, "cannot open a netlink socket");
  }
  nl_socket_modify_err_cb(socket, NL_CB_CUSTOM, &on_log_refusal, &state->kernel_errno);
  Request bind(kConfigMessage, NLM_F_REQUEST);
  bind.fixed(netfilter_header(AF_UNSPEC, group)).u8(NFULA_CFG_CMD, NFULNL_CFG_CMD_BIND);
  if (auto done = state->configure(bind); !done) return done.error();
  Request how(kConfigMessage, NLM_F_REQUEST);
  const nfulnl_msg_config_mode copy{
      .copy_range = htonl(kCopiedBytes), .copy_mode = NFULNL_COPY_PACKET, ._pad = 0};
  how.fixed(netfilter_header(AF_UNSPEC, group))
      .bytes(NFULA_CFG_MODE, std::as_bytes(std::span(&copy, 1)))
      .be32(NFULA_CFG_TIMEOUT, kGatherTime);
  if (auto done = state->configure(how); !done) return done.error();
  nl_socket_disable_seq_check(socket);  // no more requests follow
  if (nl_socket_set_nonblocking(socket) < 0) {
    return sys_error(errno, "cannot read logged packets");
  }
  return PacketLog(std::move(state));
}

int PacketLog::fd() const {
  return state_->listener.fd();
}

PacketLog::Taken PacketLog::take() {
  Taken taken;
  nl_socket_modify_cb(state_->listener.socket(), NL_CB_VALID, NL_CB_CUSTOM, &on_logged, &taken);
  taken.lost = !state_->listener.drain(kLogReadsMax);
  return taken;
}

}  // namespace weft::linux_net
