# SPDX-License-Identifier: Apache-2.0
"""Measures what each host of a large encrypted mesh pays. Prints a Markdown table, and exits with
status 1 if a goal is not reached in time. There are three kinds of mesh:

  real       daemons with default settings, in network namespaces of this machine. They share its
             cores, so times are upper bounds. CPU time, packets and bytes carry over to real hosts.
  synthetic  one real daemon, which hears about all other hosts over one link.
  simulated  whole peers in virtual time, without a data plane.

WEFT_BIN names other programs, and WEFT_LAB_PREFIX the namespaces."""
import argparse
import dataclasses
import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence, Set

from netlab import netns
from netlab.lab import ROOT, Settings

from .. import peers
from . import machine, simulated, synthetic
from .hosts import HOSTS_MAX, SEEDS, Hosts
from .mesh import Mesh, Missed
from .phases import NEED_CONTAINERS, PHASES, Figure

# The seeds, the witness, and a host to stop.
HOSTS_MIN = SEEDS + 2
STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
Measured = Iterator[tuple[str, Figure]]  # each figure with its phase


@dataclasses.dataclass(frozen=True)
class Kind:
    figures: Callable[[argparse.Namespace], Measured]
    sizes: range
    phases: Sequence[str]
    need_containers: Set[str]  # these phases
    options: Sequence[str]  # those of DEFAULTS that apply


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench scale", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--mesh", choices=KINDS, default="real", help="(real)")
    add("--hosts", type=int, default=50, metavar="N",
        help="; ".join(f"{name}: {kind.sizes[0]} to {kind.sizes[-1]}"
                       for name, kind in KINDS.items()) + " (50)")
    add("--phases", metavar="LIST",
        help="; ".join(f"{name}: {', '.join(kind.phases)}" for name, kind in KINDS.items())
        + " (all); start always runs, and add if a phase needs containers")
    add("--names", type=int, metavar="N",
        help="synthetic: DNS names per host; with none, the hosts run Kubernetes pods (0)")
    add("--kind", choices=("cluster", "standalone"), help="simulated: of the hosts (cluster)")
    add("--seed", type=int, help="simulated: of its random choices (1)")
    add("--patience", type=float, metavar="SECONDS", help="real, synthetic: for each goal (180)")
    add("--window", type=float, metavar="SECONDS",
        help="real, synthetic: over which rates are measured (20)")
    add("--weaver-flag", action="append", metavar="FLAG",
        help="real, synthetic: for every daemon, as in --weaver-flag=--conn-limit=8 (repeatable)")
    add("--logs", metavar="DIRECTORY", help="real, synthetic: keep the daemons' logs there")
    add("-o", "--output", choices=("text", "json"), default="text")
    options = parser.parse_args()
    kind = KINDS[options.mesh]
    for name, default in DEFAULTS.items():
        if getattr(options, name) is None:
            setattr(options, name, default)
        elif name not in kind.options:
            parser.error(f"--{name.replace('_', '-')} does not apply to a {options.mesh} mesh")
    wanted = {"start", *(options.phases.split(",") if options.phases else kind.phases)}
    if unknown := wanted - set(kind.phases):
        parser.error(f"unknown phases: {' '.join(sorted(unknown))}")
    if options.hosts not in kind.sizes:
        parser.error(f"--hosts must be from {kind.sizes[0]} to {kind.sizes[-1]}")
    if options.patience <= 0 or options.window <= 0:
        parser.error("--patience and --window must be positive")
    if options.names < 0 or options.seed < 0:
        parser.error("--names and --seed cannot be negative")
    if wanted & kind.need_containers:
        wanted.add("add")
    options.phases = [name for name in kind.phases if name in wanted]
    return options


def interrupt(*_: object) -> None:
    ignore_signals()
    raise Missed("interrupted")


def ignore_signals() -> None:
    """Lets the cleanup finish."""
    for number in STOP_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def build(*targets: str) -> None:
    subprocess.run([f"{ROOT}/scripts/progress", "building", f"{ROOT}/scripts/build", *targets],
                   check=True, stdout=sys.stderr)


def instrument(target: str) -> str:
    build(target)
    return f"{ROOT}/build/release/{target}"


def real_figures(options: argparse.Namespace) -> Measured:
    hosts = Hosts(Settings(), options.hosts, options.weaver_flag)
    try:
        print(f"creating {options.hosts} hosts", file=sys.stderr, flush=True)
        hosts.build()
        mesh = Mesh(hosts, options.patience, options.window)
        for name in options.phases:
            yield from ((name, figure) for figure in PHASES[name](mesh))
    finally:
        ignore_signals()
        hosts.destroy(options.logs)


def synthetic_figures(options: argparse.Namespace) -> Measured:
    program = instrument(synthetic.TARGET)
    mesh = synthetic.SyntheticMesh(Settings(), options.hosts, options.names, options.patience,
                                   options.window)
    try:
        mesh.launch(program, options.weaver_flag)
        for name in options.phases:
            yield from ((name, figure) for figure in synthetic.PHASES[name](mesh))
    finally:
        ignore_signals()
        mesh.destroy(options.logs)


def simulated_figures(options: argparse.Namespace) -> Measured:
    return simulated.measure(instrument(simulated.TARGET), options.hosts, options.kind,
                             options.seed, options.phases)


DEFAULTS = {"names": 0, "kind": "cluster", "seed": 1, "patience": 180, "window": 20,
            "weaver_flag": [], "logs": None}
FOR_DAEMONS = ("patience", "window", "weaver_flag", "logs")
KINDS = {
    "real": Kind(real_figures, range(HOSTS_MIN, HOSTS_MAX + 1), list(PHASES), NEED_CONTAINERS,
                 FOR_DAEMONS),
    "synthetic": Kind(synthetic_figures, synthetic.HOSTS, list(synthetic.PHASES), set(),
                      (*FOR_DAEMONS, "names")),
    "simulated": Kind(simulated_figures, simulated.HOSTS, list(simulated.PHASES),
                      {*simulated.PHASES} - {"start"}, ("kind", "seed")),
}


def text(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def show(options: argparse.Namespace, version: str, figures: list[Figure], missed: str) -> None:
    about = {"weft": version, **machine.description()}
    if options.output == "json":
        print(json.dumps({**about, "mesh": options.mesh, "hosts": options.hosts,
                          "flags": options.weaver_flag,
                          "figures": {figure.key: figure.value for figure in figures},
                          "missed": missed or None}, indent=2))
        return
    print(", ".join(f"{key}: {value}" for key, value in about.items()))
    print(f"\n| | {options.hosts} hosts |\n|---|---|")
    for figure in figures:
        print(f"| {figure.label} | {text(figure.value)} |")


def obstacle(options: argparse.Namespace) -> str:
    if options.mesh != "simulated" and os.geteuid() != 0:
        return "needs root, to create network namespaces"
    if options.mesh == "real" and (low := machine.low_sysctls(options.hosts)):
        return (f"kernel limits are too low for {options.hosts} hosts. Run:\n"
                f"sysctl -w {' '.join(low)}")
    return ""


def main() -> int:
    options = arguments()
    if why := obstacle(options):
        print(f"bench: {why}", file=sys.stderr)
        return 1
    # The simulator is always built from this checkout, whatever WEFT_BIN names.
    if options.mesh == "simulated":
        version = subprocess.check_output([f"{ROOT}/scripts/version"], text=True).strip()
    else:
        if "WEFT_BIN" not in os.environ:
            build()
        version = peers.versions((), Settings().bin)["weft"]
    figures: list[Figure] = []
    missed = ""
    try:
        for number in STOP_SIGNALS:
            signal.signal(number, interrupt)
        for phase, figure in KINDS[options.mesh].figures(options):
            figures.append(figure)
            print(f"{phase}: {figure.label}: {text(figure.value)}", file=sys.stderr, flush=True)
    except (Missed, netns.LabError, OSError) as error:
        missed = str(error)
        print(f"bench: {missed}", file=sys.stderr)
    show(options, version, figures, missed)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
