// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/summary.h"

#include <algorithm>
#include <utility>

namespace weft::trace {
namespace {

using Role = Device::Role;

// Follows the packet of one direction.
class Walk {
 public:
  Walk(const Probe& probe, const Sightings& seen, const Surroundings& around, bool reply)
      : seen_(seen),
        around_(around),
        resolves_(probe.kind == ProbeKind::neighbor),
        is_arp_(resolves_ && probe.target.is_ipv4()) {
    for (const FrameSeen& frame : seen.frames) {
      const Device* device = around.find(frame.device);
      if (frame.packet.reply != reply || device == nullptr) continue;
      packet_ = frame.packet;
      if (device->role == Role::bridge || device->role == Role::loopback) continue;
      if (frame.outgoing) exits_.push_back(&frame);
      if (!frame.outgoing && entry_ == nullptr) entry_ = &frame;
    }
    for (const HookSeen& hook : seen.hooks) {
      if (hook.packet.reply != reply) continue;
      hooks_.push_back(&hook);
      if (exits_.empty()) packet_ = hook.packet;
    }
    if (packet_) find_destination();
  }

  Passage passage() const {
    if (!seen_.has_all_frames) return ending(Fate::unknown, "too many packets match the trace");
    if (!packet_) return {};
    if (auto arrived = arrival()) return *arrived;
    if (resolves_ && is_stray()) return ending(Fate::absent);
    if (auto dropped = filter_drop()) return *dropped;
    if (auto stopped = routing_failure()) return *stopped;
    return device_failure(wanted_port());
  }

  const FrameSeen* entry() const { return entry_; }

  // A chain reports the packet as it entered, so the change shows in the sighting after the rule.
  std::optional<Rule> source_rule() const {
    const auto before = std::ranges::adjacent_find(hooks_, [](const auto* one, const auto* next) {
      return one->packet.source.ip != next->packet.source.ip;
    });
    if (before == hooks_.end() || (*before)->kind != HookSeen::Kind::accept) return std::nullopt;
    return (*before)->rule;
  }

 private:
  void find_destination() {
    const IpAddr& address = packet_->destination.ip;
    for (const Device& device : around_.devices) {
      if (std::ranges::count(device.addresses, address) != 0) for_self_ = true;
      if (std::ranges::count(device.inside.addresses, address) == 0) continue;
      if (port_ == nullptr || device.master == around_.bridge) port_ = &device;
    }
    if (for_self_) port_ = nullptr;
  }

  Passage ending(Fate fate, std::string detail = "") const {
    return {.fate = fate,
            .packet = packet_.value_or(TestPacket()),
            .local = for_self_ || port_ != nullptr,
            .detail = std::move(detail)};
  }
  Passage dropped(std::string detail) const { return ending(Fate::dropped, std::move(detail)); }

  Passage leaving(Fate fate, const FrameSeen& frame, std::string detail = "") const {
    Passage out = ending(fate, std::move(detail));
    out.device = device_of(frame).name;
    out.next_mac = frame.destination_mac;
    return out;
  }

  const Device& device_of(const FrameSeen& frame) const { return *around_.find(frame.device); }
  const Device* entry_device() const { return entry_ == nullptr ? nullptr : &device_of(*entry_); }

  // The device that the IP layer takes for the packet's origin.
  const Device* entry_interface() const {
    const Device* device = entry_device();
    const Device* master = device == nullptr ? nullptr : around_.find(device->master);
    return master != nullptr ? master : device;
  }

  // Bridged packets may pass the IP hooks too, so only the frame's address tells them apart.
  bool is_routed() const {
    if (resolves_) return false;
    return entry_ == nullptr || entry_->destination_mac == entry_interface()->mac ||
           entry_->packet.destination.ip != packet_->destination.ip;
  }

  bool is_from_overlay() const {
    return entry_ != nullptr && entry_device()->role == Role::overlay;
  }
  bool is_stray() const {
    return is_from_overlay() && !is_routed() && !for_self_ && port_ == nullptr;
  }

  // The port by which a bridged packet should leave.
  const Device* wanted_port() const {
    if (port_ != nullptr || for_self_ || is_stray()) return port_;
    const auto overlay = std::ranges::find_if(around_.devices, [this](const Device& device) {
      return device.role == Role::overlay && device.master == around_.bridge;
    });
    return overlay == around_.devices.end() ? nullptr : &*overlay;
  }

  // A flooded frame has a copy for each port, and only one of them matters.
  bool is_other_copy(const HookSeen& hook) const {
    const Device* out = around_.find(hook.out);
    if (out == nullptr || out->master == 0 || out->master != around_.bridge) return false;
    return for_self_ || (wanted_port() != nullptr && out != wanted_port());
  }

  const HookSeen* last_of(HookSeen::Kind kind) const {
    const auto found = std::find_if(hooks_.rbegin(), hooks_.rend(), [&](const HookSeen* hook) {
      return hook->kind == kind && !is_other_copy(*hook);
    });
    return found == hooks_.rend() ? nullptr : *found;
  }

  // As in "ip forward-first"; both families of IP are "ip".
  std::string stage() const {
    const HookSeen* marker = last_of(HookSeen::Kind::marker);
    if (marker == nullptr) return "";
    const std::string& family = marker->rule.family;
    return (family == "ip6" ? "ip" : family) + " " + marker->rule.chain;
  }

  Routing routing() const {
    // Before masquerading, which follows the routing decision.
    TestPacket packet = *packet_;
    if (entry_ != nullptr) packet.source = entry_->packet.source;
    std::uint32_t mark = 0;
    int from = entry_ == nullptr ? 0 : entry_interface()->index;
    for (const HookSeen* hook : hooks_) {
      if (hook->rule.family == "bridge") continue;
      if (hook->rule.chain != "prerouting-last" && hook->rule.chain != "output-last") continue;
      mark = hook->mark;
      from = hook->in;
    }
    return around_.route(from, packet, mark);
  }

  bool has_reached_self() const {
    if (!is_arp_) return stage() == "ip input-last";
    if (!for_self_ || entry_ == nullptr || last_of(HookSeen::Kind::drop) != nullptr) return false;
    return entry_device()->master == 0 || stage() == "bridge input-last";
  }

  std::optional<Passage> arrival() const {
    // The bridge also gives this namespace a copy of each broadcast.
    if ((for_self_ || !resolves_) && has_reached_self()) return ending(Fate::to_self);
    for (const FrameSeen* frame : exits_) {
      const Device& device = device_of(*frame);
      if (&device == port_) return delivery(*frame);
      if (port_ != nullptr || for_self_) continue;
      if (device.role == Role::overlay) {
        if (!is_stray()) return leaving(Fate::to_overlay, *frame);
      } else if (device.master == 0 || device.master != around_.bridge) {
        return leaving(Fate::to_outside, *frame, is_routed() ? table_note() : "");
      } else if (frame->destination_mac == device.inside.mac ||
                 (device.role != Role::container && exits_.size() == 1 && !resolves_)) {
        return leaving(Fate::to_container, *frame);  // a router, or a virtual machine
      }
    }
    return std::nullopt;
  }

  std::string table_note() const {
    const std::string table = routing().table;
    return table.empty() || table == "main" ? "" : "routing table " + table + " sends it there";
  }

  Passage delivery(const FrameSeen& frame) const {
    const Device::Inside& inside = port_->inside;
    if (is_routed() && inside.mac.value != 0 && frame.destination_mac != inside.mac) {
      return dropped("it is sent to " + frame.destination_mac.text() + ", but the container has " +
                     inside.mac.text() + "; see ip neigh");
    }
    const bool too_large = inside.mtu != 0 && packet_->size > inside.mtu;
    return leaving(Fate::to_container, frame,
                   too_large ? size_note("the container's interface", inside.mtu) : "");
  }

  std::string size_note(const std::string& device, int mtu) const {
    return "it has " + std::to_string(packet_->size) + " bytes, and the MTU of " + device + " is " +
           std::to_string(mtu);
  }

  std::optional<Passage> filter_drop() const {
    // The IP hooks do not tell which copy of a flood they judge.
    if (resolves_ && port_ != nullptr && !port_->blocked.empty()) return std::nullopt;
    const std::string last = stage();
    const HookSeen* culprit = last_of(HookSeen::Kind::drop);
    if (culprit == nullptr && last.ends_with("-first"))
      culprit = last_of(HookSeen::Kind::diversion);
    if (culprit != nullptr) {
      Passage out = dropped(culprit->kind == HookSeen::Kind::drop
                                ? ""
                                : "the rule passes it to a program or to another device");
      out.rule = culprit->rule;
      // A wrong route can lead a packet into a rule that is meant for other traffic.
      const Device* by = around_.find(culprit->out);
      const bool is_forwarded = last.starts_with("ip forward") && is_routed() && by != nullptr;
      if (is_forwarded && out.detail.empty() && by->index != around_.bridge)
        out.detail = "it is routed to " + by->name;
      return out;
    }
    if (!seen_.has_all_hooks || !last.ends_with("-first") || last.starts_with("netdev"))
      return std::nullopt;
    const std::string hook = last.substr(0, last.rfind('-'));
    return dropped("a filter outside nftables takes it in the hook " + hook + "; see " +
                   (!last.starts_with("ip") ? "ebtables-legacy-save"
                    : packet_->destination.ip.is_ipv4()
                        ? "iptables-legacy-save -c, and conntrack -S"
                        : "ip6tables-legacy-save -c, and conntrack -S"));
  }

  bool ended_before_hooks() const {
    return entry_ != nullptr && seen_.has_all_hooks &&
           (stage().empty() || stage().starts_with("netdev"));
  }

  std::optional<Passage> routing_failure() const {
    if (!is_routed() || ended_before_hooks()) return std::nullopt;
    const Routing route = routing();
    if (!route.refusal.empty()) return dropped(route.refusal);
    const Device* out = around_.find(route.device);
    if (route.local || out == nullptr) return std::nullopt;
    if (port_ != nullptr && out != port_ && port_->master != 0 && out->index != port_->master) {
      return dropped("it is routed to " + out->name + " by table " + route.table +
                     "; see ip rule and ip route");
    }
    const bool to_bridge =
        out->role == Role::bridge && (port_ != nullptr || out->index == around_.bridge);
    for (const Device* device : {out, to_bridge ? wanted_port() : nullptr}) {
      if (std::string why = obstacle_at(device); !why.empty()) return dropped(std::move(why));
    }
    if (seen_.has_all_hooks &&
        (stage() == "bridge input-last" || stage() == "ip prerouting-last")) {
      return dropped(
          "it has a route by " + out->name +
          ", but is not forwarded; see ip xfrm policy, rules that change its TTL, and nstat");
    }
    if (route.resolved || !exits_.empty()) return device_failure(to_bridge ? wanted_port() : out);
    Passage waiting = ending(out->index == around_.bridge ? Fate::unresolved : Fate::to_outside,
                             "its next hop " + route.next_hop.text() + " does not answer " +
                                 (route.next_hop.is_ipv4() ? "ARP" : "neighbor discovery"));
    waiting.device = out->name;
    waiting.next_hop = route.next_hop;
    return waiting;
  }

  std::string obstacle_at(const Device* device) const {
    if (device == nullptr) return "";
    if (!device->blocked.empty()) return device->name + " " + device->blocked;
    if (device->role == Role::container && device->master == 0)
      return device->name + " is not a port of the bridge";
    const bool too_large = device != entry_device() && packet_->size > device->mtu;
    return too_large ? size_note(device->name, device->mtu) : "";
  }

  std::string obstacle_between(const Device& in, const Device* out) const {
    if (in.master == 0 && !resolves_ && !is_routed()) {
      return "it is addressed to " + entry_->destination_mac.text() + ", but " + in.name + " has " +
             in.mac.text();
    }
    if (ended_before_hooks()) {
      return "it ends on " + in.name + " before any firewall; see: tc filter show dev " + in.name +
             " ingress";
    }
    if (out == nullptr || in.master == 0 || stage().ends_with("postrouting-last")) return "";
    if (&in == out && !in.hairpin) return "it must return by " + in.name + ", where hairpin is off";
    if (in.isolated && out->isolated)
      return "the bridge ports " + in.name + " and " + out->name + " are isolated";
    return "";
  }

  Passage device_failure(const Device* out) const {
    for (const Device* device : {entry_interface(), entry_device(), out}) {
      if (std::string why = obstacle_at(device); !why.empty()) return dropped(std::move(why));
    }
    if (const Device* in = entry_device()) {
      if (std::string why = obstacle_between(*in, out); !why.empty())
        return dropped(std::move(why));
    }
    if (is_stray()) return ending(Fate::absent);
    if (!seen_.has_all_hooks) {
      return for_self_
                 ? ending(Fate::unknown, "nftables cannot trace it there")
                 : dropped("it enters, but does not leave, and nftables cannot trace it there");
    }
    if (out == nullptr) return dropped("it was last seen at the hook " + stage());
    const bool reached_port = std::ranges::any_of(hooks_, [out](const HookSeen* hook) {
      return hook->out == out->index && hook->rule.chain == "postrouting-last";
    });
    // The kernel path takes frames before a packet socket can see them.
    if (reached_port && out->kernel_path) return ending(Fate::to_overlay);
    if (reached_port) {
      return dropped("it passes all firewalls, but is not sent; see tc qdisc and tc filter for " +
                     out->name);
    }
    if (out->master == 0) return dropped("it was last seen at the hook " + stage());
    return dropped(why_not_bridged(*out));
  }

  std::string why_not_bridged(const Device& out) const {
    const auto twin = std::ranges::find_if(around_.devices, [&out](const Device& device) {
      return &device != &out && device.master == out.master && out.inside.mac.value != 0 &&
             device.inside.mac == out.inside.mac;
    });
    if (twin != around_.devices.end()) {
      const auto& addresses = twin->inside.addresses;
      return "the containers at " + out.name + " and " + twin->name +
             (addresses.empty() ? "" : " (" + addresses.front().text() + ")") +
             " both have the MAC address " + out.inside.mac.text() + "; give one of them another";
    }
    return "the bridge does not pass it to " + out.name +
           (exits_.empty() ? "" : ", but to " + device_of(*exits_.back()).name) +
           "; see bridge -d link, bridge fdb and bridge vlan";
  }

  const Sightings& seen_;
  const Surroundings& around_;
  bool resolves_, is_arp_;
  std::optional<TestPacket> packet_;
  const FrameSeen* entry_ = nullptr;
  std::vector<const FrameSeen*> exits_;
  std::vector<const HookSeen*> hooks_;
  bool for_self_ = false;
  const Device* port_ = nullptr;  // of the container that has the destination
};

// A reply goes to the request's sender or to a router, and the only router here is the host.
bool is_misaddressed(const FrameSeen& request, const FrameSeen& reply, const Surroundings& around) {
  const bool came_directly = request.packet.source == reply.packet.destination &&
                             request.packet.destination == reply.packet.source;
  return came_directly && reply.destination_mac != request.source_mac &&
         std::ranges::none_of(around.devices, [&reply](const Device& device) {
           return device.mac == reply.destination_mac;
         });
}

}  // namespace

std::string Passage::cause() const {
  return (rule ? " in " + rule->text() : "") + (detail.empty() ? "" : ": " + detail);
}

Summary summarize(const Probe& probe, const Sightings& seen, const Surroundings& around) {
  const Walk request(probe, seen, around, false), reply(probe, seen, around, true);
  Summary out{.request = request.passage(), .reply = reply.passage()};
  out.request.source_rule = request.source_rule();
  if (out.request.fate == Fate::to_container && !out.reply.rule && request.entry() != nullptr &&
      reply.entry() != nullptr && is_misaddressed(*request.entry(), *reply.entry(), around)) {
    out.reply.fate = Fate::misaddressed;
    out.reply.detail = "it replies to " + reply.entry()->destination_mac.text() + " instead of " +
                       request.entry()->source_mac.text();
  }
  return out;
}

}  // namespace weft::trace
