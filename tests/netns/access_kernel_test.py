#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Access rules at random and at scale: a model, `weave policy test` and the kernel must agree."""
import random
import time

from access_lab import FAMILIES, FLAGS, PORTS, Ends, agent_pid, apply, both, peak_mb
from harness import check, main, running, state, wait_for, weave

HOSTS = ("h1", "h2")
PODS = {"p1": "h1", "p2": "h2", "p3": "h1", "p4": "h2"}
NAMES = ("web", "db", "cache")
TRAFFIC = ("", "tcp", "tcp/80", "tcp/81", "tcp/80-81", "udp/80", "icmp")


def model(ends, names, lines, source, target, port, family):
    def means(word, who):
        name, _, host = word.partition("@")
        if word in ("*", ends.at[who][family]):
            return True
        if who in HOSTS:
            return not name and host == who
        return name in ("*", *names[who]) and host in ("", PODS[who])
    if PODS.get(source) == target or PODS.get(target) == source:
        return True
    return any(any(means(w, source) for w in left) and any(means(w, target) for w in right)
               and ports in ("", "tcp", "tcp/80-81", f"tcp/{port}") for left, right, ports in lines)


def generated():
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends, numbers = Ends(), random.Random(1)
        for name, host in PODS.items():
            ends.add_pod(name, host)
        for host in HOSTS:
            ends.add_host(host)
        words = [*NAMES, *NAMES, "*", "@h1", "@h2", "*@h1", "*@h2", "web@h1", "db@h2",
                 *ends.at["p2"], *ends.at["p3"]]
        for _ in range(5):
            names = {pod: numbers.sample(NAMES, numbers.randint(0, 2)) for pod in PODS}
            lines = [(numbers.sample(words, numbers.randint(1, 2)),
                      numbers.sample(words, numbers.randint(1, 2)), numbers.choice(TRAFFIC))
                     for _ in range(6)]
            for pod in PODS:
                ends.rename(pod, *names[pod])
            text = "\n".join(f"{','.join(a)} -> {','.join(b)} {ports}" for a, b, ports in lines)
            apply(text)
            cases = [(model(ends, names, lines, a, b, port, family), a, b, port, family)
                     for a in ends.at for b in ends.at if a != b
                     for port in PORTS for family in FAMILIES]
            wrong = ends.wrong(cases)
            check(f"the kernel agrees with the model in {len(cases)} cases, "
                  f"{sum(case[0] for case in cases)} allowed",
                  not wrong, f"{wrong[:8]} {names} {text!r}" if wrong else "")
            wrong = [case for case in cases[::7] if ends.command_allows(*case[1:]) != case[0]]
            check("and so does weave policy test", not wrong, str(wrong[:8]) if wrong else "")


def scale():
    with running("--hosts", "2", "--no-pods", *FLAGS):
        ends = Ends()
        ends.add_pod("p1", "h1", "web")
        for number in range(2000):
            host = state().host(HOSTS[number % 2])
            for address in both(host.http("POST", f"/ip/c{number}")[1].split("/")[0]):
                host.http("PUT", f"/name/c{number}/{address}?fqdn=c{number // 2}.weave.local")
        apply("\n".join(f"c{n} -> c{(n * 7 + 1) % 1000} tcp/{1000 + n}" for n in range(999))
              + "\nweb -> new tcp/80")
        said = weave("h1", "policy", "show", "c999").stdout.split("\n")[0]
        check("the last of 2,000 containers are known", said.count(",") == 3, said)
        start = time.monotonic()
        ends.add_pod("p2", "h2", "new")
        started = time.monotonic()
        wait_for("with 1,000 rules a new container is reachable", 10,
                 lambda: ends.reaches("p1", "p2", seconds=0.05))
        print(f"starting it took {started - start:.2f} s")
        peak = max(peak_mb(agent_pid(host)) for host in HOSTS)
        check("weave-npc stays under 60 MB", peak < 60, f"{peak:.0f} MB")


main(generated, scale)
