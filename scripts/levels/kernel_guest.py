# SPDX-License-Identifier: Apache-2.0
"""What runs inside a guest of level kernels: programs of tests/netns, one after the other."""
import dataclasses
import json
import os
import subprocess
import sys

from . import namespaces
from .tally import ROOT

# What the programs take from the environment.
HANDED_ON = ("WEFT_REAL_WEAVE", "WEFT_RELEASED", "WEFT_POLICY_CASES", "WEFT_POLICY_SEED")


@dataclasses.dataclass(frozen=True)
class Program:
    name: str
    tests: tuple[str, ...] = ()  # of the program; none: all


# None is for the CNI plugin alone: the lab attaches its pods by weave-net.
DATA_PATH = (
    # First, because it checks what loading br_netfilter does.
    Program("routes_rules", ("older_connections", "standby_gateway", "names_and_internet")),
    Program("fastdp", ("relays", "restarts")),
    Program("promises", ("fastdp", "stalled_helper")),
    Program("pods", ("plain", "own_ipv6_addresses")),
    Program("spoof"),
    Program("marks"),
    Program("swift_kernel", ("checksums", "other_frames")),
    Program("queues", ("slow_destination", "unequal_hosts")),
    Program("tcp", ("congestion_control",)),
    Program("big_tcp", ("containers",)),
)
RULES = (
    Program("ipvs_sctp"),
    Program("policy", ("test_constructs",)),
    Program("ipv6", ("both_families",)),
    Program("policy_ipv6", ("test_both_families",)),
    Program("routes", ("exit_host", "ipv6")),
    Program("routes_faults", ("no_leaks", "changes")),
    Program("boundary", ("from_none", "network_created_without_weaver", "counters_and_advice",
                         "unmasqueraded_network")),
    Program("ping_from", ("firewalls", "safety")),
    Program("self_test", ("kernel_path",)),
    Program("real_fastdp"),
    Program("full_node"),  # last, because it changes the guest's own network and limits
)
PROGRAMS = DATA_PATH + RULES


def write_plan(directory: str, series: str, bin_dir: str, wanted: list[str]) -> None:
    environment = {name: os.environ[name] for name in HANDED_ON if name in os.environ}
    with open(f"{directory}/plan", "w", encoding="utf-8") as file:
        json.dump({"series": series, "bin": bin_dir, "wanted": wanted,
                   "environment": environment, "cwd": os.getcwd()}, file)


def save_settings(path: str) -> None:
    """The kernel's defaults, for docs/internals/kernel-settings.md."""
    subprocess.run(["modprobe", "nf_conntrack"], check=True)
    with open(path, "w", encoding="utf-8") as file:
        subprocess.run(["sysctl", "-a"], stdout=file, check=False)


def main(directory: str) -> None:
    with open(f"{directory}/plan", encoding="utf-8") as file:
        plan = json.load(file)
    os.environ.update(plan["environment"], WEFT_KERNEL_GUEST="1")
    os.chdir(plan["cwd"])
    namespaces.LOGS = directory  # which people can read while a program runs
    for program in PROGRAMS:
        if program.name not in plan["wanted"]:
            continue
        if program != PROGRAMS[0]:  # as whoever sets up nodes does
            subprocess.run(["modprobe", "br_netfilter"], check=True)
        if program == PROGRAMS[-1]:
            save_settings(f"{directory}/sysctl")
        outcome = namespaces.run_one(f"{ROOT}/tests/netns/{program.name}_test.py", plan["series"],
                                     plan["bin"], program.tests)
        outcome.level = "kernel"
        with open(f"{directory}/outcomes", "a", encoding="utf-8") as out:
            out.write(json.dumps(dataclasses.asdict(outcome)) + "\n")
    with open(f"{directory}/ended", "w", encoding="utf-8"):
        pass


if __name__ == "__main__":
    main(sys.argv[1])
