# SPDX-License-Identifier: Apache-2.0
"""Measures applications, queues and poor links with CUBIC, for several variants in one run.

Prints medians, and the first variant's ratios to the others with 95 % confidence intervals."""
import argparse
import dataclasses
import json
import os
import signal
import subprocess
import sys

from netlab import netns

from .. import peers, variants
from ..__main__ import machine, prepare
from . import meshes, plan, report, weights

BY_DEFAULT = ["swift", "vxlan", "wireguard-go", "nebula"]


def arguments() -> argparse.Namespace:
    listed = "".join(f"\n  {name:14}{what.text}{' (swift only)' if what.swift_only else ''}"
                     for name, what in plan.ALL.items())
    parser = argparse.ArgumentParser(
        prog="bench workloads", description=__doc__,
        epilog=f"measurements:{listed}\n  applications  all of Redis and nginx",
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-m", "--measure", action="append", choices=[*plan.ALL, "applications"],
                        metavar="NAME", help="measure only this (repeatable)")
    parser.add_argument("-t", "--seconds", type=int, default=1, help="per measurement (1)")
    parser.add_argument("-r", "--rounds", type=int, default=4, help="rounds (4)")
    parser.add_argument("--slow-seconds", type=int, default=45, metavar="SECONDS",
                        help="on links with a limited rate, which are measured once (45)")
    parser.add_argument("--compare", action="append", default=[], metavar="BIN",
                        help="add the variant swift=BIN (repeatable)")
    parser.add_argument("-o", "--output", choices=("text", "json"), default="text")
    parser.add_argument("what", nargs="*", metavar="VARIANT[=BIN][@WEIGHT][+FLAG]",
                        default=BY_DEFAULT,
                        help=f"by default {' '.join(BY_DEFAULT)}; a variant of Weft can have a "
                             "directory of programs and flags, as in swift=old/bin+--workers=4. "
                             f"The CPU weight is {weights.of_unit()} for weaver, as in its unit, "
                             f"and {weights.DEFAULT} for all others; swift@100 changes it")
    options = parser.parse_intermixed_args()
    if min(options.seconds, options.rounds, options.slow_seconds) < 1:
        parser.error("seconds and rounds must be at least 1")
    options.what = list(dict.fromkeys([*options.what, *(f"swift={b}" for b in options.compare)]))
    options.variants = [meshes.Variant(text) for text in options.what]
    for variant in options.variants:
        if variant.kind not in meshes.KINDS:
            parser.error(f"unknown variant {variant.kind}; there are: {' '.join(meshes.KINDS)}")
        if variant.is_customized and variant.kind not in variants.OF_WEFT:
            parser.error(f"{variant.name}: only variants of Weft take programs and flags")
        if not 1 <= variant.weight <= weights.MAXIMUM:
            parser.error(f"{variant.name}: a CPU weight is between 1 and {weights.MAXIMUM}")
        if variant.bin != variants.settings().bin and not os.path.exists(f"{variant.bin}/weaver"):
            parser.error(f"there is no weaver in {variant.bin}")
    names = [name for word in options.measure or plan.ALL
             for name in (plan.APPLICATIONS if word == "applications" else [word])]
    options.groups = plan.groups(names, options.variants)
    if not options.groups:
        parser.error("these measurements need the variant swift")
    return options


def describe_weights(chosen: list[meshes.Variant], problem: str) -> str:
    if problem:
        return f"NOT SET, so weaver does not run as it is installed: {problem}"
    return ", ".join([*(f"{variant.name} {variant.weight}" for variant in chosen),
                      f"each container {weights.DEFAULT}"])


def show(options: argparse.Namespace, versions: dict[str, str], weighted: str,
         results: plan.Results) -> None:
    medians = report.medians(results)
    ratios = report.between_variants(results, options.what[0])
    relative = report.between_measurements(results)
    if options.output == "json":
        print(json.dumps({"machine": machine(), "versions": versions, "weights": weighted,
                          "rounds": results, "medians": medians, "ratios": {**ratios, **relative}},
                         indent=2, default=dataclasses.asdict))
        return
    for facts in (machine(), versions, {"CPU weights": weighted}):
        print("  ".join(f"{key}: {value}" for key, value in facts.items()))
    report.show("medians", medians, options.what)
    report.show(f"the first figure of {options.what[0]}, divided by that of", ratios, options.what)
    report.show("ratios within each variant", relative, options.what)


def main() -> int:
    options = arguments()
    kinds = [variant.kind for variant in options.variants]
    prepare(kinds)
    versions = peers.versions(kinds, options.variants[0].bin)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    results: plan.Results = {}
    with weights.enabled() as problem:
        try:
            plan.run(options.groups, options.rounds, options.seconds, options.slow_seconds, results)
        except (netns.LabError, subprocess.TimeoutExpired, KeyboardInterrupt) as error:
            print(f"bench: {str(error) or 'interrupted'}; the figures are incomplete",
                  file=sys.stderr)
            return 1
        finally:
            show(options, versions, describe_weights(options.variants, problem), results)
    return 0


if __name__ == "__main__":
    sys.exit(main())
