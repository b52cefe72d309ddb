// SPDX-License-Identifier: Apache-2.0
// Carries out the core's steps in nftables, and lists the tables for it.
#pragma once

#include <string>

#include "plugin/npc/core/kernel_step.h"
#include "router/host/linux/nft.h"
#include "router/host/linux/nft_elements.h"

namespace weft::npc {

class Kernel {
 public:
  // Works in the calling thread's network namespace.
  static Result<Kernel> open();

  Result<void, Failure> run(const RunNft& step);
  Result<> run(const ChangeElements& step);
  Result<KernelTables> list(const ListTables& step);
  // Succeeds if there are none.
  Result<> remove_tables();
  // Whether a process has taken one of the tables for its own: nobody else can change it.
  bool owned_by_others();
  // The netlink ports that changes come from.
  std::vector<std::uint32_t> ports() const { return nft_.ports(); }

  // Counters of refused packets, or of those let through in audit mode, by protocol and port: see
  // the core's set `blocked`.
  Result<std::vector<linux_net::NftElement>> blocked();
  // Packet counter of one of our chains; 0 if there is no such chain.
  std::uint64_t packets(Table table, std::string_view chain);

  linux_net::Nft& nft() { return nft_; }

 private:
  Kernel(linux_net::Nft nft, linux_net::Netlink listing)
      : nft_(std::move(nft)), listing_(std::move(listing)) {}
  Result<bool> is_flushed(Table table);
  Result<> list_names(Table table, std::set<std::string>& names, std::vector<std::string>& sets);
  Result<> list_elements(Table table, const std::string& set, KernelTables& into);

  linux_net::Nft nft_;
  linux_net::Netlink listing_;
};

}  // namespace weft::npc
