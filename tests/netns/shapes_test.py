#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The traffic of applications arrives complete and in order, as it does through the kernel's VXLAN
on the same link."""
import contextlib
import itertools

import shapes
from harness import (PREFIX, check, host_end, lab, main, netns, ping, pod_address, require, running,
                     slow, state, status, wait_for)
from netlab import underlay
from restricted import overlays, talk
from without_bpf import start_without_bpf

SLOW_LINK = "tbf rate 20mbit burst 32kb limit 1500kb"


def pod(number):
    return state().pod(f"p{number}")["netns"]


def receive_on_one_cpu(ns, device):
    """A veth pair has a queue per CPU, so unlike a wire it can reorder by itself."""
    netns.sh("ip", "netns", "exec", ns, "sh", "-c",
             f"echo 1 >/sys/class/net/{device}/queues/rx-0/rps_cpus")


def add_vxlan():
    """Gives p1 and p2 a second interface, whose packets leave through their hosts' uplinks."""
    for number in (1, 2):
        netns.ip(f"{PREFIX}h{number}",
                 f"link add vx0 mtu 1410 type vxlan id 7 dstport 4789 dev eth0 "
                 f"remote {underlay.address(3 - number)}", f"link set vx0 netns {pod(number)}")
        netns.sh(*netns.command(pod(number), "sysctl", "-qw", "net.ipv6.conf.vx0.disable_ipv6=0"))
        # Between namespaces, only some segments pass through GRO, and the others overtake them.
        netns.sh(*netns.command(pod(number), *"ethtool -K vx0 gro off".split()))
        netns.ip(pod(number), f"addr add 10.78.0.{number}/24 dev vx0",
                 f"addr add fd00:78::{number}/64 dev vx0 nodad", "link set vx0 up")


def await_swift(hosts):
    names = [f"h{number}" for number in range(1, hosts + 1)]
    require("the links use swift, from each thread's own port", wait_for(
        "swift comes up", 30,
        lambda: sum(map(overlays, names), []) == ["swift"] * (2 * hosts - 2)
        and not any("one-source-port" in status(name, "connections") for name in names)
        and talk("p1", f"p{hosts}")))


@contextlib.contextmanager
def line_of(hosts, workers):
    """Yields the path through Weft and the one through VXLAN, for each IP version."""
    with running("--hosts", str(hosts), "--topology", "line", "--password", "x", "--",
                 f"--workers={workers}", "--no-discovery"):
        await_swift(hosts)
        add_vxlan()
        receive_on_one_cpu(f"{PREFIX}h1", host_end("h1", "p1"))
        for number in range(1, hosts + 1):
            receive_on_one_cpu(f"{PREFIX}sw", f"h{number}")
            netns.sh(*netns.command(pod(number), "sysctl", "-qw",
                                    "net.ipv6.conf.eth0.disable_ipv6=0"))
            netns.ip(pod(number), f"addr add fd00:77::{number}/64 dev eth0 nodad")
        addresses = {4: (pod_address(f"p{hosts}"), "10.78.0.2"),
                     6: (f"fd00:77::{hosts}", "fd00:78::2")}
        # Large pings also teach the sender the path's MTU, which is smaller through a relay.
        for address in itertools.chain(*addresses.values()):
            require("the pods talk", wait_for(
                f"{address} answers", 20, lambda to=address: ping(
                    "p1", to, 1, options=("-s", "1362" if ":" in to else "1382")) == 100))
        yield {version: (shapes.Path(pod(1), pod(hosts), "eth0", weft),
                         shapes.Path(pod(1), pod(2), "vx0", vxlan))
               for version, (weft, vxlan) in addresses.items()}


def slow_down(host):
    netns.sh("tc", "-n", f"{PREFIX}{host}", *f"qdisc add dev eth0 root {SLOW_LINK}".split())


def compare(link, paths, wanted):
    for shape, version in wanted:
        weft, vxlan = map(shape, paths[version])
        check(f"{shape.__name__} over IPv{version} on {link}: nothing is lost or reordered",
              weft == vxlan == shapes.Damage(), f"Weft: {weft}, VXLAN: {vxlan}")


def compare_all(paths, wanted=shapes.ALL, slow_host="h1"):
    compare("a perfect link", paths, itertools.product(wanted, paths))
    slow_down(slow_host)
    compare("20 Mbit/s", paths, itertools.product(wanted, paths))


def selection():
    with line_of(2, workers=4) as paths:
        compare("a perfect link", paths,
                [(shapes.video, 4), (shapes.fragments, 4), (shapes.fragments, 6)])
        slow_down("h1")
        compare("20 Mbit/s", paths, [(shapes.images, 6)])


@slow
def one_worker():
    with line_of(2, workers=1) as paths:
        compare_all(paths)


@slow
def four_workers():
    with line_of(2, workers=4) as paths:
        compare_all(paths)


@slow
def relay():
    with line_of(3, workers=4) as paths:
        compare_all(paths, slow_host="h2")


@slow
def without_bpf():
    """The kernel then hashes fragments without their ports, so they need a single worker."""
    for workers, wanted in ((1, [shapes.images, shapes.fragments]),
                            (4, [shapes.images, shapes.responses])):
        with line_of(2, workers) as paths:
            lab("stop", "h1")
            start_without_bpf("h1")
            await_swift(2)
            compare_all(paths, wanted)


main(selection, one_worker, four_workers, relay, without_bpf)
