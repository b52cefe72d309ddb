#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Under access rules, addresses and names belong to hosts: duplicates, floating addresses, bound
names, and hosts that report no containers."""
import contextlib
import json
import shutil
import socket
import subprocess
import time

import released
from access_lab import FAMILIES, FLAGS, Ends, apply, both, check_cut, healthy, policy, problems
from access_lab import rules_file, udp_address, udp_listener
from harness import (FULL_SIZE, PREFIX, check, lab, main, netns, require, running, state, status,
                     wait_for, weave)
from netlab import duplicate, pod
from route_lab import sh
from stream import Stream

OTHER_MAC = "02:00:00:00:00:99"
SELF_TEST_MACS = ("02:77:65:66:74:02", "02:77:65:66:74:03")
FLOATING = both("10.47.255.100")
FAILOVER_SECONDS = 3
ALL_PROTOCOLS = 3  # ETH_P_ALL
KEEPALIVED = """\
vrrp_instance shop {{
  interface {device}
  version 3
  virtual_router_id 7
  priority {priority}
  advert_int 0.5
  unicast_src_ip {own}
  unicast_peer {{
    {other}
  }}
  virtual_ipaddress {{
    {floating[0]}/12
  }}
  virtual_ipaddress_excluded {{
    {floating[1]}/64
  }}
}}
"""


def shop():
    ends = Ends()
    ends.add_pod("web", "h1", "web")
    ends.add_pod("db", "h2", "db")
    return ends


def add_container(ends, name, host, number, **fields):
    """With further fields in the plugin's configuration."""
    ns = f"{PREFIX}g{number}"
    netns.add(ns)
    result = pod.call(state().host(host), state().settings.bin, "ADD", pod.container_id(name), ns,
                      config=json.dumps({**json.loads(pod.CONFIG), **fields}))
    ends.add(name, ns, both(result["ips"][0]["address"].split("/")[0]))


def copy_on_h3(addresses, mac, reported=True):
    return duplicate.running(state().host("h3").ns, f"{PREFIX}g120",
                             [f"{addresses[0]}/12", f"{addresses[1]}/64"], mac, reported)


def udp_stream(ends, source, target, family, port):
    sender, receiver = udp_listener(ends, source, 0), udp_listener(ends, target, port)
    sender.connect((udp_address(ends, target, family), port))
    return Stream(sender, receiver)


def count_udp(capture):
    count = 0
    capture.setblocking(False)
    with contextlib.suppress(BlockingIOError):
        while frame := capture.recv(64):
            if frame[6:12].hex(":") in SELF_TEST_MACS:
                continue
            count += frame[12:14] + frame[23:24] == b"\x08\x00\x11"
            count += frame[12:14] + frame[20:21] == b"\x86\xdd\x11"
    return count


def harm(ends, target, disturbance):
    """How many datagrams from web are lost meanwhile, and how many reach h3's bridge. The target
    stays silent, because its frames would repair the MAC tables."""
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(udp_stream(ends, "web", target, family, 90 + family))
                   for family in FAMILIES]
        require("datagrams arrive", all(one.passes_after(time.monotonic()) for one in streams))
        capture = stack.enter_context(netns.inside(state().host("h3").ns, lambda: socket.socket(
            socket.AF_PACKET, socket.SOCK_RAW)))
        has_tap = "vethwe-tap" in sh("h3", "ip link show master weave")
        capture.bind(("vethwe-tap" if has_tap else "vethwe-bridge", ALL_PROTOCOLS))
        start = time.monotonic()
        with disturbance:
            time.sleep(3)
        end = time.monotonic()
        for one in streams:
            one.passes_after(end, 2)
        return sum(len(one.lost(start, end)) for one in streams), count_udp(capture)


def check_harmless(what, ends, target, disturbance=contextlib.nullcontext()):
    lost, captured = harm(ends, target, disturbance)
    check(f"{what}: h3 receives nothing, and nothing is lost", lost == captured == 0,
          f"{lost} lost, {captured} captured")


def forget_neighbors(ends, *names):
    for name in names:
        netns.ip(ends.ns[name], "neigh flush all")


def check_duplicates(what, ends):
    mac = duplicate.mac_in(ends.ns["db"])
    apply("* -> *")
    check_harmless(f"{what}, db's MAC and IP addresses", ends, "db", copy_on_h3(ends.at["db"], mac))
    check_harmless(f"{what}, its IP addresses", ends, "db", copy_on_h3(ends.at["db"], OTHER_MAC))
    check_harmless(f"{what}, its MAC address", ends, "db", copy_on_h3(FLOATING, mac))
    with copy_on_h3(ends.at["db"], mac):
        wait_for(f"{what}: the MAC address is reported", 10,
                 lambda: f"h3 also has the MAC address {mac}" in problems("h2"))
        forget_neighbors(ends, "web", "db")
        ends.expect(f"{what}: both find each other", (True, "db", "web", 80),
                    (True, "web", "db", 80))
    policy("remove")
    lost, captured = harm(ends, "db", copy_on_h3(ends.at["db"], mac))
    check(f"{what}: without rules, the duplicate takes the traffic", lost and captured,
          f"{lost} lost, {captured} captured")


def duplicates():
    for overlay in ("swift", "sleeve", "tcp"):
        with running("--hosts", "3", "--no-pods", *FLAGS,
                     *["--overlays=sleeve"] * (overlay == "sleeve")):
            for host in ("h1", "h2", "h3") if overlay == "tcp" else ():
                sh(host, "nft 'add table inet t; add chain inet t c { type filter hook input "
                         "priority 0; }; add rule inet t c iifname eth0 meta l4proto udp drop'")
            wait_for(f"the links use {overlay}", 60, lambda overlay=overlay: all(
                f" {overlay} " in status(host, "connections") for host in ("h1", "h2", "h3")))
            healthy("the mesh is whole", 60)
            check_duplicates(overlay, shop())


def duplicates_on_a_relay():
    with running("--hosts", "4", "--no-pods", "--topology", "line", *FLAGS):
        ends = Ends()
        ends.add_pod("web", "h4", "web")
        ends.add_pod("db", "h2", "db")
        check_duplicates("relayed by h3", ends)


def is_named(address):
    rows = weave("h1", "hosts").stdout.splitlines()
    return ([row[:2] for row in rows if "rules-address-claimant" in row] == ["h3"]
            and f"h3 claims the address {address}" in weave("h1", "hosts", "h3").stdout)


def contests():
    with running("--hosts", "3", "--no-pods", *FLAGS):
        ends = shop()
        apply("* -> *")
        with copy_on_h3(ends.at["db"], OTHER_MAC, reported=False):
            wait_for("weave hosts names a host that does not report its duplicate", 20,
                     lambda: any(map(is_named, ends.at["db"])))
        healthy("that ends with the duplicate", 30)
        late = both(ends.at["db"][0].rsplit(".", 1)[0] + ".77")
        ends.at["late"] = late
        with copy_on_h3(late, OTHER_MAC):
            wait_for("h3 has an unused address of h2's range", 10, lambda: all(
                OTHER_MAC in sh(ends.ns["web"], f"ping -c1 -W1 {one} >/dev/null && ip neigh; true")
                for one in late))
            add_container(ends, "late", "h2", 121, runtimeConfig={"ips": [f"{late[0]}/12"]})
            ends.expect("until a container of h2 starts with it", (True, "web", "late", 80))
            check_harmless("an earlier claim", ends, "late")
            wait_for("weave hosts names h3", 10, lambda: is_named(late[0]))
            for host in ("h1", "h2"):
                lab("stop", host)
                lab("start", host)
                check_harmless(f"after a restart of {host}", ends, "late")
        outside_the_ring(ends)


def local_duplicate():
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = shop()
        apply("db -> web tcp/80")
        ends.expect("db reaches web", (True, "db", "web", 80))
        addresses = ends.at["db"]
        with duplicate.running(state().host("h1").ns, f"{PREFIX}p98",
                               [f"{addresses[0]}/12", f"{addresses[1]}/64"], OTHER_MAC):
            ends.add("copy", f"{PREFIX}p98", addresses)
            wait_for("h1 reports its duplicate of db", 10, lambda: "claims" in problems("h1"))
            wait_for("which has none of db's rights there", 10,
                     lambda: not ends.reaches("copy", "web"))
            policy("remove")
            check("without rules, it gets through", ends.reaches("copy", "web", seconds=10))


def outside_the_ring(ends):
    addresses = ["172.20.0.2", "fd77::2"]
    sh("h2", "ip addr add 172.20.0.2/24 dev weave; ip addr add fd77::2/64 dev weave nodad")
    netns.ip(ends.ns["web"], *(f"route add {one} dev eth0" for one in addresses))
    ends.add("static", state().host("h2").ns, addresses)
    time.sleep(10)  # a restarted host takes no claim for the first until then
    check_harmless("a second claim outside the ring", ends, "static",
                   copy_on_h3(addresses, OTHER_MAC))


@contextlib.contextmanager
def keepalived(ends, name, other, device, priority):
    path = f"{state().settings.folder}/keepalived-{name}"
    with open(f"{path}.conf", "w", encoding="ascii") as file:
        file.write(KEEPALIVED.format(device=device, priority=priority, own=ends.at[name][0],
                                     other=ends.at[other][0], floating=FLOATING))
    with subprocess.Popen(netns.command(ends.ns[name], "keepalived", "-nPG", "-f", f"{path}.conf",
                                        "-p", f"{path}.pid", "-r", f"{path}.vrrp")) as process:
        try:
            yield
        finally:
            process.terminate()


def fail_over(what, ends, pair, device, rules):
    first, second = pair
    ends.at["vip"], ends.ns["vip"] = FLOATING, ends.ns[first]
    ends.listeners["vip", 80] = ends.listeners[second, 80]
    rules += "".join(f"floating {one} @h2,@h4\n" for one in FLOATING) + "web -> db\n"
    apply(f"{rules}web -> {','.join(FLOATING)} tcp/80 udp")
    with keepalived(ends, first, second, device, 200), contextlib.ExitStack() as standby:
        # If they start together, a late first one can become master at the same time as the other.
        wait_for(f"{what}: the master has the address", 10,
                 lambda: FLOATING[0] in sh(ends.ns[first], "ip -4 addr"))
        standby.enter_context(keepalived(ends, second, first, device, 100))
        check_harmless(f"{what}: h3 announces the floating address", ends, "vip",
                       copy_on_h3(FLOATING, OTHER_MAC))
        ends.expect(f"{what}: the rules hold for it", (True, "web", "vip", 80),
                    (False, "web", "vip", 81), (False, "other", "vip", 80))
        wait_for(f"{what}: h3 is named", 10, lambda: "h3 claims the floating" in problems("h1"))
        ends.ns["vip"] = ends.ns[second]
        with (udp_stream(ends, "web", "vip", 0, 90) as v4,
              udp_stream(ends, "web", "vip", 1, 91) as v6):
            require("the standby has no traffic", not v4.passes_after(0, 1))
            start = time.monotonic()
            state().host("h2").kill()
            require("the standby takes over", v4.passes_after(start) and v6.passes_after(start))
            took = max(min(v4.arrived.copy()), min(v6.arrived.copy())) - start
        check(f"{what}: keepalived fails over within {FAILOVER_SECONDS} s",
              took <= FAILOVER_SECONDS, f"{took:.2f} s")
        with (Stream(*ends.open_pair("web", "vip")) as cut,
              Stream(*ends.open_pair("web", "db")) as kept):
            check_cut(f"{what}: without its rule", rules, cut, kept)
    lab("start", "h2")
    healthy(f"{what}: every host is healthy afterward", 30)


def floating():
    if not shutil.which("keepalived"):
        print("SKIP: floating addresses need keepalived")
        return
    with running("--hosts", "4", "--no-pods", *FLAGS):
        ends = Ends()
        for name, host in (("web", "h1"), ("other", "h1"), ("db", "h4")):
            ends.add_pod(name, host, name)
        for number in (2, 4):
            ends.add_host(f"h{number}")
            add_container(ends, f"lb{number}", f"h{number}", 120 + number, antiSpoofing=False,
                          runtimeConfig={"aliases": {"weave": ["lb"]}})
        # A host whose first report has not arrived is taken for one that cannot read `floating`.
        apply("* -> *", "--audit")
        fail_over("containers", ends, ("lb2", "lb4"), "eth0", "lb -> lb\n")
        fail_over("hosts", ends, ("h2", "h4"), "weave", "@h2,@h4 -> @h2,@h4\n")


def resolved(ends):
    """The containers in the answers that web gets for db, by family."""
    found = []
    with udp_listener(ends, "web", 0) as client:
        for family, kind, domain in ((0, 1, socket.AF_INET), (1, 28, socket.AF_INET6)):
            client.sendto(b"\0\1\1\0\0\1" + bytes(6) + b"\2db\5weave\5local\0" + bytes(
                (0, kind, 0, 1)), (udp_address(ends, "h1", 0), 53))
            answer = client.recv(512)
            found.append([name for name in ("db", "namesake")
                          if socket.inet_pton(domain, ends.at[name][family]) in answer])
    return found


def names():
    def expect(what, *holders):
        wait_for(f"{what}: DNS", 10, lambda: resolved(ends) == [[*holders]] * 2)
        check(f"{what}: dns-lookup", {*weave("h1", "dns-lookup", "db").stdout.split()} == {
            address for name in holders for address in ends.at[name]})
        ends.expect(f"{what}: rules", *((name in holders, *pair) for name in ("db", "namesake")
                                        for pair in (("web", name, 80), (name, "web", 81))))

    with running("--hosts", "3", "--no-pods", *FLAGS):
        ends = shop()
        ends.add_host("h1")
        ends.add_pod("namesake", "h3", "db")
        rules = "web -> db tcp/80\ndb -> web tcp/81\n"
        apply(rules)
        expect("any host can use a name", "db", "namesake")
        apply(rules + "name db @h2")
        expect("a bound name counts only on its host", "db")
        healthy("every host is healthy")
        done = policy("apply", rules_file(rules + "name db @h9"))
        check("an unknown host is refused", "line 3: no host h9" in done.stderr, done.stderr)
        policy("remove")
        expect("without rules, both have it again", "db", "namesake")


def exemptions():
    """With --expect-npc, h2 acts as a Kubernetes node, which reports no containers."""
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = Ends()
        ends.add_pod("web", "h1", "web")
        ends.add_host("h2")
        apply("* -> *")
        ends.expect("h2 reaches web", (True, "h2", "web", 80))
        lab("stop", "h2")
        if not FULL_SIZE:  # h1 would keep h2's last report for a minute
            lab("stop", "h1")
            lab("start", "h1")
        lab("start", "h2", *FLAGS, "--expect-npc")
        wait_for("the status names a host that stops reporting", 90,
                 lambda: "report no containers: h2" in problems("h1"))
        done = policy("apply", rules_file("* -> *"))
        check("apply names the host that it cuts off", done.returncode == 3
              and "with --force: h2" in done.stderr, done.stderr)
        with udp_stream(ends, "h2", "web", 0, 90) as v4, udp_stream(ends, "h2", "web", 1, 91) as v6:
            check("it passes no packet", not v4.passes_after(0, 3) and not v6.arrived)

            def passes_after_apply(*options):
                return policy("apply", rules_file("* -> *"), *options).returncode == 3 and all(
                    one.passes_after(time.monotonic()) for one in (v4, v6))

            check("--force exempts it", passes_after_apply("--force"))
            check("it stays exempt", passes_after_apply())
            policy("remove")
            check("the first rules of a mesh leave its nodes connected", passes_after_apply())


def released_weft():
    if not released.DIRECTORY or not released.has_ipv6_and_direct_paths():
        print("SKIP: the lines name and floating beside a release need WEFT_RELEASED, with IPv6")
        return
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = shop()
        apply("* -> *")
        lab("stop", "h2")
        released.start("h2")
        wait_for("the release connects", 30, lambda: "established" in status("h1", "connections"))
        policy("apply", rules_file("* -> *"), "--force")
        check("it has traffic under strict rules", ends.reaches("db", "web", seconds=10))
        for line in ("name db @h2", "floating 10.47.0.1 @h1"):
            done = policy("apply", rules_file(f"* -> *\n{line}"))
            if released.has_rule_keyword("floating"):  # both lines came with one release
                check(f"both hosts apply {line!r}", done.returncode == 0, done.stderr)
                ends.expect("traffic passes", (True, "db", "web", 80), (True, "web", "db", 80))
            else:
                check(f"apply refuses {line!r}, and names the host", done.returncode == 1
                      and ": h2. Upgrade" in done.stderr, done.stderr)


main(duplicates, duplicates_on_a_relay, contests, local_duplicate, floating, names, exemptions,
     released_weft)
