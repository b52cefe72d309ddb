#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The manifest and the chart: made from one source, agreeing, with Weave's names, and asking for no
more rights than they say."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

import yaml

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
HERE = f"{ROOT}/scripts/deploy/kubernetes"
sys.path.insert(0, HERE)
from options import OPTIONS, tree  # noqa: E402
from schema import faults  # noqa: E402
from template import TemplateError, render, to_yaml  # noqa: E402

TEMPLATES = ("serviceaccount", "clusterrole", "role", "configmap", "lease", "secret", "service",
             "daemonset", "podmonitor", "alerts")
# A value unlike the default for each option, and what must be set besides for it to matter.
OTHER = {"image.pullPolicy": "Always", "image.pullSecrets": [{"name": "x"}],
         "ipam.range": "10.40.0.0/16", "mtu": 9000, "connectionLimit": 7, "peers": ["10.0.0.1"],
         "env": {"EXTRA_ARGS": "--log-level=debug"}, "apiServer.port": 7443, "http.port": 7784,
         "http.host": "127.0.0.2", "metrics.port": 7782, "metrics.kubePort": 7785,
         "policy.mode": "audit", "policy.established": "keep", "policy.ownNode": "enforce",
         "policy.metricsPort": 7781, "policy.resources": {"limits": {}},
         "standby.port": 7786, "standby.resources": {"limits": {"cpu": 1}},
         "nodeSelector": {"net": "weft"}, "metrics.labels": {"release": "x"},
         "tolerations": [{"operator": "Exists", "effect": "NoSchedule"}], "maxUnavailable": "10%",
         "resources": {"limits": {"cpu": 2}}, "seccompProfile": {"type": "Unconfined"},
         "seLinuxOptions": {"type": "other_t"}, "affinity": {"nodeAffinity": {}},
         "podLabels": {"a": "b"}, "podAnnotations": {"a": "b"}}
# Debian's has a folder of its own.
STANDBY = "weave-net-standby"
GO = shutil.which("go") or shutil.which("go", path="/usr/lib/go-1.19/bin")
BESIDES = {"serverSideApply": {"env": {"HOSTNAME": "h"}}, "env": {"serverSideApply": True},
           "apiServer.port": {"apiServer.host": "10.0.0.1"},
           "metrics.labels": {"metrics.podMonitor": True, "metrics.alerts": True},
           "moveFromWeave": {"policy.enabled": False},
           **{f"policy.{name}": {"policy.enabled": True}
              for name in ("mode", "established", "ownNode", "metricsPort", "resources")}}


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def documents(text):
    return [part for part in yaml.safe_load_all(text) if part]


def manifest():
    return documents(read(f"{HERE}/weave-daemonset-k8s.yaml"))


def one(kind, name="weave-net"):
    found = [part for part in manifest() if part["kind"] == kind and
             (part["metadata"]["name"] == name or kind != "DaemonSet")]
    assert len(found) == 1, f"{len(found)} of {kind}"
    return found[0]


def pod(name="weave-net"):
    return one("DaemonSet", name)["spec"]["template"]["spec"]


def dot(values, kubernetes="v1.34.3"):
    version = yaml.safe_load(read(f"{HERE}/chart/Chart.yaml"))["appVersion"]
    return {"Values": values, "Chart": {"AppVersion": version},
            "Capabilities": {"KubeVersion": {"Version": kubernetes}},
            "Release": {"Namespace": "kube-system", "Name": "weft", "IsInstall": True}}


def chart(values):
    """Every document of the chart, as Helm would render it."""
    return [part for name in TEMPLATES
            for part in documents(render(read(f"{HERE}/chart/templates/{name}.yaml"), dot(values)))]


def with_value(path, value):
    values = json.loads(json.dumps(tree()))
    for name, setting in {**BESIDES.get(path, {}), path: value}.items():
        *groups, last = name.split(".")
        at = values
        for group in groups:
            at = at[group]
        at[last] = setting
    return values


class ConnectionLimit(unittest.TestCase):
    def test_it_is_passed_only_if_the_user_sets_it_even_to_zero(self):
        for value, expected in (("", set()), (0, {"0"}), (30, {"30"})):
            passed = {one["value"] for part in chart(with_value("connectionLimit", value))
                      if part["kind"] == "DaemonSet"
                      for one in part["spec"]["template"]["spec"]["containers"][0]["env"]
                      if one["name"] == "CONN_LIMIT"}
            self.assertEqual(passed, expected)


def containers(path, value):
    return [container for part in chart(with_value(path, value)) if part["kind"] == "DaemonSet"
            for container in part["spec"]["template"]["spec"]["containers"]]


class Tools(unittest.TestCase):
    def test_an_override_follows_the_charts_variable_as_in_earlier_releases(self):
        env = containers("serverSideApply", False)[0]["env"]
        self.assertEqual([one.get("value") for one in env if one["name"] == "HOSTNAME"],
                         [None, "h"])

    def test_for_server_side_apply_env_replaces_any_variable(self):
        names = sorted(one["name"] for one in pod()["containers"][0]["env"])
        for weave in containers("env", dict.fromkeys(names, "x"))[::2]:
            self.assertEqual(weave["env"], [{"name": name, "value": "x"} for name in names])

    def test_a_field_reference_is_written_as_the_server_stores_it(self):
        text = json.dumps(manifest())
        self.assertEqual(text.count("fieldRef"), text.count('"fieldRef": {"apiVersion": "v1"'))

    def test_a_cpu_limit_caps_the_request(self):
        for at, path in enumerate(("resources", "policy.resources", "standby.resources")):
            for limits, expected in (({"cpu": "250m"}, "250m"), ({"cpu": 0.25}, 0.25),
                                     ({"cpu": "1"}, "475m"), ({"cpu": "1500m"}, "475m"),
                                     ({"memory": "1Gi"}, "475m")):
                made = containers(path, {"requests": {"cpu": "475m"}, "limits": limits})[at]
                self.assertEqual(made["resources"]["requests"], {"cpu": expected})

    def test_every_container_is_restarted_if_it_hangs(self):
        for container in containers("env", {}):
            self.assertLessEqual(container["livenessProbe"]["terminationGracePeriodSeconds"], 60)

    def test_the_pod_names_every_port_of_the_metrics_service(self):
        self.assertLessEqual({port["port"] for port in one("Service")["spec"]["ports"]},
                             {port["containerPort"] for container in pod()["containers"]
                              for port in container["ports"]})

    def test_only_a_filter_without_a_service_range_may_list_service_cidrs(self):
        for sources, ranges, wanted in (([], [], False), (["any"], [], False), (["none"], [], True),
                                        (["none"], ["10.96.0.0/12"], False)):
            values = {**tree(), "forwardFrom": sources, "serviceRanges": ranges}
            role = render(read(f"{HERE}/chart/templates/clusterrole.yaml"), dot(values))
            self.assertEqual("servicecidrs" in role, wanted)
        for weave in containers("serviceRanges", ["10.96.0.0/12"])[::2]:
            self.assertIn({"name": "WEFT_SERVICE_RANGE", "value": "10.96.0.0/12"}, weave["env"])

    def test_both_pods_get_the_forward_filter(self):
        for weave in containers("forwardFrom", ["192.0.2.0/24", "fd00::/8"])[::2]:
            self.assertIn({"name": "WEFT_FORWARD_FROM", "value": "192.0.2.0/24,fd00::/8"},
                          weave["env"])


class Rollout(unittest.TestCase):
    def standby(self, kubernetes):
        text = render(read(f"{HERE}/chart/templates/daemonset.yaml"), dot(tree(), kubernetes))
        spec = documents(text)[1]["spec"]
        probes = {key for key in spec["template"]["spec"]["containers"][0]
                  if key.endswith(("Probe", "lifecycle"))}
        return spec["updateStrategy"]["rollingUpdate"], probes

    def test_the_old_standby_stays_ready_until_the_new_one_has_passed_its_check(self):
        self.assertEqual(self.standby("v1.22.0-gke.1"),
                         ({"maxSurge": 1, "maxUnavailable": 0}, {"livenessProbe", "lifecycle"}))

    def test_the_standby_waits_in_its_hook_because_a_minimum_ready_time_pauses_a_surge(self):
        self.assertEqual(one("DaemonSet", STANDBY)["spec"]["minReadySeconds"], 0)
        self.assertIn("postStart", pod(STANDBY)["containers"][0]["lifecycle"])

    def test_the_standby_follows_a_weave_net_pod_and_keeps_the_users_affinity(self):
        required, preferred = (f"{kind}DuringSchedulingIgnoredDuringExecution"
                               for kind in ("required", "preferred"))
        given = {"nodeAffinity": {required: {}},
                 "podAffinity": {required: [{"topologyKey": "a"}], preferred: [{"weight": 1}]}}
        primary, standby = (part["spec"]["template"]["spec"]["affinity"]
                            for part in chart(with_value("affinity", given))
                            if part["kind"] == "DaemonSet")
        self.assertEqual(standby["podAffinity"][required].pop(0)["labelSelector"],
                         one("DaemonSet")["spec"]["selector"])
        self.assertEqual((primary, standby), (given, given))

    def test_older_clusters_get_no_field_that_they_would_reject(self):
        self.assertEqual(self.standby("v1.21.14"),
                         ({"maxUnavailable": 1}, {"livenessProbe", "readinessProbe"}))

    def test_a_deleted_pod_may_outlast_a_stuck_rollout_but_a_hung_one_is_killed(self):
        for spec in (pod(), pod(STANDBY)):
            self.assertEqual(spec["terminationGracePeriodSeconds"], 7 * 24 * 3600)
            self.assertEqual(
                spec["containers"][0]["livenessProbe"]["terminationGracePeriodSeconds"], 60)

    def test_a_pod_can_look_for_its_replacement_without_the_policy_controller(self):
        role, = (part for part in chart(with_value("policy.enabled", False))
                 if part["kind"] == "Role")
        self.assertIn({"apiGroups": [""], "resources": ["pods"], "verbs": ["list"]}, role["rules"])

    def test_a_node_reserves_at_most_600_millicores(self):
        self.assertLessEqual(sum(int(one["resources"]["requests"]["cpu"].removesuffix("m"))
                                 for one in pod()["containers"] + pod(STANDBY)["containers"]), 600)


class OwnNodePolicy(unittest.TestCase):
    def test_it_is_about_all_that_the_account_may_write_of_nodes(self):
        policy, binding = documents(read(f"{HERE}/own-node-policy.yaml"))
        account = one("ServiceAccount")["metadata"]
        condition, = policy["spec"]["matchConditions"]
        self.assertEqual(condition["expression"], "request.userInfo.username.matches("
                         f"'^system:serviceaccount:[^:]+:{account['name']}$')")
        writes = [(rule["apiGroups"], rule["resources"]) for rule in one("ClusterRole")["rules"]
                  if "patch" in rule["verbs"] and "events" not in rule["resources"]]
        ruled = [(rule["apiGroups"], rule["resources"])
                 for rule in policy["spec"]["matchConstraints"]["resourceRules"]]
        self.assertEqual(ruled, writes)
        self.assertEqual(binding["spec"]["policyName"], policy["metadata"]["name"])


class OneSource(unittest.TestCase):
    def test_what_is_in_the_tree_is_what_render_makes(self):
        done = subprocess.run([f"{HERE}/render", "--check"], stdout=subprocess.PIPE, text=True,
                              check=False)
        self.assertEqual((done.returncode, done.stdout), (0, ""), "run scripts/deploy/kubernetes/"
                         "render")

    def test_the_chart_with_its_values_file_is_the_manifest(self):
        self.assertEqual(chart(yaml.safe_load(read(f"{HERE}/chart/values.yaml"))), manifest())

    def test_every_template_is_known_here(self):
        present = {name.removesuffix(".yaml") for name in os.listdir(f"{HERE}/chart/templates")}
        self.assertEqual(present, {*TEMPLATES, "NOTES.txt"})

    @unittest.skipUnless(GO, "needs Go, whose template engine Helm uses")
    def test_gos_own_template_engine_makes_the_same(self):
        for values in (tree(), with_value("env", {"B": "1", "A": "x y", "HOSTNAME": "h"}),
                       with_value("resources", {"requests": {"cpu": 1}, "limits": {"cpu": "5m"}}),
                       with_value("encryption.enabled", False), with_value("mtu", 1400),
                       with_value("cni.antiSpoofing", "annotation"),
                       with_value("cni.chain", [{"type": "tuning", "mtu": 1}]),
                       with_value("routes", ["192.168.2.0/24 via a,b", "10.8.0.0/24 via a"]),
                       with_value("standby.enabled", False), with_value("metrics.enabled", False),
                       with_value("nodeSelector", {"gpu": True, "zone": 1}),
                       with_value("metrics.labels", {"release": "x"}),
                       with_value("apiServer.host", "api.example")):
            with tempfile.TemporaryDirectory() as folder:
                with open(f"{folder}/dot.json", "w", encoding="utf-8") as file:
                    json.dump(dot(values), file)
                out = subprocess.run(
                    [GO, "run", f"{ROOT}/tests/deploy/gotemplate.go", f"{folder}/dot.json",
                     *(f"{HERE}/chart/templates/{name}.yaml" for name in TEMPLATES)],
                    env=dict(os.environ, GO111MODULE="off"),
                    stdout=subprocess.PIPE, check=True, text=True).stdout
            self.assertEqual(documents(out), chart(values))


class Values(unittest.TestCase):
    def test_every_option_changes_what_is_made(self):
        for option in OPTIONS:
            value = OTHER.get(option.path)
            if value is None:
                value = not option.default if isinstance(option.default, bool) else "/other/x"
            usual = chart(with_value(option.path, option.default))
            self.assertNotEqual(chart(with_value(option.path, value)), usual, option.path)

    def test_the_operator_gets_the_pods_ports_and_the_rules_of_standalone_hosts(self):
        made = {part["kind"]: part for part in chart(with_value("metrics.labels", {"a": "b"}))}
        self.assertEqual(made["PrometheusRule"]["spec"],
                         yaml.safe_load(read(f"{HERE}/../monitoring/alerts.yaml")))
        ports = {port["name"] for container in pod()["containers"] for port in container["ports"]}
        self.assertEqual({one["port"] for one in made["PodMonitor"]["spec"]["podMetricsEndpoints"]},
                         ports - {"weave"})

    def test_without_metrics_nothing_is_served_beyond_loopback(self):
        made = chart(with_value("metrics.enabled", False))
        self.assertNotIn("0.0.0.0", json.dumps(made))
        container, npc = next(part for part in made if part["kind"] == "DaemonSet")[
            "spec"]["template"]["spec"]["containers"]
        self.assertIn("--metrics-addr=127.0.0.1:6781", npc["command"])
        env = {e["name"]: e.get("value") for e in container["env"]}
        self.assertEqual((env["WEAVE_METRICS_ADDR"], env["WEFT_KUBE_STATUS_ADDR"]),
                         ("127.0.0.1:6782", "127.0.0.1:6785"))

    def test_the_schema_takes_the_defaults_and_refuses_what_it_should(self):
        schema = json.loads(read(f"{HERE}/chart/values.schema.json"))
        self.assertEqual(faults(schema, tree()), [])
        for path, wrong in {"ipam.range": "10.32.0.0", "mtu": "big", "http.port": 70000,
                            "image.pullPolicy": "Sometimes", "http.host": "0.0.0.0",
                            "env": {"A": 1}, "peers": [1], "nodeSelector": {"a": []},
                            "image.repository": "x/weave-kube:1.0",
                            "tolerations": [{"key": "gpu", "value": True}]}.items():
            self.assertNotEqual(faults(schema, with_value(path, wrong)), [], path)
        for wrong in ("10.32.0.0/33", "10.32.0.0/31", "10.256.0.0/16", "10.32.0.0/-1"):
            self.assertNotEqual(faults(schema, with_value("ipam.range", wrong)), [], wrong)
        for path, right in {"image.repository": "registry.example:5000/a/weave-kube",
                            "ipam.range": "192.168.0.0/30"}.items():
            self.assertEqual(faults(schema, with_value(path, right)), [], path)
        self.assertNotEqual(faults(schema, {**tree(), "ipamRange": "10.32.0.0/12"}), [])

    def test_a_value_on_the_command_line_is_what_it_looks_like_or_refused(self):
        def render_with(setting):
            return subprocess.run([f"{HERE}/render", "--print", "--set", setting], text=True,
                                  capture_output=True, check=False)
        for setting, made in (("image.tag=1.10", 'weave-kube:1.10"\n'),
                              ("image.tag=1234e5", 'weave-kube:1234e5"\n'),
                              ('image.tag="1.10"', 'weave-kube:1.10"\n'),
                              ('peers=["10.0.0.1"]', '"10.0.0.1"\n'), ("env.A=1", '"1"\n'),
                              ('nodeSelector={"gpu": true}', 'gpu: "true"\n'),
                              ('nodeSelector={"zone": 1}', 'zone: "1"\n')):
            self.assertTrue(made in render_with(setting).stdout, setting)
        for setting in ("peers=10.0.0.1", "encryption.enabled=False", "policy.mode=Audit",
                        "allowUnenforcedPolicies=no", "mtu=big", "image.repository=x:1.0",
                        "ipam.range=10.32.0.0/33"):
            done = render_with(setting)
            self.assertEqual((done.returncode, done.stdout), (1, ""), setting)
            self.assertIn(f"render: {setting}: ", done.stderr)

    def test_yaml_that_we_write_is_read_back_as_it_was(self):
        for value in ({}, [], {"a": [1, {"b": "yes", "c": ["x", {"d": {}}]}]}, "on", "10m", 0.5,
                      None, True, {"k/x.y": "a: b # c", "": "\"'"}, [[1, 2], [{"a": 1, "b": 2}]]):
            self.assertEqual(yaml.safe_load(to_yaml(value)), value)

    def test_a_template_that_uses_what_is_not_there_is_refused(self):
        for source in ("{{ .Values.nothing }}", "{{ include \"x\" . }}", "{{ if .Values.mtu }}x",
                       "{{ $x }}"):
            with self.assertRaises(TemplateError, msg=source):
                render(source, dot(tree()))


class WeavesNames(unittest.TestCase):
    def test_objects_have_the_names_that_an_installation_of_weave_has(self):
        names = {(part["kind"], part["metadata"]["name"]) for part in manifest()}
        self.assertLessEqual({(kind, "weave-net") for kind in (
            "ServiceAccount", "ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding",
            "DaemonSet", "ConfigMap", "Service")}, names)
        for part in manifest():
            label = STANDBY if part["metadata"]["name"] == STANDBY else "weave-net"
            self.assertEqual(part["metadata"]["labels"], {"name": label})
            if not part["kind"].startswith("Cluster"):
                self.assertEqual(part["metadata"]["namespace"], "kube-system")

    def test_the_daemonset_replaces_weaves_in_place(self):
        spec = one("DaemonSet")["spec"]
        self.assertEqual(spec["selector"], {"matchLabels": {"name": "weave-net"}})
        self.assertEqual(spec["template"]["metadata"]["labels"], {"name": "weave-net"})
        self.assertEqual([c["name"] for c in pod()["containers"]], ["weave", "weave-npc"])
        self.assertEqual(spec["template"]["metadata"]["annotations"],
                         {"kubectl.kubernetes.io/default-container": "weave"})
        self.assertEqual(spec["updateStrategy"]["type"], "RollingUpdate")
        numbers = [port["containerPort"] for c in pod()["containers"] for port in c["ports"]]
        self.assertEqual(len(numbers), len(set(numbers)), "kubectl apply merges ports by number")

    def test_the_standby_is_like_it_but_for_what_both_would_want_to_have(self):
        spec = one("DaemonSet", STANDBY)["spec"]
        self.assertEqual(spec["selector"], {"matchLabels": {"name": STANDBY}})
        (ours, npc), (its, its_npc) = pod()["containers"], pod(STANDBY)["containers"]
        self.assertEqual({k: v for k, v in npc.items() if k != "ports"}, its_npc)
        self.assertEqual(its["command"], [*ours["command"], "--standby"])
        self.assertNotIn("ports", its, "the scheduler gives a node's port to one pod alone")
        env = {e["name"]: e.get("value", e.get("valueFrom")) for e in ours["env"]}
        other = {e["name"]: e.get("value", e.get("valueFrom")) for e in its["env"]}
        self.assertEqual({name for name in env.keys() | other.keys()
                          if env.get(name) != other.get(name)},
                         {"WEFT_KUBE_STATUS_ADDR"})
        secret = next(v["secret"] for v in pod()["volumes"] if "secret" in v)
        self.assertEqual((secret["secretName"], secret["optional"]), ("weave-passwd", True))
        self.assertEqual(other["WEFT_PASSWORD_FILE"], "/secret/weave-passwd")
        apart = {"containers": [], "affinity": {}}
        self.assertEqual(pod(STANDBY) | apart, pod() | apart)

    def test_prometheus_finds_the_metrics_where_weaves_were(self):
        service = one("Service")["spec"]
        self.assertEqual(service["selector"], {"name": "weave-net"})
        self.assertEqual([(p["name"], p["port"]) for p in service["ports"]],
                         [("weave-net-metrics", 6782), ("weave-kube-metrics", 6785),
                          ("weave-npc-metrics", 6781)])

    def test_the_range_can_be_seen_in_the_environment(self):
        env = {e["name"]: e.get("value") for e in pod()["containers"][0]["env"]}
        self.assertEqual(env["IPALLOC_RANGE"], "10.32.0.0/12")
        self.assertEqual(env["DB_PREFIX"], "/weavedb/weave-net")


class Rights(unittest.TestCase):
    def test_the_container_has_four_capabilities_and_a_root_that_it_cannot_write(self):
        for spec in (pod(), pod(STANDBY)):
            self.assertEqual(spec["containers"][0]["securityContext"], {
                "privileged": False, "allowPrivilegeEscalation": False,
                "readOnlyRootFilesystem": True, "seLinuxOptions": {"type": "spc_t"},
                "capabilities": {"drop": ["ALL"],
                                 "add": ["NET_ADMIN", "NET_RAW", "NET_BIND_SERVICE", "SYS_ADMIN",
                                         "DAC_OVERRIDE", "SETUID", "SETGID", "KILL"]}})
            self.assertEqual(spec["securityContext"],
                             {"seccompProfile": {"type": "RuntimeDefault"}})
            self.assertFalse({"hostPID", "hostIPC", "initContainers"} & set(spec))

    def test_weave_npc_may_do_less(self):
        _, npc = pod()["containers"]
        self.assertEqual(npc["securityContext"]["capabilities"],
                         {"drop": ["ALL"], "add": ["NET_ADMIN", "NET_RAW", "SETUID", "SETGID"]})
        self.assertEqual({m["name"] for m in npc["volumeMounts"]},
                         {"weavedb", "xtables-lock", "tmp"})

    def test_policies_are_expected_where_they_are_enforced(self):
        for enabled in (True, False):
            made = chart(with_value("policy.enabled", enabled))
            for part in made:
                if part["kind"] != "DaemonSet":
                    continue
                containers = part["spec"]["template"]["spec"]["containers"]
                env = {e["name"]: e.get("value") for e in containers[0]["env"]}
                self.assertEqual((env.get("EXPECT_NPC"), len(containers)),
                                 ("1", 2) if enabled else (None, 1))

    def test_weave_policy_finds_weave_npc_from_either_container(self):
        for spec in (pod(), pod(STANDBY)):
            for container in spec["containers"]:
                env = {e["name"]: e.get("value") for e in container["env"]}
                self.assertEqual(env["WEFT_NPC_DIR"], "/weavedb")
                self.assertIn({"name": "weavedb", "mountPath": "/weavedb"},
                              container["volumeMounts"])

    def test_no_more_of_the_node_is_mounted_than_is_needed(self):
        for spec in (pod(), pod(STANDBY)):
            paths = {v["hostPath"]["path"] for v in spec["volumes"] if "hostPath" in v}
            self.assertEqual(paths, {"/var/lib/weave", "/opt/cni/bin", "/etc/cni/net.d",
                                     "/run/netns", "/dev/net", "/run/xtables.lock",
                                     "/proc/sys/net"})
            mounted = {m["name"] for m in spec["containers"][0]["volumeMounts"]}
            self.assertEqual(mounted, {v["name"] for v in spec["volumes"]})

    def test_roles_name_what_they_are_for(self):
        roles = {(part["kind"], part["metadata"]["name"]): part["rules"] for part in manifest()
                 if part["kind"] in ("ClusterRole", "Role")}
        self.assertEqual(set(roles), {("ClusterRole", "weave-net"), ("Role", "weave-net")})
        for (kind, _), rules in roles.items():
            for rule in rules:
                self.assertNotIn("*", rule["apiGroups"] + rule["resources"] + rule["verbs"])
                self.assertNotIn("delete", rule["verbs"])
                if kind == "ClusterRole":
                    self.assertNotIn("secrets", rule["resources"])

    def test_what_only_weaves_nodes_need_can_be_left_out(self):
        values = with_value("policy.enabled", False)
        made = chart(values)
        extra = [part for part in made if part["metadata"]["name"] == "weave-net-until-moved"]
        self.assertEqual(extra[0]["rules"], [{"apiGroups": [""],
                                              "resources": ["pods", "namespaces"],
                                              "verbs": ["get", "list", "watch"]}])
        self.assertEqual([part["kind"] for part in extra], ["ClusterRole", "ClusterRoleBinding"])
        left = [part for part in made if part not in extra]
        self.assertEqual(chart({**values, "moveFromWeave": False}), left)

    def test_nobody_else_s_secret_can_be_read_and_none_be_made(self):
        rules = [r for r in one("Role")["rules"] if "secrets" in r["resources"]]
        self.assertEqual([(r["resourceNames"], r["verbs"]) for r in rules],
                         [(["weave-passwd"], ["get", "update"])])

    def test_applying_again_leaves_what_was_put_into_configmap_lease_and_secret(self):
        for kind in ("ConfigMap", "Lease", "Secret"):
            self.assertFalse({"data", "stringData", "binaryData", "spec"} & set(one(kind)))
            self.assertNotIn("annotations", one(kind)["metadata"])

    def test_the_uninstaller_has_no_account_and_less_than_what_it_takes_away(self):
        (leaving,) = documents(read(f"{HERE}/weave-uninstall-k8s.yaml"))
        spec = leaving["spec"]["template"]["spec"]
        self.assertFalse(spec["automountServiceAccountToken"])
        self.assertNotIn("serviceAccountName", spec)
        paths = {v["hostPath"]["path"] for v in spec["volumes"]}
        self.assertEqual(paths, {"/var/lib/weave", "/opt/cni/bin", "/etc/cni/net.d",
                                 "/run/xtables.lock"})
        for container in spec["initContainers"] + spec["containers"]:
            self.assertEqual(container["image"], pod()["containers"][0]["image"])
            self.assertEqual(container["securityContext"]["capabilities"],
                             {"drop": ["ALL"], "add": ["NET_ADMIN", "NET_RAW", "DAC_OVERRIDE"]})

    def test_probes_ask_this_node_alone_where_it_answers(self):
        for container in (pod()["containers"][0], pod(STANDBY)["containers"][0]):
            env = {e["name"]: e.get("value", "") for e in container["env"]}
            port = int(env["WEFT_KUBE_STATUS_ADDR"].rpartition(":")[2])
            for probe in {"livenessProbe", "readinessProbe"} & set(container):
                asked = container[probe]["httpGet"]
                self.assertEqual((asked["host"], asked["port"]), ("127.0.0.1", port))


if __name__ == "__main__":
    unittest.main()
