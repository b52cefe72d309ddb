# SPDX-License-Identifier: Apache-2.0
"""Runs weft-scale for each mesh size and writes its table in docs/internals/benchmarks.md."""
import math
import os
import subprocess

from . import sim
from .tally import ROOT

TARGET = f"{ROOT}/docs/internals/benchmarks.md"
# Peers, connection limit (0: none, a full mesh), and whether delta gossip is on.
ROWS = [(10, 0, True), (10, 0, False), (100, 0, True), (100, 0, False), (300, 0, True),
        (1000, 30, True)]
# Hundreds of peers in one process overflow glibc's default malloc caches, which a single peer would
# not. Larger caches keep that overhead out of the figures.
ENVIRONMENT = {"GLIBC_TUNABLES": "glibc.malloc.tcache_max=65536:glibc.malloc.tcache_count=4000"}
# Full gossip is measured up to 100 peers and extrapolated beyond: each peer sends all connections
# to 2 log2(peers) others every 30 s. This is the size of one connection as measured with 100 peers;
# with 10 it is 47, including the peer records.
CONNECTION_BYTES = 31

BEGIN, END = "<!-- table -->", "<!-- end of table -->"


def churn_seconds(peers, limit, delta):
    """How long to simulate one join or failure per second."""
    return 60 if limit or peers <= (100 if delta else 10) else 20


def play(program, peers, limit, delta):
    command = [str(program), "--peers", str(peers), "--conn-limit", str(limit), "--churn",
               str(churn_seconds(peers, limit, delta)), "--password"]
    if not delta:
        command.append("--no-delta")
    print("running:", " ".join(command[1:]), flush=True)
    output = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False,
                            env=dict(os.environ, **ENVIRONMENT)).stdout
    print(output, end="", flush=True)
    return parse(output)


def parse(output):
    """Scenario name -> its figures, by name. The last value of a line may hold spaces."""
    scenarios = {}
    for line in output.splitlines():
        pairs = dict(part.split("=", 1) for part in line.split(" ", 7))
        scenarios[pairs.pop("scenario")] = pairs
    return scenarios


def figure(scenarios, scenario, name, digits=1):
    if scenario not in scenarios:
        return "–"
    value = scenarios[scenario]
    if name == "seconds" and value["converged"] != "yes":
        return "not in " + value["seconds"]
    return f"{float(value[name]):,.{digits}f}"


def rate(scenarios, scenario):
    """CPU milliseconds per peer and second of virtual time."""
    if scenario not in scenarios:
        return "–"
    figures = scenarios[scenario]
    return f"{1000 * float(figures['cpu_s_per_peer']) / float(figures['seconds']):.2f}"


def row(peers, limit, delta, scenarios):
    gossip = "delta" if delta else "full"
    cells = [f"{peers:,}" + (f", limit {limit}" if limit else ""), gossip]
    cells += [figure(scenarios, s, "seconds") for s in ("cold", "changed", "join", "loss")]
    cells += [figure(scenarios, s, "bytes_per_s_per_peer", 0)
              for s in ("quiet", "allocations", "churn")]
    cells.append(figure(scenarios, "cold", "cpu_s_per_peer", 3))
    cells += [rate(scenarios, s) for s in ("quiet", "churn")]
    cells.append(figure(scenarios, "cold", "mb_per_peer"))
    return "| " + " | ".join(cells) + " |"


def extrapolated(peers, connections):
    """Idle bytes per second with full gossip, for sizes that are not measured."""
    partners = (peers * peers).bit_length() - 1
    return round(partners * connections * 2 * CONNECTION_BYTES / 30)


def power_law(results, name):
    """Cold start cost with full gossip as a function of the size of a full mesh: a log-log line
    through the smallest and largest measured meshes. None if either is missing."""
    known = [(peers, float(scenarios["cold"][name])) for (peers, limit, delta), scenarios in results
             if not delta and not limit and "cold" in scenarios]
    if len(known) < 2 or min(figure for _, figure in known) <= 0:
        return None
    (few, low), (many, high) = min(known), max(known)
    exponent = math.log(high / low) / math.log(many / few)
    return lambda peers: high * (peers / many) ** exponent


def beyond(results):
    """Estimates of full gossip for meshes that were simulated only with delta gossip."""
    seconds, cpu = power_law(results, "seconds"), power_law(results, "cpu_s_per_peer")
    sentences = []
    for (peers, limit, delta), scenarios in results:
        if not delta or peers <= 100 or "quiet" not in scenarios:
            continue
        whole = extrapolated(peers, int(scenarios["quiet"]["connections"]))
        quiet = float(scenarios["quiet"]["bytes_per_s_per_peer"])
        text = (f"- With full gossip, {peers:,} idle peers" + (f" (limit {limit})" if limit else "")
                + f" would each send {whole:,} B/s, {whole / quiet:,.0f} times as much.")
        if seconds and cpu:
            text += (f" Fully meshed, they would converge from a cold start in "
                     f"{seconds(peers):,.0f} s, using {cpu(peers):,.0f} CPU seconds each.")
        sentences.append(text)
    return sentences


def table(results):
    lines = ["| peers | gossip | cold start, s | link change, s | join, s | one third lost, s "
             "| idle, B/s | allocating, B/s | churn, B/s | CPU cold start, s | CPU idle, ms/s "
             "| CPU churn, ms/s | memory, MB |",
             "|---|---|---|---|---|---|---|---|---|---|---|---|---|"]
    lines += [row(*key, scenarios) for key, scenarios in results]
    estimates = beyond(results)
    if estimates:
        lines += ["", "Extrapolated from 10 and 100 peers:", "", *estimates]
    return "\n".join(lines) + "\n"


def write(results):
    """Replaces the text between the markers and keeps the rest of the page."""
    with open(TARGET, encoding="utf-8") as file:
        before, rest = file.read().split(BEGIN)
        after = rest.split(END)[1]
    with open(TARGET, "w", encoding="utf-8") as out:
        out.write(f"{before}{BEGIN}\n\n{table(results)}\n{END}{after}")


def run(rows=None):
    program, = sim.build("weft-scale")
    results = []
    for key in rows or ROWS:
        results.append((key, play(program, *key)))
        write(results)
    print("written:", TARGET)
