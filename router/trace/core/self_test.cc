// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/self_test.h"

#include <algorithm>

#include "base/self_test_port.h"

namespace weft::trace {
namespace {

using Goal = SelfCheck::Goal;

std::optional<IpAddr> sample_address(const IpNet& subnet, const SelfTestSetup& setup,
                                     const Device& bridge, Rng& rng) {
  constexpr int kDrawsMax = 64;
  const std::uint32_t first = subnet.first().last_32_bits().value;
  const std::uint32_t span = subnet.last().last_32_bits().value - first;
  for (int i = 0; i < kDrawsMax && span > 1; ++i) {
    IpAddr::Octets octets = subnet.first().octets();
    store_u32(ByteSpan(octets).last(4),
              first + 1 + static_cast<std::uint32_t>(rng.below(span - 1)));
    const IpAddr address(octets);
    const auto has_it = [&address](const IpNet& net) {
      return net.contains(address);
    };
    if (std::ranges::none_of(setup.in_use, has_it) &&
        std::ranges::count(bridge.addresses, address) == 0)
      return address;
  }
  return std::nullopt;
}

// Leaves what followed weaver's writing the frame back, and returns whether there was any.
bool keep_way_back(Sightings& seen, const std::set<int>& overlay) {
  const auto frame = std::ranges::find_if(seen.frames, [&overlay](const FrameSeen& one) {
    return !one.outgoing && overlay.contains(one.device);
  });
  if (frame == seen.frames.end()) return false;
  seen.frames.erase(seen.frames.begin(), frame);
  const auto hook = std::ranges::find_if(
      seen.hooks, [&overlay](const HookSeen& one) { return overlay.contains(one.in); });
  seen.hooks.erase(seen.hooks.begin(), hook);
  return true;
}

bool is_deliberate(const Rule& rule) {
  return rule.table == "weft_fence" || rule.table == "weft_closed" ||
         (rule.table == "weft-policy" && rule.chain == "boot");
}

std::string frame_name(const Probe& probe) {
  const bool ipv4 = probe.target.is_ipv4();
  if (probe.kind == ProbeKind::neighbor) return ipv4 ? "ARP" : "neighbor discovery";
  return std::string(probe.kind == ProbeKind::syn ? "TCP" : "UDP") + (ipv4 ? "" : " over IPv6");
}

}  // namespace

std::vector<SelfCheck> plan_self_checks(const SelfTestSetup& setup, const Device& bridge,
                                        Rng& rng) {
  std::vector<SelfCheck> out;
  const auto add = [&](Goal goal, ProbeKind kind, const IpAddr& target, RequestSpec request) {
    request.source_mac = kTestPortMac;
    request.destination_mac = goal == Goal::mesh ? kTestOverlayMac : bridge.mac;
    out.push_back({goal, {kind, static_cast<std::uint32_t>(rng.next()), target}, request});
  };
  for (const IpNet& subnet : setup.subnets) {
    // A neighbor request from here claims no address of the subnet.
    const Endpoint anonymous{subnet.family() == Family::ipv4 ? IpAddr(Ipv4Addr{})
                                                             : link_local_of(kTestPortMac)};
    const auto from = sample_address(subnet, setup, bridge, rng);
    const auto to = sample_address(subnet, setup, bridge, rng);
    add(Goal::mesh, ProbeKind::neighbor, to.value_or(subnet.first()), {.source = anonymous});
    const auto gateway = std::ranges::find_if(
        bridge.addresses, [&subnet](const IpAddr& address) { return subnet.contains(address); });
    if (gateway != bridge.addresses.end())
      add(Goal::gateway, ProbeKind::neighbor, *gateway, {.source = anonymous});
    if (!from || !to) continue;
    // Above the ports that Linux gives to clients, so that no real connection has the same ones.
    const Endpoint client{*from, static_cast<std::uint16_t>(61'000 + rng.below(4'000))};
    const auto port = static_cast<std::uint16_t>(10'000 + rng.below(20'000));
    add(Goal::mesh, ProbeKind::syn, *to, {.source = client, .port = port});
    add(Goal::mesh, ProbeKind::datagram, *to,
        {.source = client, .port = port, .size = static_cast<std::size_t>(bridge.mtu)});
    const auto& dns = setup.dns_server;
    if (dns && subnet.contains(dns->ip) && std::ranges::count(bridge.addresses, dns->ip) != 0)
      add(Goal::dns, ProbeKind::datagram, dns->ip, {.source = client, .port = dns->port});
  }
  return out;
}

SelfTestResult explain_self_check(const SelfCheck& check, Sightings seen, Surroundings around) {
  seen = of_clients(std::move(seen), {check.request.source}, around.own_addresses());
  const bool returned = check.goal == Goal::mesh && keep_way_back(seen, around.overlay_devices());
  for (Device& device : around.devices) {
    if (device.name != kTestPort) continue;
    device.role = Device::Role::container;
    if (returned) device.inside.addresses = {check.probe.target};
    if (check.goal == Goal::gateway) device.inside.addresses = {check.request.source.ip};
  }
  const Summary summary = summarize(check.probe, seen, around);
  const bool answered = summary.request.fate == Fate::to_self && check.goal == Goal::gateway;
  Passage lost = answered ? summary.reply : summary.request;
  if (answered && lost.fate == Fate::unseen) {
    lost = {.fate = Fate::dropped, .detail = "the bridge does not answer; see its ARP settings"};
  }
  if (lost.fate != Fate::dropped) {
    return SelfTestInconclusive{
        "its " + frame_name(check.probe) +
        " frames are lost, but a trace shows no drop, so weaver may be overloaded"};
  }
  if (lost.rule && is_deliberate(*lost.rule)) return SelfTestPassed{};
  SelfTestFailure out = check.goal == Goal::gateway
                            ? SelfTestFailure{"gateway", "reach their gateway"}
                        : check.goal == Goal::dns ? SelfTestFailure{"dns", "reach the DNS server"}
                        : returned ? SelfTestFailure{"from-mesh", "receive from other hosts"}
                                   : SelfTestFailure{"to-mesh", "send to other hosts"};
  out.text = "containers cannot " + out.text + ": this host drops " + frame_name(check.probe) +
             lost.cause();
  if (check.goal == Goal::mesh && check.probe.kind != ProbeKind::neighbor)
    out.text += "; if the firewall is meant to admit only some ports, set self-test = false";
  return out;
}

SelfTestSchedule::SelfTestSchedule(std::uint64_t seed)
    : seed_(seed),
      conditions_{Condition::advice("self-test-pending"_code,
                                    "weaver is still testing this host's bridge and firewall")} {}

Duration SelfTestSchedule::on_round(const SelfTestResult& result) {
  const bool traced = traces();
  if (const auto* failure = std::get_if<SelfTestFailure>(&result)) {
    if (traced) {
      conditions_ = {Condition::problem("path-broken"_code, failure->text, failure->subject)};
      inconclusive_ = 0;
    }
    failures_ = (failures_ + 1) % kFailuresPerTrace;
    ++seed_;
    return kRetry;
  }
  failures_ = 0;
  if (const auto* unknown = std::get_if<SelfTestInconclusive>(&result)) {
    if (++inconclusive_ < kFailuresNeeded && !traced) return kRetry;
    conditions_ = {Condition::advice(
        "self-test-inconclusive"_code,
        "the self-test cannot check this host's bridge and firewall: " + unknown->reason +
            "; test them with weave ping --from")};
  } else {
    conditions_.clear();
  }
  inconclusive_ = 0;
  return kInterval;
}

}  // namespace weft::trace
