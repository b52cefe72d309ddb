#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The alerts and the dashboard: promtool runs each rule, and a real Prometheus that scrapes the lab
has data for each query."""
import contextlib
import json
import re
import subprocess
import tempfile
import urllib.parse

import yaml

import dns
from harness import PREFIX, ROOT, check, main, netns, ping, pod_address, running, state, wait_for
from policy_lab import Lab, reached

import roots  # after harness, which sets the path

ALERTS = f"{ROOT}/scripts/deploy/monitoring/alerts.yaml"
WEAVER = "weft_build_info"
PROBLEM = 'weft_condition{code="route-down",severity="problem"}'
ADVICE = 'weft_condition{code="api-open",severity="advice"}'
OLDER_WEAVER = ({"weft_degraded": "1x70"}, {"weft_degraded": "0x64 1x5"})
# Series by the minute: for which an alert fires, and for which it does not; and its further labels.
CASES = {
    "WeftDown": ({"up": "1 0x70", WEAVER: "1 stale"}, {"up": "1 0x70"}),
    "WeftDegraded": ({"weft_degraded": "1x70", PROBLEM: "1x70", ADVICE: "1x70"},
                     {"weft_degraded": "0x64 1x5", PROBLEM: "_x65 1x5", ADVICE: "1x70"},
                     {"code": "route-down"}),
    "WeftRestarting": ({"process_start_time_seconds": "0+60x70", WEAVER: "1x70"},
                       {"process_start_time_seconds": "0x60 9x9", WEAVER: "1x70"}),
    "WeftConnectionsFailing": ({'weave_connections{state="failed"}': "1x70"},
                               {'weave_connections{state="failed"}': "1x70",
                                "weft_degraded": "0x70"}),
    "WeftAddressesUnreachable": ({"weave_ipam_unreachable_percentage": "25x70"},
                                 {"weave_ipam_unreachable_percentage": "25x70",
                                  "weft_degraded": "0x30 1x39"}),
    "WeftAddressConflict": ({"weft_ipam_seed_conflicts": "0x70", "weft_ipam_strays": "1x70"},
                            {"weft_ipam_seed_conflicts": "0x70", "weft_ipam_strays": "0x70"}),
    "WeftPolicyBehind": ({"weavenpc_behind": "1x70"}, {"weavenpc_behind": "0x67 1x2"}),
    "WeftPolicyFailing": ({"weavenpc_problems": "1x70"}, {"weavenpc_problems": "0x70"}),
    "WeftPolicyDown": ({"up": "1 0x70", "weavenpc_problems": "0 stale"}, {"up": "1 0x70"}),
}


def program(name):
    return f"{roots.unpacked('prometheus')}/usr/bin/{name}"


def rules():
    with open(ALERTS, encoding="utf-8") as file:
        return yaml.safe_load(file)["groups"][0]["rules"]


def queries():
    """Those of the dashboard, and each series that an alert reads."""
    with open(f"{ROOT}/scripts/deploy/monitoring/dashboard.json", encoding="utf-8") as file:
        panels = json.load(file)["panels"]
    shown = {target["expr"].replace("$instance", ".*").replace("$__rate_interval", "30s")
             for panel in panels for target in panel["targets"]}
    return shown | {name for rule in rules()
                    for name in re.findall(r"\b(?:weft|weave|process)\w+", rule["expr"])}


def rule_tests():
    check("each alert has a case", set(CASES) == {rule["alert"] for rule in rules()})
    with open(f"{ROOT}/docs/troubleshooting.md", encoding="utf-8") as file:
        sections = {"docs/troubleshooting.md#" + title.lower().replace(" ", "-")
                    for title in re.findall(r"^#+ (.*)", file.read(), re.MULTILINE)}
    tests = []
    for rule in rules():
        name = rule["alert"]
        check(f"{name} links to its section", rule["annotations"]["runbook"] in sections)
        runs = []
        for firing, quiet, *labels in [CASES[name], *[OLDER_WEAVER] * (name == "WeftDegraded")]:
            runs += [(firing, [{"exp_labels": dict(*labels) | rule["labels"],
                                "exp_annotations": rule["annotations"]}]), (quiet, [])]
        for series, expected in runs:
            tests.append({
                "interval": "1m",
                "input_series": [{"series": key, "values": text} for key, text in series.items()],
                "alert_rule_test": [{"eval_time": "70m", "alertname": name,
                                     "exp_alerts": expected}]})
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump({"rule_files": [ALERTS], "tests": tests}, file)
        file.flush()
        done = subprocess.run([program("promtool"), "test", "rules", file.name], check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    check("promtool: each alert fires when it should, and only then", done.returncode == 0,
          done.stdout)


@contextlib.contextmanager
def prometheus(ns, port):
    """Scrapes that port; yields a function that gives the result of a query."""
    def ask(query):
        return json.loads(netns.sh(*netns.command(
            ns, "curl", "-sS", "--noproxy", "*", "127.0.0.1:9090/api/v1/query?" +
            urllib.parse.urlencode({"query": query}))))["data"]["result"]

    with tempfile.TemporaryDirectory() as directory:
        with open(f"{directory}/config", "w", encoding="utf-8") as file:
            json.dump({"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                       "rule_files": [ALERTS],
                       "scrape_configs": [{"job_name": "weft", "static_configs": [
                           {"targets": [f"127.0.0.1:{port}"]}]}]}, file)
        server = subprocess.Popen(
            netns.command(ns, program("prometheus"), f"--config.file={directory}/config",
                          f"--storage.tsdb.path={directory}/data",
                          "--web.listen-address=127.0.0.1:9090"), stderr=subprocess.DEVNULL)
        try:
            wait_for("Prometheus has scraped twice", 60, lambda: has_scraped(ask))
            yield ask
        finally:
            server.kill()
            server.wait()


def has_scraped(ask):
    with contextlib.suppress(netns.LabError, ValueError):  # it is starting
        return bool(ask("sum_over_time(up[1m]) >= 2"))
    return False


def have_data(ask, wanted):
    empty = [query for query in wanted if not ask(query)]
    check(f"{len(wanted)} queries have data", wanted and not empty, str(empty))


def weaver():
    with running("--hosts", "2", "--", "--dns"):
        ping("p1", pod_address("p2"))
        dns.ask(f"{PREFIX}p1", state().host("h1").http("GET", "/dns-address")[1], "web.weave.local")
        with prometheus(f"{PREFIX}h1", 6784) as ask:
            have_data(ask, [query for query in queries() if "weavenpc" not in query])
            check("a healthy mesh raises no alert", not ask("ALERTS"), str(ask("ALERTS")))
            state().host("h1").stop()
            wait_for("a stopped weaver does", 20, lambda: ask('ALERTS{alertname="WeftDown"}'))


def policies():
    with Lab() as lab:
        lab.policy("closed", {"podSelector": {}})
        wait_for("a connection is blocked", 20, lambda: not reached(lab, [("x/a", "x/b", 80)]))
        node = lab.pods["x/b"]["node"]
        with prometheus(lab.npc[node].ns, 6781) as ask:
            have_data(ask, [query for query in queries() if "weavenpc" in query])
            lab.api.stop()
            wait_for("an enforcer without the API server raises an alert", 20,
                     lambda: ask('ALERTS{alertname="WeftPolicyBehind"}'))


if __name__ == "__main__":
    main(rule_tests, weaver, policies)
