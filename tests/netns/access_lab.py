# SPDX-License-Identifier: Apache-2.0
"""What the tests of access rules share: a dual-stack mesh whose ends all listen."""
import concurrent.futures
import contextlib
import ipaddress
import re
import socket
import time

from harness import check, lab, netns, pod_address, require, state, wait_for, weave
from netlab import privileges  # by the path that harness has set
from probes import suppress_blocked

FLAGS = ("--", "--dns", "--ipalloc-range6=fd10:32::/64")
PORTS = (80, 81)
FAMILIES = (0, 1)
# An allowed connection may wait for a busy machine. A denied one is never answered.
ALLOWED_SECONDS, DENIED_SECONDS = 6, 0.8
CUT_SECONDS = 5  # docs/access-rules.md: "Removing a line cuts its connections within 5 s."
SILENCE_SECONDS = 3  # after that, to tell a cut from a delay


def both(address):
    """A container's IPv6 address follows from its IPv4 address."""
    return [address, str(ipaddress.ip_address("fd10:32::") + int(ipaddress.ip_address(address)))]


def policy(*words, host="h1"):
    return weave(host, "policy", *words, f"--admin-key={state().settings.folder}/admin.key")


def rules_file(content):
    path = f"{state().settings.folder}/rules"
    with open(path, "wb") as file:
        file.write(content if isinstance(content, bytes) else content.encode())
    return path


def apply(text, *options):
    done = policy("apply", rules_file(text), *options)
    if done.returncode != 0:
        raise AssertionError(f"policy apply: {done.returncode}: {done.stdout}{done.stderr}")
    return done


def check_cut(what, rules, cut, kept):
    """Applies rules that allow the stream `kept`, but no longer the stream `cut`."""
    path = rules_file(rules)
    require("the connection carries data before the change", cut.passes_after(time.monotonic()))
    start = time.monotonic()
    done = policy("apply", path)
    require(f"the rules were signed: {done.stderr[-200:]}", done.returncode in (0, 3))
    time.sleep(max(0, start + CUT_SECONDS + SILENCE_SECONDS - time.monotonic()))
    took = cut.last_arrived() - start
    check(f"{what}, the connection is cut within {CUT_SECONDS} s", took <= CUT_SECONDS,
          f"the last packet to arrive was sent after {took:.2f} s")
    check("and no other", kept.passes_after(start + CUT_SECONDS))


def problems(host):
    """What a failing `weave status --check` prints."""
    done = weave(host, "status", "--check")
    return done.stderr or "failed" if done.returncode else ""


def healthy(what, seconds=20):
    hosts = [host.name for host in state().hosts()]
    if not wait_for(what, seconds, lambda: not any(map(problems, hosts))):
        print(*map(problems, hosts))


def has_tables(host):
    return "weft-policy" in netns.sh(*netns.command(state().host(host).ns, "nft", "list", "tables"))


def agent_pid(host):
    """Of weave-npc, or None."""
    weaver = state().host(host).record["weaver"]
    parents = [weaver, *privileges.children(weaver, "weft-helper")]
    return next((pid for one in parents for pid in privileges.children(one, "weave-npc")), None)


def peak_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        return int(re.search(r"VmHWM:\s+(\d+)", file.read())[1]) / 1024


class Ends:
    """Containers, hosts and other machines, by the name of their namespace."""

    def __init__(self):
        self.at, self.ns, self.listeners = {}, {}, {}

    def add(self, name, ns, addresses):
        self.at[name], self.ns[name] = addresses, ns
        for port in PORTS:
            self.listeners[name, port] = netns.inside(ns, lambda port=port: socket.create_server(
                ("::", port), family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096))

    def add_host(self, host):
        address = lab("weave", host, "expose", "--no-forward").split()[0]
        self.add(host, state().host(host).ns, both(address))

    def add_pod(self, name, host, *names):
        state().add_pod(name, host)
        self.add(name, state().pod(name)["netns"], both(pod_address(name)))
        self.rename(name, *names)

    def rename(self, name, *names):
        record = state().pod(name)
        host, path = state().host(record["host"]), f"/name/{record['container']}"
        host.http("DELETE", path)
        for word in names:
            for address in self.at[name]:
                host.http("PUT", f"{path}/{address}?fqdn={word}.weave.local")

    def connect(self, source, target, port=80, family=0, seconds=DENIED_SECONDS):
        """The socket, or None if the connection is blocked."""
        with suppress_blocked(self.ns[source], self.at[target][family]):
            return netns.inside(self.ns[source], lambda: socket.create_connection(
                (self.at[target][family], port), seconds))
        return None

    def reaches(self, *how, **more):
        made = self.connect(*how, **more)
        if made:
            made.close()
        return made is not None

    def wrong(self, cases):
        """Those of (allowed, source, target, port, family) in which the kernel does otherwise."""
        def is_right(case):
            return case[0] == self.reaches(
                *case[1:], seconds=ALLOWED_SECONDS if case[0] else DENIED_SECONDS)
        with concurrent.futures.ThreadPoolExecutor(60) as pool:
            return [case for case, right in zip(cases, pool.map(is_right, cases)) if not right]

    def expect(self, statement, *cases):
        """Each of (allowed, source, target, port), in both families."""
        wrong = self.wrong([(*case, family) for case in cases for family in FAMILIES])
        return check(statement, not wrong, str(wrong) if wrong else "")

    def command_allows(self, source, target, port, family):
        done = weave("h1", "policy", "test", self.at[source][family], self.at[target][family],
                     f"tcp/{port}")
        if done.returncode != 0:
            raise AssertionError(done.stderr)
        return done.stdout.startswith("allowed")

    def open_pair(self, source, target):
        """Both sockets of a connection to port 80."""
        client = self.connect(source, target, seconds=ALLOWED_SECONDS)
        require(f"{source} connects to {target}", client)
        while True:
            server, (_, port, *_) = self.listeners[target, 80].accept()
            if port == client.getsockname()[1]:
                return client, server
            server.close()


def carries(client, server, seconds=1):
    with contextlib.suppress(OSError):
        client.send(b"x")
        server.settimeout(seconds)
        return bool(server.recv(100))
    return False


def udp_address(ends, name, family):
    """For a socket of udp_listener()."""
    return ends.at[name][1] if family else f"::ffff:{ends.at[name][0]}"


def udp_listener(ends, name, port=80):
    def make():
        made = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        made.bind(("::", port))
        made.settimeout(0.5)
        return made
    return netns.inside(ends.ns[name], make)


def received(listener):
    out = set()
    with contextlib.suppress(TimeoutError):
        while True:
            out.add(listener.recv(100))
    return out
