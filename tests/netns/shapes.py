# SPDX-License-Identifier: Apache-2.0
"""Numbered traffic in the shapes that applications have, and what a path does to it."""
import contextlib
import socket
import struct
import threading
import time
from dataclasses import dataclass
from typing import NamedTuple

from harness import netns

SO_RCVBUFFORCE, IP_MTU, IPV6_MTU = 33, 14, 24
GROUPS = {socket.AF_INET: "239.77.0.1", socket.AF_INET6: "ff05::77"}
PORT = 9600
# On a busy machine, two bursts could otherwise meet in a queue that holds only one.
UNDER_WAY_MAX = 480
# The position of tcpi_rcv_ooopack in struct tcp_info.
OUT_OF_ORDER_AT = 224


@dataclass(frozen=True)
class Path:
    """Two namespaces, the interface that both use, and the receiver's address there."""
    source: str
    target: str
    interface: str
    address: str

    @property
    def family(self):
        return socket.AF_INET6 if ":" in self.address else socket.AF_INET

    def open(self, ns, kind=socket.SOCK_DGRAM):
        return netns.inside(ns, lambda: socket.socket(self.family, kind))

    def index(self, ns):
        return netns.inside(ns, lambda: socket.if_nametoindex(self.interface))

    def full_datagram(self):
        """The largest size that is not fragmented, as far as the sender knows the path."""
        with self.open(self.source) as sender:
            sender.connect((self.address, PORT))
            if self.family == socket.AF_INET:
                return sender.getsockopt(socket.IPPROTO_IP, IP_MTU) - 28
            return sender.getsockopt(socket.IPPROTO_IPV6, IPV6_MTU) - 48


class Damage(NamedTuple):
    lost: int = 0
    late: int = 0


def late(numbers):
    """Those that arrived after a higher or an equal one."""
    found, highest = [], -1
    for number in numbers:
        if number <= highest:
            found.append(number)
        highest = max(highest, number)
    return found


def late_beyond_one_change(numbers):
    """A change of queue splits a flow into two parts, each of which keeps its order."""
    last = max(late(numbers), default=-1)
    return late([n for n in numbers if n <= last]) + late([n for n in numbers if n > last])


class _Flow:
    def __init__(self, path, port, is_multicast):
        self.sender, self.receiver = path.open(path.source), path.open(path.target)
        self.receiver.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 24)
        self.receiver.bind(("", port))
        self.receiver.settimeout(2)
        if is_multicast:
            self._join(path)
        self.sender.connect((GROUPS[path.family] if is_multicast else path.address, port))
        self.sent, self.arrived, self.given_up = 0, [], 0

    def _join(self, path):
        group = socket.inet_pton(path.family, GROUPS[path.family])
        source, target = (struct.pack("i", path.index(ns)) for ns in (path.source, path.target))
        if path.family == socket.AF_INET:
            self.sender.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_IF, bytes(8) + source)
            self.receiver.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP,
                                     group + bytes(4) + target)
        else:
            self.sender.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_IF, source)
            self.receiver.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, group + target)

    def send(self, sizes):
        self.receive(UNDER_WAY_MAX - len(sizes))
        for size in sizes:
            self.sender.send(self.sent.to_bytes(4, "big") + bytes(size - 4))
            self.sent += 1

    def receive(self, under_way=0):
        try:
            while self.sent - self.given_up - len(self.arrived) > max(under_way, 0):
                self.arrived.append(int.from_bytes(self.receiver.recv(4), "big"))
        except TimeoutError:
            self.given_up = self.sent - len(self.arrived)

    def close(self):
        self.sender.close()
        self.receiver.close()


def datagrams(path, bursts, flows=1, is_multicast=False):
    """Each burst is a list of sizes, and the seconds to pause after it."""
    with contextlib.ExitStack() as stack:
        opened = [stack.enter_context(contextlib.closing(_Flow(path, PORT + n, is_multicast)))
                  for n in range(flows)]
        for sizes, pause in bursts:
            for flow in opened:
                flow.send(sizes)
            time.sleep(pause)
        for flow in opened:
            flow.receive()
    return Damage(lost=sum(flow.sent - len({*flow.arrived}) for flow in opened),
                  late=sum(len(late(flow.arrived)) for flow in opened))


def _frames(path, keyframe):
    size = min(1316, path.full_datagram())
    return ([([size] * keyframe, 0.04)] + [([size] * 4 + [564], 0.04)] * 14) * 3


def video(path):
    """MPEG-TS at 25 frames a second, with keyframes of 400 kB."""
    return datagrams(path, _frames(path, 300))


def images(path):
    """The largest bursts that the reference promises, at 9 Mbit/s."""
    return datagrams(path, [([path.full_datagram()] * 420, 0.5)] * 3)


def voice(path):
    return datagrams(path, [([172], 0.02)] * 50, flows=4)


def fragments(path):
    """Datagrams of two and of four fragments among whole ones. The ports decide which worker a flow
    gets, so there are several flows."""
    sizes = [1472, 300, 5000, path.full_datagram(), 1472, 700]
    return datagrams(path, [(sizes, 0.06)] * 15, flows=6)


def multicast(path):
    return datagrams(path, _frames(path, 200), is_multicast=True)


def responses(path):
    """One TCP connection carries 500 kB twice a second. A lost segment makes later ones count."""
    size, count = 500_000, 3
    with path.open(path.target, socket.SOCK_STREAM) as listener, \
            path.open(path.source, socket.SOCK_STREAM) as sender:
        listener.bind(("", 0))
        listener.listen()
        sender.settimeout(20)
        sender.connect((path.address, listener.getsockname()[1]))
        with listener.accept()[0] as receiver, receiver.makefile("rb") as stream:
            receiver.settimeout(20)
            arrived = 0
            for _ in range(count):
                writer = threading.Thread(target=sender.sendall, args=[bytes(size)])
                writer.start()
                arrived += len(stream.read(size))
                writer.join()
                time.sleep(0.5)
            info = receiver.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 256)
    return Damage(lost=size * count - arrived,
                  late=struct.unpack_from("I", info, OUT_OF_ORDER_AT)[0])


ALL = (video, images, voice, fragments, responses, multicast)
