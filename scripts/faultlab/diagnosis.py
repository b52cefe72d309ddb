# SPDX-License-Identifier: Apache-2.0
"""Checks `weave ping --from` against the model, and the verdicts of the self-test."""
import dataclasses
import json
import re
import time

from . import model, selection
from .judge import Judge
from .mesh import Mesh
from .timeline import Timeline
from .world import World

PINGS_MAX = 3
UNUSED_PORT = 8099
LOG_LINES = 100_000
SELF_TEST_CODES = {"path-broken", "self-test-pending", "self-test-inconclusive"}
ALARM = re.compile(r'level=warning component=host .*msg="(containers cannot .*)"')


def check_self_test(mesh: Mesh, timeline: Timeline, judge: Judge) -> None:
    """No fault leaves a host's bridge or firewall broken."""
    for host in timeline.world.members():
        if found := ALARM.search(mesh.machines[host].host.log_tail(LOG_LINES)):
            judge.violate("self-test", host, found[1], [host])


def check_restart(mesh: Mesh, world: World, judge: Judge) -> None:
    """The upgrade guide's check fails if a host restarts with a broken bridge, and the self-test
    passes after the repair. It stops traffic, so call it after the probes have ended."""
    host = next((name for name in world.members() if mesh.containers[name].running
                 and not world.hosts[name].released and not world.hosts[name].ephemeral
                 and not mesh.machines[name].problems()), None)
    if not host:
        return
    machine, check = mesh.machines[host], ("weave", "status", "--check", "--wait")
    machine.weave("stop")
    machine.must("nft", "table bridge planted { chain c { type filter hook forward priority -400; "
                 "policy drop; }; }")
    machine.weave("launch")
    if machine.run(*check, "1s", "--ignore", "starting").returncode == 0:
        judge.violate("self-test", host, "its check passes after a restart with a broken bridge",
                      [host])
    machine.must("nft", "delete table bridge planted")
    machine.run(*check, "30s")
    if left := SELF_TEST_CODES.intersection(machine.condition_codes()):
        judge.violate("self-test", host, f"it reports {min(left)} after the repair", [host])


def check_pings(mesh: Mesh, timeline: Timeline, judge: Judge) -> None:
    world = timeline.world
    current = {name for name in world.members() if not world.hosts[name].released}
    probes = [probe for probe in selection.probes(world) if probe.kind == "tcp"
              and all(end in world.containers and model.host_of(world, end) in current
                      for end in (probe.source, probe.target))
              and timeline.verdict(probe).passes]

    def expect(probe: model.Probe, port: int, wanted: tuple[str | None, str | None]) -> None:
        host, begin = model.host_of(world, probe.source), time.monotonic()
        address = mesh.known[probe.target].addresses[probe.ipv6]
        answer = json.loads(mesh.machines[host].must(
            "weave", "ping", "--from", mesh.known[probe.source].addresses[0],
            f"[{address}]:{port}" if probe.ipv6 else f"{address}:{port}", "-o", "json",
            accepted=(0, 3)))
        if (answer["place"], (answer["rule"] or {}).get("table")) != wanted:
            judge.violate("ping", f"{probe}, tried on port {port}", str(answer["problem"]), [host],
                          waited=(begin, time.monotonic()))

    for probe in probes[::len(probes) // PINGS_MAX + 1]:
        expect(probe, probe.port, (None, None))
    for probe in probes[-1:]:
        # The rule must come before the access rules, which the source's host already applies.
        allowed = timeline.verdict(dataclasses.replace(probe, port=UNUSED_PORT)).passes
        machine = mesh.machines[model.host_of(world, probe.target if allowed else probe.source)]
        machine.must("nft", "table bridge planted { chain c { type filter hook prerouting "
                     f"priority -400; tcp dport {UNUSED_PORT} drop; }}; }}")
        expect(probe, UNUSED_PORT, ("host", "planted"))
        machine.must("nft", "delete table bridge planted")
