// SPDX-License-Identifier: Apache-2.0
#include "router/trace/packet_trace.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/plain_word.h"
#include "base/printable.h"
#include "router/host/linux/link.h"
#include "router/trace/core/trace_tables.h"
#include "router/trace/read_surroundings.h"

namespace weft::trace {
namespace {

using linux_net::NftFamily;
using linux_net::NftTraceEvent;

constexpr std::size_t kHookDevicesMax = 255;  // the kernel's limit for one chain
constexpr std::size_t kSightingsMax = 8192;   // of each kind

std::optional<HookSeen::Kind> kind_of(const NftTraceEvent& event, bool is_own_table) {
  using enum NftTraceEvent::Verdict;
  if (event.verdict == drop) return HookSeen::Kind::drop;
  if (event.verdict == diversion) return HookSeen::Kind::diversion;
  if (event.verdict == policy_accept && is_own_table) return HookSeen::Kind::marker;
  const bool is_ip = event.family != NftFamily::bridge && event.family != NftFamily::netdev;
  return event.verdict == accept && is_ip ? std::optional(HookSeen::Kind::accept) : std::nullopt;
}

}  // namespace

Result<std::unique_ptr<PacketTrace>> PacketTrace::open(const Probe& probe,
                                                       const std::string& bridge) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  auto frames = FrameSocket::open(probe);
  if (!frames) return frames.error();
  return std::unique_ptr<PacketTrace>(
      new PacketTrace(probe, bridge, std::move(*nl), std::move(*frames)));
}

PacketTrace::PacketTrace(const Probe& probe, std::string bridge, linux_net::Netlink nl,
                         FrameSocket frames)
    : probe_(probe),
      bridge_(std::move(bridge)),
      table_(linux_net::trace_table_name(probe.cookie)),
      nl_(std::move(nl)),
      frames_(std::move(frames)) {
  if (nft_ && listener_) add_tables();
}

PacketTrace::~PacketTrace() {
  for (const NftFamily family : families_)
    static_cast<void>(nft_->apply("delete table " + std::string(to_string(family)) + " " + table_));
}

void PacketTrace::add_tables() {
  linux_net::remove_trace_tables(*nft_, linux_net::TraceTables::abandoned);
  const auto links = linux_net::list_links(nl_);
  if (!links) return;
  std::vector<std::string> devices;
  bool has_bridge = false;
  for (const linux_net::Link& link : *links) {
    if (link.kind == "bridge") {
      has_bridge = true;
    } else if (!link.loopback && is_plain_word(link.name) && devices.size() < kHookDevicesMax) {
      devices.push_back(link.name);
    }
  }
  // Without this one, a drop in an ingress chain is still located, though not named.
  if (!devices.empty()) add_table(NftFamily::netdev, std::move(devices));
  sees_hooks_ = add_table(probe_.target.is_ipv4() ? NftFamily::ip : NftFamily::ip6) &&
                (!has_bridge || add_table(NftFamily::bridge));
}

bool PacketTrace::add_table(NftFamily family, std::vector<std::string> devices) {
  const TraceTable table{std::string(to_string(family)), table_, std::move(devices)};
  const std::string add = "add table " + table.family + " " + table_;
  const std::string chains = "\n" + render_trace_chains(probe_, table);
  // Since Linux 5.12, the kernel deletes a table together with the socket that owns it.
  if (!nft_->apply(add + " { flags owner; }" + chains) && !nft_->apply(add + chains)) return false;
  families_.push_back(family);
  return true;
}

// Another program may have flushed the ruleset.
bool PacketTrace::has_tables() {
  const auto tables = nft_->tables();
  return tables && std::cmp_equal(std::ranges::count(*tables, table_, &linux_net::NftTable::name),
                                  families_.size());
}

void PacketTrace::restart() {
  sightings();
  seen_ = {};
}

const Sightings& PacketTrace::sightings() {
  if (seen_.frames.size() >= kSightingsMax || !frames_.read(seen_.frames))
    seen_.has_all_frames = false;
  std::vector<NftTraceEvent> events;
  const bool whole = listener_ && seen_.hooks.size() < kSightingsMax && listener_->read(events);
  if (!whole || !sees_hooks_ || !has_tables()) seen_.has_all_hooks = false;
  if (nft_) add_hooks(events);
  return seen_;
}

void PacketTrace::add_hooks(const std::vector<NftTraceEvent>& events) {
  std::map<std::uint32_t, const NftTraceEvent*> described;
  for (const NftTraceEvent& event : events) {
    const NftTraceEvent*& first = described[event.packet_id];
    if (!event.headers.empty()) first = &event;
    const auto kind = kind_of(event, event.table == table_);
    if (first == nullptr || !kind) continue;
    const auto packet = read_test_packet(probe_, first->headers);
    if (!packet) continue;
    seen_.hooks.push_back({.packet = *packet,
                           .kind = *kind,
                           .rule = rule_of(event),
                           .in = first->in.value,
                           .out = first->out.value,
                           .mark = first->mark});
  }
}

Rule PacketTrace::rule_of(const NftTraceEvent& event) {
  Rule out{std::string(to_string(event.family)), printable(event.table), printable(event.chain),
           event.handle};
  if (out.handle == 0) return out;
  const auto known = std::ranges::find_if(known_rules_, [&out](const Rule& one) {
    return one.handle == out.handle && one.table == out.table && one.family == out.family;
  });
  if (known != known_rules_.end()) return *known;
  if (const auto rules = nft_->rules(event.family, event.table, event.chain)) {
    const auto found = std::ranges::find(*rules, event.handle, &linux_net::NftRule::handle);
    if (found != rules->end()) {
      out.number = static_cast<std::uint32_t>(found - rules->begin()) + 1;
      out.comment = printable(found->comment.empty() ? found->iptables_comment : found->comment);
    }
  }
  return known_rules_.emplace_back(std::move(out));
}

Result<Surroundings> PacketTrace::surroundings() {
  return read_surroundings(nl_, bridge_);
}

Result<Summary> PacketTrace::summary(const Clients& clients) {
  const auto around = surroundings();
  if (!around) return around.error();
  const Sightings& all = sightings();
  return summarize(probe_, of_clients(all, clients(all, *around), around->own_addresses()),
                   *around);
}

}  // namespace weft::trace
