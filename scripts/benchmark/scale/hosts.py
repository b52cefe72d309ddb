# SPDX-License-Identifier: Apache-2.0
"""Many hosts on one switch, arranged so that sharing a machine distorts their figures little."""
import contextlib
import fcntl
import functools
import os
import re
import secrets
import shutil
import signal
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from netlab import netns, underlay
from netlab.host import Host
from netlab.lab import Settings

SEEDS = 3
# The underlay is a /24, and one more host joins later.
HOSTS_MAX = 250


class Hosts:
    """`first` start together, and `newcomer` joins later. Each has a namespace for a container."""

    def __init__(self, settings: Settings, count: int, flags: Sequence[str]) -> None:
        self.bin = settings.bin
        self._prefix = settings.prefix
        self._flags = list(flags)
        self._switch = f"{self._prefix}sw"
        if self._namespaces():
            raise netns.LabError(f"namespaces named {self._prefix}* exist; run `scripts/lab down`, "
                                 "or set WEFT_LAB_PREFIX")
        # In memory, or all hosts would wait for one disk.
        self._folder = tempfile.mkdtemp(prefix="weft-scale-", dir="/dev/shm")
        self.password_file = f"{self._folder}/password"
        self.all = [Host(number, f"{self._prefix}h{number}", f"{self._folder}/h{number}", {})
                    for number in range(1, count + 2)]
        self.first, self.newcomer = self.all[:-1], self.all[-1]

    def pod_namespace(self, host: Host) -> str:
        return f"{self._prefix}p{host.number}"

    def build(self) -> None:
        Path(self.password_file).touch(0o600)
        Path(self.password_file).write_text(secrets.token_urlsafe(18))
        underlay.build(self._switch, {})
        # Otherwise the switch would run every packet through the IP firewall.
        with contextlib.suppress(FileNotFoundError):
            netns.sysctl(self._switch, **{"net__bridge__bridge-nf-call-iptables": 0})
        for host in self.all:
            underlay.connect(self._switch, host.number, host.ns)
            netns.add(self.pod_namespace(host))
            self._skip_arp(host)
        for host in self.all:
            host.make()

    def _skip_arp(self, host: Host) -> None:
        """N hosts that ask for N addresses would make the switch copy N³ broadcasts."""
        netns.sysctl(host.ns, net__ipv6__conf__eth0__disable_ipv6=1)
        netns.ip(host.ns, f"link set eth0 address {_mac(host)}",
                 *(f"neigh add {underlay.address(other.number)} lladdr {_mac(other)} dev eth0 "
                   "nud permanent" for other in self.all if other is not host))
        self._plug_in(host)

    def _plug_in(self, host: Host) -> None:
        netns.ip(self._switch, f"link set {host.name} master br0",
                 f"link set {host.name} type bridge_slave flood off")
        netns.sh("bridge", "-n", self._switch, "fdb", "replace", _mac(host), "dev", host.name,
                 "master", "static")

    def destroy(self, logs: str | None) -> None:
        # The end of a host's first process ends all its others.
        holders = [pid for host in self.all if netns.alive(pid := host.record.get("holder"))]
        for pid in holders:
            netns.signal_pid(pid, signal.SIGKILL)
        for pid in holders:
            netns.wait_gone(pid, 10)
        for namespace in self._namespaces():
            netns.delete(namespace)
        try:
            for host in self.all:
                if logs and os.path.exists(host.log):
                    os.makedirs(logs, exist_ok=True)
                    shutil.copy(host.log, f"{logs}/{host.name}.log")
        finally:
            shutil.rmtree(self._folder, ignore_errors=True)

    def _namespaces(self) -> list[str]:
        return list(netns.names(re.escape(self._prefix) + r"(sw|[hp]\d+)"))

    def launch(self, hosts: Sequence[Host]) -> None:
        """The daemons start at the same instant, when this returns."""
        with self._gate() as wait_at_gate:
            for host in hosts:
                seeds = [number for number in range(1, SEEDS + 1) if number != host.number]
                host.start(f"{self.bin}/weaver", self._flags, seeds, self.password_file,
                           len(self.first), wait_at_gate, functools.partial(self._prepare, host))

    @contextlib.contextmanager
    def _gate(self) -> Iterator[list[str]]:
        with open(f"{self._folder}/gate", "w", encoding="utf-8") as gate:
            fcntl.flock(gate, fcntl.LOCK_EX)
            yield ["sh", "-c", 'flock --shared "$0" true; exec "$@"', gate.name]
            fcntl.flock(gate, fcntl.LOCK_UN)

    def _prepare(self, host: Host) -> None:
        # Heartbeats follow the monotonic clock, and real hosts' clocks do not tick together.
        netns.shift_clock(host.number * 618_033_989 % 10**9)
        # The benchmark must go on measuring while many daemons saturate the machine.
        niceness = min(10, len(self.first) // 10)
        os.nice(niceness)
        with contextlib.suppress(OSError):
            Path("/proc/self/autogroup").write_text(str(niceness))

    def cut_power(self, host: Host) -> None:
        """The other hosts get neither a FIN nor a RST."""
        netns.ip(self._switch, f"link set {host.name} nomaster")
        host.kill()

    def restore_power(self, host: Host) -> None:
        self._plug_in(host)
        self.launch([host])

    def sent(self) -> tuple[int, int]:
        """Bytes and packets that all hosts have sent. A GSO batch counts as one packet."""
        text = netns.inside(self._switch, Path("/proc/thread-self/net/dev").read_text)
        ports = re.findall(r"^ *h\d+: *(\d+) +(\d+)", text, re.MULTILINE)
        return sum(int(size) for size, _ in ports), sum(int(packets) for _, packets in ports)

    def count_datagrams(self, lengths: range) -> Callable[[], int]:
        """Starts to count UDP datagrams of these lengths. Returns the function that ends it."""
        def nft(commands: str) -> str:
            return str(netns.sh(*netns.command(self._switch, "nft", commands)))

        def finish() -> int:
            found = re.findall(r"packets (\d+)", nft("list table bridge sizes"))
            nft("delete table bridge sizes")
            return int(found[0])
        nft("add table bridge sizes; "
            "add chain bridge sizes crossing { type filter hook forward priority 0; }; "
            f"add rule bridge sizes crossing udp length {lengths[0]}-{lengths[-1]} counter")
        return finish


def _mac(host: Host) -> str:
    return f"02:99:00:00:00:{host.number:02x}"
