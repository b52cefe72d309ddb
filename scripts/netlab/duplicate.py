# SPDX-License-Identifier: Apache-2.0
"""An address conflict: a container with addresses that IPAM has given to another."""
import contextlib
import json
import threading
from collections.abc import Iterator, Sequence

from . import netns

ANNOUNCE_SECONDS = 0.3
PORT = "vethcopy"


def mac_in(ns: str) -> str:
    links = json.loads(netns.sh(*netns.command(ns, "ip", "-j", "link")))
    return str(next(link["address"] for link in links if link["ifname"].startswith("eth")))


@contextlib.contextmanager
def running(host_ns: str, ns: str, addresses: Sequence[str], mac: str,
            reported: bool = True) -> Iterator[None]:
    """It keeps announcing `addresses`, which have prefix lengths. Its host reports them if its
    port has the alias that `weave attach` sets."""
    over = threading.Event()

    def announce() -> None:
        while not over.wait(ANNOUNCE_SECONDS):
            netns.ip(ns, f"link set eth0 address {mac}")

    announcer = threading.Thread(target=announce, daemon=True)
    alias = " ".join(("weave-attach", *(one.split("/")[0] for one in addresses)))
    netns.add(ns)
    try:
        netns.ip(host_ns, f"link add {PORT} type veth peer name eth0 address {mac} netns {ns}",
                 *[f'link set {PORT} alias "{alias}"'] * reported,
                 f"link set {PORT} master weave up")
        netns.sh(*netns.command(ns, "sysctl", "-qw", "net.ipv4.conf.eth0.arp_notify=1",
                                "net.ipv6.conf.eth0.ndisc_notify=1",
                                "net.ipv6.conf.eth0.accept_dad=0"))
        netns.ip(ns, *(f"addr add {one} dev eth0" for one in addresses), "link set eth0 up")
        announcer.start()
        yield
    finally:
        over.set()
        if announcer.is_alive():
            announcer.join()
            netns.ip(host_ns, f"link del {PORT}")  # a namespace's interfaces go only later
        netns.delete(ns)
