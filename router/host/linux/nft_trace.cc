// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_trace.h"

#include <chrono>

#include <sys/socket.h>

#include "base/text.h"
#include "router/host/linux/internal/netfilter.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

constexpr int kTraceBufferBytes = 4 * 1024 * 1024;
constexpr int kTraceEventsMax = 4096;  // of one reading
constexpr std::uint64_t kTraceSecondsMax = 30;

NftTraceEvent::Verdict traced_verdict(const Attributes<NFTA_TRACE_MAX>& event) {
  using enum NftTraceEvent::Verdict;
  if (event.has(NFTA_TRACE_POLICY))
    return event.be(NFTA_TRACE_POLICY, 4) == NF_DROP ? drop : policy_accept;
  const Attributes<NFTA_VERDICT_MAX> verdict(event.find(NFTA_TRACE_VERDICT));
  if (!verdict.has(NFTA_VERDICT_CODE)) return other;
  const std::uint64_t code = verdict.be(NFTA_VERDICT_CODE, 4) & NF_VERDICT_MASK;
  if (code == NF_QUEUE || code == NF_STOLEN) return diversion;
  if (code == NF_ACCEPT) return accept;
  return code == NF_DROP ? drop : other;
}

std::optional<NftTraceEvent> parse_trace_event(ByteView message) {
  nlmsghdr* header = message_in(message);
  if (header == nullptr || header->nlmsg_type != nftables_message(NFT_MSG_TRACE))
    return std::nullopt;
  const auto family = nft_family_in(header);
  if (!family) return std::nullopt;
  const Attributes<NFTA_TRACE_MAX> event(header, sizeof(nfgenmsg));
  NftTraceEvent out{.family = *family,
                    .table = event.text(NFTA_TRACE_TABLE),
                    .chain = event.text(NFTA_TRACE_CHAIN),
                    .handle = event.be(NFTA_TRACE_RULE_HANDLE, 8),
                    .verdict = traced_verdict(event),
                    .packet_id = event.u32(NFTA_TRACE_ID).value_or(0),
                    .in = {static_cast<int>(event.be(NFTA_TRACE_IIF, 4))},
                    .out = {static_cast<int>(event.be(NFTA_TRACE_OIF, 4))},
                    .mark = static_cast<std::uint32_t>(event.be(NFTA_TRACE_MARK, 4))};
  for (const int part : {NFTA_TRACE_NETWORK_HEADER, NFTA_TRACE_TRANSPORT_HEADER})
    append(out.headers, attribute_bytes(event.find(part)));
  return out;
}

std::uint64_t seconds_since_boot() {
  return static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch() /
                                    std::chrono::seconds(1));
}

}  // namespace

Result<NftTraceListener> NftTraceListener::open() {
  UniqueFd fd(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER));
  const sockaddr_nl group{.nl_family = AF_NETLINK, .nl_groups = 1U << (NFNLGRP_NFTRACE - 1)};
  if (!fd.valid() ||
      ::bind(fd.value(), reinterpret_cast<const sockaddr*>(&group), sizeof group) != 0)
    return sys_error(errno, "cannot listen to nftables' traces");
  // Forcing is denied in a user namespace. A smaller buffer only reports losses sooner.
  for (const int option : {SO_RCVBUF, SO_RCVBUFFORCE})
    ::setsockopt(fd.value(), SOL_SOCKET, option, &kTraceBufferBytes, sizeof kTraceBufferBytes);
  return NftTraceListener(std::move(fd));
}

bool NftTraceListener::read(std::vector<NftTraceEvent>& out) {
  bool whole = true;
  Bytes buffer(4096);
  for (int i = 0; i < kTraceEventsMax; ++i) {
    const ssize_t size = ::recv(socket_.value(), buffer.data(), buffer.size(), 0);
    if (size < 0 && errno == EAGAIN) return whole;
    if (size < 0) {
      whole = false;
    } else if (auto event =
                   parse_trace_event(ByteView(buffer).first(static_cast<std::size_t>(size)))) {
      out.push_back(std::move(*event));
    }
  }
  return false;
}

std::string trace_table_name(std::uint32_t cookie) {
  return std::string(kTraceTablePrefix) + std::to_string(seconds_since_boot()) + "-" +
         std::to_string(cookie);
}

void remove_trace_tables(Nft& nft, TraceTables which) {
  const auto tables = nft.tables();
  if (!tables) return;
  for (const auto& [family, name] : *tables) {
    if (!name.starts_with(kTraceTablePrefix)) continue;
    const auto parts = split(std::string_view(name).substr(kTraceTablePrefix.size()), '-');
    const auto made = parse_u64(parts.front());
    if (!made || parts.size() != 2 || !parse_u64(parts.back())) continue;
    if (which == TraceTables::all || seconds_since_boot() - *made > kTraceSecondsMax)
      static_cast<void>(nft.delete_table(family, name));
  }
}

}  // namespace weft::linux_net
