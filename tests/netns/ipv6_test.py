#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""IPv6 for containers: both families and IPv6 alone, the guard, the way to the world, names, what
the watcher puts back, and a mesh that changes host by host."""
import contextlib
import ipaddress
import json
import os
import socket
import subprocess
import time

import dns
import released
from harness import (PREFIX, ROOT, check, host_end, lab, main, netns, ping, pod,
                     pod_address, running, state, status, wait_for)
from probes import is_blocked, is_clean

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
RANGE6 = "--ipalloc-range6=fd10:32::/64"
H1, OTHER, WORLD = f"{PREFIX}h1", f"{PREFIX}p8", f"{PREFIX}p9"
PATIENCE = 20  # seconds, for what takes one or two


def spelt(number, prefix="fd10:32::"):
    return str(ipaddress.ip_address(prefix) + int(ipaddress.ip_address(number.split("/")[0])))


def six(name):
    return spelt(pod_address(name))


def ns_of(name):
    return state().pod(name)["netns"]


def sh(ns, command, stdin=None):
    """What it prints, whether it fails or not."""
    done = subprocess.run(netns.command(ns, *command.split()), input=stdin, capture_output=True,
                          text=True, check=False)
    return done.stdout + done.stderr


def addresses(ns, device="eth0"):
    links = json.loads(sh(ns, f"ip -j addr show dev {device} scope global"))
    return [f"{a['local']}/{a['prefixlen']}" for link in links for a in link["addr_info"] if a]


def reaches(statement, ns, address, options=""):
    return wait_for(statement, PATIENCE, lambda: is_clean(ns, address, *options.split()))


def weave(host, words):
    done = subprocess.run(state().host(host).command(f"{BIN}/weave", *words.split()),
                          capture_output=True, text=True, timeout=60, check=False)
    return (done.stdout + done.stderr).strip()


def http(method, path):
    code, text = state().host("h1").http(method, path)
    return code, text.strip()


def cni(verb, host="h1", **fields):
    """A call for the container OTHER: its result, or the text of its failure."""
    config = json.dumps({"cniVersion": "1.0.0", "name": "weave", "type": "weave-net", **fields})
    try:
        return pod.call(state().host(host), BIN, verb, "other" * 8, OTHER, config=config)
    except netns.LabError as error:
        return str(error)


@contextlib.contextmanager
def namespace(name):
    netns.add(name)
    try:
        yield
    finally:
        netns.delete(name)


def restart(host, *flags):
    lab("stop", host)
    lab("start", host, "--", *flags)


def pods():
    check("a pod has its number in both spellings", addresses(ns_of("p1"))
          == [f"{pod_address('p1')}/12", f"{six('p1')}/108"], str(addresses(ns_of("p1"))))
    check("none of its addresses is tentative", not sh(ns_of("p1"), "ip addr show tentative"))
    reaches("it reaches a pod of another host by IPv6", ns_of("p1"), six("p2"))
    reaches("in fragments, too", ns_of("p1"), six("p2"), "-s 4000")
    check("and by IPv4 as ever", ping("p1", pod_address("p2")) == 100)
    check("status names the range", "Range6: fd10:32::a20:0/108\n" in status("h1"), status("h1"))
    check("ps lists both", f"{pod_address('p1')}/12 {six('p1')}/108" in weave("h1", "ps"))
    check("ipam check counts the two as one",
          json.loads(http("GET", "/ipam/check")[1])["clean"], weave("h1", "ipam check"))


def api():
    number = http("POST", "/ip/x")[1]
    check("who does not ask for all families is told IPv4", number.endswith("/12")
          and " " not in number, number)
    check("who does, both", http("POST", "/ip/x?family=all")[1] == f"{number} {spelt(number)}/108")
    check("either spelling releases", http("DELETE", f"/ip/x/{spelt(number)}")[0] == 204)
    check("and claims", http("PUT", f"/ip/y/{spelt(number)}/108")[0] == 204
          and http("GET", "/ip/y")[1] == number)
    check("another prefix is refused", http("PUT", "/ip/y/fd11::1/108")
          == (400, "Unable to claim: fd11::1/108 is not in fd10:32::/96"))
    http("DELETE", "/ip/y")
    said = weave("h1", "expose fd11::1/108")
    check("by the command, too", "fd11::1/108 is not in fd10:32::/96" in said, said)
    check("and nothing is reserved for it", "is not an IP address"
          in weave("h1", "ipam reserve fd11::a20:9"))


def plugin():
    with namespace(OTHER):
        sh(OTHER, "sysctl -w net.ipv6.conf.all.disable_ipv6=1 net.ipv6.conf.default.disable_ipv6=1")
        result = cni("ADD")
        own, own6 = (ip["address"] for ip in result["ips"])
        gateway, gateway6 = (ip["gateway"] for ip in result["ips"])
        check("the result has both families, each with its gateway and default route",
              (own6, gateway6) == (f"{spelt(own)}/108", spelt(gateway)) and result["routes"]
              == [{"dst": "0.0.0.0/0", "gw": gateway}, {"dst": "::/0", "gw": gateway6}])
        reaches("a container whose runtime has turned IPv6 off has it", OTHER, gateway6)
        check("CHECK finds it as it was made", cni("CHECK", prevResult=result) == {})
        netns.ip(OTHER, "link set eth0 down", "link set eth0 up")
        check("its address outlives the link's going down", own6 in addresses(OTHER))
        sh(OTHER, f"ip addr del {own6} dev eth0")
        check("CHECK names an address that is gone", own6 in cni("CHECK", prevResult=result))
        cni("DEL")
        said = cni("ADD", runtimeConfig={"ips": ["10.32.0.9", "fd10:32::a20:a"]})
        check("two fixed addresses must be one number", "fd10:32::a20:9 would match" in said, said)

        directory = state().host("h1").folder
        result = cni("ADD", ipam={"type": "host-local", "dataDir": f"{directory}/host-local",
                                  "ranges": [[{"subnet": "10.77.0.0/24"}],
                                             [{"subnet": "fd77::/64"}]]})
        check("another IPAM's IPv6 is taken", addresses(OTHER) == ["10.77.0.2/24", "fd77::2/64"],
              str(result))
        check("and guarded", "fd77::2" in sh(H1, "nft list set bridge weft addresses6"))
        cni("DEL")
        check("until it is gone", "fd77::2" not in sh(H1, "nft list set bridge weft addresses6"))


def moved_address():
    """p1 knows p2's MAC for good, unless it is told of another."""
    address = six("p2")
    lab("pod", "del", "p2")
    with namespace(OTHER):
        result = cni("ADD", "h2", runtimeConfig={"ips": [address]})
        mac = result["interfaces"][-1]["mac"]
        wait_for("a container that takes an address over announces it", PATIENCE,
                 lambda: mac in sh(ns_of("p1"), f"ip neigh show {address}"))
        cni("DEL", "h2")
    lab("pod", "add", "p2", "h2")


def advertise(name, target):
    """A neighbour advertisement in the pod's own name, that `target` is at its MAC."""
    mac = json.loads(sh(ns_of(name), "ip -j link show eth0"))[0]["address"]
    message = (bytes([136, 0, 0, 0, 0x20, 0, 0, 0]) + ipaddress.ip_address(target).packed
               + bytes([2, 1]) + bytes.fromhex(mac.replace(":", "")))

    def send():
        with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as raw:
            raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
            raw.sendto(message, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))
    netns.inside(ns_of(name), send)
    return mac


def guard():
    p1, p2, gateway = ns_of("p1"), ns_of("p2"), addresses(H1, "weave")[1].split("/")[0]
    reaches("a pod reaches the bridge of another host", p2, gateway)
    reaches("and its own", p1, gateway)

    def refused():
        return host_end("h1", "p1") in sh(H1, "nft list set bridge weft dropped")
    check("nothing that a pod sends by itself is refused", not refused())
    mac = advertise("p1", gateway)
    wait_for("an advertisement of another's address is", PATIENCE, refused)
    check("and misleads nobody", mac not in sh(p2, f"ip neigh show {gateway}"))
    false = "fd10:32::a2f:ff66"
    sh(p1, f"ip addr add {false}/108 dev eth0 nodad preferred_lft 0")
    check("a pod cannot send from another address", is_blocked(p1, six("p2"), "-I", false))

    saved = sh(H1, "nft list ruleset")
    said = sh(H1, "nft -f -", stdin=f"flush ruleset\n{saved}")
    check("a saved ruleset can be loaded again", not said, said)
    sh(H1, "nft flush ruleset")
    wait_for("a flushed guard comes back", PATIENCE,
             lambda: six("p1") in sh(H1, "nft list set bridge weft addresses6"))
    reaches("with the pod's own address", p1, six("p2"))
    check("and no other", is_blocked(p1, six("p2"), "-I", false))
    sh(p1, f"ip addr del {false}/108 dev eth0")


def seen_outside(name):
    """The address from which a server beyond h1 sees the pod come."""
    with netns.inside(WORLD, lambda: socket.create_server(("", 80), family=socket.AF_INET6)) as end:
        end.settimeout(5)
        with netns.inside(ns_of(name), lambda: socket.create_connection(("fd98::9", 80), 5)):
            connection, (address, *_) = end.accept()
            connection.close()
            return address


@contextlib.contextmanager
def world():
    with namespace(WORLD):
        netns.ip(H1, f"link add out0 type veth peer name eth0 netns {WORLD}",
                 "addr add fd98::1/64 dev out0 nodad", "link set out0 up")
        netns.ip(WORLD, "addr add fd98::9/64 dev eth0 nodad", "link set eth0 up",
                 "route add default via fd98::1")
        yield


def host():
    with world():
        sh(H1, "sysctl -w net.ipv6.conf.all.forwarding=0 net.ipv6.conf.out0.accept_ra=1")
        sh(H1, "ip route add default via fd98::9 proto ra")
        check("status says how to forward without losing the host's own route",
              "sysctl -w net/ipv6/conf/out0/accept_ra=2 net.ipv6.conf.all.forwarding=1, in this "
              "order" in status("h1"), status("h1"))
        sh(H1, "sysctl -w net/ipv6/conf/out0/accept_ra=2 net.ipv6.conf.all.forwarding=1")
        check("and nothing once that is done", "IPv6 is not forwarded" not in status("h1"))
        reaches("a pod reaches the world", ns_of("p1"), "fd98::9")
        check("masqueraded, if its prefix is a local one", seen_outside("p1") == "fd98::1")
        link_local = sh(H1, "ip -br -6 addr show dev weave scope link")
        sh(H1, "ip -6 addr flush dev weave scope link")
        wait_for("the bridge has its link-local address again", PATIENCE,
                 lambda: sh(H1, "ip -br -6 addr show dev weave scope link") == link_local)
        sh(H1, "ip -6 neigh flush dev weave")
        reaches("so replies from the world find the pod", ns_of("p1"), "fd98::9")

    own = addresses(H1, "weave")
    for harm in ("ip -6 addr flush dev weave", "sysctl -w net.ipv6.conf.weave.disable_ipv6=1"):
        sh(H1, harm)
        wait_for(f"the bridge has its address again after: {harm}", PATIENCE,
                 lambda: addresses(H1, "weave") == own)
    sh(H1, "nft delete table ip6 weft")
    wait_for("a deleted table comes back", PATIENCE,
             lambda: "masquerade" in sh(H1, "nft list table ip6 weft"))
    sh(H1, "sysctl -w net.bridge.bridge-nf-call-ip6tables=1")
    sh(H1, "nft -f -", stdin="table ip6 theirs { chain out { type filter hook forward priority 0; "
       "policy drop; }; }")
    sh(H1, "ip6tables -P FORWARD DROP")
    reaches("other programs' IPv6 filters let pods pass", ns_of("p1"), six("p2"))
    check("by our accepts", "weave" in sh(H1, "nft list table ip6 theirs")
          and "weave" in sh(H1, "ip6tables -S FORWARD"))


def names():
    weave("h2", "setup host")
    server = weave("h2", "report -f /DNS/Address").split(":")[0]

    def found(name, kind):
        answer = dns.ask(ns_of("p2"), server, name, kind)
        return answer and (answer.rcode, answer.values())
    with namespace(OTHER):
        number = weave("h1", f"attach -h web {netns.path(OTHER)}")
        check("attach prints IPv4 alone, and gives both",
              addresses(OTHER, "ethwe") == [f"{number}/12", f"{spelt(number)}/108"], number)
        wait_for("its name has both addresses on another host", PATIENCE, lambda: (
            found("web", "A"), found("web", "AAAA"))
            == (("NOERROR", [number]), ("NOERROR", [spelt(number)])))
        check("and its address has the name", found(
            ipaddress.ip_address(spelt(number)).reverse_pointer, "PTR")[1] == ["web.weave.local."])
        weave("h2", "dns-add 10.32.9.9 -h old")
        check("who has no IPv6 has no AAAA", found("old", "AAAA") == ("NOERROR", []))
        weave("h1", f"detach {spelt(number)} {netns.path(OTHER)}")
        check("an address is detached with its other spelling", "ethwe" not in sh(OTHER, "ip link"))
        wait_for("and both names end", PATIENCE, lambda: found("web", "AAAA") == ("NXDOMAIN", []))


def both_families():
    with running("--hosts", "2", "--", RANGE6, "--route-table=77"):
        for part in (pods, api, plugin, moved_address, guard, host, names):
            part()
        wait_for("the table for BGP has both families", PATIENCE,
                 lambda: "fd10:32::" in sh(H1, "ip -6 route show table 77"))
        said = weave("h1", "reset --force")
        rules = sh(H1, "nft list ruleset")
        check("reset leaves no rule of ours", "weft" not in rules and "weave" not in rules, said)


def ipv6_alone():
    prefix = "2001:db8:32::"
    with running("--hosts", "2", "--", f"--ipalloc-range6={prefix}/64", "--ipalloc-families=ipv6"):
        first, second = pod_address("p1"), pod_address("p2")
        check("pods and bridge have IPv6 alone", addresses(ns_of("p1")) == [f"{first}/108"]
              and [a.startswith(prefix) for a in addresses(H1, "weave")] == [True])
        reaches("pods reach each other", ns_of("p1"), second)
        check("their numbers count as in use", json.loads(http("GET", "/ipam/check")[1])["clean"])
        with world():
            sh(H1, "sysctl -w net.ipv6.conf.all.forwarding=1")
            reaches("a pod reaches the world", ns_of("p1"), "fd98::9")
            check("by its own address, if that is a global one", seen_outside("p1") == first)
        check("nothing is masqueraded", "masquerade" not in sh(H1, "nft list ruleset"))
        weave("h1", "setup host")
        weave("h2", f"dns-add {second} -h web")
        server = addresses(H1, "weave")[0].split("/")[0]
        wait_for("names are answered by IPv6", PATIENCE, lambda: (
            answer := dns.ask(ns_of("p1"), server, "web", "AAAA")) and answer.values() == [second])
        with namespace(OTHER):
            said = weave("h1", f"attach 10.32.0.77/12 {netns.path(OTHER)}")
            check("attach spells a number as IPv6", said == spelt("10.32.0.77", prefix), said)
            weave("h1", f"detach 10.32.0.77 {netns.path(OTHER)}")
            check("and detach takes the number, too", "ethwe" not in sh(OTHER, "ip link"))
        before = addresses(H1, "weave")
        restart("h1", f"--ipalloc-range6={prefix}/64", "--ipalloc-families=ipv6")
        check("a restart keeps the bridge's address", addresses(H1, "weave") == before)
        weave("h1", "hide")
        check("hide takes it", addresses(H1, "weave") == [])


def host_by_host():
    with running("--hosts", "2"):
        check("without a prefix there is nothing of IPv6 in the rules",
              not any(word in sh(H1, "nft list ruleset") for word in ("ip6 weft", "guard6")))
        restart("h1", RANGE6)
        check("a living pod keeps what it has", len(addresses(ns_of("p1"))) == 1)
        restart("h2", "--ipalloc-range6=fd11::/64")
        wait_for("another prefix at a neighbour is told", PATIENCE,
                 lambda: "fd11::/96, but this host uses fd10:32::/96" in status("h1"))
        restart("h2", RANGE6)
        check("the bridge has its address of the newest prefix alone",
              [a[:8] for a in addresses(f"{PREFIX}h2", "weave")[1:]] == ["fd10:32:"])
        lab("pod", "add", "q1", "h1")
        lab("pod", "add", "q2", "h2")
        reaches("new pods have IPv6", ns_of("q1"), six("q2"))
        reaches("and reach older ones by IPv4", ns_of("q1"), pod_address("p2"))
        restart("h1")
        lab("pod", "add", "r1", "h1")
        check("on the way back new pods have IPv4 alone", len(addresses(ns_of("r1"))) == 1)
        reaches("and those that have IPv6 keep it", ns_of("q1"), six("q2"))
        older = released.program("weaver", state().settings.folder)
        if not older:
            print("SKIP: a released weaver on that state: WEFT_RELEASED names none")
            return
        os.environ["WEFT_LAB_WEAVER_h1"] = older
        try:
            restart("h1")
        finally:
            del os.environ["WEFT_LAB_WEAVER_h1"]
        time.sleep(3)  # for it to put its own rules back, if it would
        reaches("also under a released weaver", ns_of("q1"), six("q2"))
        check("which leaves them guarded", six("q1") in sh(H1, "nft list table bridge weft"))


def new_prefix():
    with running("--hosts", "1", "--", RANGE6):
        old = six("p1")
        check("new prefix: before it, nothing is reported", "earlier" not in status("h1"))
        for start in ("first", "second"):
            lab("stop", "h1")
            lab("start", "h1", "--", "--ipalloc-range6=fd20:32::/64")
            said = weave("h1", "status --check")
            check(f"new prefix: the {start} start names the container that has the old one",
                  "degraded: these containers" in said and f"({old})" in said, said)
        lab("pod", "del", "p1")
        lab("pod", "add", "p2", "h1")
        wait_for("new prefix: not once it is recreated", PATIENCE,
                 lambda: "earlier" not in status("h1"))
        sh(H1, "sysctl -w net.ipv6.conf.all.forwarding=0")
        check("without a route out, forwarding is only advised",
              "Advice: IPv6 is not forwarded" in status("h1"))
        sh(H1, "ip -6 route add default via fe80::1 dev eth0")
        check("with one its lack is a problem", "Degraded: IPv6 is not forwarded" in status("h1"))


if __name__ == "__main__":
    main(both_families, ipv6_alone, host_by_host, new_prefix)
