# SPDX-License-Identifier: Apache-2.0
"""What each command of scripts/test runs. Every test is in CI or in a suite. Keep each suite at
or below 50 minutes on two cores once the caches are warm."""
import dataclasses
from collections.abc import Callable, Collection, Sequence

from . import builds, cluster, history, kernel_guest, parts
from .jobs import AT_ONCE, CORES
from .namespaces import LARGE
from .parts import Part


@dataclasses.dataclass(frozen=True)
class Suite:
    name: str
    summary: str
    parts: Sequence[Part]
    at_once: int = AT_ONCE  # tests
    packages: Sequence[str] = ()  # groups of scripts/install-deps, beyond those of CI
    obstacle: Callable[[], str] = lambda: ""  # why it cannot run on this machine


CPP = ("unit", "golden", "sim")
# The pure libraries of the mesh. The other unit tests would double the first build.
QUICK_UNIT = ("base", "crypto", "dataplane", "dataplane_flood", "dataplane_swift", "dataplane_tcp",
              "gob", "gossip", "health", "ipam", "names", "overlay", "packet", "peer", "routes",
              "rules", "sleeve", "swift_control", "swift_core", "trust")
QUICK_NETNS = ("disk", "first_use", "kill", "lab", "names", "password")
QUICK_PROGRAMS = ("weaver", "weave", "weave-net")

# Only code that has threads can have a data race.
THREADED_UNIT = ("daemon", "io", "name_server", "privsep", "swift_edge")
THREADED_NETNS = ("kill", "names.names", "ping_from", "queues.light_and_heavy",
                  "queues.most_workers", "queues.slow_destination", "queues.unequal_hosts",
                  "self_test", "swift_peers", "tcp.without_udp")
# Hostile input, crashes, many requests at once, and one case of each large feature.
SANITIZED_NETNS = ("access", "cni_parallel", "fastdp.frames", "first_use.by_invitation", "garbage",
                   "invitations.refusals", "kill", "kube.story", "names.names",
                   "ping_from.firewalls", "policy.test_troubles", "queues.light_and_heavy",
                   "routes.failover", "self_test.bridge", "swift_peers", "tcp.without_udp")

# With these variables, the following programs repeat more often and wait for long real timers.
FULL_SIZE = {"WEFT_NAT": "all", "WEFT_NODES": "all", "WEFT_POLICY_CASES": "all",
             "WEFT_TEST_SIZE": "full"}
SCALABLE = ("access_owners", "any_node", "cni_cycles", "invitations", "ipam", "kube", "kube_turns",
            "nat", "policy", "policy_nodes", "poor_links", "swift", "swift_kernel", "swift_peers")
SCALE = ("scale", "pods.start_floods", "idle_links.stalled_host")
# The cases that upgrade from a release, roll back to it, or share a mesh with it.
MIXED = ("access_faults.released_weft", "access_owners.released_weft", "big_tcp.rollback",
         "boundary.saved_rules_and_rollback",
         "end_to_end.older_relay", "end_to_end.unsigned_record", "failover.older_peer",
         "failover.rollback", "fastdp_secret.taken_over",
         "fence.older_version", "forward.upgrade_and_rollback", "heal.without_the_first_host",
         "host_names.older_host",
         "hosts.older_host", "hosts.rolling_upgrade", "invitations.older_members",
         "ipv6.host_by_host", "ipv6_change.beside_a_release", "nat.versions", "ping_older",
         "policy_ipv6.test_versions", "policy_others.test_versions", "poor_links.dead_flow",
         "proxy.extra_port", "queues.older_hosts", "relay.announcements",
         "routes_others.released_weft", "routes_rules.rollback_and_upgrade", "shares.older_admin",
         "shares.older_keeper", "shares.older_mesh", "tcp.old_version", "trust.change",
         "underlay6.both_families")


def _has(mark: str) -> parts.Marks:
    return lambda marks: mark in marks


def _is_in_ci(marks: Collection[str]) -> bool:
    """Each case has its program's name among its marks."""
    return not {*marks} & {"slow", "judge", "guest", "scale", *LARGE}


def _is_slow(marks: Collection[str]) -> bool:
    return "slow" in marks and not {*marks} & {"chaos", *LARGE}


def _on_a_cluster(name: str, summary: str, *clusters: Part) -> Suite:
    return Suite(name, summary, clusters, obstacle=cluster.obstacle)


QUICK = Suite("quick", "", [
    parts.style_checks(), parts.cpp_tests(builds.QUICK, CPP, QUICK_UNIT), parts.histories(100),
    parts.netns(QUICK_NETNS, _is_in_ci, release="")])

CI = Suite("ci", "what every change must pass", [
    parts.style_checks(), parts.netns(marks=_is_in_ci),
    parts.cpp_tests(builds.ASAN, (*CPP, "netns")), parts.clang_tidy(whole=False),
    parts.histories(300), parts.membership_histories(1_000, 300), parts.python_tests("deploy"),
    parts.fuzz_corpora(), parts.python_tests("fresh", "way_in.QuickBuild")])

SUITES = (
    CI,
    Suite("tsan", "the daemons and their threaded libraries under ThreadSanitizer",
          [parts.sanitized_netns(builds.TSAN, THREADED_NETNS),
           parts.cpp_tests(builds.TSAN, ("unit",), THREADED_UNIT)], CORES),
    Suite("asan", "the daemons under AddressSanitizer and UBSan",
          [parts.sanitized_netns(builds.ASAN, SANITIZED_NETNS)], CORES),
    Suite("fuzz", "every fuzz target for 30 seconds", [parts.fuzzing(30)], CORES),
    Suite("optimized", "the C++ tests, compiled and optimized like a release",
          [parts.cpp_tests(builds.GCC_RELEASE, CPP)], CORES),
    Suite("tidy", "clang-tidy on all files", [parts.clang_tidy(whole=True)]),
    Suite("simulation", "new and more simulated histories, and bugs that they must find",
          [parts.histories(1_000, is_new=True), parts.membership_histories(10_000, 10_000),
           parts.mutants()]),
    Suite("chaos", "the stored chaos deployments that CI lacks, and new seeds",
          [parts.netns(["chaos"], _has("slow"), FULL_SIZE)]),
    Suite("breakages", "deliberate bugs that the chaos test must find",
          [parts.netns(["chaos"], _has("judge"))]),
    Suite("slow", "the namespace cases that are marked as slow",
          [parts.netns(marks=_is_slow, env=FULL_SIZE)], CORES),
    Suite("full-size", "CI's namespace cases with all repetitions, NAT types and timers",
          [parts.netns(SCALABLE, _is_in_ci, FULL_SIZE)], 2 * CORES),
    Suite("large", "limits, overload, large meshes, and Debian 13's runtimes and firewalls",
          [parts.netns(LARGE, env=FULL_SIZE)], CORES),
    Suite("scale", "counts and bytes per host in meshes of 130 to 1,000 hosts",
          [parts.netns(SCALE, env=FULL_SIZE)], CORES),
    Suite("releases", "upgrades, rollbacks and mixed meshes with each earlier release",
          [parts.netns(MIXED, release=commit) for commit in history.EARLIER_RELEASES],
          packages=["releases"]),
    Suite("kernels", "the data path under Linux 5.10, 6.1 and 6.12, in QEMU",
          [parts.kernel_tests(kernel_guest.DATA_PATH)], CORES, ["kernels"]),
    Suite("kernels-rules", "policies, routes and a full node under Linux 5.10 and 6.1, in QEMU",
          [parts.kernel_tests(kernel_guest.RULES)], CORES, ["kernels"]),
    Suite("machines", "virtual machines with systemd: drivers, a reboot and a power cut",
          [parts.python_tests("machines")], packages=["kernels"]),
    Suite("newest", "Debian testing: its toolchain, Docker, Podman and NetworkManager, and Nomad",
          [parts.python_tests("fresh", "newest", "newest_hosts")]),
    Suite("debian", "the README's commands on bare Debian 12 and 13",
          [parts.python_tests("fresh", "way_in.Debian12", "way_in.Debian13")]),
    Suite("packages", "the package under systemd, SSH by name, the archive elsewhere, and arm64",
          [parts.python_tests("fresh", "archive", "arm64", "systemd", "named_hosts")]),
    _on_a_cluster("cluster", "Kubernetes: installation, traffic, policies and restarts",
                  parts.cluster_tests(10, 12, 15, 17, 20, 25, 27, 28, 30, 32, 33, 35, 40)),
    _on_a_cluster("cluster-nodes", "Kubernetes: nodes that come and go, other sites, and IPv6",
                  parts.cluster_tests(50, 52, 55, 57, 70, 72),
                  parts.cluster_tests(65, families="both"),
                  parts.cluster_tests(65, families="ipv6")),
    _on_a_cluster("cluster-mistakes", "Kubernetes: an operator's mistakes",
                  parts.cluster_tests(74)),
    _on_a_cluster("cluster-upgrade", "Kubernetes: upgrades, Helm, and the files of a release",
                  parts.cluster_tests(60), parts.cluster_tests(75, 76, 77, 80, 90)),
    _on_a_cluster("kubeadm", "the real kubeadm: resets, an etcd restore, and kube-proxy's nftables",
                  parts.cluster_tests(20, 25, 86, profile="kubeadm-nftables"),
                  parts.cluster_tests(20, 25, 85, profile="kubeadm")),
)


def by_name(levels: Collection[str]) -> Suite:
    """For --only: every test that has a name, as CI would run it."""
    return Suite(CI.name, "", [
        parts.style_checks(), parts.clang_tidy(whole=False), parts.netns(),
        parts.cpp_tests(builds.ASAN, ("unit", "netns")), parts.python_tests("deploy"),
        parts.python_tests("fresh"), parts.kernel_tests(), parts.python_tests("machines")],
        packages=["kernels"] if {"kernels", "machines"} & {*levels} else [])
