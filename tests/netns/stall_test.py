#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""A stalled disk and a flood of status requests stop neither traffic nor DNS."""
import concurrent.futures
import re
import time

import dns
from harness import (PREFIX, check, lab, main, metric, ping, pod_address, resident_mb, running,
                     state, wait_for, weave)
from faultlab import shim

NAMES_PER_HOST = 4000


def slowest_answer(name, until):
    """Seconds; 3 if a query is not answered."""
    server, slowest = state().host("h1").http("GET", "/dns-address")[1], 0.0
    while not until():
        start = time.monotonic()
        answer = dns.ask(f"{PREFIX}p1", server, name)
        slowest = max(slowest, time.monotonic() - start if answer and answer.values() else 3)
        time.sleep(0.02)
    return slowest


def stalled_disk():
    with running("--hosts", "2", "--", "--dns"), concurrent.futures.ThreadPoolExecutor() as pool:
        lab("stop", "h1")
        made = state()
        host = made.host("h1")
        host.start(shim.wrap(made.settings.weaver_of("h1"), host), ["--dns"], [2],
                   made.state["password_file"])
        made.save()
        lab("weave", "h2", "dns-add", pod_address("p2"), "-h", "web")
        wait_for("the mesh works", 20, lambda: ping("p1", pod_address("p2")) == 100
                 and weave("h1", "dns-lookup", "web").stdout)
        shim.switch(host, "stalled-disk", True)
        address = pool.submit(host.http, "POST", "/ip/new", 60)
        answered = pool.submit(ping, "p1", pod_address("p2"), 80, 0.1)
        slowest = slowest_answer("web.weave.local", answered.done)
        check("stall: no ping is lost in 8 s", answered.result() == 100, answered.result())
        check("stall: DNS answers", slowest < 1, f"slowest {slowest * 1000:.0f} ms")
        check("stall: no address is told before it is stored", not address.done())
        done = weave("h1", "status", "--check")
        check("stall: the status says so",
              done.returncode == 3 and "has not completed a write" in done.stderr, done.stderr)
        shim.switch(host, "stalled-disk", False)
        check("stall: the request is answered when the disk is back", address.result()[0] == 200)
        wait_for("stall: then the status is good", 5,
                 lambda: weave("h1", "status", "--check").returncode == 0)


def many_reports():
    with running("--hosts", "3", "--", "--dns", "--status-addr=:6782"), \
            concurrent.futures.ThreadPoolExecutor() as pool:
        for n in (1, 2, 3):
            lab("exec", f"h{n}", "curl", "-s", "-Z", "--parallel-max", "32", "-X", "PUT",
                f"127.0.0.1:6784/name/{'0' * 60}[1-{NAMES_PER_HOST}]/10.100.0.{n}?fqdn=shop-{n}")
        lab("weave", "h2", "dns-add", pod_address("p2"), "-h", "web")
        wait_for("12,000 names have spread", 60,
                 lambda: metric("h1", "weave_dns_entries") > 3 * NAMES_PER_HOST)
        answered = pool.submit(ping, "p1", pod_address("p2"), 30, 0.1)
        reports = pool.submit(
            lab, "exec", "h3", "curl", "-s", "-Z", "--parallel-immediate", "--parallel-max", "250",
            "-o", "/dev/null", "-w", "%{http_code} %{size_download}\\n",
            "10.99.0.1:6782/report?format=json&n=[1-250]")
        memory = []

        def over():
            memory.append(resident_mb("h1"))
            return reports.done()

        slowest = slowest_answer("web.weave.local", over)
        whole = re.findall(r"^200 \d{7,}$", reports.result(), re.MULTILINE)
        check("reports: all 250 are answered in full", len(whole) == 250, len(whole))
        check("reports: no ping is lost", answered.result() == 100, answered.result())
        check("reports: DNS answers", slowest < 1, f"slowest {slowest * 1000:.0f} ms")
        check("reports: weaver stays under 150 MB", max(memory) < 150, f"{max(memory):.0f} MB")


main(stalled_disk, many_reports)
