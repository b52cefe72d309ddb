# SPDX-License-Identifier: Apache-2.0
"""What the tests of `weave ping --from` and of the self-test share."""
import contextlib
import json
import re
import socket
import time

from access_lab import FLAGS, both
from harness import (check, host_end, lab, netns, pod_address, pods_talk, require, running, state,
                     weave)
from route_lab import SERVER, make_lan, ns, sh

PORT = 8000
PING_SECONDS = 20
RED_SECONDS = 30


def listen(name):
    return netns.inside(ns(name), lambda: socket.create_server(
        ("", PORT), family=socket.AF_INET6, dualstack_ipv6=True))


@contextlib.contextmanager
def mesh(*arguments):
    """h1 has p1, `near` and a way out, and h2 has p2. Yields the words that rows can use."""
    with running("--hosts", "2", *arguments, *FLAGS):
        lab("pod", "add", "near", "h1")
        outside = make_lan(7, 1)
        netns.ip(outside, f"addr add {SERVER}/32 dev lo")
        sh("h1", "ip route add default via 192.168.7.50")
        for host in ("h1", "h2"):
            sh(host, "modprobe br_netfilter; sysctl -w net.bridge.bridge-nf-call-iptables=1 "
                     "net.bridge.bridge-nf-call-ip6tables=1")
        far = pod_address("p2")
        lab("weave", "h1", "dns-add", far, "-h", "db")
        require("the pods talk", pods_talk("p1", "p2", tries=5))
        with listen("p2"), listen("near"), listen(outside):
            yield {"own": pod_address("p1"), "far": far, "far6": both(far)[1],
                   "near": pod_address("near"), "gone": far.rpartition(".")[0] + ".77",
                   "out": SERVER, "outside": outside, "far_port": host_end("h2", "p2"),
                   "own_port": host_end("h1", "p1"),
                   "uplink": sh("h1", "ip route show default").split()[4]}


@contextlib.contextmanager
def changed(where, command, undo):
    sh(where, command)
    try:
        yield
    finally:
        sh(where, undo)


def rule(where, text, program="iptables-nft"):
    return changed(where, f"{program} -I {text}", f"{program} -D {text}")


def chain(where, family, hook, text):
    return changed(where, f"nft 'table {family} site {{ chain guard {{ type filter hook {hook} "
                   f"priority 5; {text}; }}; }}'", f"nft delete table {family} site")


def setting(where, name, value):
    return changed(where, f"sysctl -w {name}={value}",
                   f"sysctl -w {name}={sh(where, f'sysctl -n {name}')}")


def ping_from(source, target):
    begin = time.monotonic()
    done = weave("h1", "ping", "--from", source, target, "-o", "json")
    require(f"the ping runs: {done.stderr}", done.returncode in (0, 3))
    require(f"it ends within {PING_SECONDS} s", time.monotonic() - begin < PING_SECONDS)
    answer = json.loads(done.stdout)
    require("its exit status agrees with its answer", answer["ok"] == (done.returncode == 0))
    return answer


def works(what, target, source=ns("p1")):
    answer = ping_from(source, target)
    check(f"{what}: the path works", answer["ok"], answer["problem"] or answer["steps"][-1]["text"])
    return answer


def locates(what, target, place, words, *changes, source=ns("p1")):
    """`place` is PLACE@HOST, and `words` a regular expression."""
    with contextlib.ExitStack() as stack:
        for change in changes:
            stack.enter_context(change)
        answer = ping_from(source, target)
    found = f"{answer['place']}@{answer['host']}"
    check(f"{what} is located at {place}", found == place and re.search(words, answer["problem"]),
          f"{found}: {answer['problem']}")
    return answer


def trace_tables(*names):
    return [name for name in names if "weft-trace" in sh(name, "nft list tables")]


def alarm(host):
    """The subject and text of its condition path-broken."""
    answer = state().host(host).http("GET", "/report?format=/Conditions")[1]
    return " ".join(f"{one['Subject']}: {one['Text']}" for one in json.loads(answer)
                    if one["Code"] == "path-broken")
