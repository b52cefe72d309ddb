# SPDX-License-Identifier: Apache-2.0
"""weave-npc in a network namespace, and the scripted API server that it follows there."""
import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
import time
import types
import typing

from netlab import netns
from netlab.lab import ROOT

sys.path.append(f"{ROOT}/tests/netns")
import kube_api  # noqa: E402  (the path comes first)

API = ("127.0.0.1", 6443)
SYNC_SECONDS_MAX = 120


@contextlib.contextmanager
def api_server(fill: typing.Callable[[typing.Any], None],
               *namespaces: str) -> typing.Iterator[typing.Any]:
    """One that listens on the loopback address of each namespace, its store filled before."""
    api = kube_api.ApiServer()
    api.rights = types.SimpleNamespace(allow=lambda *_: True)
    api.page_max = 10_000
    # Such servers run elsewhere, and send one a minute: here each would wake programs on the cores
    # that are measured.
    kube_api.BOOKMARK_SECONDS = 60.0
    fill(api.store)
    try:
        for ns in namespaces:
            api.listen(netns.inside(ns, lambda: socket.create_server(API)))
        yield api
    finally:
        api.stop()


class Npc:
    """weave-npc, until close()."""

    def __init__(self, ns: str, node: str, directory: str) -> None:
        self._directory = directory
        os.makedirs(directory, exist_ok=True)
        binary = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin") + "/weave-npc"
        env = {"PATH": os.environ["PATH"], "HOSTNAME": node, "WEFT_NPC_DIR": directory}
        with open(f"{directory}/log", "w", encoding="utf-8") as log:
            self._process = subprocess.Popen(
                netns.command(ns, binary, "--server", f"http://{API[0]}:{API[1]}"), env=env,
                stderr=log)
        self.pid = self._process.pid

    def ask(self, method: str, target: str) -> str:
        connection = http.client.HTTPConnection("npc", timeout=10)
        connection.sock = socket.socket(socket.AF_UNIX)
        with contextlib.closing(connection):
            connection.sock.settimeout(10)
            connection.sock.connect(f"{self._directory}/npc.sock")
            connection.request(method, target)
            return connection.getresponse().read().decode()

    def wait_closed(self, pods: int) -> None:
        """Until the kernel has the policies of so many pods of the node."""
        end = time.monotonic() + SYNC_SECONDS_MAX
        while True:
            with contextlib.suppress(OSError):
                if f"Pods isolated here: {pods} for ingress" in self.ask("GET", "/status"):
                    return
            if self._process.poll() is not None or time.monotonic() > end:
                with open(f"{self._directory}/log", encoding="utf-8") as log:
                    raise netns.LabError(f"weave-npc has no policies: {log.read()[-500:]}")
            time.sleep(0.02)

    def pause(self, wanted: bool) -> None:
        self._process.send_signal(signal.SIGSTOP if wanted else signal.SIGCONT)

    def wait_tables(self, ns: str) -> None:
        """Until it has noticed that its tables are gone, and made them again."""
        end = time.monotonic() + SYNC_SECONDS_MAX
        while "weft-policy" not in netns.sh(*netns.command(ns, "nft", "list", "tables")):
            if time.monotonic() > end:
                raise netns.LabError("weave-npc does not restore its tables")
            time.sleep(0.02)
        self.wait_closed(1)

    def close(self) -> None:
        self._process.kill()
        self._process.wait()
