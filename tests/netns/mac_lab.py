# SPDX-License-Identifier: Apache-2.0
"""Containers with fixed MAC addresses, attached by hand: a silent one, and a VRRP router."""
import contextlib

from harness import PREFIX, netns, state

ADDRESS, MAC = "10.40.7.7", "02:42:0a:28:07:07"
VIRTUAL_ADDRESS, VIRTUAL_MAC = "10.40.7.8", "00:00:5e:00:01:07"


@contextlib.contextmanager
def silent_container(host, mac=MAC):
    host_ns, ns = state().host(host).ns, f"{PREFIX}silent-{host}"
    netns.add(ns)
    try:
        netns.sh(*netns.command(ns, "sysctl", "-qw", "net.ipv6.conf.default.disable_ipv6=1"))
        netns.ip(host_ns, f"link add vethsilent type veth peer name eth0 address {mac} netns {ns}",
                 "link set vethsilent master weave up")
        netns.ip(ns, f"addr add {ADDRESS}/12 dev eth0", "link set eth0 up")
        yield
        netns.ip(host_ns, "link del vethsilent")
    finally:
        netns.delete(ns)


@contextlib.contextmanager
def virtual_router(host, mac=VIRTUAL_MAC):
    """As keepalived's use_vmac makes it. Yields a function that makes it active or not."""
    host_ns, ns = state().host(host).ns, f"{PREFIX}router-{host}"

    def set_active(active):
        netns.ip(ns, f"addr {'add' if active else 'del'} {VIRTUAL_ADDRESS}/12 dev vrrp")
        if active:  # the kernel's gratuitous ARP
            netns.ip(ns, "link set vrrp down", "link set vrrp up")

    netns.add(ns)
    try:
        netns.sh(*netns.command(ns, "sysctl", "-qw", "net.ipv6.conf.default.disable_ipv6=1",
                                "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_notify=1"))
        netns.ip(host_ns, f"link add vethrouter type veth peer name eth0 netns {ns}",
                 "link set vethrouter master weave up")
        netns.ip(ns, "link set eth0 up",
                 f"link add link eth0 name vrrp address {mac} up type macvlan")
        yield set_active
        netns.ip(host_ns, "link del vethrouter")
    finally:
        netns.delete(ns)
