#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The pure parts of scripts/chaos: its generator, model, judge and reducer."""
import os
import re
import sys
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")
from faultlab import (breakages, deployment, eavesdropping, generate, model,  # noqa: E402
                      overload, reduce, report, selection, transitions)
from faultlab.endpoint import Sighting  # noqa: E402
from faultlab.findings import INVARIANTS, Violation  # noqa: E402
from faultlab.judge import Judge  # noqa: E402
from faultlab.model import Probe  # noqa: E402
from faultlab.prober import CORRUPTED, Arrival, Attempt  # noqa: E402
from faultlab.timeline import Step, Timeline  # noqa: E402
from faultlab.world import World  # noqa: E402

MESH = """site public h1 h2 h3
site nat h4
lan 1 h2 h3 via=h2
init h1
join h2 h1
join h3 h1
join h4 h1
container c1 web h1 cni
container c2 db h2 cni
container c4 cache h4 cni
"""


def verdict(more, source, target, kind="tcp", port=8000):
    world = transitions.check(deployment.parse(MESH + more))
    return model.verdict(world, Probe(kind, source, target, port))


def violation(invariant="reach", options=(), text="", lines=99):
    return Violation(invariant, text, lines, frozenset(), frozenset(options), frozenset())


class Generator(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.deployments = [generate.make(seed, 120) for seed in range(300)]

    def test_a_seed_gives_the_same_valid_file_each_time(self):
        for seed, lines in enumerate(self.deployments[:40]):
            self.assertEqual(deployment.parse(deployment.text_of(generate.make(seed, 120))), lines)
            world = transitions.check(lines)
            self.assertEqual(transitions.check(lines + transitions.final_repairs(world)).faults, [])

    def test_every_option_and_most_pairs_of_them_occur(self):
        counts = report.pair_counts(self.deployments)
        self.assertEqual({name for pair, count in counts.items() if count for name in pair},
                         deployment.OPTIONS)
        self.assertGreater(sum(map(bool, counts.values())), 0.9 * len(counts))

    def test_nearly_every_seed_holds_a_fault_for_longer_than_all_bounds(self):
        held = deployment.line(f"wait {generate.HELD_SECONDS}")
        self.assertGreater(sum(held in lines for lines in self.deployments), 270)

    def test_some_seeds_combine_lines_that_matter_only_together(self):
        texts = [deployment.text_of(lines) for lines in self.deployments]
        for pattern in (r"unrules\nwait \d+\nflushed-rules h. saved",
                        r"unexit\nwait \d+\nflushed-rules h. saved",
                        rf"software (h.) libvirt.*\nunplug \1 .\nwait {generate.HELD_SECONDS}",
                        r"site proxy (h.).*join \1 h2.*replace h2 revoked",
                        r"join (h.) h. token.*replace \1 revoked"):
            self.assertTrue(any(re.search(pattern, text, re.DOTALL) for text in texts), pattern)

    def test_poor_links_and_strangers_leave_the_other_lines_of_a_seed_alone(self):
        added = ("link", "stranger", "overload")
        for seed, lines in enumerate(self.deployments[:20]):
            self.assertEqual(generate.make(seed, 120, unwanted=added), [
                one for previous, one in zip([lines[0], *lines], lines)
                if one.kind not in added and previous.kind != "overload"])

    def test_some_seeds_have_ten_hosts(self):
        worlds = map(transitions.check, self.deployments[:40])
        self.assertTrue(any(len(one.members()) + one.crowd_size >= 10 for one in worlds))

    def test_most_rules_allow_some_traffic_between_containers_and_deny_other(self):
        def outcomes(seed):
            world = transitions.check(generate.make(seed, 1, wanted=["rules"]))
            return {model.verdict(world, probe).passes for probe in selection.probes(world)
                    if probe.kind in ("tcp", "udp")
                    and {probe.source, probe.target} <= {*world.containers}}

        self.assertGreater(sum(outcomes(seed) == {True, False} for seed in range(50)), 35)

    def test_lines_that_no_seed_has_are_not_counted(self):
        lines = deployment.parse("sleeve h2\nsource-address h2\nblack-hole h2")
        self.assertFalse(any(report.pair_counts([lines]).values()))

    def test_every_option_can_be_switched_off(self):
        for seed, option in enumerate(sorted(deployment.OPTIONS)):
            lines = generate.make(seed, 60, unwanted=[option])
            self.assertFalse([one for one in lines if option in deployment.options_of(one)])
            self.assertTrue(selection.probes(transitions.check(lines)))

    def test_docker_and_rules_can_be_demanded(self):
        for seed in range(20):
            lines = generate.make(seed, 10, wanted=["docker", "rules"])
            self.assertLessEqual({"docker", "enforce"},
                                 {name for one in lines for name in deployment.options_of(one)})


class Overload(unittest.TestCase):
    def test_a_link_must_keep_swift_and_its_mtu(self):
        pair = ("h1", "h2")
        for now, is_partial_mesh, is_harmed in (
                (("swift", 1410), False, False), (("fastdp", 1376), False, False),
                (("swift", 1409), True, True), (("sleeve", 1414), True, True),
                (("tcp", 1410), False, True), (None, False, True), (None, True, False)):
            found = overload.harm({pair: ("swift", 1410)}, {pair: now} if now else {},
                                  is_partial_mesh)
            self.assertEqual(bool([*found]), is_harmed, now)


class Model(unittest.TestCase):
    def test_a_stranger_passes_only_a_gateway_whatever_its_version(self):
        for layout, steps, passes in (
                ("", "", False), ("", "exit h3 for h1\nroute 192.168.1.0/24 h3", False),
                ("", "kill h3", False), ("stranger h3 forward", "", True),
                ("lan 2 h3 via=h3", "", True), ("release h3", "upgrade h3", False),
                ("release h3", "upgrade h3\nreinstall h3", False), ("", "rollback h3", False),
                ("", "rollback h3\nupgrade h3", False)):
            text = MESH.replace("init", f"{layout}\ninit") + steps
            found = model.verdict(transitions.check(deployment.parse(text)),
                                  Probe("udp", "h3:stranger", "c1", 8000))
            self.assertIs(found.passes, passes, (layout, steps))

    def test_a_gateway_does_not_reach_a_lan_of_its_prefix_that_it_is_not_on(self):
        for fault in ("", "kill h1\n"):
            self.assertIs(verdict("route 192.168.0.0/16 h1\n" + fault, "c1", "lan1").passes, False)

    def test_rules_allow_only_their_sources_ports_and_direction(self):
        rules = "rules enforce web@h1 -> db tcp/80,8000 udp/8001-8005"
        self.assertTrue(verdict(rules, "c1", "c2").passes)
        self.assertTrue(verdict(rules, "c1", "c2", "udp", 8001).passes)
        for probe in (("c1", "c2", "udp"), ("c2", "c1"), ("c4", "c2"), ("h1", "c2")):
            self.assertIs(verdict(rules, *probe).passes, False)
        self.assertTrue(verdict(rules, "h2", "c2").passes)
        self.assertTrue(verdict(rules, "c2", "internet").passes)

    def test_a_bound_name_counts_only_on_its_hosts(self):
        def resolved(more):
            world = transitions.check(deployment.parse(MESH + more))
            found = model.answer(world, Probe("dns", "c1", "db"))
            self.assertEqual(found.must, found.may)
            return found.must

        rules = ("container c3 db h3 cni\n"
                 "rules enforce web -> db ; cache -> *@h3 ; name db @h2,@tag:edge\n")
        self.assertTrue(verdict(rules, "c1", "c2").passes)
        self.assertIs(verdict(rules, "c1", "c3").passes, False)
        self.assertTrue(verdict(rules, "c4", "c3").passes)
        self.assertTrue(verdict(rules + "tag h3", "c1", "c3").passes)
        self.assertIs(verdict(rules + "reinstall h2", "c1", "c2").passes, False)
        self.assertEqual(resolved(rules), {"c2"})
        self.assertEqual(resolved(rules.replace("enforce", "audit")), {"c2", "c3"})

    def test_a_lan_that_drops_icmp_needs_a_route_only_for_tcp_through_a_relay(self):
        def passes(more, target, kind="tcp"):
            mesh = MESH.replace("via=h2", "via=h2 drops-icmp").replace("site nat", "site no-udp")
            world = transitions.check(deployment.parse(mesh + more))
            return model.verdict(world, Probe(kind, "lan1", target, 8000)).passes

        self.assertIsNone(passes("", "c4"))
        self.assertTrue(passes("", "c4", "udp"))
        self.assertTrue(passes("", "c1"))
        self.assertTrue(passes("route 192.168.1.0/24 h2", "c4"))

    def test_audit_mode_and_a_rule_for_everything_change_no_verdict(self):
        for seed in range(40):
            lines = generate.make(seed, 1, unwanted=["rules", "trusted", "stranger"])
            world = transitions.check(lines)
            for rules in ("rules audit", "rules enforce * -> *"):
                ruled = transitions.check([*lines, deployment.line(rules)])
                for probe in selection.probes(world):
                    if probe.kind == "tcp" and model.verdict(ruled, probe).why != model.NEEDS_ROUTE:
                        self.assertEqual(model.verdict(ruled, probe).passes,
                                         model.verdict(world, probe).passes, (seed, probe))

    def test_a_revoked_host_is_probed_only_at_addresses_that_are_its_alone(self):
        world = transitions.check(deployment.parse(MESH + "revoke h4"))
        addresses = {"c1": ["10.32.0.2"], "c2": ["10.32.0.9"], "c4": ["10.32.0.9"]}
        pairs = {(probe.source, probe.target) for probe in selection.unambiguous(world, addresses)}
        self.assertLessEqual({("c1", "c2"), ("c4", "c1")}, pairs)
        self.assertFalse({("c1", "c4"), ("c4", "c2")} & pairs)

    def test_a_lan_sees_the_gateway_that_still_works(self):
        route = "route 192.168.1.0/24 h2 h3\n"
        self.assertIs(verdict("", "c1", "lan1").passes, False)
        self.assertEqual(verdict(route, "c1", "lan1").sources, {"h2:lan1", "h3:lan1"})
        for fault in ("kill h2", "unplug h2 1"):
            self.assertEqual(verdict(route + fault, "c1", "lan1").sources, {"h3:lan1"})
        lost = verdict(route + "kill h2 h3", "c1", "lan1")
        self.assertEqual((lost.passes, lost.may_stray), (False, False))

    def test_an_exit_host_serves_only_its_clients_and_no_reinstalled_one(self):
        route = "exit h2 for h4\n"
        self.assertEqual(verdict(route, "c4", "internet").sources, {"h2:wan"})
        self.assertEqual(verdict(route, "c1", "internet").sources, {"h1:wan"})
        self.assertIs(verdict(route + "kill h4", "c4", "internet").passes, False)
        self.assertEqual(verdict(route + "reinstall h4", "c4", "internet").sources, {"h4:wan"})

    def test_of_changes_in_a_partition_either_may_win_until_the_next(self):
        split = ("partition h2\nrules enforce web -> db\nrules enforce by=h2 db -> web\n"
                 "repair partition h2\n")
        self.assertIsNone(verdict(split, "c1", "c2").passes)
        self.assertIs(verdict(split, "c4", "c2").passes, False)
        self.assertTrue(verdict(split + "rules enforce web -> db", "c1", "c2").passes)

    def test_a_paused_host_carries_nothing_until_its_repair(self):
        self.assertEqual(verdict("pause h2", "c1", "c2").cut_off, "h2")
        self.assertTrue(verdict("pause h2", "c1", "c4").passes)
        self.assertTrue(verdict("pause h2\nrepair pause h2", "c1", "c2").passes)

    def test_the_kernel_path_may_outlast_weaver_unless_only_the_receiver_is_paused(self):
        for more, expected in (("kill h1 h2", None), ("pause h1", None), ("kill h1", None),
                               ("kill h2", None), ("pause h2", False), ("kill h3", True),
                               ("kill h1 h2\npartition h2", False),
                               ("pause h1\npower-off h2", False)):
            world = transitions.check(deployment.parse(f"trusted\n{MESH}{more}"))
            self.assertIs(model.verdict(world, Probe("udp", "c1", "c2")).passes, expected, more)
        self.assertIs(verdict("kill h1 h2", "c1", "c2").passes, False)

    def test_a_route_is_dead_for_the_hosts_that_need_a_gateway_and_have_none(self):
        route = "route 192.168.1.0/24 h2"
        for more, expected in ((route, []), (f"{route} h3\nkill h2", []),
                               (f"{route}\nkill h2", ["h1", "h4"]),
                               (f"{route}\nunplug h2 1", ["h1", "h2", "h4"]),
                               ("exit h2 for h4\npartition h2", ["h4"])):
            world = transitions.check(deployment.parse(MESH + more))
            self.assertEqual([host for host in world.hosts if model.has_dead_route(world, host)],
                             expected, more)

    def test_only_its_ends_and_their_gateways_may_read_a_probe(self):
        world = transitions.check(deployment.parse(MESH + "exit h3 for h1 h4\nmove c4 h2"))
        for target, expected in (("c2", {"h1", "h2"}), ("internet", {"h1", "h3"}),
                                 ("c4", {"h1", "h2", "h4"})):
            self.assertEqual(model.readers(world, Probe("udp", "c1", target)), expected)

    def test_a_crowd_relays_and_keeps_changes_for_offline_hosts(self):
        steps = "kill h2 h3 h4\nrules enforce db -> web\nkill h1\nrepair kill h2 h3 h4\n"
        self.assertTrue(verdict(steps, "c2", "c4").passes)
        self.assertIs(verdict("crowd 1\n" + steps, "c2", "c4").passes, False)
        behind_nats = ("site public h1\nsite nat h2\nsite nat h3\ninit h1\njoin h2 h1\n"
                       "join h3 h1\n")
        for more, expected in (("kill h1", None), ("crowd 1\nkill h1", True),
                               ("crowd 1\npartition h2 h3", None)):
            world = transitions.check(deployment.parse(behind_nats + more))
            self.assertIs(world.connected("h2", "h3"), expected, more)

    def test_names_need_not_cross_a_clock_jump_after_another_step(self):
        def must(more, asker):
            world = transitions.check(deployment.parse(MESH + more))
            return model.answer(world, Probe("dns", asker, "db")).must

        self.assertEqual(must("clock-jump h1\nwait 9", "c1"), {"c2"})
        healed = "partition h1\nwait 20\nrepair partition h1\n"
        self.assertEqual(must(healed + "clock-jump h1\nwait 14", "c1"), set())
        self.assertEqual(must(healed + "wait 12\nclock-jump h1", "c1"), {"c2"})
        self.assertEqual(must("clock-jump h1\nnew-address h1", "c1"), set())
        self.assertEqual(must("clock-jump h1\nnew-address h1", "c2"), {"c2"})
        self.assertEqual(must("clock-jump h1\nnew-address h1", "c4"), set())  # h1 may relay

    def test_any_host_may_relay_only_in_a_partial_mesh(self):
        self.assertEqual(verdict("crowd 60", "c1", "c2").hosts, {"h1", "h2"})
        self.assertEqual(len(verdict("crowd 61", "c1", "c2").hosts), 4)
        world = transitions.check(deployment.parse("conn-limit 2\n" + MESH))
        found = model.verdict(world, Probe("tcp", "c1", "c2", 8000))
        self.assertEqual((found.passes, len(found.hosts)), (True, 4))

    def test_at_a_connection_limit_a_missing_host_may_split_the_others(self):
        for more, expected in (("pause h3", None), ("pause h2", False), ("no-udp h3", True),
                               ("pause h3\nrepair pause h3", True)):
            world = transitions.check(deployment.parse(f"conn-limit 2\n{MESH}{more}"))
            self.assertIs(world.connected("h1", "h2"), expected, more)


class Judging(unittest.TestCase):
    """The mesh is set up at second 0, and one more step takes place at second 100."""

    def judge(self, step):
        timeline, world = Timeline(), World()
        for one in deployment.parse(MESH + step):
            first = transitions.apply(world, one)
            world = transitions.gossip(first)
            at = 100 * (str(one) == step.splitlines()[-1])
            timeline.steps.append(Step(one, (first, world), at, at))
        owners = {"a1": frozenset({"c1"}), "a4": frozenset({"c4"}), "w1": frozenset({"h1:wan"})}
        return Judge(timeline, owners, lambda _: None)

    def found(self, judge):
        return [one.invariant for one in judge.result.violations]

    def test_traffic_must_be_back_12_s_after_a_restart_and_not_before(self):
        judge, probe = self.judge("restart h2"), Probe("tcp", "c1", "c2", 8000)
        for at in (100, 105, 111.9):
            judge.on_attempt(Attempt(probe, at, at + 2, "no answer"))
        self.assertEqual(self.found(judge), [])
        judge.on_attempt(Attempt(probe, 112, 114, "no answer"))
        self.assertEqual(self.found(judge), ["reach"])

    def test_a_restart_does_not_excuse_other_hosts(self):
        judge, probe = self.judge("restart h3"), Probe("tcp", "c1", "c2", 8000)
        for at in (100, 104):
            judge.on_attempt(Attempt(probe, at, at + 2, "no answer"))
        self.assertEqual(self.found(judge), ["reach"])

    def test_a_flow_that_fails_alone_is_found_whenever_the_new_connections_run(self):
        for offset in (-0.5, 0.5, 1.5):
            for error, expected in (("", ["flow"]), ("no answer", ["reach"])):
                judge = self.judge("wait 1")
                for at in range(100, 112, 2):
                    judge.on_attempt(Attempt(Probe("udp", "c1", "c2", 8000), at + offset,
                                             at + offset + 0.1, error))
                    judge.on_attempt(Attempt(Probe("udp-flow", "c1", "c2", 8000), at, at + 2,
                                             "no answer"))
                self.assertEqual(self.found(judge), expected)

    def test_a_pause_must_be_reported_after_12_s_of_failures_that_still_go_on(self):
        judge = self.judge("pause h1")
        judge.on_attempt(Attempt(Probe("stream", "h2", "h1", 8000), 90, 92, "no answer"))
        for at in range(100, 112, 2):
            judge.on_attempt(Attempt(Probe("udp", "h3", "h1", 8000), at, at + 2, "no answer"))
        self.assertEqual(judge.cut_off_pairs(112), [])
        self.assertEqual(judge.cut_off_pairs(112.1), [("h3", "h1")])

    def test_a_forbidden_flow_has_5_s_and_a_new_connection_none(self):
        for kind, at, expected in (("tcp-flow", 104.9, []), ("tcp-flow", 105.1, ["cut"]),
                                   ("tcp", 100.1, ["deny"])):
            judge = self.judge("rules enforce db -> web")
            judge.on_arrival(Arrival(Probe(kind, "c1", "c2", 8000), Sighting(0, "a1", at, at)))
            self.assertEqual(self.found(judge), expected)

    def test_a_udp_flow_may_outlive_the_first_rules_only_if_its_server_may_call_its_client(self):
        for rule, expected in (("db -> web", []), ("db -> web udp/8000", ["cut"]),
                               ("db -> web tcp", ["cut"])):
            judge = self.judge(f"rules enforce {rule}")
            judge.on_arrival(Arrival(Probe("udp-flow", "c1", "c2", 8000),
                                     Sighting(0, "a1", 106, 106)))
            self.assertEqual(self.found(judge), expected)

    def test_a_flush_excuses_only_datagrams_that_may_have_left_within_a_second(self):
        probe = Probe("forged", "c1", "c2", 8000, forged="c4")
        for sent, at, expected in ((99, 99.1, ["deny"]), (99.5, 100.1, []),
                                   (101.1, 101.2, ["deny"])):
            judge = self.judge("flushed-rules h1")
            judge.on_arrival(Arrival(probe, Sighting(0, "a4", sent, at)))
            self.assertEqual(self.found(judge), expected)

    def test_a_revoked_hosts_address_may_be_reached_only_at_its_new_owner(self):
        for receiver, expected in (("c4", ["deny"]), ("c2", [])):
            judge = self.judge("revoke h4")
            judge.on_arrival(Arrival(Probe("udp", "c1", "c4", 8000),
                                     Sighting(0, "a1", 130, 130, receiver=receiver)))
            self.assertEqual(self.found(judge), expected)

    def test_a_wrong_source_is_a_leak_if_it_is_the_own_uplink(self):
        for source, expected in (("w1", ["leak"]), ("a1", ["source"])):
            judge = self.judge("exit h2 for h1")
            judge.on_arrival(Arrival(Probe("udp", "c1", "internet", 8000),
                                     Sighting(0, source, 106, 106)))
            self.assertEqual(self.found(judge), expected)

    def test_only_a_missing_answer_is_a_timeout(self):
        judge, probe = self.judge("rules enforce web -> db"), Probe("tcp", "c1", "c2", 8000)
        for at, error in ((110, "no answer"), (114, "no answer"), (116, CORRUPTED)):
            judge.on_attempt(Attempt(probe, at, at + 2, error))
        judge.on_arrival(Arrival(Probe("tcp", "c4", "c2", 8000), Sighting(0, "a4", 110, 110)))
        self.assertEqual([one.waited for one in judge.result.violations], [(110, 116), None, None])

    def test_a_relay_must_not_read_and_the_release_is_blamed_only_for_what_it_sent(self):
        for reader, sent, expected in (("h2", 99, []), ("h3", 99, [True]), ("h3", 101, [False])):
            judge = self.judge("rollback h3\nrollback h1\nupgrade h1")
            judge.on_arrival(Arrival(Probe("udp", "c1", "c2", 8000),
                                     Sighting(0, "", sent, sent, receiver=reader, read_in="RAM")))
            self.assertEqual(["version:released" in one.options
                              for one in judge.result.violations], expected)


class Eavesdropping(unittest.TestCase):
    def test_a_canary_is_found_in_the_memory_of_a_process_unless_it_is_damaged(self):
        canary = eavesdropping.canary(7, 1.5)
        self.assertIn((7, 1.5), eavesdropping.in_memory("/proc/self"))
        self.assertEqual([*eavesdropping.canaries_in(canary.replace(b"\7", b"\6"))], [])


class Breakages(unittest.TestCase):
    def test_every_invariant_has_a_breakage(self):
        self.assertEqual({one.invariant for one in breakages.BREAKAGES}, {*INVARIANTS})


class Reducer(unittest.TestCase):
    def test_only_what_the_failure_needs_is_left(self):
        def fails(lines):
            return any(one.kind == "exit" and "h3" in one.hosts[1:] for one in lines) and any(
                str(one) == "reboot h3" for one in lines)

        lines = deployment.parse(MESH + "route 192.168.1.0/24 h2 h3\nexit h1 for h2 h3 h4\nwait 4\n"
                                 "rules enforce web -> db ; @h4 -> *\nwait 3\nkill h4\nwait 9\n"
                                 "reboot h2 h3\nwait 9\nrestart h1\nwait 9")

        def still_fail(candidates):
            for candidate in candidates:
                transitions.check(candidate)
            return [fails([deployment.line(str(one).replace("h2 h3", "h3")) if one.kind == "reboot"
                           else one for one in candidate]) for candidate in candidates]

        *_, smallest = reduce.reduce(lines, violation(lines=len(lines) - 2), still_fail, 4)
        self.assertEqual(deployment.text_of(smallest),
                         "site public h1 h3\ninit h1\njoin h3 h1\nexit h1 for h3\nreboot h3\n")


if __name__ == "__main__":
    unittest.main()
