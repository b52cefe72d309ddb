#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Values and permissions that worked with the chart of 0.3.0 work with this one."""
import re
import unittest
import unittest.mock

# This import sets the path by which the next ones are found.
from kubernetes_test import HERE, chart, containers, dot, one, read, with_value

from options import tree
from template import FUNCTIONS, render


def expanded(env):
    """As the kubelet does: $(NAME) refers to an earlier entry. A field has its path as value."""
    found = {}
    for entry in env:
        field = entry.get("valueFrom", {}).get("fieldRef", {}).get("fieldPath", "")
        found[entry["name"]] = re.sub(r"\$\((\w+)\)", lambda match: found.get(match[1], match[0]),
                                      entry.get("value", field))
    return found


class ReleasedValues(unittest.TestCase):
    def test_a_value_can_extend_its_own_variable(self):
        values = {**with_value("peers", ["a"]), "env": {"KUBE_PEERS": "$(KUBE_PEERS) b"}}
        for part in chart(values):
            if part["kind"] == "DaemonSet":
                weave = part["spec"]["template"]["spec"]["containers"][0]
                self.assertEqual(expanded(weave["env"])["KUBE_PEERS"], "a b")

    def test_the_api_servers_host_can_be_the_nodes_name(self):
        for container in containers("apiServer.host", "$(HOSTNAME)"):
            self.assertEqual(expanded(container["env"])["KUBERNETES_SERVICE_HOST"], "spec.nodeName")

    def test_an_upgrade_needs_no_permission_to_list_daemonsets(self):
        def lookup(version, kind, namespace, name):
            self.assertNotEqual(name, "", f"the chart lists each {kind}")
            return one(kind, name)
        lookups = re.findall(r".* lookup .*", read(f"{HERE}/chart/templates/daemonset.yaml"))
        self.assertTrue(lookups)
        with unittest.mock.patch.dict(FUNCTIONS, lookup=lookup):
            render("\n".join(lookups), dot(tree()))


if __name__ == "__main__":
    unittest.main()
