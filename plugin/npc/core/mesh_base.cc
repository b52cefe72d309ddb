// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/mesh_base.h"

#include "base/self_test_port.h"

namespace weft::npc {

namespace {

// The packet mark of frames whose source address is checked: by weaver if they come from another
// host, else against the port's anti-spoofing rules.
constexpr std::uint32_t kCheckedMark = 0x04000000;
// The packet mark of frames that left the IP prerouting hook on our bridge without another
// program's mark. Hooks of the bridge family serve all bridges, and cannot tell which is ours
// without a kernel module that some distributions lack.
constexpr std::uint32_t kEnteredMark = 0x08000000;
constexpr std::uint32_t kSourceMarks = kLocalMark | kCheckedMark | kEnteredMark;

std::string has_mark(std::uint32_t bits) {
  return "meta mark and " + std::to_string(bits) + " != 0 ";
}
std::string set_mark(std::uint32_t bits) {
  return "meta mark set meta mark or " + std::to_string(bits) + " ";
}
std::string clear_mark(std::uint32_t bits) {
  return "meta mark set meta mark and " + std::to_string(~bits) + " ";
}

// Matches for the addresses of this host's containers, in the inet and in the bridge table.
constexpr std::array kFromContainer{"ip saddr @containers ", "ip6 saddr @containers6 "};
constexpr std::array kFromReserved{"ip saddr @reserved ", "ip6 saddr @reserved6 "};

class MeshBaseWriter {
 public:
  explicit MeshBaseWriter(const NodePolicyOptions& options)
      : enforces_(options.mode == Mode::enforce),
        bridge_("\"" + options.bridge + "\" "),
        seen_(options.packet_mark),
        cut_("ct mark and " + std::to_string(cut_bits(options)) + " != 0 drop"),
        cut_by_us_(is_cut_match(options)),
        end_(enforces_ ? "counter drop" : "counter accept") {}

  std::vector<std::pair<std::string_view, std::string>> rules() {
    if (enforces_) cut_connections();
    reset_marks();
    self_test();
    from_bridge();
    to_bridge();
    own_node();
    judgment();
    arrival();
    mark_sources();
    frames();
    return std::move(out_);
  }

 private:
  void rule(std::string_view chain, std::string text) { out_.emplace_back(chain, std::move(text)); }

  void known_connections(std::string_view chain, const std::string& condition = "") {
    if (enforces_) rule(chain, cut_);
    rule(chain, condition + "ct state established,related accept");
  }

  // Conntrack would take that server for the client. ConnectionCutter sees the denied packet, and
  // enters the connection if the rules allow its real direction.
  void unknown_replies(std::string_view chain) {
    if (!enforces_) return;
    rule(chain, "ct state new tcp flags & syn == 0 tcp sport 0-" +
                    std::to_string(kClientPortMin - 1) + " tcp dport " +
                    std::to_string(kClientPortMin) + "-65535 goto denied");
  }

  // Drops before the mangle table, where `CONNMARK --save-mark` would erase the cut. The cutter
  // goes by addresses and may also mark connections that never pass the bridge, such as weaver's
  // own from a routed LAN. Those must go on.
  void cut_connections() {
    for (const std::string& passes_bridge :
         {"iifname " + bridge_, std::string("ct status snat,dnat "),
          std::string("ip daddr @containers "), std::string("ip6 daddr @containers6 ")})
      rule("cut_in", cut_by_us_ + passes_bridge + "drop");
    rule("cut_out", cut_by_us_ + "oifname " + bridge_ + "drop");
  }

  // Other programs copy whole marks to the connection and back, and compare whole marks. So our
  // bits are never believed when a packet enters, and are gone when it leaves.
  void reset_marks() {
    const std::string clear = clear_mark(kSourceMarks | seen_);
    rule("entered", "iifname != " + bridge_ + "accept");
    rule("entered", clear);
    rule("entered", "meta mark 0 " + set_mark(kEnteredMark));
    for (const char* side : {"iifname ", "oifname "})
      rule("leaving", side + bridge_ + clear);
  }

  // The IP hooks cannot see a frame's ports, so `frames` drops what others send to these addresses,
  // before it can leave a tracked connection behind. weaver takes no such frame from other hosts.
  void self_test() {
    const std::string port = "\"" + std::string(kTestPort) + "\" ";
    rule("frames", "iifname " + port + "accept");
    for (const std::string_view overlay : kOverlayPorts)
      rule("frames", "oifname " + port + "iifname \"" + std::string(overlay) + "\" accept");
    for (const MacAddr mac : {kTestPortMac, kTestOverlayMac}) {
      rule("forwarded",
           "ether daddr " + mac.text() + " iifname " + bridge_ + "oifname " + bridge_ + "accept");
      rule("frames", "ether daddr " + mac.text() + " drop");
    }
  }

  void from_bridge() {
    const std::string stays = "oifname " + bridge_, leaves = "oifname != " + bridge_;
    const std::string count = "jump " + std::string(kUnmarkedChain);
    rule("forwarded", "iifname " + bridge_ + "goto from_bridge");

    for (const char* container : kFromContainer)
      rule("from_bridge", container + set_mark(kLocalMark | kCheckedMark));
    rule("from_bridge", stays + set_mark(seen_));
    // Audit mode sets no anti-spoofing rules for Docker, so it cannot ask for them.
    known_connections("from_bridge", enforces_ ? has_mark(kCheckedMark) : "");
    rule("from_bridge", leaves + "ct state established,related accept");
    rule("from_bridge", leaves + has_mark(kLocalMark) + "accept");
    rule("from_bridge", "jump link_control");
    rule("from_bridge", leaves + "meta mark 0 " + count);
    rule("from_bridge", stays + lacks_mark(kSourceMarks) + count);
    // What leaves the bridge needs no check: any local port may do that, and weaver has checked
    // the rest.
    if (enforces_) rule("from_bridge", stays + lacks_mark(kCheckedMark) + "goto unsure");
    rule("from_bridge", "goto judge");
  }

  void to_bridge() {
    rule("forwarded", "oifname " + bridge_ + "goto to_bridge");
    known_connections("to_bridge");
    rule("to_bridge", "ct status dnat accept");
    unknown_replies("to_bridge");
    rule("to_bridge", "jump by_entry");
    rule("to_bridge", "goto denied");
  }

  void own_node() {
    rule("own_node", "iifname != " + bridge_ + "accept");
    rule("own_node", has_mark(kLocalMark) + "accept");
    for (const char* container : kFromContainer)
      rule("own_node", container + std::string("accept"));
    known_connections("own_node");
    rule("own_node", "jump link_control");
    // The host's own broadcast and multicast loops back without passing a port.
    rule("own_node", "meta mark " + std::to_string(kEnteredMark) + " fib saddr type local accept");
    rule("own_node", "meta mark 0 jump " + std::string(kUnmarkedChain));
    rule("own_node", "goto judge");
  }

  void judgment() {
    rule("link_control", std::string(kNeighbours) + "accept");
    rule("link_control", std::string(kListeners) + "accept");
    rule("link_control", "ip6 daddr ff02::2 icmpv6 type nd-router-solicit accept");
    rule("link_control", "ip daddr 224.0.0.0/4 meta l4proto 2 accept");  // IGMP

    unknown_replies("judge");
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

    rule(kUnmarkedChain, "counter");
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
    for (const char* reserved : kFromReserved)
      rule("from_overlay", reserved + std::string("goto from_closed"));
    // A receiver strips a tag of VLAN 0, and the packet inside would have escaped the IP hooks.
    rule("from_overlay", "ether type { ip, ip6, arp } accept");
    rule("from_overlay", "goto from_closed");
  }

  // These hooks run after the IP prerouting hook, where wg-quick and `CONNMARK --restore-mark`
  // overwrite marks. The routing decision is still to come, and `ip rule fwmark` compares the whole
  // mark, so a routed packet keeps another program's mark unchanged wherever that is safe.
  void mark_sources() {
    for (const std::string_view port : kOverlayPorts) {
      const std::string overlay = "iifname \"" + std::string(port) + "\" ";
      rule("mark_bridged", overlay + clear_mark(kLocalMark) + set_mark(kCheckedMark) + "accept");
      rule("mark_routed", overlay + has_mark(kEnteredMark) + set_mark(kCheckedMark));
      rule("mark_routed", overlay + clear_mark(kLocalMark) + "accept");
    }
    rule("mark_bridged", "oifname @closed_in goto mark_local");
    rule("mark_routed", "goto mark_local");

    // A container's address needs no mark, because no untrusted port may use it.
    rule("mark_local", "iifname . ip saddr @own accept");
    rule("mark_local", "iifname . ip6 saddr @own6 accept");
    const std::string checked = set_mark(kLocalMark | kCheckedMark) + "accept";
    rule("mark_local", "iifname @routers " + checked);
    for (const char* reserved : kFromReserved)
      rule("mark_local", reserved + std::string("goto from_closed"));
    // The host strips stacked tags of VLAN 0, which would hide the address from the rules above.
    rule("mark_local", "meta protocol { 8021q, 8021ad } vlan id 0 goto from_closed");
    rule("mark_local", "iifname @with6 ip6 saddr fe80::/10 ip6 daddr ff00::/8 " + checked);
    rule("mark_local", "iifname @closed_in " + set_mark(kLocalMark) + "accept");
    // A port that is newer than these sets.
    rule("mark_local", has_mark(kEnteredMark) + set_mark(kLocalMark));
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
  const std::string bridge_;
  const std::uint32_t seen_;
  const std::string cut_, cut_by_us_, end_;
  std::vector<std::pair<std::string_view, std::string>> out_;
};

}  // namespace

std::string lacks_mark(std::uint32_t bits) {
  return "meta mark and " + std::to_string(bits) + " == 0 ";
}

std::vector<std::pair<std::string_view, std::string>> mesh_base_rules(
    const NodePolicyOptions& options) {
  return MeshBaseWriter(options).rules();
}

}  // namespace weft::npc
