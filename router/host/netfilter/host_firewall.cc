// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/host_firewall.h"

#include <cerrno>
#include <optional>

#include "base/os/root_helper.h"
#include "base/text.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/nft.h"
#include "router/host/linux/ovs_datapath.h"
#include "router/host/netfilter/core/forward_gate.h"
#include "router/host/netfilter/core/owned_filter.h"
#include "router/host/netfilter/core/weave_leftovers.h"
#include "router/host/netfilter/iptables.h"
#include "router/host/netfilter/root_firewall.h"

namespace weft::netfilter {
namespace {

// Attempts to apply a plan, which fails if another program has changed its rules meanwhile.
constexpr int kAttempts = 3;
// Chains of one table that are read: firewalld has some ten between its hook and its drop.
constexpr int kChainsMax = 64;

void remove_rules(const Iptables& iptables, std::string_view bridge, WeavePart part,
                  WeaveRemoved& out) {
  std::optional<Removal> first;
  std::string why;
  for (int attempt = 0; attempt <= kAttempts; ++attempt) {
    auto text = iptables.save();
    if (!text) return out.problems.push_back(iptables.name() + ": " + to_string(text.error()));
    auto tables = parse_iptables_save(*text);
    if (!tables) return out.problems.push_back(iptables.name() + ": " + to_string(tables.error()));
    const Removal plan = plan_weave_removal(*tables, bridge, part);
    if (!first) first = plan;
    if (plan.input.empty()) {
      out.rules += first->rules;
      out.chains += first->chains;
      return;
    }
    if (attempt == kAttempts) break;
    if (const auto done = iptables.restore(plan.input); !done) why = done.error().text;
  }
  out.problems.push_back(iptables.name() + " still has Weave's rules: " + why);
}

void remove_sets(WeavePart part, WeaveRemoved& out) {
  const Removal plan = plan_weave_set_removal(list_sets(), part);
  if (plan.input.empty()) return;
  if (const auto done = restore_sets(plan.input)) {
    out.sets = plan.chains;
  } else {
    out.problems.push_back("cannot remove Weave's ipsets: " + done.error().text);
  }
}

// Deletes the pair whose end is plugged into the datapath; the pair that libpcap reads stays for us
// to adopt.
void remove_devices(std::string_view bridge, WeaveRemoved& out) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return out.problems.push_back("rtnetlink: " + to_string(nl.error()));
  constexpr std::string_view kPair = "vethwe-datapath";
  if (linux_net::find_link(*nl, kPair)) {
    auto gone = linux_net::delete_link_if_present(*nl, kPair);
    if (gone) out.devices.emplace_back(kPair);
    if (!gone) out.problems.push_back(std::string(kPair) + ": " + to_string(gone.error()));
  }
  for (std::string_view name : {std::string_view("datapath"), bridge}) {
    auto gone = linux_net::delete_ovs_datapath(name);
    if (gone && *gone) out.devices.emplace_back(name);
    if (!gone) out.problems.push_back(std::string(name) + ": " + to_string(gone.error()));
  }
}

// ---- the forward gates ----

// br_netfilter shows ip6tables the pods' frames, too.
std::vector<Iptables> iptables_of_both_families() {
  std::vector<Iptables> out = Iptables::present(Family::ipv4);
  for (Iptables& more : Iptables::present(Family::ipv6))
    out.push_back(std::move(more));
  return out;
}

struct IptablesGate {
  const Iptables& iptables;
  IptablesTable filter;
  Gate gate;
};

std::optional<IptablesGate> read_gate(const Iptables& iptables,
                                      std::vector<std::string>& problems) {
  auto text = iptables.save("filter");
  if (!text) {
    problems.push_back(iptables.name() + ": " + to_string(text.error()));
    return std::nullopt;
  }
  auto tables = parse_iptables_save(*text);
  const IptablesTable* filter = tables ? find_table(*tables, "filter") : nullptr;
  auto gate = filter != nullptr ? iptables_gate(*filter) : std::nullopt;
  if (!gate) return std::nullopt;
  return IptablesGate{.iptables = iptables, .filter = *filter, .gate = std::move(*gate)};
}

GateRule gate_rule(const linux_net::NftRule& rule, std::string_view bridge) {
  using linux_net::NftVerdict;
  GateRule out{.comment = rule.comment, .handle = rule.handle};
  const bool other_interface =
      (!rule.in.empty() && rule.in != bridge) || (!rule.out.empty() && rule.out != bridge);
  if (other_interface || rule.verdict == NftVerdict::nothing) return out;
  out.drops = rule.verdict == NftVerdict::drop;
  out.jumps_to = rule.target;
  out.for_all = rule.for_all() && (out.drops || rule.verdict == NftVerdict::jump);
  out.for_pods = true;
  out.accepts = rule.verdict == NftVerdict::accept;
  out.to_bridge = !rule.out.empty();
  return out;
}

// Reads single chains, since kube-proxy's table has one for each Service and each of its endpoints.
std::optional<NftGate> read_nft_gate(linux_net::Nft& nft, const linux_net::NftChain& at_hook,
                                     std::string_view bridge) {
  NftGate gate{.family = std::string(to_string(at_hook.family)), .table = at_hook.table};
  gate.gate.chain = at_hook.name;
  gate.gate.policy_drops = at_hook.drops;
  for (int read = 0; read < kChainsMax; ++read) {
    const auto chain = next_chain(gate);
    if (!chain) return gate;
    const auto rules = nft.rules(at_hook.family, at_hook.table, *chain);
    if (!rules) return std::nullopt;  // gone meanwhile
    std::vector<GateRule>& into = gate.gate.rules[*chain];
    for (const linux_net::NftRule& rule : *rules)
      into.push_back(gate_rule(rule, bridge));
  }
  return gate;
}

std::vector<NftGate> read_nft_gates(linux_net::Nft& nft, std::string_view bridge,
                                    std::vector<std::string>& problems) {
  std::vector<NftGate> out;
  const auto chains = nft.chains();
  if (!chains) {
    problems.push_back("nftables: " + to_string(chains.error()));
    return out;
  }
  for (const linux_net::NftChain& chain : *chains) {
    const std::string family(to_string(chain.family));
    if (chain.hook != "forward" || !is_foreign_filter({family, chain.table, chain.name})) continue;
    if (auto gate = read_nft_gate(nft, chain, bridge)) out.push_back(std::move(*gate));
  }
  return out;
}

std::string name_of(const NftGate& gate) {
  return "nft " + gate.family + " " + gate.table + " " + gate.gate.chain;
}

// Removes all rules of ours, needed or not.
GateVerdict withdrawal(const Gate& gate) {
  GateVerdict verdict =
      judge({.policy_drops = false, .chain = gate.chain, .rules = gate.rules}, "");
  verdict.need = verdict.ours.empty() ? GateNeed::nothing : GateNeed::remove;
  return verdict;
}

void settle(const std::string& name, const GateVerdict& verdict, const Result<void, Failure>& done,
            Forwarding& out) {
  if (!done) return out.problems.push_back(name + ": " + done.error().text);
  if (verdict.need != GateNeed::nothing) out.changed.push_back(name);
  if (verdict.accepted || verdict.need == GateNeed::insert) out.accepted_in.push_back(name);
}

Result<void, Failure> carry_out(const IptablesGate& gate, const GateVerdict& verdict,
                                std::string_view bridge) {
  const std::string input = render_iptables(gate.filter, verdict, bridge);
  if (input.empty()) return {};
  return gate.iptables.restore(input);
}

void keep_mesh_exemption(const IptablesGate& gate, std::string_view bridge, Forwarding& out) {
  const std::string input = render_mesh_exemption(gate.filter, bridge);
  if (input.empty()) return;
  const std::string name = gate.iptables.name() + " DOCKER-USER";
  if (const auto done = gate.iptables.restore(input); !done)
    return out.problems.push_back(name + ": " + done.error().text);
  out.changed.push_back(name);
}

std::vector<IpNet> addresses_of(std::string_view bridge, Family family) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return {};
  const auto link = linux_net::find_link(*nl, bridge);
  if (!link) return {};
  auto found = linux_net::link_addrs(*nl, link->index);
  if (!found) return {};
  std::erase_if(*found, [family](const IpNet& address) { return address.family() != family; });
  return std::move(*found);
}

// Nothing leaves the mesh by a bridge without an address.
void check_outbound(const IptablesGate& gate, std::string_view bridge, Forwarding& out) {
  const std::vector<IpNet> addresses = addresses_of(bridge, gate.iptables.family());
  if (!addresses.empty() && drops_outbound(gate.filter, bridge, addresses))
    out.dropping_outbound.push_back(gate.iptables.name());
}

// Some owners let nobody else change their table: then their own rules must let pods out.
void settle(linux_net::Nft& nft, const NftGate& gate, const GateVerdict& verdict,
            std::string_view bridge, Forwarding& out) {
  const auto done = nft.apply(render_nft(gate, verdict, bridge));
  if (done || done.error().cause.sys_errno != EPERM) {
    return settle(name_of(gate), verdict, done, out);
  }
  if (lets_pods_out(gate.gate)) return;
  out.problems.push_back(name_of(gate) + ": " + advice_for_owned(gate.table, bridge));
}

}  // namespace

std::string WeaveRemoved::text() const {
  std::vector<std::string> parts;
  if (rules + chains > 0) {
    parts.push_back(std::to_string(rules) + " rules and " + std::to_string(chains) +
                    " chains of iptables");
  }
  if (sets > 0) parts.push_back(std::to_string(sets) + " ipsets");
  if (!devices.empty()) parts.push_back("device " + join(devices, ", "));
  return join(parts, ", ");
}

WeaveRemoved remove_weave(std::string_view bridge, WeavePart part) {
  if (os::has_root_helper()) return ask_remove_weave(part);
  WeaveRemoved out;
  for (const Iptables& iptables : Iptables::present(Family::ipv4))
    remove_rules(iptables, bridge, part, out);
  remove_sets(part, out);
  if (part != WeavePart::npc) remove_devices(bridge, out);
  return out;
}

Forwarding accept_forwarding(std::string_view bridge, DockerUser docker_user) {
  if (os::has_root_helper()) return ask_accept_forwarding(docker_user);
  Forwarding out;
  for (const Iptables& iptables : iptables_of_both_families()) {
    auto gate = read_gate(iptables, out.problems);
    if (!gate) continue;
    const bool exempts = docker_user == DockerUser::exempts_mesh;
    keep_mesh_exemption(*gate, exempts ? bridge : "", out);
    if (exempts) check_outbound(*gate, bridge, out);
    const GateVerdict verdict = judge(gate->gate, bridge);
    settle(iptables.name() + " FORWARD", verdict, carry_out(*gate, verdict, bridge), out);
  }
  auto nft = linux_net::Nft::open();
  if (!nft) return out;
  for (const NftGate& gate : read_nft_gates(*nft, bridge, out.problems))
    settle(*nft, gate, judge(gate.gate, bridge), bridge, out);
  return out;
}

std::vector<std::string> withdraw_forwarding() {
  Forwarding out;
  for (const Iptables& iptables : iptables_of_both_families()) {
    auto gate = read_gate(iptables, out.problems);
    if (!gate) continue;
    keep_mesh_exemption(*gate, "", out);
    const GateVerdict verdict = withdrawal(gate->gate);
    settle(iptables.name() + " FORWARD", verdict, carry_out(*gate, verdict, ""), out);
  }
  auto nft = linux_net::Nft::open();
  if (!nft) return out.problems;
  for (const NftGate& gate : read_nft_gates(*nft, "", out.problems))
    settle(*nft, gate, withdrawal(gate.gate), "", out);
  return out.problems;
}

}  // namespace weft::netfilter
