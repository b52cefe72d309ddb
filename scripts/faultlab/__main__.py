# SPDX-License-Identifier: Apache-2.0
"""Generates a deployment from a seed, runs it with real daemons in network namespaces, and judges
it from outside against a model of the documentation. A failure that tests/known_failures.toml does
not list is reduced to a short deployment file. See docs/internals/chaos.md.

WEFT_BIN names other programs, WEFT_RELEASED a release for hosts of an older version, and
WEFT_LAB_WEAVER_h2 another weaver for one host. Several runs can go on at the same time.

The exit status is 0 if nothing failed except known failures, 1 after another failure, 2 for a
wrong option or file, 130 after Ctrl-C, 141 if the output was closed, and 143 after SIGTERM."""
import argparse
import os
import re
import signal
import subprocess
import sys
import tempfile
import textwrap

from netlab import release
from netlab.lab import ROOT, Settings

from . import deployment, generate, known, pool, transitions
from .campaign import Campaign
from .deployment import Invalid, Line
from .machine import PROGRAMS
from .mesh import Programs

KNOWN_FAILURES = f"{ROOT}/tests/known_failures.toml"
BUILT = ("weaver", "weave", *PROGRAMS)
# The options of the lines that --docker and --rules add to a seed.
ADDED_BY = {"docker": ("docker",), "rules": ("rules", "enforce")}


def seed_range(text: str) -> list[int]:
    if not re.fullmatch(r"\d+(\.\.\d+)?(,\d+(\.\.\d+)?)*", text):
        raise argparse.ArgumentTypeError("write 1..20 or 3,7,9")
    bounds = [[int(bound) for bound in part.split("..")] for part in text.split(",")]
    if not all(0 <= ends[-1] - ends[0] < 10_000 for ends in bounds):
        raise argparse.ArgumentTypeError("a range has 1 to 10,000 seeds")
    return [seed for ends in bounds for seed in range(ends[0], ends[-1] + 1)]


def option_names(text: str) -> list[str]:
    if unknown := {*text.split(",")} - deployment.OPTIONS:
        raise argparse.ArgumentTypeError(f"unknown: {', '.join(sorted(unknown))}. There are: "
                                         + ", ".join(sorted(deployment.OPTIONS)))
    return text.split(",")


def positive(text: str) -> int:
    if not text.isdigit() or int(text) == 0:
        raise argparse.ArgumentTypeError("write a number above 0")
    return int(text)


def argument_parser() -> argparse.ArgumentParser:
    words = textwrap.fill(f"--without accepts: {', '.join(sorted(deployment.OPTIONS))}", 100,
                          break_on_hyphens=False)
    parser = argparse.ArgumentParser(prog="chaos", description=__doc__, epilog=words,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    what = parser.add_mutually_exclusive_group()
    what.add_argument("--seed", type=int, metavar="N", help="run this seed's deployment (1)")
    what.add_argument("--seeds", type=seed_range, metavar="LIST",
                      help="run these seeds, as in 1..20 or 3,7,9, and print one result for each")
    parser.add_argument("--replay", nargs="+", action="extend", default=[], metavar="FILE",
                        help="run these deployment files")
    parser.add_argument("--known", nargs="*", action="extend", metavar="NAME",
                        help="check that these known failures, or all, still fail")
    parser.add_argument("--breakages", nargs="*", action="extend", metavar="NAME",
                        help="check that these deliberate breakages, or all, are caught")
    parser.add_argument("--seconds", type=positive, default=120, metavar="N",
                        help="of pauses between a seed's steps, in all (120)")
    parser.add_argument("--docker", action="store_true", help="always run Docker on one host")
    parser.add_argument("--rules", action="store_true", help="always start with access rules")
    parser.add_argument("--without", type=option_names, action="extend", default=[],
                        metavar="OPTIONS", help="generate none of these, as in route,exit,rules")
    parser.add_argument("--jobs", type=positive, default=4, metavar="N",
                        help="most deployments that run at once; fewer on a busy machine (4)")
    parser.add_argument("--reduce", type=int, default=600, metavar="SECONDS",
                        help="time for reducing the first failure; 0 skips that (600)")
    parser.add_argument("--strict", action="store_true", help="fail on known failures too")
    parser.add_argument("--dry-run", action="store_true", help="only print the deployments")
    parser.add_argument("--brief", action="store_true",
                        help="print one result for a deployment, not one for each invariant")
    parser.add_argument("--no-build", action="store_true", help="install and build nothing")
    return parser


def read_deployment(path: str) -> list[Line]:
    with open(path, "rb") as file:
        lines = deployment.parse(deployment.decode(file.read(deployment.FILE_BYTES_MAX + 1), path),
                                 path)
    transitions.check(lines, path)
    return lines


def deployments(options: argparse.Namespace) -> dict[str, list[Line]]:
    """By their names, which are also those of their logs."""
    seeds = options.seeds or ([options.seed] if options.seed is not None else [])
    if not seeds and not options.replay and options.known is None and options.breakages is None:
        seeds = [1]
    wanted = [name for name in ADDED_BY if getattr(options, name)]
    for name in wanted:
        if excluded := [word for word in ADDED_BY[name] if word in options.without]:
            raise Invalid(f"--{name} contradicts --without {excluded[0]}; leave one of them out")
    found = {str(seed): generate.make(seed, options.seconds, wanted, options.without)
             for seed in seeds}
    for path in options.replay:
        name = "replay-" + re.sub(r"\W+", "-", os.path.basename(path).removesuffix(".deployment"))
        found[name + f"-{len(found)}" * (name in found)] = read_deployment(path)
    return found


def build() -> None:
    """Installs and builds what a run needs."""
    subprocess.run([f"{ROOT}/scripts/install-deps", "build", "chaos"], check=True)
    if not os.environ.get("WEFT_BIN"):
        subprocess.run([f"{ROOT}/scripts/progress", "building", f"{ROOT}/scripts/build", *BUILT],
                       check=True)


def prepare(directory: str) -> Programs:
    current = Settings().bin
    if missing := [name for name in BUILT if not os.path.exists(f"{current}/{name}")]:
        raise Invalid(f"{current} lacks {', '.join(missing)}")
    if not release.DIRECTORY:
        return Programs(current, current)
    os.makedirs(released := f"{directory}/release")
    for name in BUILT:
        release.unpack(name, f"{released}/{name}")
    return Programs(current, released)


def run(parser: argparse.ArgumentParser, arguments: list[str] | None) -> int:
    options = parser.parse_args(arguments)
    chosen = deployments(options)
    with open(KNOWN_FAILURES, encoding="utf-8-sig", errors="replace") as file:
        text = file.read()
    campaign = Campaign([*known.bugs_of_release(text, KNOWN_FAILURES),
                         *known.parse(text, KNOWN_FAILURES)], options)
    if options.dry_run:
        campaign.print_deployments(chosen)
        return 0
    campaign.fit_to_release(chosen)
    if os.geteuid() != 0:
        parser.error("needs root (it makes network namespaces)")
    if not options.no_build:
        build()
    with tempfile.TemporaryDirectory(prefix="weft-programs-") as directory:
        return 0 if campaign.run(chosen, prepare(directory), directory) else 1


def interrupted(by: signal.Signals) -> int:
    print(f"chaos: interrupted by {by.name}; the results are incomplete", file=sys.stderr)
    return 128 + by


def main(arguments: list[str] | None = None) -> int:
    pool.exit_on_sigterm()
    try:
        try:
            return run(argument_parser(), arguments)
        finally:
            sys.stdout.flush()  # so that a closed pipe is noticed here, also after --help
    except BrokenPipeError:
        # Python flushes once more when it exits, and would report the error then.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 128 + signal.SIGPIPE
    except (Invalid, OSError) as error:
        print(f"chaos: {error}", file=sys.stderr)
        return 2
    except subprocess.CalledProcessError:
        return 1  # it has said why
    except KeyboardInterrupt:
        return interrupted(signal.SIGINT)
    except SystemExit as ending:
        if ending.code != 128 + signal.SIGTERM:
            raise
        return interrupted(signal.SIGTERM)


if __name__ == "__main__":
    sys.exit(main())
