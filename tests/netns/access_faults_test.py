#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Access rules when things fail, beside older versions, and against a member that spoofs."""
import contextlib
import os
import select
import shutil
import signal
import socket
import struct
import threading
import time

import real_weave
import released
from access_lab import FAMILIES, FLAGS, Ends, agent_pid, apply, carries, has_tables, healthy
from access_lab import policy, problems, received, rules_file, udp_address, udp_listener
from firewalls import running
from harness import check, lab, main, metric, netns, state, status, wait_for, weave
from route_lab import sh
from faultlab import shim  # found by the path that harness has set

RULES = "web -> db tcp/80 udp/80"
PORT = 80


def shop(db="h2"):
    ends = Ends()
    ends.add_host("h1")
    for name, host in (("web", "h1"), ("db", db), ("other", "h1")):
        ends.add_pod(name, host, name)
    return ends


@contextlib.contextmanager
def nothing_forbidden(ends, statement):
    """h1 sends to `db` every 5 ms during the block. Only db's host can deny that."""
    def send():
        while not over.wait(0.005):
            for family in FAMILIES:
                try:
                    sender.sendto(bytes([family]), (udp_address(ends, "db", family), PORT))
                except OSError as error:
                    errors.append(error)

    def both_families_arrive():
        seen.add(listener.recv(100))
        return len(seen) == len(FAMILIES)

    # A host that accepts nothing answers no ARP, and the packets would only queue up on h1.
    for address in ends.at["db"]:
        netns.ip(ends.ns["h1"], f"neigh replace {address} dev weave nud permanent "
                                f"lladdr {mac_of(ends.ns['db'], 'eth0').hex(':')}")
    over, errors, seen = threading.Event(), [], set()
    # A new source port each time, so that conntrack remembers no earlier permission.
    with udp_listener(ends, "db") as listener, udp_listener(ends, "h1", port=0) as sender:
        thread = threading.Thread(target=send, daemon=True)
        thread.start()
        try:
            yield
            check(f"{statement}: no forbidden packet arrives",
                  not select.select([listener], [], [], 0.5)[0])
            check(f"{statement}: all of them were sent", not errors, str(errors[:3] or ""))
            apply(f"{RULES}\n@h1 -> db udp/{PORT}")
            wait_for(f"{statement}: with a rule, they arrive", 20, both_families_arrive)
        finally:
            over.set()
            thread.join()
    apply(RULES)


def allowed_again(ends, statement, seconds=20):
    wait_for(statement, seconds, lambda: ends.reaches("web", "db", seconds=0.2))


def restarts(ends):
    pair = ends.open_pair("web", "db")
    with nothing_forbidden(ends, "restarts"):
        before = agent_pid("h2")
        netns.signal_pid(before, signal.SIGKILL)
        wait_for("weave-npc is restarted", 10, lambda: agent_pid("h2") not in (None, before))
        check("and nothing is cut", carries(*pair, seconds=5))
        for host in ("h2", "h1"):
            lab("kill", host)
            lab("start", host)
            wait_for(f"a connection outlives {host}'s weaver", 20, lambda: carries(*pair))
        time.sleep(12)  # until weaver no longer waits for reports, and cuts what it forbids
        check("and stays", carries(*pair, seconds=5))
    sh("h2", "nft flush ruleset")
    wait_for("flushed tables return", 5, lambda: has_tables("h2"))
    with nothing_forbidden(ends, "br_netfilter switched off"):
        sh("h2", "sysctl -q net.bridge.bridge-nf-call-iptables=0 "
                 "net.bridge.bridge-nf-call-ip6tables=0;"
                 "ip link set weave type bridge nf_call_iptables 0 nf_call_ip6tables 0")
        allowed_again(ends, "br_netfilter is switched on again")
    healthy("every host is healthy")


def without_agent(ends, overlay="swift"):
    """As after a boot: no tables. And weave-npc is not installed."""
    alone = shutil.copy(f"{state().settings.bin}/weaver", state().settings.folder)
    lab("kill", "h2")
    sh("h2", "nft flush ruleset")
    with nothing_forbidden(ends, "a start without tables"):
        os.environ["WEFT_LAB_WEAVER_h2"] = alone
        state().start_host("h2", ready="/status")
        del os.environ["WEFT_LAB_WEAVER_h2"]
        for host in ("h2", "h1"):
            wait_for(f"{host} says that h2 lacks weave-npc", 20,
                     lambda host=host: "weave-npc is missing" in problems(host))
        wait_for("its link is up", 20, lambda: f" {overlay} " in status("h2", "connections"))
        check("h2 accepts nothing meanwhile", not ends.reaches("web", "db"))
        code, said = state().host("h2").http("POST", "/ip/late", 20)
        check("and gives no address", code >= 400 and "access rules" in said, said)
        lab("stop", "h2")
        lab("start", "h2")
        allowed_again(ends, "with weave-npc the rules apply")


def away(ends):
    lab("stop", "h2")
    done = policy("apply", rules_file("other -> db tcp/80"))
    print(done.stdout + done.stderr)
    lab("start", "h2")
    wait_for("a host that was away takes the newest rules", 20,
             lambda: ends.reaches("other", "db", seconds=0.2))
    check("and drops the older", not ends.reaches("web", "db"))
    lab("stop", "h2")
    policy("remove")
    lab("start", "h2")
    wait_for("it also learns of their removal", 20, lambda: not has_tables("h2"))
    healthy("and is healthy")


def full_disk(ends):
    host = state().host("h2")
    lab("stop", "h2")
    os.environ["WEFT_LAB_WEAVER_h2"] = shim.wrap(f"{state().settings.bin}/weaver", host)
    lab("start", "h2")
    del os.environ["WEFT_LAB_WEAVER_h2"]
    healthy("before the disk is full, every host is healthy")
    shim.switch(host, "full-disk", True)
    done = policy("apply", rules_file("web -> db tcp/81"))
    check("apply names a host that cannot store the rules", done.returncode == 3
          and "a restart would lose them" in done.stderr, done.stdout + done.stderr)
    check("so does the status of other hosts", "not fully in force on h2" in problems("h1"))
    ends.expect("that host enforces them", (True, "web", "db", 81), (False, "web", "db", 80))
    shim.switch(host, "full-disk", False)
    healthy("with room on the disk, every host is healthy")


def failures():
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = shop()
        apply(RULES)
        for part in (restarts, without_agent, full_disk, away):
            part(ends)


def kernel_path():
    """Trusted links bypass weaver, which must close them in the kernel."""
    with running("--hosts", "2", "--no-pods", *FLAGS, "--trusted-subnets=10.99.0.0/24"):
        ends = shop()
        apply(RULES)
        wait_for("the link uses the kernel path", 20,
                 lambda: " fastdp " in status("h1", "connections"))
        ends.expect("the rules hold", (True, "web", "db", 80), (False, "other", "db", 80))
        lab("kill", "h2")
        sh("h2", "ip link del vethwe-bridge")  # as a boot does
        without_agent(ends, "fastdp")


def checksum(data):
    data += b"\0" * (len(data) % 2)
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    return ~(total % 0xffff or 0xffff) & 0xffff


def udp_packet(source, target, payload):
    """With its EtherType."""
    family = socket.AF_INET6 if ":" in source else socket.AF_INET
    addresses = socket.inet_pton(family, source) + socket.inet_pton(family, target)
    size = 8 + len(payload)
    head = struct.pack("!HHH", 4000, PORT, size)
    udp = head + struct.pack("!H", checksum(
        addresses + struct.pack("!HH", 17, size) + head + payload) or 0xffff) + payload
    if family == socket.AF_INET6:
        return b"\x86\xdd" + struct.pack("!IHBB", 6 << 28, size, 17, 64) + addresses + udp
    head = struct.pack("!BBHIBB", 0x45, 0, 20 + size, 0, 64, 17)
    return b"\x08\x00" + head + struct.pack("!H", checksum(head + addresses)) + addresses + udp


def mac_of(ns, device):
    return bytes.fromhex(sh(ns, f"ip -br link show {device}").split()[2].replace(":", ""))


def spoof(ends, host):
    """Root on `host` sends to db from web's addresses. Returns the kinds that arrive."""
    own, db = mac_of(state().host(host).ns, "weave"), mac_of(ends.ns["db"], "eth0")
    raw = netns.inside(state().host(host).ns, lambda: socket.socket(socket.AF_PACKET,
                                                                    socket.SOCK_RAW))
    with raw, udp_listener(ends, "db") as listener:
        raw.bind(("weave", 0))
        for kind, head in (("unicast", db + own), ("flooded", b"\xff" * 6 + own),
                           ("tagged", db + own + b"\x81\0\0\0")):
            for family in FAMILIES * 3:
                raw.send(head + udp_packet(ends.at["web"][family], ends.at["db"][family],
                                           f"{kind} {family}".encode()))
        return received(listener)


def spoofing():
    """h2 is a neighbor of db's host, and h4 reaches it through h3 and h2."""
    with running("--hosts", "4", "--no-pods", "--topology", "line", *FLAGS):
        ends = Ends()
        ends.add_pod("db", "h1", "db")
        ends.add_pod("web", "h3", "web")
        for host in ("h2", "h4"):
            ends.add_host(host)
            wait_for(f"{host} reaches db", 30, lambda host=host: ends.reaches(host, "db"))
            wait_for(f"without rules, {host} can spoof in every way", 10,
                     lambda host=host: len(spoof(ends, host)) == 6)
        apply(RULES)
        ends.expect("a relayed web reaches db", (True, "web", "db", 80))
        for host in ("h2", "h4"):
            found = spoof(ends, host)
            check(f"with rules, nothing of {host} arrives", not found, str(found))
        check("the drops are counted", metric("h1", r'.*reason="source_check"') > 0)
        sh("h4", f"ip addr add {ends.at['web'][0]}/32 dev weave")
        wait_for("a host that claims web's address is named", 15,
                 lambda: "h4 claims the address" in problems("h1"))
        check("and gains nothing", not spoof(ends, "h4"))
        sh("h4", f"ip addr del {ends.at['web'][0]}/32 dev weave")
        allowed_again(ends, "web keeps its rights")


def beside(what, start):
    """The relay is replaced by a program without access rules."""
    with running("--hosts", "3", "--no-pods", "--topology", "line"):
        ends = shop(db="h3")
        apply("* -> *")  # tells h3 the admin key, which Weave would not pass on
        policy("remove")
        lab("stop", "h2")
        start("h2")
        wait_for(f"{what}: the mesh is whole", 60, lambda: ends.reaches("other", "db"))
        done = policy("apply", rules_file(RULES))
        check(f"{what}: apply refuses, and names it", done.returncode == 1
              and "access rules: h2" in done.stderr, done.stderr)
        done = policy("apply", rules_file(RULES), "--force")
        check(f"{what}: with --force it exits with 3", done.returncode == 3, done.stderr)
        check(f"{what}: so does status --check", weave("h1", "status", "--check").returncode == 3
              and "not fully in force on h2" in problems("h1"), problems("h1"))
        wait_for(f"{what}: the rules cross it", 20, lambda: has_tables("h3"))
        # The ends keep the end-to-end keys that they have from before.
        allowed_again(ends, f"{what}: so does what they allow")
        check(f"{what}: and they are enforced", not ends.reaches("h1", "db"))


def rollback_and_upgrade():
    """The target's host, the relay and the source's host change their version in turn."""
    with running("--hosts", "3", "--no-pods", "--topology", "line", *FLAGS):
        ends = shop(db="h3")
        apply(RULES)
        for what, start in (("rollback", released.start), ("upgrade", lambda h: lab("start", h))):
            with nothing_forbidden(ends, what):
                for host in ("h3", "h2", "h1"):
                    lab("stop", host)
                    start(host)
                    allowed_again(ends, f"{what} of {host}: allowed traffic passes")
                    wait_for(f"{what} of {host}: all hosts enforce the rules", 20,
                             lambda: "enforced on 3 of 3 hosts" in status("h1"))
                    ends.expect(f"{what} of {host}: the rules hold", (True, "web", "db", 80),
                                (False, "web", "db", 81), (False, "other", "db", 80))


def released_weft():
    if not released.DIRECTORY:
        return print("SKIP: access rules beside a released version need WEFT_RELEASED")
    if released.has_command("policy", "apply"):
        return rollback_and_upgrade()
    return beside("a released Weft", released.start)


def weave_net():
    if not real_weave.PROGRAM:
        return print("SKIP: access rules beside Weave need WEFT_REAL_WEAVE")
    return beside("Weave", lambda host: real_weave.start(host, []))


main(failures, kernel_path, spoofing, released_weft, weave_net)
