// SPDX-License-Identifier: Apache-2.0
// Changes nftables by text in nft's language, and lists chains and rules as values. One text is one
// kernel transaction: it takes effect completely or not at all. Bound to the namespace it was
// opened in. Not thread-safe; each thread may have its own.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"

namespace weft::linux_net {

enum class NftFamily { ip, ip6, inet, bridge, netdev, arp };
std::string_view to_string(NftFamily family);

struct NftTable {
  NftFamily family = NftFamily::ip;
  std::string name;
};

struct NftChain {
  NftFamily family = NftFamily::ip;
  std::string table;
  std::string name;
  std::string hook;    // "forward"; empty: none, other chains jump to it
  bool drops = false;  // the hook's policy
  friend bool operator==(const NftChain&, const NftChain&) = default;
};

// What a rule does to every packet that reaches it, or to every one between the interfaces that it
// names. Counting and logging do nothing to a packet. `nothing` also stands for a verdict under
// another condition, whatever it is.
enum class NftVerdict { nothing, accept, drop, leave, jump };

struct NftRule {
  std::string chain;
  std::uint64_t handle = 0;
  std::string comment;
  NftVerdict verdict = NftVerdict::nothing;  // `drop` is also `reject`, and `jump` also `goto`
  std::string target;                        // of the jump
  std::string in = {};                       // only packets from this interface; empty: from all
  std::string out = {};                      // only packets to this interface; empty: to all
  std::string iptables_comment = {};         // of `-m comment`
  std::uint64_t packets = 0;                 // of its counters

  bool for_all() const { return in.empty() && out.empty(); }
  friend bool operator==(const NftRule&, const NftRule&) = default;
};

class NftElements;

class Nft {
 public:
  static Result<Nft> open();
  Nft(Nft&&) noexcept;
  Nft& operator=(Nft&&) noexcept;
  ~Nft();

  // One command a line, of the part of nft's language that nft_language.h names.
  // A failure names the command.
  Result<void, Failure> apply(std::string_view commands);
  // The netlink ports that changes are sent from: notifications of them name one.
  std::vector<std::uint32_t> ports() const;

  Result<std::vector<NftTable>> tables();
  // The chains of all tables, except those of netdev and arp, which have other hooks.
  Result<std::vector<NftChain>> chains();
  // The rules of one chain, in order. not_found: there is no such chain.
  Result<std::vector<NftRule>> rules(NftFamily family, std::string_view table,
                                     std::string_view chain);
  // All that a table holds, in a form that is only good for comparing it with what it held before.
  // Counters' values are left out. not_found: there is no such table.
  Result<Bytes> snapshot(NftFamily family, std::string_view table);
  // Sets and maps.
  NftElements& elements();

  // Absent is a success.
  Result<> delete_table(NftFamily family, std::string_view table);

 private:
  struct State;
  explicit Nft(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace weft::linux_net
