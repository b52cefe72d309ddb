// SPDX-License-Identifier: Apache-2.0
// Rules, and the expressions that nft 1.0.6 makes of them: a rule of each form in `FILE` with
// `nft --debug=netlink -f FILE`. Tables and chains are called t and c.
#pragma once

#include <string_view>

namespace weft::linux_net::test {

struct NftVector {
  std::string_view family, rule, expressions;
};

inline constexpr NftVector kNftVectors[] = {
    {"ip", "ip daddr @local_ranges return", R"(
[ payload load 4b @ network header + 16 => reg 1 ]
[ lookup reg 1 set local_ranges ]
[ immediate reg 0 return ]
)"},
    {"ip", "ip saddr 10.32.0.0/12 ip daddr 224.0.0.0/4 return", R"(
[ payload load 4b @ network header + 12 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x0000f0ff ) ^ 0x00000000 ]
[ cmp eq reg 1 0x0000200a ]
[ payload load 4b @ network header + 16 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x000000f0 ) ^ 0x00000000 ]
[ cmp eq reg 1 0x000000e0 ]
[ immediate reg 0 return ]
)"},
    {"ip", "ip daddr 10.32.0.0/12 ip saddr != 10.32.0.0/12 masquerade", R"(
[ payload load 4b @ network header + 16 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x0000f0ff ) ^ 0x00000000 ]
[ cmp eq reg 1 0x0000200a ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x0000f0ff ) ^ 0x00000000 ]
[ cmp neq reg 1 0x0000200a ]
[ masq ]
)"},
    {"ip", "ip daddr 10.32.0.0/16 ip saddr != 10.0.0.0/8 masquerade", R"(
[ payload load 2b @ network header + 16 => reg 1 ]
[ cmp eq reg 1 0x0000200a ]
[ payload load 1b @ network header + 12 => reg 1 ]
[ cmp neq reg 1 0x0000000a ]
[ masq ]
)"},
    {"ip", "ip daddr 10.32.0.5 ip saddr 0.0.0.0/0 accept", R"(
[ payload load 4b @ network header + 16 => reg 1 ]
[ cmp eq reg 1 0x0500200a ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00000000 ) ^ 0x00000000 ]
[ cmp eq reg 1 0x00000000 ]
[ immediate reg 0 accept ]
)"},
    {"bridge", "iifname @guarded goto guard", R"(
[ meta load iifname => reg 1 ]
[ lookup reg 1 set guarded ]
[ immediate reg 0 goto -> guard ]
)"},
    {"bridge", "ether type ip iifname . ether saddr . ip saddr @addresses accept", R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ cmp eq reg 1 0x00000008 ]
[ meta load iifname => reg 1 ]
[ payload load 6b @ link header + 6 => reg 2 ]
[ payload load 4b @ network header + 12 => reg 14 ]
[ lookup reg 1 set addresses ]
[ immediate reg 0 accept ]
)"},
    {"bridge",
     "ether type arp iifname . ether saddr @macs iifname . arp saddr ether . arp saddr ip "
     "@addresses accept",
     R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ cmp eq reg 1 0x00000608 ]
[ meta load iifname => reg 1 ]
[ payload load 6b @ link header + 6 => reg 2 ]
[ lookup reg 1 set macs ]
[ meta load iifname => reg 1 ]
[ payload load 6b @ network header + 8 => reg 2 ]
[ payload load 4b @ network header + 14 => reg 14 ]
[ lookup reg 1 set addresses ]
[ immediate reg 0 accept ]
)"},
    {"bridge",
     "ether type arp iifname . ether saddr @macs iifname . arp saddr ether @macs arp saddr ip "
     "0.0.0.0 accept",
     R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ cmp eq reg 1 0x00000608 ]
[ meta load iifname => reg 1 ]
[ payload load 6b @ link header + 6 => reg 2 ]
[ lookup reg 1 set macs ]
[ meta load iifname => reg 1 ]
[ payload load 6b @ network header + 8 => reg 2 ]
[ lookup reg 1 set macs ]
[ payload load 4b @ network header + 14 => reg 1 ]
[ cmp eq reg 1 0x00000000 ]
[ immediate reg 0 accept ]
)"},
    {"bridge", "ether type { ip, arp } goto refuse", R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ lookup reg 1 set __set%d ]
[ immediate reg 0 goto -> refuse ]
)"},
    {"bridge", "ether type 8021q vlan id 0 goto refuse", R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ cmp eq reg 1 0x00000081 ]
[ payload load 2b @ link header + 14 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x0000ff0f ) ^ 0x00000000 ]
[ cmp eq reg 1 0x00000000 ]
[ immediate reg 0 goto -> refuse ]
)"},
    {"bridge", "ether type 8021ad vlan id 0 goto refuse", R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ cmp eq reg 1 0x0000a888 ]
[ payload load 2b @ link header + 14 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x0000ff0f ) ^ 0x00000000 ]
[ cmp eq reg 1 0x00000000 ]
[ immediate reg 0 goto -> refuse ]
)"},
    {"bridge", "ether type ip6 icmpv6 type { nd-router-advert, nd-redirect } goto refuse", R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ cmp eq reg 1 0x0000dd86 ]
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x0000003a ]
[ payload load 1b @ transport header + 0 => reg 1 ]
[ lookup reg 1 set __set%d ]
[ immediate reg 0 goto -> refuse ]
)"},
    {"bridge", "iifname . ether saddr @macs accept", R"(
[ meta load iifname => reg 1 ]
[ payload load 6b @ link header + 6 => reg 2 ]
[ lookup reg 1 set macs ]
[ immediate reg 0 accept ]
)"},
    {"bridge", "goto refuse", R"(
[ immediate reg 0 goto -> refuse ]
)"},
    {"bridge", "update @dropped { iifname counter } drop", R"(
[ meta load iifname => reg 1 ]
[ dynset update reg_key 1 set dropped expr [ counter pkts 0 bytes 0 ] ]
[ immediate reg 0 drop ]
)"},
    {"inet", "meta mark set meta mark or 0x00100000", R"(
[ meta load mark => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0xffefffff ) ^ 0x00100000 ]
[ meta set mark with reg 1 ]
)"},
    {"inet", "ct mark and 0x00200000 == 0 ct state established,related accept", R"(
[ ct load mark => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00200000 ) ^ 0x00000000 ]
[ cmp eq reg 1 0x00000000 ]
[ ct load state => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00000006 ) ^ 0x00000000 ]
[ cmp neq reg 1 0x00000000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ct mark and 0x00200000 != 0 drop", R"(
[ ct load mark => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00200000 ) ^ 0x00000000 ]
[ cmp neq reg 1 0x00000000 ]
[ immediate reg 0 drop ]
)"},
    {"inet", "meta mark and 0x00100000 == 0 fib saddr type local accept", R"(
[ meta load mark => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00100000 ) ^ 0x00000000 ]
[ cmp eq reg 1 0x00000000 ]
[ fib saddr type => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta skuid 0-4294967295 accept", R"(
[ meta load skuid => reg 1 ]
[ byteorder reg 1 = hton(reg 1, 4, 4) ]
[ cmp gte reg 1 0x00000000 ]
[ cmp lte reg 1 0xffffffff ]
[ immediate reg 0 accept ]
)"},
    {"inet", "oifname != \"weave\" meta skuid 0-4294967295 accept", R"(
[ meta load oifname => reg 1 ]
[ cmp neq reg 1 0x76616577 0x00000065 0x00000000 0x00000000 ]
[ meta load skuid => reg 1 ]
[ byteorder reg 1 = hton(reg 1, 4, 4) ]
[ cmp gte reg 1 0x00000000 ]
[ cmp lte reg 1 0xffffffff ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip saddr . ip daddr @itself accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ payload load 4b @ network header + 16 => reg 9 ]
[ lookup reg 1 set itself ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip daddr 224.0.0.0/4 accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 16 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x000000f0 ) ^ 0x00000000 ]
[ cmp eq reg 1 0x000000e0 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip saddr vmap @egress_of", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ lookup reg 1 set egress_of dreg 0 ]
)"},
    {"inet", "ip6 saddr . ip6 daddr @itself6 accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x0000000a ]
[ payload load 16b @ network header + 8 => reg 1 ]
[ payload load 16b @ network header + 24 => reg 2 ]
[ lookup reg 1 set itself6 ]
[ immediate reg 0 accept ]
)"},
    {"inet",
     "icmpv6 type { nd-router-solicit, nd-router-advert, nd-neighbor-solicit, nd-neighbor-advert, "
     "nd-redirect } accept",
     R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x0000000a ]
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x0000003a ]
[ payload load 1b @ transport header + 0 => reg 1 ]
[ lookup reg 1 set __set%d ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip6 saddr vmap @egress_of6", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x0000000a ]
[ payload load 16b @ network header + 8 => reg 1 ]
[ lookup reg 1 set egress_of6 dreg 0 ]
)"},
    {"inet",
     "tcp flags & (fin | syn | rst | ack) == syn update @blocked { meta l4proto . th dport counter "
     "}",
     R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 1b @ transport header + 13 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00000017 ) ^ 0x00000000 ]
[ cmp eq reg 1 0x00000002 ]
[ meta load l4proto => reg 1 ]
[ payload load 2b @ transport header + 2 => reg 9 ]
[ dynset update reg_key 1 set blocked expr [ counter pkts 0 bytes 0 ] ]
)"},
    {"inet", "meta l4proto udp update @blocked { meta l4proto . th dport counter }", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000011 ]
[ meta load l4proto => reg 1 ]
[ payload load 2b @ transport header + 2 => reg 9 ]
[ dynset update reg_key 1 set blocked expr [ counter pkts 0 bytes 0 ] ]
)"},
    {"inet", "counter drop", R"(
[ counter pkts 0 bytes 0 ]
[ immediate reg 0 drop ]
)"},
    {"inet", "ip daddr . meta l4proto . th dport @n accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 16 => reg 1 ]
[ meta load l4proto => reg 9 ]
[ payload load 2b @ transport header + 2 => reg 10 ]
[ lookup reg 1 set n ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta nfproto ipv4 meta l4proto tcp th dport 80 accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 2b @ transport header + 2 => reg 1 ]
[ cmp eq reg 1 0x00005000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta l4proto tcp th dport 80-90 accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 2b @ transport header + 2 => reg 1 ]
[ cmp gte reg 1 0x00005000 ]
[ cmp lte reg 1 0x00005a00 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta l4proto { tcp, udp } return", R"(
[ meta load l4proto => reg 1 ]
[ lookup reg 1 set __set%d ]
[ immediate reg 0 return ]
)"},
    {"inet", "tcp dport { 80, 443 } accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 2b @ transport header + 2 => reg 1 ]
[ lookup reg 1 set __set%d ]
[ immediate reg 0 accept ]
)"},
    {"inet", "tcp dport { 80, 1000-2000 } accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 2b @ transport header + 2 => reg 1 ]
[ lookup reg 1 set __set%d ]
[ immediate reg 0 accept ]
)"},
    {"inet", "limit rate 10/second burst 20 packets log prefix \"weft d-1\" group 86 snaplen 96",
     R"(
[ limit rate 10/second burst 20 type packets flags 0x0 ]
[ log prefix weft d-1 group 86 snaplen 96 qthreshold 0 ]
)"},
    {"inet", "ip6 saddr fd10::/64 accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x0000000a ]
[ payload load 8b @ network header + 8 => reg 1 ]
[ cmp eq reg 1 0x000010fd 0x00000000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ct mark set 0x5", R"(
[ immediate reg 1 0x00000005 ]
[ ct set mark with reg 1 ]
)"},
    {"inet", "meta mark set 7", R"(
[ immediate reg 1 0x00000007 ]
[ meta set mark with reg 1 ]
)"},
    {"inet", "ct mark set ct mark and 0xff", R"(
[ ct load mark => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x000000ff ) ^ 0x00000000 ]
[ ct set mark with reg 1 ]
)"},
    {"inet", "ct state new accept", R"(
[ ct load state => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00000008 ) ^ 0x00000000 ]
[ cmp neq reg 1 0x00000000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ct state != new accept", R"(
[ ct load state => reg 1 ]
[ cmp neq reg 1 0x00000008 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "tcp flags syn accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 1b @ transport header + 13 => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x00000002 ) ^ 0x00000000 ]
[ cmp neq reg 1 0x00000000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "th dport != 80 accept", R"(
[ payload load 2b @ transport header + 2 => reg 1 ]
[ cmp neq reg 1 0x00005000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta l4proto ipv6-icmp accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x0000003a ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta l4proto 58 icmpv6 type nd-redirect accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x0000003a ]
[ payload load 1b @ transport header + 0 => reg 1 ]
[ cmp eq reg 1 0x00000089 ]
[ immediate reg 0 accept ]
)"},
    {"bridge", "ip saddr 10.0.0.1 accept", R"(
[ meta load protocol => reg 1 ]
[ cmp eq reg 1 0x00000008 ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ cmp eq reg 1 0x0100000a ]
[ immediate reg 0 accept ]
)"},
    {"bridge", "ip6 saddr fd10::1 accept", R"(
[ meta load protocol => reg 1 ]
[ cmp eq reg 1 0x0000dd86 ]
[ payload load 16b @ network header + 8 => reg 1 ]
[ cmp eq reg 1 0x000010fd 0x00000000 0x00000000 0x01000000 ]
[ immediate reg 0 accept ]
)"},
    {"bridge", "tcp dport 80 accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 2b @ transport header + 2 => reg 1 ]
[ cmp eq reg 1 0x00005000 ]
[ immediate reg 0 accept ]
)"},
    {"bridge", "ether type ip6 icmpv6 type mld2-listener-report accept", R"(
[ payload load 2b @ link header + 12 => reg 1 ]
[ cmp eq reg 1 0x0000dd86 ]
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x0000003a ]
[ payload load 1b @ transport header + 0 => reg 1 ]
[ cmp eq reg 1 0x0000008f ]
[ immediate reg 0 accept ]
)"},
    {"inet", "th dport != 80-90 accept", R"(
[ payload load 2b @ transport header + 2 => reg 1 ]
[ range neq reg 1 0x00005000 0x00005a00 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip saddr 10.0.0.1-10.0.0.9 accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ cmp gte reg 1 0x0100000a ]
[ cmp lte reg 1 0x0900000a ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip saddr != 10.0.0.1-10.0.0.9 accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ range neq reg 1 0x0100000a 0x0900000a ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip saddr != @s accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ lookup reg 1 set s 0x1 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip saddr != { 10.0.0.1, 10.0.0.7 } accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 4b @ network header + 12 => reg 1 ]
[ lookup reg 1 set __set%d 0x1 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta mark set meta mark xor 0x5", R"(
[ meta load mark => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0xffffffff ) ^ 0x00000005 ]
[ meta set mark with reg 1 ]
)"},
    {"inet", "meta mark set ct mark", R"(
[ ct load mark => reg 1 ]
[ meta set mark with reg 1 ]
)"},
    {"inet", "ct mark set meta mark and 0xff", R"(
[ meta load mark => reg 1 ]
[ bitwise reg 1 = ( reg 1 & 0x000000ff ) ^ 0x00000000 ]
[ ct set mark with reg 1 ]
)"},
    {"inet", "tcp flags == syn accept", R"(
[ meta load l4proto => reg 1 ]
[ cmp eq reg 1 0x00000006 ]
[ payload load 1b @ transport header + 13 => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "limit rate 3/minute", R"(
[ limit rate 3/minute burst 5 type packets flags 0x0 ]
)"},
    {"inet", "log prefix \"x\"", R"(
[ log prefix x ]
)"},
    {"inet", "iifname \"weave\" accept", R"(
[ meta load iifname => reg 1 ]
[ cmp eq reg 1 0x76616577 0x00000065 0x00000000 0x00000000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "ip saddr 10.1.2.0/24 ip daddr 10.1.3.0/24 drop", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x00000002 ]
[ payload load 3b @ network header + 12 => reg 1 ]
[ cmp eq reg 1 0x0002010a ]
[ payload load 3b @ network header + 16 => reg 1 ]
[ cmp eq reg 1 0x0003010a ]
[ immediate reg 0 drop ]
)"},
    {"inet", "meta nfproto ipv6 ip6 daddr fd10::1 accept", R"(
[ meta load nfproto => reg 1 ]
[ cmp eq reg 1 0x0000000a ]
[ payload load 16b @ network header + 24 => reg 1 ]
[ cmp eq reg 1 0x000010fd 0x00000000 0x00000000 0x01000000 ]
[ immediate reg 0 accept ]
)"},
    {"inet", "meta mark 0x10-0x20 accept", R"(
[ meta load mark => reg 1 ]
[ byteorder reg 1 = hton(reg 1, 4, 4) ]
[ cmp gte reg 1 0x10000000 ]
[ cmp lte reg 1 0x20000000 ]
[ immediate reg 0 accept ]
)"},
};

}  // namespace weft::linux_net::test
