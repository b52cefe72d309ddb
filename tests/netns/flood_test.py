#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Containers broadcast while a host returns to a full mesh. For a second, each of the other hosts
believes that it is that host's only neighbor, which must not cause a broadcast storm."""
import collections
import contextlib
import socket
import struct
import threading
import time

from harness import check, lab, main, netns, running, state, status, wait_for

HOSTS = 5
RETURNING = HOSTS
STAYING = range(1, HOSTS)
ETHERTYPE = 0x88b5  # for local experiments
SO_RCVBUFFORCE = 33
PAYLOAD = struct.Struct(">BI")  # sending host, sequence number


class Container:
    """Sends numbered broadcasts, and counts the copies of the others'."""

    def __init__(self, host):
        self.host = host
        self.sent = 0
        self.copies = collections.Counter()
        self.socket = netns.inside(state().pod(f"p{host}")["netns"], self._open)

    @staticmethod
    def _open():
        raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        raw.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
        raw.bind(("eth0", ETHERTYPE))
        return raw

    def send(self):
        header = b"\xff" * 6 + self.socket.getsockname()[4] + struct.pack(">H", ETHERTYPE)
        with contextlib.suppress(OSError):  # the kernel's queues are full
            self.socket.send((header + PAYLOAD.pack(self.host, self.sent)).ljust(60, b"\0"))
            self.sent += 1

    def heard(self, host):
        """Returns the sequence numbers that have arrived from a host."""
        with contextlib.suppress(BlockingIOError):
            for _ in range(100_000):
                frame = self.socket.recv(60, socket.MSG_DONTWAIT)
                self.copies[PAYLOAD.unpack_from(frame, 14)] += 1
        return {number for sender, number in self.copies if sender == host}


@contextlib.contextmanager
def broadcasting(*containers):
    done = threading.Event()

    def send():
        while not done.wait(0.05):
            for container in containers:
                container.send()

    thread = threading.Thread(target=send)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def link_ends(hosts):
    """The number of established link ends in the topology of each of these hosts."""
    return [status(f"h{host}", "peers").count("established") for host in hosts]


def host_returns(name, *options, prepare=lambda: None):
    with running("--hosts", str(HOSTS), *options):
        prepare()
        lab("stop", f"h{RETURNING}")
        # The stopped host's own record still lists its links.
        wait_for(f"{name}: the others see the host go", 30,
                 lambda: max(link_ends(STAYING)) <= (HOSTS - 1) ** 2)
        pods = {host: Container(host) for host in range(1, HOSTS + 1)}
        steady, returning = pods[1], pods[RETURNING]
        with broadcasting(steady, returning):
            lab("start", f"h{RETURNING}")
            wait_for(f"{name}: all agree on the topology again", 30,
                     lambda: min(link_ends(pods)) == HOSTS * (HOSTS - 1))
            time.sleep(0.5)
        wait_for(f"{name}: the returning host's last broadcast reaches every container", 5,
                 lambda: all(returning.sent - 1 in pods[host].heard(RETURNING) for host in STAYING))
        wait_for(f"{name}: its own container receives broadcasts", 5,
                 lambda: steady.sent - 1 in returning.heard(1))
        wait_for(f"{name}: no broadcast between the other hosts is lost", 5,
                 lambda: all(len(pods[host].heard(1)) == steady.sent for host in STAYING[1:]))
        most = max(max(pod.copies.values(), default=0) for pod in pods.values())
        check(f"{name}: no broadcast arrives more than twice", most <= 2, f"at most {most}")


def encrypted():
    host_returns("swift", "--password", "x")


def unencrypted():
    host_returns("fastdp", "--no-password")


def partly_in_the_kernel():
    """The returning weaver adopts a broadcast tree that the kernel and the workers share."""
    def prepare():
        lab("stop", "h2")
        state().start_host("h2", ["--no-fastdp"])

        def overlays():
            lines = status(f"h{RETURNING}", "connections").splitlines()
            return sorted("fastdp" in line for line in lines if "established" in line)
        wait_for("mixed: the kernel carries all links but one", 30,
                 lambda: overlays() == [False, True, True, True]
                 and min(link_ends(range(1, HOSTS + 1))) == HOSTS * (HOSTS - 1))
        time.sleep(0.5)
    host_returns("mixed", "--no-password", prepare=prepare)


main(encrypted, unencrypted, partly_in_the_kernel)
