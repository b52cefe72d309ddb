# SPDX-License-Identifier: Apache-2.0
"""A container on each host, kept as a runtime would keep it, which talks to all the others."""
import collections
import contextlib
import dataclasses
import select
import socket
import threading
import time

from netlab import netns, pod
from netlab.host import Host

CANARY = b"weft-chaos-plaintext-canary"
PORT = 9400
FORBIDDEN_PORT = 9401  # under access rules
ALIAS = "talker"
INTERVAL = 0.2


@dataclasses.dataclass(eq=False)
class Container:
    host: int
    name: str
    record: dict[str, str]
    forbidden: socket.socket
    socket: socket.socket
    since: float
    died: float | None = None
    named: bool = False

    @property
    def address(self) -> str:
        return self.record["address"].split("/")[0]

    def close(self) -> None:
        self.socket.close()
        self.forbidden.close()


class Containers:
    def __init__(self, hosts: dict[int, Host], bin_dir: str, prefix: str) -> None:
        self._hosts = hosts
        self._bin = bin_dir
        self._prefix = prefix
        self._made = 0
        # What a host sends, only the target's host can deny.
        self._of_hosts = {number: netns.inside(host.ns, lambda: _open(0))
                          for number, host in hosts.items()}
        self._lock = threading.Lock()
        self._over = threading.Event()
        self._wanted = set(hosts)
        self._undeleted: dict[int, list[Container]] = {number: [] for number in hosts}
        self.live: dict[int, Container] = {}
        self.dead: list[Container] = []
        # When the first host's container last had an answer from the second's.
        self.answered: dict[tuple[int, int], float] = {}
        # The host and time of each packet that has arrived at FORBIDDEN_PORT.
        self.intrusions: collections.deque[tuple[int, float]] = collections.deque()
        self._threads = [threading.Thread(target=self._talk),
                         *(threading.Thread(target=self._keep, args=(n,)) for n in hosts)]
        for thread in self._threads:
            thread.daemon = True
            thread.start()

    def close(self) -> None:
        self._over.set()
        for thread in self._threads:
            thread.join(1)

    def stop(self, number: int) -> None:
        """The host's container dies. Its DEL, and a new one, follow after start()."""
        with self._lock:
            self._wanted.discard(number)
            container = self.live.pop(number, None)
            if container:
                container.died = time.monotonic()
                container.close()
                self.dead.append(container)
                self._undeleted[number].append(container)
        if container:
            netns.delete(container.record["netns"])

    def start(self, number: int) -> None:
        self._wanted.add(number)

    def _keep(self, number: int) -> None:
        """ADD and DEL fail or hang during some faults, and are repeated."""
        while not self._over.wait(INTERVAL):
            if number not in self._wanted:
                continue
            try:
                self._delete_dead(number)
                if number not in self.live:
                    self._add(number)
                self._name(number)
            except (netns.LabError, OSError):
                self._over.wait(1)

    def _delete_dead(self, number: int) -> None:
        while self._undeleted[number]:
            record = self._undeleted[number][0].record
            pod.call(self._hosts[number], self._bin, "DEL", record["container"], record["netns"])
            self._undeleted[number].pop(0)

    def _add(self, number: int) -> None:
        with self._lock:
            self._made += 1
            name = f"p{self._made}"
        host = self._hosts[number]
        record = pod.attach(host, self._bin, name, self._prefix + name)
        sockets = netns.inside(record["netns"], lambda: (_open(FORBIDDEN_PORT), _open(PORT)))
        container = Container(number, name, record, sockets[0], sockets[1], time.monotonic())
        with self._lock:
            if number not in self._wanted:  # the host went down meanwhile
                container.close()
                netns.delete(record["netns"])
                self._undeleted[number].append(container)
                return
            self.live[number] = container

    def _name(self, number: int) -> None:
        one = self.live.get(number)
        if one and not one.named:
            path = f"/name/{one.record['container']}/{one.address}"
            one.named = all(self._hosts[number].http("PUT", f"{path}?fqdn={name}.weave.local")[0]
                            < 300 for name in (one.name, ALIAS))

    def _talk(self) -> None:
        next_round = 0.0
        while not self._over.is_set():
            with self._lock:
                live = {one.socket: one for one in self.live.values()}
                if time.monotonic() >= next_round:
                    next_round = time.monotonic() + INTERVAL
                    self._ask_all()
                for ready in select.select(list(live), [], [], 0)[0]:
                    self._receive(live[ready])
                for one in live.values():
                    with contextlib.suppress(OSError):
                        while one.forbidden.recv(100):
                            self.intrusions.append((one.host, time.monotonic()))
            time.sleep(0.02)

    def _ask_all(self) -> None:
        for source in self.live.values():
            for target in self.live.values():
                with contextlib.suppress(OSError):
                    if source is not target:
                        source.socket.sendto(b"?" + CANARY, (target.address, PORT))
                        source.forbidden.sendto(CANARY, (target.address, FORBIDDEN_PORT))
                        self._of_hosts[source.host].sendto(CANARY, (target.address, FORBIDDEN_PORT))

    def _receive(self, container: Container) -> None:
        with contextlib.suppress(OSError):
            while True:
                message, sender = container.socket.recvfrom(100)
                if message.startswith(b"?"):
                    container.socket.sendto(bytes([container.host]) + CANARY, sender)
                else:
                    self.answered[container.host, message[0]] = time.monotonic()


def _open(port: int) -> socket.socket:
    made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    made.bind(("", port))
    made.setblocking(False)
    return made
