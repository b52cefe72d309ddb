// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/mesh_base.h"

namespace weft::npc {

namespace {

// The packet mark of frames whose source address is checked: by weaver if they come from another
// host, else against the port's anti-spoofing rules.
constexpr std::string_view kCheckedMark = "0x04000000";

std::string has_mark(std::string_view mark) {
  return "meta mark and " + std::string(mark) + " != 0 ";
}
std::string lacks_mark(std::string_view mark) {
  return "meta mark and " + std::string(mark) + " == 0 ";
}
std::string set_mark(std::string_view mark) {
  return "meta mark set meta mark or " + std::string(mark) + " ";
}

class MeshBaseWriter {
 public:
  explicit MeshBaseWriter(const NodePolicyOptions& options)
      : enforces_(options.mode == Mode::enforce),
        bridge_("\"" + options.bridge + "\" "),
        seen_(std::to_string(options.packet_mark)),
        cut_("ct mark and " + std::to_string(cut_bits(options)) + " != 0 drop"),
        end_(enforces_ ? "counter drop" : "counter accept") {}

  std::vector<std::pair<std::string_view, std::string>> rules() {
    hooks();
    judgment();
    arrival();
    frames();
    return std::move(out_);
  }

 private:
  void rule(std::string_view chain, std::string text) { out_.emplace_back(chain, std::move(text)); }

  void known_connections(std::string_view chain, const std::string& condition = "") {
    if (enforces_) rule(chain, cut_);
    rule(chain, condition + "ct state established,related accept");
  }

  void hooks() {
    rule("forwarded", "iifname " + bridge_ + "goto from_bridge");
    rule("forwarded", "oifname " + bridge_ + "goto to_bridge");

    rule("from_bridge", set_mark(seen_));
    // Audit mode sets no anti-spoofing rules for Docker, so it cannot ask for them.
    known_connections("from_bridge", enforces_ ? has_mark(kCheckedMark) : "");
    rule("from_bridge", "oifname != " + bridge_ + lacks_mark(kOverlayMark) + "accept");
    rule("from_bridge", "jump link_control");
    if (enforces_) rule("from_bridge", lacks_mark(kCheckedMark) + "goto unsure");
    rule("from_bridge", "goto judge");

    known_connections("to_bridge");
    rule("to_bridge", "ct status dnat accept");
    rule("to_bridge", "jump by_entry");
    rule("to_bridge", "goto denied");

    rule("own_node", "iifname != " + bridge_ + "accept");
    rule("own_node", lacks_mark(kOverlayMark) + "accept");
    known_connections("own_node");
    rule("own_node", "jump link_control");
    rule("own_node", "goto judge");
  }

  void judgment() {
    rule("link_control", std::string(kNeighbours) + "accept");
    rule("link_control", std::string(kListeners) + "accept");
    rule("link_control", "ip6 daddr ff02::2 icmpv6 type nd-router-solicit accept");
    rule("link_control", "ip daddr 224.0.0.0/4 meta l4proto 2 accept");  // IGMP

    rule("judge", "jump by_target");
    rule("judge", "jump by_rest");
    rule("judge", "goto denied");
    rule("by_target", "ip daddr vmap @ingress_of");
    rule("by_target", "ip6 daddr vmap @ingress_of6");
    rule("by_source", "jump by_entry");  // first, because a map's goto does not return here
    rule("by_source", "ip saddr vmap @egress_of");
    rule("by_source", "ip6 saddr vmap @egress_of6");
    rule("by_rest", "meta nfproto vmap @rest_of");
    rule("by_entry", "meta nfproto vmap @entry_of");

    rule("unsure", "counter goto denied");
    // More than for NetworkPolicy, because suggestions are made of the log. The counter tells how
    // many packets it has missed.
    rule("denied",
         "limit rate 200/second burst 1000 packets log prefix \"weft rules\" group 86 snaplen 96 "
         "goto dropped");
    rule("denied", "counter goto dropped");
    const std::string count = " update @blocked { meta l4proto . th dport counter }";
    rule("dropped", "tcp flags & (fin | syn | rst | ack) == syn" + count);
    rule("dropped", "meta l4proto udp" + count);
    rule("dropped", "meta l4proto sctp" + count);
    rule("dropped", end_);
  }

  void arrival() {
    for (const std::string_view port : kOverlayPorts)
      rule("arrival", "iifname \"" + std::string(port) + "\" goto from_overlay");
    for (const char* checked :
         {"iifname . ip saddr @own ", "iifname . ip6 saddr @own6 ", "iifname @routers ",
          "iifname @with6 ip6 saddr fe80::/10 ip6 daddr ff00::/8 "})
      rule("arrival", checked + set_mark(kCheckedMark) + "accept");
    rule("from_overlay", set_mark(kOverlayMark) + set_mark(kCheckedMark));
    // A receiver strips a tag of VLAN 0, and the packet inside would have escaped the IP hooks.
    rule("from_overlay", "ether type { ip, ip6, arp } accept");
    rule("from_overlay", "goto from_closed");
  }

  // Only what the IP hooks have judged passes, so containers are unreachable instead of open
  // without br_netfilter; and only to the port that has the address which they judged.
  void frames() {
    rule("frames", "iifname @closed_in goto to_closed");
    rule("frames", "oifname @closed_in goto to_closed");
    rule("to_closed", "ether type arp accept");
    rule("to_closed", lacks_mark(seen_) + "goto from_closed");
    for (const std::string_view port : kOverlayPorts)
      rule("to_closed", "oifname \"" + std::string(port) + "\" accept");
    for (const char* fits : {"oifname . ip daddr @own ", "oifname . ip6 daddr @own6 ",
                             "oifname @routers ", "ip daddr 224.0.0.0/4 ", "ip6 daddr ff00::/8 "})
      rule("to_closed", fits + std::string("accept"));
    rule("to_closed", std::string(kNeighbours) + "accept");
    rule("to_closed", "goto from_closed");
    rule("from_closed", end_);
  }

  const bool enforces_;
  const std::string bridge_, seen_, cut_, end_;
  std::vector<std::pair<std::string_view, std::string>> out_;
};

}  // namespace

std::vector<std::pair<std::string_view, std::string>> mesh_base_rules(
    const NodePolicyOptions& options) {
  return MeshBaseWriter(options).rules();
}

}  // namespace weft::npc
