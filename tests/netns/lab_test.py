#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The lab itself: what its commands promise."""
import contextlib
import os
import random
import re
import socket
import subprocess
import time
from pathlib import Path

from harness import (PREFIX, ROOT, PingFailed, Transfer, check, lab, main, netns, ping, pod_address,
                     running, state)
from netlab import wire
from probes import is_clean
from restricted import block


def refuses(statement, *arguments):
    done = subprocess.run([f"{ROOT}/scripts/lab", *arguments], capture_output=True, text=True)
    said = (done.stderr.strip() or "nothing").splitlines()[-1]
    check(f"lab: {statement}", done.returncode != 0 and "Traceback" not in done.stderr, said)


def reaches(address):
    return is_clean(f"{PREFIX}p1", address, tries=3)


def ping_raises(address):
    try:
        ping("p1", address, 1)
    except PingFailed:
        return True
    return False


def targets_outlive_restarts():
    """What connect and forget changed holds, though weaver is started with peers as before."""
    for command, target, there in (("connect", "10.99.0.77", True), ("forget", "10.99.0.2", False)):
        lab("weave", "h1", command, target)
        lab("stop", "h1")
        lab("start", "h1")
        targets = lab("weave", "h1", "status", "targets").split()
        check(f"lab: what weave {command} changed outlives a restart",
              (target in targets) == there, " ".join(targets))


def commands():
    with running("--hosts", "2", "--topology", "star", "--password", "a b'c"):
        check("lab: exec runs on the host", lab("exec", "h2", "hostname").strip() == "h2")
        processes = lab("exec", "h1", "ps", "-eo", "args")
        check("lab: a host sees its own weaver alone", processes.count("/weaver ") == 1)
        check("lab: no password shows in ps", "a b'c" not in processes)
        check("lab: hosts share no /run", lab("exec", "h1", "ls", "/run").split() != []
              and lab("exec", "h1", "readlink", "-f", "/run/../run").strip() == "/run"
              and not os.path.exists("/run/weave-lab-probe"))
        lab("exec", "h1", "touch", "/run/weave-lab-probe")
        check("lab: a file in one host's /run is not in another's",
              not os.path.exists("/run/weave-lab-probe")
              and "probe" not in lab("exec", "h2", "ls", "/run"))
        check("lab: the weave command works on a host", "Service: router" in lab("weave", "h1",
                                                                                "status"))
        mode = os.stat(state().state["password_file"]).st_mode & 0o777
        check("lab: the password file is for root alone", mode == 0o600, oct(mode))
        address = lab("pod", "add", "web", "h2").split("/")[0].strip()
        check("lab: an added pod is reached", reaches(address), address)
        refuses("a pod of another host is not deleted", "pod", "del", "web", "h1")
        check("lab: it is still reached", reaches(address), address)
        lab("pod", "del", "web", "h2")
        check("lab: a removed pod's namespace is gone", not netns.exists(PREFIX + "web"))
        lab("loss", "100")
        check("lab: loss 100 stops everything", ping("p1", pod_address("p2"), 2) == 0)
        check("harness: a ping that cannot be sent does not pass for a lost one",
              ping_raises("fd99::1%nowhere"))
        lab("heal")
        check("lab: heal ends it", reaches(pod_address("p2")))
        refuses("a second up is refused", "up")
        refuses("an unknown host is refused", "exec", "h9", "true")
        refuses("an unknown pod is refused", "pod", "del", "nobody")
        refuses("a pod of a host's name is refused", "pod", "add", "h3", "h1")
        targets_outlive_restarts()
    refuses("weave without a lab is refused", "weave", "h1", "status")


def arrivals(text, packets):
    """In ms, for packets given as (ms, bytes)."""
    line = wire.Wire(wire.parse(text), random.Random(1))
    times = [line.arrival(ms / 1000, size) for ms, size in packets]
    return [None if one is None else round(one * 1000) for one in times]


def shapes():
    packets = [(0, 1000), (0, 1000), (0, 1000), (0, 100), (1000, 1000)]
    for text, expected in (("delay=5ms", [5, 5, 5, 5, 1005]),
                           ("rate=800kbit delay=5ms", [15, 25, 35, 36, 1015]),
                           ("rate=800kbit queue=25ms", [10, 20, None, 21, 1010]),
                           ("rate=800kbit queue=2.5kb", [10, 20, None, 21, 1010]),
                           ("rate=800kbit queue=2p", [10, 20, None, None, 1010]),
                           ("rate=800kbit policer=2.5kb", [0, 0, None, 0, 1000])):
        found = arrivals(text, packets)
        check(f"wire: {text}", found == expected, str(found))
    lost = arrivals("loss=10%", packets * 2000).count(None)
    check("wire: loss=10%", 900 < lost < 1100, f"{lost} of 10000")


def round_trip_ms(source, target):
    said = lab("exec", source, "ping", "-qc10", "-i0.1", pod_address(target))
    return float(re.search(r"= ([\d.]+)/", said)[1])


def batch_survivors(source, target):
    """Of one GSO batch with 40 datagrams of 1,000 bytes, between two hosts."""
    udp_segment, count = 103, 0
    sender, receiver = (netns.inside(f"{PREFIX}h{n}", lambda: socket.socket(type=socket.SOCK_DGRAM))
                        for n in (source, target))
    with sender, receiver, contextlib.suppress(TimeoutError):
        receiver.bind((f"10.99.0.{target}", 0))
        receiver.settimeout(2)
        sender.setsockopt(socket.SOL_UDP, udp_segment, 1000)
        sender.sendto(bytes(40_000), receiver.getsockname())
        while receiver.recv(2000):
            count += 1
    return count


def poor_links():
    with running("--hosts", "3", "--nat", "open,open,drop"):
        lab("link", "h1,h2,h3", "delay=50ms")
        for target in ("p2", "p3"):
            ms = round_trip_ms("p1", target)
            check(f"link: the delays of p1's and {target}'s hosts add up", 200 <= ms < 250, str(ms))
        check("link: the status shows it", lab("status").count("link delay=50ms") == 3)
        lab("link", "h2,h3")
        lab("link", "h1", "rate=4mbit", "queue=30p")
        transfer = Transfer("p1", "p2", 1_500_000)
        check("link: TCP gets about the rate",
              transfer.finish(10) and time.monotonic() - transfer.start > 3, transfer.text)
        lab("link", "h1", "rate=200kbit", "policer=20kb", "only=up")
        up, down = batch_survivors(1, 2), batch_survivors(2, 1)
        check("link: a policer drops part of a batch, in one direction",
              10 < up < 30 and down == 40, f"{up} and {down} of 40 arrive")
        block('iifname "h1" udp length 1008')
        check("link: the switch's rules still apply", batch_survivors(1, 2) == 0)
        block()
        for text in ("rate=2", "rate=0mbit", "queue=5p", "loss=101%", "jitter=1ms", "only=left",
                     "rate=1mbit queue=5p policer=9kb"):
            refuses(f"link {text} is refused", "link", "h1", *text.split())
        lab("link", "h2", "delay=50ms")
        lab("heal")
        check("link: heal restores all links, and leaves no process",
              round_trip_ms("p1", "p2") < 50 and batch_survivors(1, 2) == 40
              and not netns.pids(f"{PREFIX}sw"))


def cubic():
    if "cubic" not in Path("/proc/sys/net/ipv4/tcp_available_congestion_control").read_text():
        return print("SKIP: this kernel has no CUBIC")
    with running("--hosts", "2", "--nat", "drop"):
        for source, target, address in (("h1", "h2", "10.99.0.2"), ("p1", "p2", pod_address("p2"))):
            with (netns.inside(PREFIX + target, lambda: socket.create_server(("", 9000))) as server,
                  netns.inside(PREFIX + source,
                               lambda: socket.create_connection((address, 9000), 20)) as client,
                  server.accept()[0] as accepted):
                used = {end.getsockopt(socket.SOL_TCP, socket.TCP_CONGESTION, 5)
                        for end in (client, accepted)}
                check(f"lab: {source} and {target} use CUBIC", used == {b"cubic"}, str(used))


main(commands, shapes, poor_links, cubic)
