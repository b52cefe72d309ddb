// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_watch.h"

#include <algorithm>

#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <sys/socket.h>

#include "router/host/linux/internal/netlink_listener.h"
#include "router/host/linux/internal/request.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

// Reads of one take(): kube-proxy replaces thousands of rules at once, with a notification each.
constexpr int kWatchReadsMax = 64;
// Room for the notifications of a transaction with 100,000 elements. The kernel takes the memory
// only while they wait.
constexpr int kWaitingBytesMax = 32 * 1024 * 1024;

// Tables, chains, rules, sets, elements, objects and flowtables alike begin with the table's name.
constexpr int kTableAttribute = 1;
static_assert(NFTA_TABLE_NAME == kTableAttribute && NFTA_CHAIN_TABLE == kTableAttribute &&
              NFTA_RULE_TABLE == kTableAttribute && NFTA_SET_TABLE == kTableAttribute &&
              NFTA_SET_ELEM_LIST_TABLE == kTableAttribute && NFTA_OBJ_TABLE == kTableAttribute &&
              NFTA_FLOWTABLE_TABLE == kTableAttribute);

int pass_on(nl_msg* message, void* changes) {
  static_cast<ForeignChanges*>(changes)->on_message(view_of(nlmsg_hdr(message)));
  return NL_OK;
}

}  // namespace

std::string ForeignChange::text() const {
  if (process.empty()) return "somebody";
  return process + " (process " + std::to_string(pid) + ")";
}

void ForeignChanges::on_message(ByteView message) {
  nlmsghdr* header = message_in(message);
  if (header == nullptr || header->nlmsg_type >> 8 != NFNL_SUBSYS_NFTABLES) return;
  if (std::find(own_ports_.begin(), own_ports_.end(), header->nlmsg_pid) != own_ports_.end()) {
    return;
  }
  if ((header->nlmsg_type & 0xff) != NFT_MSG_NEWGEN) {
    const Attributes<kTableAttribute> object(header, sizeof(nfgenmsg));
    touched_ = touched_ || object.text(kTableAttribute) == table_;
    return;
  }
  // The new generation comes last, and says who made it.
  if (!std::exchange(touched_, false)) return;
  const Attributes<NFTA_GEN_MAX> generation(header, sizeof(nfgenmsg));
  foreign_ = ForeignChange{.process = generation.text(NFTA_GEN_PROC_NAME),
                           .pid = static_cast<std::uint32_t>(generation.be(NFTA_GEN_PROC_PID, 4))};
}

struct NftWatch::State {
  explicit State(ForeignChanges from) : changes(std::move(from)) {}

  NetlinkListener listener;
  ForeignChanges changes;
};

NftWatch::NftWatch(std::unique_ptr<State> state) : state_(std::move(state)) {}
NftWatch::NftWatch(NftWatch&&) noexcept = default;
NftWatch& NftWatch::operator=(NftWatch&&) noexcept = default;
NftWatch::~NftWatch() = default;

Result<NftWatch> NftWatch::open(std::string_view table, std::vector<std::uint32_t> own_ports) {
  auto state = std::make_unique<State>(ForeignChanges(table, std::move(own_ports)));
  nl_sock* socket = state->listener.socket();
  if (socket == nullptr) return sys_error(ENOMEM, "cannot make a netlink socket");
  nl_socket_set_local_port(socket, 0);
  nl_socket_disable_seq_check(socket);  // notifications answer no request
  if (nl_connect(socket, NETLINK_NETFILTER) < 0 ||
      nl_socket_add_memberships(socket, NFNLGRP_NFTABLES, 0) < 0 ||
      nl_socket_set_nonblocking(socket) < 0) {
    return sys_error(errno, "cannot listen to nftables");
  }
  // Forcing is denied in a user namespace. A smaller buffer only reports losses sooner.
  for (const int option : {SO_RCVBUF, SO_RCVBUFFORCE}) {
    ::setsockopt(state->listener.fd(), SOL_SOCKET, option, &kWaitingBytesMax,
                 sizeof kWaitingBytesMax);
  }
  nl_socket_modify_cb(socket, NL_CB_VALID, NL_CB_CUSTOM, &pass_on, &state->changes);
  return NftWatch(std::move(state));
}

int NftWatch::fd() const {
  return state_->listener.fd();
}

NftWatch::News NftWatch::take() {
  News out;
  out.lost = !state_->listener.drain(kWatchReadsMax);
  out.foreign = state_->changes.take();
  return out;
}

}  // namespace weft::linux_net
