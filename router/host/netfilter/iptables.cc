// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/iptables.h"

#include <cstring>
#include <iterator>
#include <optional>

#include <linux/netfilter_ipv4/ip_tables.h>  // and libc's netinet/in.h define the same things
#include <linux/netfilter_ipv6/ip6_tables.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/text.h"
#include "router/host/netfilter/core/iptables_text.h"
#include "router/host/process/child.h"

namespace weft::netfilter {
namespace {

// Another program may hold the lock while it loads thousands of rules.
constexpr Duration kTimeout = std::chrono::seconds(20);

// The kernel copies a whole table, however little of it is needed.
constexpr std::size_t kLegacyReadMax = 64UL * 1024;

std::optional<std::string> program(std::string_view name) {
  auto folders = process::path_folders();
  folders.insert(folders.end(), {"/usr/sbin", "/sbin"});
  return process::find_program(folders, name);
}

// Tables that the legacy backend has loaded, in the calling thread's namespace.
std::string legacy_tables(Family family) {
  return os::text_or_empty(family == Family::ipv4 ? "/proc/thread-self/net/ip_tables_names"
                                                  : "/proc/thread-self/net/ip6_tables_names");
}

bool has_legacy_table(Family family, std::string_view table) {
  const std::string names = legacy_tables(family);
  if (table.empty()) return !trim(names).empty();
  for (std::string_view name : split(names, '\n')) {
    if (trim(name) == table) return true;
  }
  return false;
}

// The families' questions and answers differ in their level and in the head of a rule, no more.
// NOLINTNEXTLINE(misc-redundant-expression): that they are the same is what is asserted
static_assert(IPT_SO_GET_INFO == IP6T_SO_GET_INFO && IPT_SO_GET_ENTRIES == IP6T_SO_GET_ENTRIES);
static_assert(sizeof(ipt_getinfo) == sizeof(ip6t_getinfo));
static_assert(sizeof(ipt_get_entries) == sizeof(ip6t_get_entries));

// A chain's policy is the verdict of its last rule. 0: unknown.
template <class Rule>
int read_forward_policy(int fd, int level, const ipt_getinfo& info) {
  std::vector<std::byte> table(sizeof(ipt_get_entries) + info.size);
  auto* head = reinterpret_cast<ipt_get_entries*>(table.data());
  std::strcpy(head->name, info.name);
  head->size = info.size;
  auto size = static_cast<socklen_t>(table.size());
  if (::getsockopt(fd, level, IPT_SO_GET_ENTRIES, table.data(), &size) != 0) return 0;
  const std::size_t at = sizeof(ipt_get_entries) + info.underflow[NF_INET_FORWARD];
  Rule last{};
  if (at + sizeof last > table.size()) return 0;
  std::memcpy(&last, &table[at], sizeof last);
  xt_standard_target target{};
  if (at + last.target_offset + sizeof target > table.size()) return 0;
  std::memcpy(&target, &table[at + last.target_offset], sizeof target);
  return target.verdict;
}

process::ChildSpec spec_of(std::string path, std::vector<std::string> arguments) {
  return {.program = std::move(path),
          .arguments = std::move(arguments),
          .environment = {},
          .input = {},
          .timeout = kTimeout,
          .output_max = kSaveTextMax};
}

Result<void, Failure> feed(process::ChildSpec spec, const std::string& input) {
  spec.input = input;
  const auto end = process::run_child(spec);
  if (!end) return Failure::of(end.error(), spec.program);
  if (end->exit_code == 0) return {};
  const std::string said(trim(end->err));
  return Failure{said.empty() ? spec.program + " failed" : said};
}

}  // namespace

std::vector<Iptables> Iptables::present(Family family) {
  std::vector<Iptables> out;
  if (family == Family::ipv6 && ::access("/proc/thread-self/net/if_inet6", F_OK) != 0) return out;
  const std::string stem = family == Family::ipv4 ? "iptables" : "ip6tables";
  const auto add = [&](const std::string& name) {
    auto save = program(name + "-save");
    auto restore = program(name + "-restore");
    if (!save || !restore) return;
    out.push_back(Iptables(family, name, std::move(*save), std::move(*restore)));
  };
  if (has_legacy_table(family, {})) add(stem + "-legacy");
  add(stem + "-nft");
  // If there is only one backend, its programs have the short names.
  if (!program(stem + "-nft-save") && !program(stem + "-legacy-save")) add(stem);
  return out;
}

Result<std::string> Iptables::save(std::string_view table) const {
  if (name_.ends_with("-legacy") && !has_legacy_table(family_, table)) return std::string();
  std::vector<std::string> arguments;
  if (!table.empty()) arguments = {"-t", std::string(table)};
  auto end = process::run_child(spec_of(save_, std::move(arguments)));
  if (!end) return end.error();
  if (end->exit_code != 0) return Error{.code = Errc::system, .what = "iptables-save failed"};
  return std::move(end->out);
}

Result<void, Failure> Iptables::restore(const std::string& input) const {
  return feed(spec_of(restore_, {"--noflush", "--wait", "10"}), input);
}

LegacyFilter legacy_filter(Family family) {
  if (!has_legacy_table(family, "filter")) return {};
  const bool ipv4 = family == Family::ipv4;
  const int level = ipv4 ? IPPROTO_IP : IPPROTO_IPV6;
  const int fd = ::socket(ipv4 ? AF_INET : AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
  if (fd < 0) return {};
  ipt_getinfo info{};
  std::strcpy(info.name, "filter");
  socklen_t size = sizeof info;
  LegacyFilter out;
  if (::getsockopt(fd, level, IPT_SO_GET_INFO, &info, &size) == 0) {
    out = {.rules = info.num_entries, .size = info.size};
    const auto policy = ipv4 ? read_forward_policy<ipt_entry> : read_forward_policy<ip6t_entry>;
    if (info.size <= kLegacyReadMax) out.forward_policy = policy(fd, level, info);
  }
  ::close(fd);
  return out;
}

std::string list_sets() {
  auto path = program("ipset");
  if (!path) return "";
  auto end = process::run_child(spec_of(*path, {"list", "-name"}));
  return end && end->exit_code == 0 ? std::move(end->out) : std::string();
}

Result<void, Failure> restore_sets(const std::string& input) {
  auto path = program("ipset");
  if (!path) return Failure{"ipset is not installed"};
  return feed(spec_of(*path, {"restore"}), input);
}

}  // namespace weft::netfilter
