// SPDX-License-Identifier: Apache-2.0
// Runs the programs iptables and ipset; no other code does. iptables has two backends, whose rules
// are in different parts of the kernel; rules must be changed by the backend that made them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/result.h"

namespace weft::netfilter {

class Iptables {
 public:
  // Backends that can hold rules here: their programs are installed, and the kernel has their
  // tables. Works in the calling thread's network namespace, like all functions below.
  static std::vector<Iptables> present(Family family);

  // "iptables-legacy", "iptables-nft", "iptables"; or "ip6tables" likewise.
  const std::string& name() const { return name_; }
  Family family() const { return family_; }
  // Output of iptables-save, for one table or for all. A legacy table that does not exist yet gives
  // an empty text, and the query does not create it.
  Result<std::string> save(std::string_view table = {}) const;
  // Applies `input`, each table in one transaction, and keeps existing rules.
  Result<void, Failure> restore(const std::string& input) const;

 private:
  Iptables(Family family, std::string name, std::string save, std::string restore)
      : family_(family),
        name_(std::move(name)),
        save_(std::move(save)),
        restore_(std::move(restore)) {}

  Family family_;
  std::string name_;
  std::string save_;
  std::string restore_;
};

// What tells in one moment that iptables-legacy's filter table has changed, in the calling thread's
// namespace: runs no program and creates no table. A rule that replaces one of the same size stays
// unseen.
struct LegacyFilter {
  std::uint32_t rules = 0;  // 0: there is none
  std::uint32_t size = 0;
  int forward_policy = 0;  // the kernel's number; 0: not read, in large tables
  friend bool operator==(const LegacyFilter&, const LegacyFilter&) = default;
};
LegacyFilter legacy_filter(Family family);

// Names of all ipsets, a line each; empty if the program or the kernel's module is missing.
std::string list_sets();
// Carries out commands of ipset.
Result<void, Failure> restore_sets(const std::string& input);

}  // namespace weft::netfilter
