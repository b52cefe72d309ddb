# SPDX-License-Identifier: Apache-2.0
"""One standalone host without systemd: its power, its programs, and the commands run on it."""
import contextlib
import dataclasses
import json
import os
import shlex
import shutil
import subprocess
import time
import uuid

from netlab import netns, privileges
from netlab.host import Host

from . import shim
from .findings import Interval
from .network import DNS_SERVER

PROGRAMS = ("weave-net", "weave-npc")
COMMAND_SECONDS = 45
TIMEOUT_SECONDS_MIN = 5  # a command that fails sooner is not taken to have timed out
# /run and /var/lib are each host's own, and only /var/lib outlives a boot.
CONFIG = "/var/lib/weaver.conf"
ADMIN_KEY = "--admin-key=/var/lib/admin.key"


class CommandFailed(Exception):
    """A command that the documentation says would work."""

    def __init__(self, text: str, waited: Interval | None = None) -> None:
        """`waited`: when it ran, if that was long enough for a timeout."""
        super().__init__(text)
        self.waited = waited


@dataclasses.dataclass(frozen=True)
class Process:
    pid: str
    descriptors: int
    resident_kb: int
    excess_privileges: str = ""


class Machine:
    def __init__(self, name: str, prefix: str, directory: str) -> None:
        self.name, self.ns = name, prefix + name
        self.host = Host(int(name[1:]), self.ns, f"{directory}/{name}", {"http": "127.0.0.1:6784"})
        self.peer_name = ""  # once it has joined
        self.is_gateway = False
        self.bin = f"{self.host.folder}/bin"
        self.disk = f"{self.host.folder}/var-lib"
        self.environment = dict(os.environ, WEFT_CONFIG=CONFIG, WEFT_LOG_DIR=self.host.folder,
                                PATH=f"{self.bin}:{os.environ['PATH']}")
        os.makedirs(self.disk)
        with open(f"{self.disk}/resolv.conf", "w", encoding="utf-8") as file:
            file.write(f"nameserver {DNS_SERVER}\n")

    def install(self, programs: str, weaver: str = "") -> None:
        """`weave` is copied, because it starts the weaver beside itself."""
        shutil.rmtree(self.bin, ignore_errors=True)
        os.makedirs(self.bin)
        shutil.copy(f"{programs}/weave", f"{self.bin}/weave")
        for name in PROGRAMS:
            os.symlink(f"{programs}/{name}", f"{self.bin}/{name}")
        os.symlink(shim.wrap(weaver or f"{programs}/weaver", self.host), f"{self.bin}/weaver")

    def configure(self, *settings: str) -> None:
        with open(f"{self.disk}/weaver.conf", "a", encoding="utf-8") as file:
            file.writelines(f"{setting}\n" for setting in settings)

    def power_on(self) -> None:
        shutil.rmtree(f"{self.host.folder}/run", ignore_errors=True)
        netns.add(self.ns)
        self.host.make()
        # Each boot is on other hardware, so a host that is mistaken for a clone stays away.
        self.host.set_machine_uuid(str(uuid.uuid4()))

    def power_off(self) -> None:
        netns.delete(self.ns)

    def wipe(self) -> None:
        for name in {*os.listdir(self.disk)} - {"resolv.conf"}:
            path = f"{self.disk}/{name}"
            shutil.rmtree(path) if os.path.isdir(path) else os.remove(path)

    def start(self, *argv: str) -> subprocess.Popen[str]:
        return subprocess.Popen(self.host.command(*argv), stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                errors="replace", env=self.environment)

    def run(self, *argv: str, stdin: str = "", seconds: float = COMMAND_SECONDS,
            **variables: str) -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run(self.host.command(*argv), input=stdin, capture_output=True,
                                  text=True, errors="replace", timeout=seconds, check=False,
                                  env=self.environment | variables)
        except subprocess.TimeoutExpired:
            return subprocess.CompletedProcess(argv, 124, "", f"no result in {seconds} s")

    def must(self, *argv: str, stdin: str = "", accepted: tuple[int, ...] = (0,),
             **variables: str) -> str:
        return self.checked(*argv, stdin=stdin, accepted=accepted, **variables).stdout.strip()

    def checked(self, *argv: str, stdin: str = "", accepted: tuple[int, ...] = (0,),
                **variables: str) -> subprocess.CompletedProcess[str]:
        begin = time.monotonic()
        done = self.run(*argv, stdin=stdin, seconds=COMMAND_SECONDS, **variables)
        if done.returncode not in accepted:
            end = time.monotonic()
            raise CommandFailed(f"on {self.name}, `{shlex.join(argv)}` exited with "
                                f"{done.returncode}: {(done.stderr or done.stdout).strip()}",
                                (begin, end) if end - begin >= TIMEOUT_SECONDS_MIN else None)
        return done

    def weave(self, *words: str) -> str:
        return self.must("weave", *words)

    def expose(self, *words: str) -> str:
        """As the guides do it: only a gateway forwards, if this version offers the choice."""
        return self.weave("expose", *([] if self.is_gateway else ["--no-forward"]), *words)

    def sign(self, *words: str, stdin: str = "") -> str:
        """Status 3 means that the change is stored, but not in force everywhere."""
        return self.must("weave", *words, ADMIN_KEY, stdin=stdin, accepted=(0, 3))

    def problems(self) -> str:
        """What a failing `weave status --check` prints; empty if it succeeds."""
        done = self.run("weave", "status", "--check", seconds=20)
        return (done.stderr or done.stdout or "failed").strip() if done.returncode else ""

    def condition_codes(self, only_problems: bool = False) -> list[str]:
        done = self.run("weave", "report", "-f", "/Conditions", seconds=20)
        return [one["Code"] for one in json.loads(done.stdout or "[]")
                if not only_problems or one["Severity"] == "problem"]

    def connections(self) -> dict[str, str]:
        """The remote address of each established one, by peer name."""
        done = self.run("weave", "report", "-f", "/Router/Connections", seconds=20)
        return {one["Peer"]: one["Address"].rpartition(":")[0]
                for one in json.loads(done.stdout or "[]") or () if one["State"] == "established"}

    def learn_peer_name(self) -> None:
        self.peer_name = self.weave("report", "-f", "/Router/Name")

    def host_states(self) -> dict[str, str]:
        """By peer name, from `weave hosts`."""
        done = self.run("weave", "hosts", "-o", "json", seconds=10)
        return {host["Name"]: host["State"] for host in json.loads(done.stdout or "[]")}

    def kill_weaver(self) -> None:
        if weaver := self.processes().get("weaver"):
            self.run("sh", "-c", f"kill -KILL {weaver.pid}; "
                                 f"while kill -0 {weaver.pid}; do sleep 0.02; done")

    def signal_weaver(self, name: str) -> None:
        if weaver := self.processes().get("weaver"):
            self.must("sh", "-c", f"kill -{name} {weaver.pid}")

    def signal_helper(self, name: str) -> None:
        if weaver := self.processes().get("weaver"):
            self.must("kill", f"-{name}", self.must("pgrep", "-P", weaver.pid))

    def proc(self) -> str:
        """The host's own /proc."""
        return f"/proc/{self.host.record['holder']}/root/proc"

    def processes(self) -> dict[str, Process]:
        """Weft's daemons, by name. Of two, the older one: the other is about to run a program."""
        found = {}
        with contextlib.suppress(OSError):
            for pid in sorted(filter(str.isdigit, os.listdir(self.proc())), key=int, reverse=True):
                with contextlib.suppress(OSError, KeyError):
                    with open(f"{self.proc()}/{pid}/status", encoding="utf-8") as file:
                        status = dict(row.split(":", 1) for row in file)
                    if (name := status["Name"].strip()) in ("weaver", "weave-npc"):
                        found[name] = Process(pid, len(os.listdir(f"{self.proc()}/{pid}/fd")),
                                              int(status["VmRSS"].split()[0]),
                                              privileges.excess(f"{self.proc()}/{pid}"))
        return found
