#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the chaos test demands of a mesh with a private network or a second uplink."""
import sys
import unittest

from faultlab_test import ROOT

sys.path.insert(0, f"{ROOT}/scripts")
from faultlab import deployment, gaps, generate, model, network, paths, transitions  # noqa: E402

MESH = """site public h1 h2 h3
site nat h4
public-addresses
private h1 h2
second-uplink h3
init h1
join h2 h1
join h3 h1
join h4 h1
container c1 web h1 cni
container c2 db h2 cni
"""


def world_after(steps, layout=""):
    return transitions.check(deployment.parse(MESH.replace("init", f"{layout}\ninit") + steps))


def protected(steps, layout=""):
    """The pairs of hosts whose traffic is measured during the last step."""
    earlier, _, last = steps.rpartition("\n")
    before = world_after(earlier, layout)
    probes = paths.protected(before, transitions.apply(before, deployment.line(last)))
    return {model.host_of(before, one.source) + model.host_of(before, one.target) for one in probes}


class Gaps(unittest.TestCase):
    def test_all_traffic_is_measured_when_the_private_network_fails(self):
        for steps in ("dead-private h1 h2", "lost-private h2", "failover h3\ndead-private h1"):
            self.assertEqual(len(protected(steps)), 12, steps)

    def test_a_change_of_uplink_is_measured_between_public_hosts_in_both_directions(self):
        for steps in ("failover h3", "failover h3\nrepair failover h3"):
            self.assertEqual(protected(steps), {"h1h2", "h2h1", "h1h3", "h3h1", "h2h3", "h3h2"})

    def test_a_dead_uplink_is_measured_on_the_private_network(self):
        self.assertEqual(protected("dead-uplink h2"), {"h1h2", "h2h1"})
        self.assertEqual(protected("dead-uplink h3"), set())

    def test_the_release_is_excused_only_where_no_current_host_can_act(self):
        self.assertTrue(protected("dead-private h1", "release h1"))
        self.assertFalse(protected("rollback h2\ndead-private h1", "release h1"))
        self.assertTrue(protected("failover h3", "release h1"))
        self.assertFalse(protected("failover h3", "release h3"))

    def test_other_faults_poor_links_and_access_rules_limit_what_is_measured(self):
        self.assertFalse(protected("kill h3\ndead-private h1"))
        self.assertEqual(protected("failover h3", "link h2 loss=0.5%"), {"h1h3", "h3h1"})
        self.assertEqual(protected("rules enforce web -> db\ndead-private h1"), {"h1h2"})

    def test_a_gap_may_last_from_the_step_or_until_the_end(self):
        for arrivals, expected in (([0, 1.1, 4, 4.1, 5], (1.1, 4)), ([0, 5], (1, 5)),
                                   ([1.5], (1.5, 6)), ([], (1, 6))):
            self.assertEqual(gaps.longest(arrivals, 1, 6), expected)


class Model(unittest.TestCase):
    def test_a_private_network_replaces_an_uplink_unless_it_has_failed_or_is_partitioned(self):
        for steps, expected in (
                ("dead-uplink h2", True), ("dead-uplink h2\nrestart h2", True),
                ("dead-private h2", True), ("dead-uplink h2\ndead-private h1", False),
                ("partition h2", False), ("dead-uplink h2\nkill h1", False),
                ("dead-private h1\nrepair dead-private h1\ndead-uplink h2", None)):
            self.assertIs(world_after(steps).connected("h2", "h4"), expected, steps)

    def test_the_status_is_judged_only_while_every_host_has_another_path(self):
        for steps, expected in (("", False), ("dead-private h1\nfailover h3", True),
                                ("dead-private h1\nkill h3", False)):
            self.assertIs(paths.has_replaced_paths(world_after(steps)), expected, steps)

    def test_only_a_host_that_needs_no_link_to_its_hub_may_report_the_old_address(self):
        for kind, hub, expected in (("nat", "h3", True), ("no-udp", "h1", True),
                                    ("no-udp", "h3", False)):
            text = MESH.replace("nat", kind).replace("join h4 h1", f"join h4 {hub}")
            world = transitions.check(deployment.parse(text + "failover h3"))
            self.assertIs("target-unreachable" in paths.false_problems(world, "h4"), expected)

    def test_the_dead_addresses_are_those_of_the_idle_uplink_and_the_failed_network(self):
        for steps, dead, alive in (("", "198.51.100.163", "10.96.0.2"),
                                   ("failover h3", "198.51.100.3", "198.51.100.163"),
                                   ("dead-private h1", "10.96.0.2", "198.51.100.2")):
            found = network.dead_addresses(world_after(steps), "h1")
            self.assertEqual((dead in found, alive in found), (True, False), steps)


class Generator(unittest.TestCase):
    def test_a_seed_keeps_its_other_lines(self):
        added = ("public-addresses", "private", "second-uplink", "wait", *paths.REPLACEABLE)
        for seed in range(20):
            self.assertEqual(*([one for one in generate.make(seed, 120, unwanted=unwanted)
                                if one.subject.kind not in added]
                               for unwanted in (["overload"], ["overload", "public-addresses"])))


if __name__ == "__main__":
    unittest.main()
