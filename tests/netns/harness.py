# SPDX-License-Identifier: Apache-2.0
"""What the namespace tests share: a lab of their own (beside one that a person may have up), checks
that print PASS and FAIL, transfers between pods, and a capture of the underlay."""
import contextlib
import hashlib
import os
import random
import re
import signal
import socket
import subprocess
import sys
import threading
import time
import traceback

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")
os.environ.setdefault("WEFT_LAB_DIR", "/tmp/weft-lab-test")
os.environ.setdefault("WEFT_LAB_PREFIX", "wf-t-")

from faultlab.known import bugs_of_tests  # noqa: E402  (the path comes first)
from netlab import lab as lab_of  # noqa: E402
from netlab import crashes, netns, pod  # noqa: E402, F401  (some are only for the tests)
from probes import PingFailed, is_clean, ping_from  # noqa: E402, F401  (ping() raises PingFailed)

PREFIX = os.environ["WEFT_LAB_PREFIX"]  # of every namespace
UNIVERSE = 1 << 20  # addresses in 10.32.0.0/12
KNOWN_FAILURES = f"{ROOT}/tests/known_failures.toml"
# Set by some suites: a case may then repeat more often, or wait for a long real timer.
FULL_SIZE = os.environ.get("WEFT_TEST_SIZE") == "full"
_failures = []
_known = None  # during a case that is listed in KNOWN_FAILURES: the statements that did not hold


def check(statement, good, detail=""):
    """One checked statement, one line."""
    mark, failed = ("FAIL", _failures) if _known is None else ("KNOWN", _known)
    print(f"{'PASS' if good else mark}: {statement}" + (f" ({detail})" if detail else ""))
    if not good:
        failed.append(statement)
    return good


def require(statement, good):
    """A precondition. It ends the case, and fails it even if the case is a known failure."""
    if not good:
        raise AssertionError(f"not true: {statement}")


def failures():
    """Statements that did not hold so far."""
    return list(_failures)


def lab(*arguments, fails=False):
    """One scripts/lab command: its output. It must succeed unless `fails`."""
    done = _run_lab(arguments, timeout=180)
    if done.returncode != 0 and not fails:
        raise AssertionError(f"lab {' '.join(arguments)}: {done.stdout}{done.stderr}")
    return done.stdout


def weave(host, *words):
    """The weave command on a host, whatever its exit status."""
    return _run_lab(("weave", host, *words), errors="replace", timeout=90)


def _run_lab(arguments, **options):
    """Tests poll with `exec` and `weave`, so those do not start another Python."""
    argv = [f"{ROOT}/scripts/lab", *arguments]
    with contextlib.suppress(netns.LabError):  # the script then reports it
        if arguments[0] == "exec":
            argv = state().command(arguments[1], arguments[2:])
        elif arguments[0] == "weave":
            argv = state().weave_command(arguments[1], arguments[2:])
    return subprocess.run(argv, capture_output=True, text=True, **options)


def state():
    """The lab as it is now, for looking things up and for HTTP into its hosts."""
    return lab_of.Lab(lab_of.Settings())


def status(host, view=""):
    return state().host(host).http("GET", "/status" + (f"/{view}" if view else ""))[1]


def pod_address(name):
    return state().pod(name)["address"].split("/")[0]


@contextlib.contextmanager
def running(*arguments):
    """A lab for the time of the block."""
    if "WEFT_TEST_PLAIN" in os.environ:
        arguments = _plain(arguments)
    with empty_lab():
        start = time.monotonic()
        lab("up", *arguments)
        yield time.monotonic() - start


@contextlib.contextmanager
def empty_lab():
    """Room for hosts that the block starts. They are gone after it, and what they logged is shown
    if a check in it fails. If one of their programs has crashed, the case fails."""
    lab("down", fails=True)
    failed_before = len(_failures)
    ended = False
    try:
        yield
        ended = True
    finally:
        if not ended or len(_failures) > failed_before:
            _show_logs()
        lab("down")


def _plain(arguments):
    """The same lab without a password, its links carried by the kernel unless it names overlays."""
    return "\0".join(arguments).replace("--password\0x", "--no-password").split("\0")


def wait_for(statement, seconds, condition, explain=None):
    """Polls until the condition holds; a check of its own that it did in time. If it did not,
    explain() adds to the message."""
    start = time.monotonic()
    while time.monotonic() < start + seconds:
        with contextlib.suppress(OSError):
            if condition():
                return check(statement, True, f"after {time.monotonic() - start:.1f} s")
        # A long wait polls less often, but never misses its deadline by more than a short one.
        waited = time.monotonic() - start
        time.sleep(max(0.05, min(waited / 10, (seconds - waited) / 2, 0.5)))
    return check(statement, False,
                 f"not within {seconds} s" + (f": {explain()}" if explain else ""))


def ping(where, address, count=3, interval=0.2, options=()):
    """Percent of a pod's echo requests that were answered."""
    return ping_from(state().pod(where)["netns"], address,
                     "-c", str(count), "-i", str(interval), "-W", "2", *options)


def pods_talk(source, target, tries=1, seconds=2):
    """Whether the path between two pods loses nothing; see is_clean()."""
    return is_clean(state().pod(source)["netns"], pod_address(target), tries=tries, seconds=seconds)


class Transfer:
    """Random bytes over one TCP connection between two pods; both ends hash what they handled."""

    def __init__(self, source, target, size, seed=1, port=9000):
        self.size = size
        self.sent = self.received = 0
        self.error = None
        self._hashes = [hashlib.sha256(), hashlib.sha256()]
        address = pod_address(target)
        listener = netns.inside(state().pod(target)["netns"],
                                lambda: socket.create_server(("", port), backlog=1))
        client = netns.inside(state().pod(source)["netns"],
                              lambda: socket.socket(socket.AF_INET, socket.SOCK_STREAM))
        for end in (listener, client):
            end.settimeout(120)
        self.start = time.monotonic()
        self._threads = [
            threading.Thread(target=self._guard, args=(self._receive, listener), daemon=True),
            threading.Thread(target=self._guard, args=(self._send, client, address, port, seed),
                             daemon=True)]
        for thread in self._threads:
            thread.start()

    def finish(self, seconds):
        """Whether everything arrived unharmed in time; `text` says how it went."""
        end = time.monotonic() + seconds
        for thread in self._threads:
            thread.join(max(0.0, end - time.monotonic()))
        took = time.monotonic() - self.start
        self.text = (f"{self.received} of {self.size} bytes in {took:.1f} s, "
                     f"{self.received * 8e-6 / took:.0f} Mbit/s"
                     + (f", {self.error}" if self.error else ""))
        same = self._hashes[0].digest() == self._hashes[1].digest()
        return self.received == self.size and same and self.error is None

    def _guard(self, work, *arguments):
        try:
            work(*arguments)
        except OSError as error:
            self.error = self.error or error

    def _send(self, client, address, port, seed):
        with client:
            client.connect((address, port))
            numbers = random.Random(seed)
            while self.sent < self.size:
                chunk = numbers.randbytes(min(1 << 16, self.size - self.sent))
                self._hashes[0].update(chunk)
                client.sendall(chunk)
                self.sent += len(chunk)
            client.shutdown(socket.SHUT_WR)
            client.recv(1)  # until the other end has read all and closes

    def _receive(self, listener):
        with listener, listener.accept()[0] as connection:
            connection.settimeout(120)
            while chunk := connection.recv(1 << 18):
                self._hashes[1].update(chunk)
                self.received += len(chunk)


@contextlib.contextmanager
def capture(host, file):
    """tcpdump on a host's uplink for the time of the block."""
    tcpdump = subprocess.Popen([f"{ROOT}/scripts/lab", "capture", host, "-s", "0", "-w", file],
                               stderr=subprocess.PIPE, text=True, start_new_session=True)
    for line in tcpdump.stderr:
        if "listening on" in line:
            break
    try:
        yield
        time.sleep(0.3)
    finally:
        os.killpg(tcpdump.pid, signal.SIGINT)
        tcpdump.communicate(timeout=10)


def send_datagrams(source, target, payload, count=50, port=9100):
    """UDP datagrams between two pods, one in 10 ms: how many arrived as sent."""
    listener = netns.inside(state().pod(target)["netns"], lambda: _udp(port))
    sender = netns.inside(state().pod(source)["netns"], lambda: _udp(0))
    address = pod_address(target)
    arrived = 0
    with listener, sender:
        listener.settimeout(0.01)
        for _ in range(count):
            sender.sendto(payload, (address, port))
            with contextlib.suppress(TimeoutError):
                arrived += listener.recv(65536) == payload
        listener.settimeout(1)  # for those that a busy machine delays
        with contextlib.suppress(TimeoutError):
            while arrived < count:
                arrived += listener.recv(65536) == payload
    return arrived


def _udp(port):
    made = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    made.bind(("", port))
    return made


def in_pod(name, *argv):
    """An argv that runs a command in a pod's network."""
    return netns.command(state().pod(name)["netns"], *argv)


def host_end(host, pod_name):
    """The host's end of a pod's veth pair."""
    links = netns.sh("ip", "-n", f"{PREFIX}{host}", "-o", "link", "show", "type", "veth")
    inside = netns.sh("ip", "-n", state().pod(pod_name)["netns"], "-o", "link", "show", "eth0")
    index = re.search(r"eth0@if(\d+)", inside)[1]
    return re.search(rf"^{index}: ([^@:]+)", links, re.MULTILINE)[1]


def metric(host, pattern):
    """The sum of a host's samples whose name and labels match."""
    _, text = state().host(host).http("GET", "/metrics")
    return sum(float(line.rsplit(" ", 1)[1]) for line in text.splitlines()
               if re.match(pattern, line))


def resident_mb(host):
    with open(f"/proc/{state().host(host).record['weaver']}/status") as file:
        return int(re.search(r"VmRSS:\s+(\d+)", file.read())[1]) / 1024


def _schedstat(host, column):
    """For each of weaver's threads."""
    pid = state().host(host).record["weaver"]
    for task in os.listdir(f"/proc/{pid}/task"):
        with (contextlib.suppress(FileNotFoundError, ProcessLookupError),  # a helper has ended
              open(f"/proc/{pid}/task/{task}/schedstat") as file):
            yield int(file.read().split()[column])


def cpu_seconds(host):
    return sum(_schedstat(host, 0)) / 1e9


def wakeups_per_thread(host):
    counts = list(_schedstat(host, 2))
    # A worker's two threads count as one, since they share its work.
    return sum(counts) / (len(counts) - metric(host, "weft_workers"))


def ring_total(text):
    """The sum of the shares in the text of `status ipam`."""
    return sum(int(n) for n in re.findall(r"(\d+) IPs \(", text))


def active(text):
    """The addresses in use on the host itself, from the text of `status ipam`."""
    found = re.search(r"\((\d+) active\)", text)
    return int(found[1]) if found else 0


def _show_logs():
    with contextlib.suppress(Exception):
        for host in state().hosts():
            print(f"--- {host.name}: end of its log\n{host.log_tail(40)}")


def known_failures():
    """The bug that makes a case fail, by PROGRAM.CASE."""
    with open(KNOWN_FAILURES, encoding="utf-8-sig", errors="replace") as file:
        return bugs_of_tests(file.read(), KNOWN_FAILURES)


def _expect_failure(test, name, bug):
    global _known
    _known = failed = []
    try:
        test()
    finally:
        _known = None
    check(f"{name} still fails because of a known bug", bool(failed),
          bug if failed else "it passes: remove it from tests/known_failures.toml")


def _mark(word):
    def decorate(test):
        test.marks = (*getattr(test, "marks", ()), word)
        return test
    return decorate


# Decorators of cases, which scripts/test reads with --list.
slow = _mark("slow")  # runs in a suite instead of CI
guest = _mark("guest")  # needs a machine of its own, so only the suite kernels runs it
alone = _mark("alone")  # checks a time that load would spoil, so nothing else runs meanwhile


def main(*tests):
    """Runs the cases of one file, or those that the command line names; the exit code says whether
    all held. scripts/test runs each case in a process and a lab of its own."""
    wanted, known = sys.argv[1:], known_failures()
    if wanted == ["--list"]:
        # The runner holds such cases back until it has built the last release.
        shared = ["released"] if "netlab.release" in sys.modules else []
        for test in tests:
            print(test.__name__, *getattr(test, "marks", ()), *shared)
        sys.exit(0)
    unknown = sorted({*wanted} - {test.__name__ for test in tests})
    if unknown:
        sys.exit(f"no case is named {', '.join(unknown)}; --list prints the names")
    program = os.path.basename(sys.argv[0]).removesuffix("_test.py")
    for test in tests:
        if wanted and test.__name__ not in wanted:
            continue
        name = f"{program}.{test.__name__}"
        try:
            if name in known:
                _expect_failure(test, name, known[name])
            else:
                test()
        except Exception as error:  # a test that breaks is a test that fails
            check(f"{test.__name__} runs to its end", False, f"{type(error).__name__}: {error}")
            frames = traceback.extract_tb(error.__traceback__)[1:]
            print("    at", *(f"{os.path.basename(one.filename)}:{one.lineno}" for one in frames))
    sys.exit(1 if _failures else 0)
