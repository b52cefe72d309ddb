#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What the deployments of tests/chaos cover between them, by the model alone."""
import collections
import sys
import unittest

from faultlab_test import ROOT

sys.path.insert(0, f"{ROOT}/scripts")
from faultlab import deployment, known, model, report, selection, stored, transitions  # noqa: E402
from faultlab.timeline import HEAL_SECONDS, ROUTE_SECONDS  # noqa: E402
from faultlab.world import World, nickname  # noqa: E402

STORED = {name: one.lines for name, one in stored.deployments().items()}


def waits():
    """Each wait of the deployments: its seconds, and the world meanwhile."""
    for lines in STORED.values():
        world = World()
        for one in lines:
            world = transitions.gossip(transitions.apply(world, one))
            if one.kind == "wait":
                yield int(one.words[0]), world


class Suite(unittest.TestCase):
    def test_every_file_is_valid(self):
        for name, one in stored.deployments().items():
            self.assertRegex(name, r"^[a-z0-9-]+$")
            transitions.check(one.lines, one.path)

    def test_the_files_have_every_kind_of_line_and_every_option(self):
        found = {word for lines in STORED.values() for one in lines
                 for word in (one.kind, *deployment.options_of(one))}
        self.assertEqual({*deployment.SYNTAX, *deployment.OPTIONS} - found, set())

    def test_a_failover_and_a_dead_route_outlast_their_bound(self):
        worlds = [world for seconds, world in waits() if seconds > HEAL_SECONDS + ROUTE_SECONDS + 4]
        self.assertTrue(any(model.has_dead_route(world, "h1") for world in worlds))
        self.assertTrue(any(
            [world.runs(nickname(one)) for one in route.gateways] == [False, True]
            for world in worlds for held in world.hosts["h1"].routes for route in held.content))

    def test_one_mesh_has_ten_hosts(self):
        self.assertTrue(any(len(world.members()) + world.crowd_size >= 10 for _, world in waits()))

    def test_the_model_leaves_few_verdicts_open(self):
        total, either = collections.Counter(), collections.Counter()
        for seconds, world in waits():
            for probe in selection.probes(world):
                total[probe.kind] += seconds
                either[probe.kind] += seconds * (
                    not model.answer(world, probe).must and model.answer(world, probe).may is None
                    if probe.kind == "dns" else model.verdict(world, probe).passes is None)
        for kind, count in total.items():
            self.assertLessEqual(either[kind] / count, report.EITHER_SHARE_MAX, kind)

    def test_each_bug_of_the_release_has_a_deployment(self):
        with open(f"{ROOT}/tests/known_failures.toml", encoding="utf-8") as file:
            for bug in known.bugs_of_release(file.read(), file.name):
                self.assertFalse(deployment.needs_release(STORED[bug.name]))


if __name__ == "__main__":
    unittest.main()
