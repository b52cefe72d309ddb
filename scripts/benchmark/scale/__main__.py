# SPDX-License-Identifier: Apache-2.0
"""Measures an encrypted mesh of real daemons with default settings, in network namespaces of this
machine. Prints a Markdown table, and exits with status 1 if a goal is not reached in time.

The daemons share this machine's cores, so times are upper bounds. CPU time, packets and bytes
carry over to real hosts. WEFT_BIN names other programs, and WEFT_LAB_PREFIX the namespaces."""
import argparse
import json
import os
import signal
import subprocess
import sys

from netlab import netns
from netlab.lab import ROOT, Settings

from .. import peers
from . import machine
from .hosts import HOSTS_MAX, SEEDS, Hosts
from .mesh import Mesh, Missed
from .phases import NEED_CONTAINERS, PHASES, Figure

# The seeds, the witness, and a host to stop.
HOSTS_MIN = SEEDS + 2
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench scale", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--hosts", type=int, default=50, metavar="N", help=f"{HOSTS_MIN} to {HOSTS_MAX} (50)")
    add("--phases", default=",".join(PHASES), metavar="LIST",
        help="some of %(default)s (all); start always runs, and add if a phase needs containers")
    add("--patience", type=float, default=180, metavar="SECONDS", help="for each goal (180)")
    add("--window", type=float, default=20, metavar="SECONDS",
        help="over which idle rates are measured (20)")
    add("--weaver-flag", action="append", default=[], metavar="FLAG",
        help="for every daemon, as in --weaver-flag=--conn-limit=8 (repeatable)")
    add("--logs", metavar="DIRECTORY", help="keep the daemons' logs there")
    add("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    wanted = {"start", *options.phases.split(",")}
    if wanted - set(PHASES):
        parser.error(f"unknown phases: {' '.join(sorted(wanted - set(PHASES)))}")
    if not HOSTS_MIN <= options.hosts <= HOSTS_MAX:
        parser.error(f"--hosts must be from {HOSTS_MIN} to {HOSTS_MAX}")
    if options.patience <= 0 or options.window <= 0:
        parser.error("--patience and --window must be positive")
    if wanted & NEED_CONTAINERS:
        wanted.add("add")
    options.phases = [name for name in PHASES if name in wanted]
    return options


def interrupt(*_: object) -> None:
    ignore_signals()
    raise Missed("interrupted")


def ignore_signals() -> None:
    """Lets the cleanup finish."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def run(options: argparse.Namespace, settings: Settings, figures: list[Figure]) -> None:
    hosts = Hosts(settings, options.hosts, options.weaver_flag)
    try:
        for number in STOP_SIGNALS:
            signal.signal(number, interrupt)
        print(f"creating {options.hosts} hosts", file=sys.stderr, flush=True)
        hosts.build()
        mesh = Mesh(hosts, options.patience, options.window)
        for name in options.phases:
            for figure in PHASES[name](mesh):
                figures.append(figure)
                print(f"{name}: {figure.label}: {text(figure.value)}", file=sys.stderr, flush=True)
    finally:
        ignore_signals()
        hosts.destroy(options.logs)


def text(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def show(options: argparse.Namespace, version: str, figures: list[Figure], missed: str) -> None:
    about = {"weft": version, **machine.description()}
    if options.output == "json":
        print(json.dumps({**about, "hosts": options.hosts, "flags": options.weaver_flag,
                          "figures": {figure.key: figure.value for figure in figures},
                          "missed": missed or None}, indent=2))
        return
    print(", ".join(f"{key}: {value}" for key, value in about.items()))
    print(f"\n| | {options.hosts} hosts |\n|---|---|")
    for figure in figures:
        print(f"| {figure.label} | {text(figure.value)} |")


def main() -> int:
    options = arguments()
    if os.geteuid() != 0:
        print("bench: needs root, to create network namespaces", file=sys.stderr)
        return 1
    if low := machine.low_sysctls(options.hosts):
        print(f"bench: kernel limits are too low for {options.hosts} hosts. Run:\n"
              f"sysctl -w {' '.join(low)}", file=sys.stderr)
        return 1
    if "WEFT_BIN" not in os.environ:
        subprocess.run([f"{ROOT}/scripts/progress", "building", f"{ROOT}/scripts/build"],
                       check=True, stdout=sys.stderr)
    settings = Settings()
    version = peers.versions((), settings.bin)["weft"]
    figures: list[Figure] = []
    missed = ""
    try:
        run(options, settings, figures)
    except (Missed, netns.LabError, OSError) as error:
        missed = str(error)
        print(f"bench: {missed}", file=sys.stderr)
    show(options, version, figures, missed)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
