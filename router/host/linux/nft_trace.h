// SPDX-License-Identifier: Apache-2.0
// Reads what nftables reports about packets that have `nftrace` set, as `nft monitor trace` does.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/os/unique_fd.h"
#include "router/host/linux/netlink.h"
#include "router/host/linux/nft.h"

namespace weft::linux_net {

inline constexpr std::string_view kTraceTablePrefix = "weft-trace-";

struct NftTraceEvent {
  enum class Verdict : std::uint8_t { other, policy_accept, accept, drop, diversion };
  NftFamily family = NftFamily::ip;
  std::string table, chain;
  std::uint64_t handle = 0;
  Verdict verdict = Verdict::other;
  std::uint32_t packet_id = 0;
  // These come only with a packet's first event in each base chain.
  Bytes headers{};  // of the network and the transport layer
  IfIndex in{}, out{};
  std::uint32_t mark = 0;
};

class NftTraceListener {
 public:
  // For the calling thread's namespace.
  static Result<NftTraceListener> open();
  // Appends the waiting events. False: some were lost.
  bool read(std::vector<NftTraceEvent>& out);

 private:
  explicit NftTraceListener(UniqueFd socket) : socket_(std::move(socket)) {}
  UniqueFd socket_;
};

// A name that tells the table's age.
std::string trace_table_name(std::uint32_t cookie);

// Before Linux 5.12, a trace's tables outlive a process that is killed.
enum class TraceTables : std::uint8_t { abandoned, all };
void remove_trace_tables(Nft& nft, TraceTables which);

}  // namespace weft::linux_net
