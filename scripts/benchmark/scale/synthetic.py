# SPDX-License-Identifier: Apache-2.0
"""The cost for one real daemon in a mesh whose other hosts are only data (tests/sim/crowd.h)."""
import contextlib
import http.client
import json
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from netlab import netns, underlay
from netlab.lab import Settings

from .hosts import Hosts
from .mesh import Missed
from .phases import Figure

TARGET = "tests/sim/weft-crowd"
HOSTS = range(20, 3001)
GATE = "10.101.0.1"
REAL_NAME = "7e:00:00:00:00:01"
# Each host replaces one container in this time.
CHURN_SECONDS = 100
# Hosts keep a pod's announcement for this long.
POD_NEWS_SECONDS = 180


class SyntheticMesh:
    """Without names, the daemon is set up like a Kubernetes node, and the other hosts run pods."""

    def __init__(self, settings: Settings, size: int, names: int, patience: float,
                 window: float) -> None:
        self.size, self.names, self.patience, self.window = size, names, patience, window
        self.hosts = Hosts(settings, 1, [])
        self.real, self._other = self.hosts.all
        self._crowd: subprocess.Popen[bytes] | None = None

    def launch(self, program: str, flags: Sequence[str]) -> None:
        self.hosts.build()
        netns.ip(self._other.ns, f"addr add {GATE}/32 dev lo")
        netns.ip(self.real.ns, f"route add {GATE} via {underlay.address(self._other.number)}")
        password = Path(self.hosts.password_file).read_text()
        self._crowd = subprocess.Popen(
            netns.command(self._other.ns, program, str(self.size), str(self.names), password),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        if not self._crowd.stdout or self._crowd.stdout.readline() != b"ready\n":
            raise Missed("the synthetic mesh did not start")
        own = [f"--name={REAL_NAME}", "--no-discovery", "--ipalloc-init=observer",
               *([] if self.names else ["--no-dns"])]
        self.real.start(f"{self.hosts.bin}/weaver", [*own, *flags], [GATE],
                        self.hosts.password_file)

    def destroy(self, logs: str | None) -> None:
        if self._crowd:
            self._crowd.kill()
            self._crowd.wait()
        self.hosts.destroy(logs)

    def cause(self, events: str, pause: float) -> None:
        """The letters are those of tests/sim/crowd_main.cc."""
        assert self._crowd and self._crowd.stdin
        for letter in events:
            self._crowd.stdin.write(letter.encode())
            time.sleep(pause)

    def request(self, target: str) -> str:
        status, body = self.real.http("GET", target, self.patience)
        if status != 200:
            raise Missed(f"{target} answered {status}: {body[:200]}")
        return str(body)

    def cpu_ms(self, work: Callable[[], object] | None = None) -> float:
        """The daemon's CPU time during the work, or without one since it started."""
        pid = self.real.record["weaver"]
        # The process's clock includes helper threads that have ended. See clock_getcpuclockid(3).
        clock = ~pid << 3 | 2
        before = time.clock_gettime(clock) if work else 0
        if work:
            work()
        return 1000 * (time.clock_gettime(clock) - before)

    def memory_mb(self, field: str) -> float:
        status = Path(f"/proc/{self.real.record['weaver']}/status").read_text()
        return int(re.findall(rf"{field}:\s+(\d+)", status)[0]) / 1024


def start(mesh: SyntheticMesh) -> Iterator[Figure]:
    def knows_all() -> bool:
        metrics = mesh.request("/metrics")
        names = re.findall(r"^weave_dns_entries (\S+)", metrics, re.MULTILINE) or [0]
        return (float(names[0]) >= (mesh.size - 2) * mesh.names
                and len(json.loads(mesh.request("/report?format=/IPAM/Entries")) or []) > 1)

    end = time.monotonic() + mesh.patience
    mesh.real.wait_http("/readyz", (200,), end)
    time.sleep(5)
    while not knows_all():
        if time.monotonic() > end:
            raise Missed("the daemon did not learn the whole mesh in time")
        time.sleep(5)
    yield Figure("start_cpu_ms", "own start, CPU ms", mesh.cpu_ms())
    yield Figure("rss_mb", "RSS, MB", mesh.memory_mb("VmRSS"))


def idle(mesh: SyntheticMesh) -> Iterator[Figure]:
    yield Figure("idle_cpu_ms_per_s", "idle, CPU ms/s",
                 mesh.cpu_ms(lambda: time.sleep(mesh.window)) / mesh.window)


def _follow_pods(mesh: SyntheticMesh, heard: set[str]) -> None:
    """Asks for new pods as weave-npc does, until the daemon ends."""
    since = ""
    with contextlib.suppress(OSError, http.client.HTTPException, netns.LabError):
        while True:
            answer = json.loads(mesh.real.http("GET", "/pods?family=all" + since, mesh.patience,
                                               f"{mesh.real.folder}/weaver.sock")[1])
            since = "&since=" + answer["next"]
            heard.update(pod["uid"] for pod in answer["pods"])


def churn(mesh: SyntheticMesh) -> Iterator[Figure]:
    rate = mesh.size / CHURN_SECONDS
    count = max(1, round(rate * mesh.window))
    heard: set[str] = set()
    if not mesh.names:
        threading.Thread(target=_follow_pods, args=(mesh, heard), daemon=True).start()
        mesh.cause("p" * round(rate * POD_NEWS_SECONDS), 0.002)
        time.sleep(3)
    before = len(heard)
    cpu = mesh.cpu_ms(lambda: mesh.cause(("n" if mesh.names else "p") * count, 1 / rate))
    if not mesh.names and len(heard) - before < count / 2:
        raise Missed(f"the daemon passed on {len(heard) - before} of {count} new pods")
    yield Figure("churn_cpu_ms_per_s", "each host replaces a container every 100 s, CPU ms/s",
                 cpu * rate / count)


def restart(mesh: SyntheticMesh) -> Iterator[Figure]:
    yield Figure("restart_cpu_ms", "another host restarts, CPU ms",
                 mesh.cpu_ms(lambda: mesh.cause("du" * 10, 0.6)) / 10)


def status(mesh: SyntheticMesh) -> Iterator[Figure]:
    cpu = mesh.cpu_ms(lambda: [mesh.request("/status/connections?format=json") for _ in range(5)])
    yield Figure("connections_cpu_ms", "`/status/connections`, CPU ms", cpu / 5)
    answer = mesh.request("/report?format=json&only=mesh")
    if len(json.loads(answer)["Router"]["Peers"]) != mesh.size:
        raise Missed("the agent's report lacks hosts")
    yield Figure("agent_bytes_per_host", "the agent's request, bytes per host",
                 len(answer) / mesh.size)
    yield Figure("peak_mb", "peak RSS so far, MB", mesh.memory_mb("VmHWM"))


def report(mesh: SyntheticMesh) -> Iterator[Figure]:
    done = subprocess.run(mesh.real.command(f"{mesh.hosts.bin}/weave", "report"),
                          capture_output=True, check=False)
    if done.returncode != 0:
        raise Missed(done.stderr.decode(errors="replace").strip())
    yield Figure("report_mb", "`weave report`, MB", len(done.stdout) / 1e6)
    yield Figure("report_peak_mb", "peak RSS after `weave report`, MB", mesh.memory_mb("VmHWM"))


PHASES = {phase.__name__: phase for phase in (start, idle, churn, restart, status, report)}
