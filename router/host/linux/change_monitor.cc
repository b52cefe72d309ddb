// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/change_monitor.h"

#include <initializer_list>
#include <utility>

#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>

#include "base/bytes.h"
#include "router/host/linux/forward_filters.h"
#include "router/host/linux/internal/netlink_listener.h"
#include "router/host/linux/internal/request.h"
#include "router/host/linux/internal/sys_error.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/nft_trace.h"

namespace weft::linux_net {
namespace {

// Reads of one take(): kube-proxy replaces thousands of rules at once, with a notification each.
constexpr int kReadsMax = 16;

constexpr int rule_message(int kind) {
  return NFNL_SUBSYS_NFTABLES << 8 | kind;
}

// The notification of a deleted rule contains its comment.
bool holds(const nlmsghdr* message, std::string_view comment) {
  const ByteView all(reinterpret_cast<const std::byte*>(message), message->nlmsg_len);
  return as_text(all).contains(comment);
}

struct Reading {
  std::string_view own_comment;
  ForwardFilters& filters;
  HostChanges changes;
};

void note_rules(nlmsghdr* message, Reading& out) {
  // The first attribute of tables, chains, rules, sets and elements alike is the table's name.
  const Attributes<NFTA_TABLE_MAX> attributes(message, sizeof(nfgenmsg));
  const std::string table = attributes.text(NFTA_TABLE_NAME);
  if (table.starts_with(kTraceTablePrefix)) return;
  if (table == kNftTable) {
    out.changes.own_rules = true;
  } else if (message->nlmsg_type == rule_message(NFT_MSG_DELTABLE) ||
             (message->nlmsg_type == rule_message(NFT_MSG_DELRULE) &&
              holds(message, out.own_comment)) ||
             (!table.starts_with(kNftTable) && out.filters.on_message(message))) {
    out.changes.other_rules = true;
  }
}

void note(nlmsghdr* message, Reading& out) {
  switch (message->nlmsg_type) {
    case RTM_NEWLINK:
    case RTM_DELLINK:
      out.changes.links = true;
      return;
    case RTM_NEWADDR:
    case RTM_DELADDR:
      out.changes.addresses = true;
      return;
    case RTM_NEWROUTE:
    case RTM_DELROUTE:
    case RTM_NEWRULE:
    case RTM_DELRULE:
      out.changes.routes = true;
      return;
    case RTM_NEWQDISC:
    case RTM_DELQDISC:
    case RTM_NEWTFILTER:
    case RTM_DELTFILTER:
      out.changes.traffic_control = true;
      return;
    default:
      if (message->nlmsg_type >> 8 == NFNL_SUBSYS_NFTABLES) note_rules(message, out);
  }
}

int on_message(nl_msg* message, void* reading) {
  note(nlmsg_hdr(message), *static_cast<Reading*>(reading));
  return NL_OK;
}

}  // namespace

struct ChangeMonitor::State {
  explicit State(HostChanges heard) : all(heard) {}

  Result<> listen(int protocol, std::initializer_list<int> groups) {
    nl_sock* socket = listener.socket();
    if (socket == nullptr) return sys_error(ENOMEM, "cannot make a netlink socket");
    nl_socket_set_local_port(socket, 0);
    nl_socket_disable_seq_check(socket);  // notifications answer no request
    bool good = nl_connect(socket, protocol) == 0 && nl_socket_set_nonblocking(socket) == 0;
    for (const int group : groups)
      good = good && nl_socket_add_membership(socket, group) == 0;
    if (!good) return sys_error(errno, "cannot listen for changes of the host's network");
    return {};
  }

  HostChanges all;  // everything that this monitor watches
  std::string own_comment;
  ForwardFilters filters;
  NetlinkListener listener;
};

ChangeMonitor::ChangeMonitor(std::unique_ptr<State> state) : state_(std::move(state)) {}
ChangeMonitor::ChangeMonitor(ChangeMonitor&&) noexcept = default;
ChangeMonitor& ChangeMonitor::operator=(ChangeMonitor&&) noexcept = default;
ChangeMonitor::~ChangeMonitor() = default;

Result<ChangeMonitor> ChangeMonitor::of_interfaces() {
  auto state = std::make_unique<State>(
      HostChanges{.links = true, .addresses = true, .traffic_control = true});
  const auto heard = state->listen(
      NETLINK_ROUTE, {RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV6_IFADDR, RTNLGRP_TC});
  if (!heard) return heard.error();
  return ChangeMonitor(std::move(state));
}

Result<ChangeMonitor> ChangeMonitor::of_rules(std::string own_comment) {
  auto state = std::make_unique<State>(HostChanges{.own_rules = true, .other_rules = true});
  state->own_comment = std::move(own_comment);
  if (auto heard = state->listen(NETLINK_NETFILTER, {NFNLGRP_NFTABLES}); !heard) {
    return heard.error();
  }
  // Best effort: a chain that is not known counts as new.
  static_cast<void>(state->filters.learn());
  return ChangeMonitor(std::move(state));
}

Result<ChangeMonitor> ChangeMonitor::of_routes() {
  auto state =
      std::make_unique<State>(HostChanges{.links = true, .addresses = true, .routes = true});
  const auto heard =
      state->listen(NETLINK_ROUTE, {RTNLGRP_LINK, RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE,
                                    RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV4_RULE, RTNLGRP_IPV6_RULE});
  if (!heard) return heard.error();
  return ChangeMonitor(std::move(state));
}

int ChangeMonitor::fd() const {
  return state_->listener.fd();
}

HostChanges ChangeMonitor::take() {
  Reading reading{.own_comment = state_->own_comment, .filters = state_->filters, .changes = {}};
  const NetlinkListener& listener = state_->listener;
  nl_socket_modify_cb(listener.socket(), NL_CB_VALID, NL_CB_CUSTOM, &on_message, &reading);
  return listener.drain(kReadsMax) ? reading.changes : state_->all;
}

}  // namespace weft::linux_net
