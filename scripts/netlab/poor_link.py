# SPDX-License-Identifier: Apache-2.0
"""Gives a port of a switch or router a rate, a queue or a policer, delay and loss.

Not every kernel has netem, so tc diverts the port's packets through a veth pair, which splits GSO
batches, to wire_process.py. That returns them with a mark. The port stays where it is, so firewall
rules that name it still apply, and the host sees no change of its interface."""
import os
import socket
import subprocess
import sys

from . import netns, wire

SCRIPTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
ANSWER_SECONDS = 60
# Classic BPF for tc, because the classifier `fw` and the action `drop` are optional too.
DROP = "bpf da bytecode '1,6 0 0 2'"
LOAD_MARK, MATCH, NO_MATCH = "32 0 0 4294963220", "6 0 0 4294967295", "6 0 0 0"


def shape(ns: str, port: str, text: str, whole: bool = False) -> None:
    """Sets or replaces the shape, which wire.parse() reads. An empty text removes it, and must do
    so before a port of the same name is shaped again.

    If a link is created with `whole`, a GSO batch crosses as one packet. That suits a fast link
    with only a delay, and needs Linux 6.2."""
    try:
        wire.parse(text)
    except ValueError as error:
        raise netns.LabError(str(error)) from None
    if not text:
        _remove(ns, port)
    elif not _tell(ns, port, text):
        try:
            _install(ns, port, text, whole)
        except netns.LabError:
            _remove(ns, port)
            raise


def _install(ns: str, port: str, text: str, whole: bool) -> None:
    up, down = f"{port}-up", f"{port}-down"
    mark = netns.inside(ns, lambda: socket.if_nametoindex(port))
    netns.ip(ns, f"link add {up} mtu 65535 type veth peer name {down} mtu 65535")
    for device in (up, down):
        if not whole:
            netns.sh(*netns.command(ns, "ethtool", "-K", device, "tx", "off", "tso", "off",
                                    "tx-udp-segmentation", "off"))
        netns.sh("ip", "-n", ns, "link", "set", device, "addrgenmode", "none", check=False)
    netns.ip(ns, f"link set {up} up", f"link set {down} up")
    with _socket(ns) as listener:
        listener.bind(_address(port))
        listener.listen()
        subprocess.run(netns.command(ns, "setsid", "--fork", sys.executable, "-m",
                                     "netlab.wire_process", port, up, down, str(mark),
                                     "whole" if whole else "split"),
                       cwd=SCRIPTS, stdin=listener.fileno(), stdout=subprocess.DEVNULL,
                       stderr=subprocess.DEVNULL, check=True)
    if not _tell(ns, port, text):
        raise netns.LabError(f"the process for the link of {port} did not start")
    marked = f"bpf bytecode '4,{LOAD_MARK},21 0 1 {mark},{MATCH},{NO_MATCH}'"
    unmarked = f"bpf bytecode '4,{LOAD_MARK},21 0 1 {mark},{NO_MATCH},{MATCH}'"
    netns.sh("tc", "-n", ns, "-batch", "-", stdin=f"""\
        qdisc add dev {up} clsact
        qdisc add dev {down} clsact
        qdisc add dev {port} clsact
        filter add dev {up} ingress {DROP}
        filter add dev {down} ingress {DROP}
        filter add dev {up} egress {marked} action mirred ingress redirect dev {port}
        filter add dev {port} ingress {unmarked} action mirred egress redirect dev {down}
        filter add dev {port} egress {unmarked} action mirred egress redirect dev {up}\n""")


def _remove(ns: str, port: str) -> None:
    netns.sh("tc", "-n", ns, "qdisc", "del", "dev", port, "clsact", check=False)
    _tell(ns, port, "")
    netns.sh("ip", "-n", ns, "link", "del", f"{port}-up", check=False)


def _tell(ns: str, port: str, text: str) -> bool:
    """Returns whether the link has a process."""
    with _socket(ns) as connection:
        connection.settimeout(ANSWER_SECONDS)
        try:
            connection.connect(_address(port))
            connection.send(text.encode())
            return connection.recv(2) == b"ok"
        except ConnectionError:
            return False


def _socket(ns: str) -> socket.socket:
    made: socket.socket = netns.inside(
        ns, lambda: socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET))
    return made


def _address(port: str) -> str:
    """An abstract address, which belongs to the network namespace."""
    return f"\0poor-link-{port}"
