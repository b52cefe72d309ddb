# SPDX-License-Identifier: Apache-2.0
"""The traffic of each measurement. Each function returns its main figure first."""
import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from netlab import netns, poor_link, underlay
from netlab.lab import Lab

from .. import daemon, traffic, variants
from ..variants import Pods
from . import probes, weights
from .meshes import Mesh, neighbor

Figures = dict[str, float]
PROBES = (sys.executable, "-IS", probes.__file__)
GRACE_SECONDS = 60
RAMP_SECONDS = 0.6
SETTLE_SECONDS = 3
NGINX = """daemon off; master_process off; pid pid; events {}
http {
  access_log off; sendfile on; tcp_nopush on; keepalive_requests 1000000;
  server { listen 80; root .; }
}
"""


@contextlib.contextmanager
def _process(ns: str, *argv: object) -> Iterator[subprocess.Popen[str]]:
    """Without CPU weights, its session gives it a share of the cores, as a container would have."""
    command = weights.in_container(ns, netns.command(ns, *map(str, argv)))
    with subprocess.Popen(command, text=True, start_new_session=True,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def _output(process: subprocess.Popen[str], seconds: float) -> str:
    output, errors = process.communicate(timeout=seconds + GRACE_SECONDS)
    if process.returncode != 0:
        raise netns.LabError(f"{process.args!r}: {(errors or output).strip()[-300:]}")
    return output


def _run(ns: str, seconds: float, *argv: object) -> str:
    with _process(ns, *argv) as process:
        return _output(process, seconds)


@contextlib.contextmanager
def _server(ns: str, port: int, *argv: object) -> Iterator[None]:
    with _process(ns, *argv):
        traffic._wait_listening(ns, port)
        yield


@contextlib.contextmanager
def _iperf(ends: Pods, streams: int, seconds: int,
           omit: int = 0) -> Iterator[subprocess.Popen[str]]:
    with (_server(ends.second, 5201, "iperf3", "-s", "-i0"),
          _process(ends.first, "iperf3", "-J", "-i0", "-c", ends.address, "-P", streams,
                   "-t", seconds, "-O", omit) as client):
        yield client


def _goodput(client: subprocess.Popen[str], seconds: int) -> Figures:
    answer = json.JSONDecoder().raw_decode(_output(client, seconds))[0]
    if "error" in answer:
        raise netns.LabError(f"iperf3: {answer['error']}")
    if (used := answer["end"]["sender_tcp_congestion"]) != "cubic":
        raise netns.LabError(f"TCP uses {used}; load the kernel module tcp_cubic")
    return {"Mbit/s": answer["end"]["sum_received"]["bits_per_second"] / 1e6}


def _counter(ns: str, name: str) -> int:
    return int(json.loads(_run(ns, 0, "nstat", "-asjz", name))["kernel"][name])


def stream(mesh: Mesh, seconds: int, streams: int = 1, omit: int = 0) -> Figures:
    with _iperf(mesh.pods, streams, seconds, omit) as client:
        return _goodput(client, seconds + omit)


@contextlib.contextmanager
def _redis(pods: Pods, clients: int, requests: int) -> Iterator[subprocess.Popen[str]]:
    with (tempfile.TemporaryDirectory(prefix="weft-bench-") as directory,
          _server(pods.second, 6379, "redis-server", "--save", "", "--dir", directory,
                  "--protected-mode", "no"),
          _process(pods.first, "redis-benchmark", "-h", pods.address, "--csv", "-t", "set",
                   "-d", 100, "-c", clients, "-n", requests) as client):
        yield client


def redis(mesh: Mesh, seconds: int, clients: int, requests: int) -> Figures:
    """redis-benchmark has no time limit, so `requests` stand for a second."""
    with _redis(mesh.pods, clients, requests * seconds) as client:
        text = _output(client, seconds)
    return {"requests/s": float(re.findall(r'"SET","([\d.]+)"', text)[0])}


def nginx(mesh: Mesh, seconds: int, size: int, connection: str = "keep-alive") -> Figures:
    with tempfile.TemporaryDirectory(prefix="weft-bench-") as directory:
        Path(directory, "file").write_bytes(bytes(size))
        Path(directory, "conf").write_text(NGINX)
        with _server(mesh.pods.second, 80, "nginx", "-e", "stderr", "-p", directory,
                     "-c", "conf"):
            text = _run(mesh.pods.first, seconds, "wrk", "-t1", "-c64", "-d", seconds,
                        "-H", f"Connection: {connection}", f"http://{mesh.pods.address}/file")
    if "Non-2xx" in text:
        raise netns.LabError(f"nginx did not serve the file: {text}")
    return {"requests/s": float(re.findall(r"Requests/sec: *(\S+)", text)[0])}


# Keeps the first pods busy for at least so many seconds, and fills in its own figures at the end.
Busy = Callable[[Pods, int], contextlib.AbstractContextManager[Figures]]


@contextlib.contextmanager
def busy_streams(pods: Pods, seconds: int) -> Iterator[Figures]:
    figures: Figures = {}
    with _iperf(pods, 16, seconds) as client:
        yield figures
        figures["busy Mbit/s"] = _goodput(client, seconds)["Mbit/s"]


@contextlib.contextmanager
def busy_transfers(pods: Pods, seconds: int) -> Iterator[Figures]:
    figures: Figures = {}
    with (_server(pods.second, probes.PORT, *PROBES, "sink"),
          _process(pods.first, *PROBES, "crowd", pods.address, seconds) as client):
        yield figures
        figures["busy transfers/s"] = json.loads(_output(client, seconds))["count"] / seconds


@contextlib.contextmanager
def busy_redis(pods: Pods, _seconds: int) -> Iterator[Figures]:
    with _redis(pods, 50, 10**9) as client:
        yield {}
        _require_running(client)


@contextlib.contextmanager
def busy_cores(pods: Pods, _seconds: int) -> Iterator[Figures]:
    """Each of the two pods has one CPU-bound program for each core."""
    with contextlib.ExitStack() as stack:
        programs = [stack.enter_context(_process(ns, "sha256sum", "/dev/zero"))
                    for ns in (pods.first, pods.second) for _ in os.sched_getaffinity(0)]
        yield {}
        for program in programs:
            _require_running(program)


def _require_running(process: subprocess.Popen[str]) -> None:
    if process.poll() is not None:
        raise netns.LabError(f"{process.args!r} ended early: {_output(process, 0)}")


def quiet(mesh: Mesh, seconds: int, busy: Busy) -> Figures:
    with (neighbor(mesh, 1) as (first, _), neighbor(mesh, 2) as (second, address),
          _server(second, probes.PORT, *PROBES, "echo")):
        traffic._wait_connected(Pods(first, second, address))
        with busy(mesh.pods, seconds + 1) as its_figures:
            time.sleep(RAMP_SECONDS)
            found = json.loads(_run(first, seconds, *PROBES, "quiet", address, seconds))
        return {**found, **its_figures}


def on_busy_hosts(mesh: Mesh, seconds: int, load: Callable[[Mesh, int], Figures]) -> Figures:
    with (neighbor(mesh, 1) as (first, _), neighbor(mesh, 2) as (second, address),
          busy_cores(Pods(first, second, address), seconds)):
        return load(mesh, seconds)


def transfers(mesh: Mesh, seconds: int) -> Figures:
    pods = mesh.pods
    counters = {"out of order": (pods.second, "TcpExtTCPOFOQueue"),
                "retransmitted": (pods.first, "TcpRetransSegs")}
    with _server(pods.second, probes.PORT, *PROBES, "sink"):
        before = {key: _counter(*where) for key, where in counters.items()}
        found = json.loads(_run(pods.first, seconds, *PROBES, "transfers", pods.address, seconds))
    count = found.pop("count")
    return {**found, **{key: (_counter(*where) - before[key]) / count
                        for key, where in counters.items()}}


def lossy(mesh: Mesh, seconds: int) -> Figures:
    poor_link.shape(mesh.ns("sw"), "h2", f"{variants.SLOW_LINK} loss=1%")
    return stream(mesh, seconds - seconds // 3, streams=8, omit=seconds // 3)


def uplink(mesh: Mesh, seconds: int, from_host: bool = False) -> Figures:
    """The queue must be the host's own, so this is HTB and not one of the lab's links."""
    hosts = Pods(mesh.ns("h1"), mesh.ns("h2"), underlay.address(2))
    ends, watched = hosts if from_host else mesh.pods, seconds - seconds // 3
    netns.sh("tc", "-n", hosts.first, "-batch", "-", stdin="""\
        qdisc add dev eth0 root handle 1: htb default 1
        class add dev eth0 parent 1: classid 1:1 htb rate 10mbit quantum 1514\n""")
    with _iperf(ends, 4, seconds) as upload:
        time.sleep(seconds // 3)
        text = _run(hosts.first, seconds, "ping", "-n", "-i0.2", "-c", 5 * watched, hosts.address)
        times = [float(ms) for ms in re.findall(r"time=([\d.]+) ms", text)]
        return {"mean ms": statistics.mean(times), **_goodput(upload, seconds)}


def memory(mesh: Mesh, _seconds: int) -> Figures:
    time.sleep(SETTLE_SECONDS)
    return {"MB": max(daemon.resident_mb(host.record["weaver"])
                      for host in Lab(mesh.settings).hosts())}
