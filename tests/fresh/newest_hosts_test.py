#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Docker, Podman, Nomad and NetworkManager as services of Debian testing's systemd.

The Podman and Nomad tests run the code blocks of the guides. WEFT_BIN names the programs."""
import json
import shutil
import unittest

from runtime_hosts import FETCH, IMAGE, InMesh, OnHosts  # sets the path for the next ones

import roots
from kubelab import conda

QUADLETS = "/etc/containers/systemd"
AT_BOOT = "[Install]\nWantedBy=multi-user.target\n"
WEAVER_DROP_IN = "/etc/systemd/system/weaver.service.d/test.conf"
# Without an MTU, netavark 1.17 can fail with "sequence_number out of sync", also without Weft.
CREATE_BRIDGE = "podman network create -o mtu=1500 other"


class Docker(InMesh):
    COMPOSE = {
        "services": {
            "front": {"image": IMAGE, "container_name": "front"},
            "app": {"image": IMAGE, "container_name": "app", "ports": ["8082:80"],
                    "networks": {"default": {},
                                 "weave": {"gw_priority": 1, "ipv4_address": "10.32.7.8"}}}},
        "networks": {"weave": {"external": True}}}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.host.sh("systemctl enable --now docker; weave setup docker; systemctl restart docker")
        cls.host.import_image("docker")
        cls.host.write("compose.yaml", json.dumps(cls.COMPOSE))
        cls.host.sh(f"docker compose up -d; docker run -d --name plain {IMAGE};"
                    f"docker run -d --name dynamic --network weave -p 8080:80 {IMAGE};"
                    f"docker run -d --network weave --ip 10.32.7.7 -p 8081:80 {IMAGE};"
                    "docker update --restart always $(docker ps -q)")

    def assert_other_networks_are_closed(self):
        host = self.host
        # Docker 29 has no such chain, so an empty one imitates it.
        if int(host.sh("docker version -f '{{.Server.Version}}'").split(".")[0]) < 29:
            host.sh("iptables -F DOCKER-ISOLATION-STAGE-2")
        for target in (self.far, "10.32.7.8"):
            host.eventually(f"docker exec dynamic {FETCH} {target}")
        local = host.sh(f"docker run -d --rm --network weave {IMAGE} >id; docker inspect $(cat id) "
                        "-f '{{.NetworkSettings.Networks.weave.IPAddress}}'").strip()
        host.eventually(f"docker exec app {FETCH} {local}")
        host.eventually(f"docker exec front {FETCH} app")
        for client in ("plain", "front"):
            host.eventually(f"docker exec {client} {FETCH} {host.address}:8080")
            for target in (self.far, local):
                self.assertIn("timed out", host.sh(f"! docker exec {client} {FETCH} {target}"))

    def assert_clients_are_seen(self):
        for port in (8080, 8081, 8082):
            self.remote.eventually(f"seen=$({FETCH} {self.host.address}:{port}); echo $seen;"
                                   f"[ $seen = {self.remote.address} ]")

    def test_other_networks_reach_only_published_ports(self):
        self.assert_other_networks_are_closed()

    def test_a_container_with_a_static_address_sees_its_clients(self):
        self.assert_clients_are_seen()

    def test_a_default_hostname_resolves_on_another_host(self):
        self.assert_reached(self.host.sh("docker exec dynamic busybox hostname").strip())

    def test_reboot_keeps_the_boundary_and_the_clients_addresses(self):
        self.host.reboot()
        self.assert_reached("app")
        self.assert_other_networks_are_closed()
        self.assert_clients_are_seen()
        self.host.sh("weave status --check --wait 30s")


class Podman(InMesh):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.host.set_up_podman()

    def test_kube_play(self):
        self.host.follow("podman.md", "kube play")
        self.assert_reached("shop")
        self.host.eventually(f"podman exec shop-server {FETCH} far")
        self.host.sh("podman kube down shop.yaml")
        self.assert_unregistered("shop")

    def test_compose(self):
        self.host.follow("podman.md", "Compose")
        self.assert_reached("api")
        self.host.eventually(f"podman compose exec -T api {FETCH} far")
        self.host.sh("podman compose down")
        self.assert_unregistered("api")

    def test_other_networks_reach_the_mesh_until_access_rules_deny_it(self):
        self.host.sh(f"{CREATE_BRIDGE}; podman run -d --network other --name guest {IMAGE}")
        seen = self.host.eventually(f"podman exec guest {FETCH} {self.far}")
        self.assertIn(f" {seen}/", self.host.sh("ip address show weave"))
        self.remote.sh("echo '@host2 -> far' | weave policy apply -")
        self.addCleanup(self.remote.sh, "weave policy remove")
        self.host.eventually(f"podman exec guest {FETCH} {self.far} 2>&1 | grep 'timed out'")
        self.host.eventually(f"{FETCH} {self.far}")


class Quadlet(InMesh):
    """One host's life, in the order of the methods' names."""

    CONTAINER = f"[Container]\nImage={IMAGE}\n"
    UNITS = {
        "back.network": "[Network]\nDriver=weave\n",
        "db.container": f"{CONTAINER}Network=back.network\n{AT_BOOT}",
        "group.pod": f"[Pod]\nPodName=group\n{AT_BOOT}",
        "member.container": f"{CONTAINER}Pod=group.pod\n",
        "played.kube": f"[Kube]\nYaml=played.yaml\nNetwork=weave\n{AT_BOOT}",
        "played.yaml": json.dumps({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "played"},
            "spec": {"containers": [{"name": "server", "image": IMAGE}]}}),
        "built.build": "[Build]\nImageTag=localhost/built\nSetWorkingDirectory=/root\n",
        "local.container": f"{CONTAINER}Network=other\n{AT_BOOT}",
        "vpn.container": f"[Unit]\nBefore=weaver.service\n{CONTAINER}Network=host\n",
        "vpn.container.d/50-weave.conf": "",
        # It needs the mesh two seconds after it is told to stop.
        "worker.container": f"{CONTAINER}Volume=/srv:/out\nExec=/bin/sh /out/work\n{AT_BOOT}"}
    WORK = f"trap 'busybox sleep 2; {FETCH} far >/out/last; exit' TERM\n/bin/server &\nwait\n"
    SERVICES = {"web", "db", "back-network", "group-pod", "member", "played", "built-build"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.host.set_up_podman()
        cls.host.sh(f"rm -f {QUADLETS}/*.d/50-weave.conf")  # as Weft 0.4.0 set a host up
        cls.host.sh(CREATE_BRIDGE)
        cls.host.write("/srv/work", cls.WORK)
        for name, text in cls.UNITS.items():
            cls.host.write(f"{QUADLETS}/{name}", text)
        cls.host.follow("podman.md", "Quadlet")
        cls.host.sh("systemctl start worker")

    def ordered_services(self):
        return {name for name in (*self.SERVICES, "vpn")
                if "weaver.service" in self.host.sh(f"systemctl show -p After {name}")}

    def test_1_repeating_the_setup_orders_the_units_and_restarts_none(self):
        self.assert_reached("web")
        running = self.host.sh("podman ps -q")
        self.host.sh("weave setup podman --print")
        self.assertEqual(self.ordered_services(), set())
        self.host.sh("weave setup podman; systemctl restart weaver")
        self.assertEqual(self.ordered_services(), self.SERVICES)
        self.assertEqual(self.host.sh("podman ps -q"), running)
        self.assertNotRegex(self.host.sh("weave setup podman"), "wrote|reloaded")

    def test_2_containers_stop_before_weaver_and_wait_for_its_slow_start(self):
        self.assert_reached("systemd-worker")
        self.host.write(WEAVER_DROP_IN, "[Service]\nExecStartPre=sleep 8\n")
        self.host.reboot()
        with self.subTest("shutdown"):
            self.assertRegex(self.host.sh("cat /srv/last"), r"^10\.")
        self.host.sh("for name in web db group-pod played; do systemctl is-active $name; done")
        for name in ("web", "systemd-db", "group", "played"):
            self.assert_reached(name)

    def test_3_other_networks_do_not_need_weaver(self):
        self.host.write(WEAVER_DROP_IN, "[Service]\nExecStartPre=false\n")
        self.addCleanup(self.host.sh, f"rm {WEAVER_DROP_IN}; systemctl daemon-reload;"
                                      "systemctl restart weaver")
        self.host.reboot()
        self.host.sh("systemctl is-active local; ! systemctl is-active weaver")

    def test_4_undoing_the_setup_removes_only_its_own_drop_ins(self):
        self.host.sh("systemctl stop web worker group-pod played; podman pod rm -af;"
                     "weave setup podman --remove")
        self.assertEqual(self.host.sh(f"find {QUADLETS} -name '*.conf'").split(),
                         [f"{QUADLETS}/vpn.container.d/50-weave.conf"])


@unittest.skipUnless(shutil.which("micromamba"), "micromamba is not installed")
class Nomad(InMesh):
    VERSION = "1.11.3"
    # The other fingerprinters look for Consul, Vault and the metadata services of clouds.
    FINGERPRINTERS = "arch,cgroup,cni,cpu,host,memory,network,nomad,plugins_cni,signal,storage"
    UNIT = ("[Unit]\nAfter=docker.service\n[Service]\nEnvironment=CHECKPOINT_DISABLE=1\n"
            "ExecStart=nomad agent -config /etc/nomad.d\n"
            f"KillMode=process\nKillSignal=SIGINT\n{AT_BOOT}")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        host = cls.host
        shutil.copy(conda.nomad(roots.CACHE, cls.VERSION), f"{host.root}/usr/local/bin")
        host.write("/etc/systemd/system/nomad.service", cls.UNIT)
        host.write("/etc/nomad.d/agent.json", json.dumps({
            "data_dir": "/var/lib/nomad", "disable_update_check": True,
            "advertise": dict.fromkeys(("http", "rpc", "serf"), host.address),
            "consul": dict.fromkeys(("auto_advertise", "client_auto_join", "server_auto_join"),
                                    False),
            "server": {"enabled": True, "bootstrap_expect": 1},
            "client": {"enabled": True, "cpu_total_compute": 2000,
                       "options": {"fingerprint.allowlist": cls.FINGERPRINTERS}}}))
        host.write("/etc/nomad.d/docker.hcl", 'plugin "docker" {\n config {\n'
                   '  infra_image = "localhost/pause:1"\n  gc { image = false }\n }\n}\n')
        host.sh("systemctl enable --now docker")
        host.import_image("docker")
        host.sh("""tar -cC image . | docker import -c 'CMD ["/bin/busybox", "sleep", "1d"]' """
                "-c 'STOPSIGNAL KILL' - localhost/pause:1")
        host.follow("nomad.md", "Nomad")
        host.follow("nomad.md", "Run a job")
        host.sh("systemctl daemon-reload; systemctl enable --now nomad")
        host.eventually("nomad node status | grep -w ready")

    def run_job(self, file):
        self.host.sh(f"nomad job run -detach {file}")
        self.addCleanup(self.stop_job)
        self.assert_tasks_reach_the_mesh()

    def assert_tasks_reach_the_mesh(self):
        self.host.eventually("set -- $(docker ps -qf name=server); [ $# = 2 ];"
                             f"for task; do docker exec $task {FETCH} far; done")

    def stop_job(self):
        self.host.sh("nomad job stop -detach shop")
        self.assert_unregistered("cart")
        self.host.eventually("weave status ipam | grep 'host2.*(1 active)'")  # the bridge's

    def assert_both_are_named(self):
        self.remote.eventually("[ $(weave dns-lookup cart | wc -l) = 2 ]")
        for target in ("cart", *self.remote.sh("weave dns-lookup cart").split()):
            self.assert_reached(target)

    def test_the_job_of_the_guide_works_and_is_repaired_after_a_reboot(self):
        self.run_job("shop.nomad.hcl")
        self.assert_both_are_named()
        published = self.host.sh("docker exec $(docker ps -lqf name=server) "
                                 "sh -c 'echo $NOMAD_HOST_ADDR_http'").strip()
        self.remote.eventually(f"{FETCH} {published}")
        self.host.eventually("nomad job deployments -latest shop | grep successful")
        self.host.reboot()
        self.host.eventually("nomad node status | grep -w ready")
        self.host.follow("nomad.md", "Reboot a client")
        self.assert_tasks_reach_the_mesh()
        self.assert_both_are_named()

    def test_with_cni_check_a_restart_keeps_the_tasks_and_a_reboot_heals(self):
        """Nomad calls CHECK only if this plugin, which the job does not use, is new enough."""
        self.host.write("bridge", "#!/bin/sh\necho CNI bridge plugin v1.3.0\n")
        self.host.sh("install -b bridge /usr/lib/cni")
        self.addCleanup(self.host.sh, "mv /usr/lib/cni/bridge~ /usr/lib/cni/bridge")
        self.run_job("shop.nomad.hcl")
        running = self.host.sh("docker ps -q")
        self.host.sh("systemctl restart nomad")
        self.host.eventually("nomad node status -self -verbose | grep 'bridge .*1.3.0'")
        self.assert_tasks_reach_the_mesh()
        self.assertEqual(self.host.sh("docker ps -q"), running)
        self.host.reboot()
        self.assert_tasks_reach_the_mesh()
        self.assert_both_are_named()

    def test_no_name_is_registered_automatically(self):
        self.host.sh("""sed '/cni {/,+2c hostname = "cart"' shop.nomad.hcl >unnamed.hcl""")
        self.run_job("unnamed.hcl")
        self.assertNotRegex(self.host.sh("weave status dns"), "shop|cart|server")


class NetworkManager(OnHosts):
    """One host's life, in the order of the methods' names."""

    FILE = "/etc/NetworkManager/conf.d/50-weft.conf"

    @classmethod
    def setUpClass(cls):
        cls.host, = cls.boot(1)
        cls.host.write("/etc/NetworkManager/conf.d/lab.conf",
                       "[main]\ndns=none\n[keyfile]\nunmanaged-devices=interface-name:eth0\n")
        cls.host.sh("systemctl enable --now NetworkManager")
        cls.host.install_weft()
        cls.host.sh("""echo 'ipalloc-range6 = "fd10:32::/64"' >>/etc/weave/weaver.conf;"""
                    "weave init; weave setup; ip netns add c1; weave attach c1")

    def bridge(self):
        return sorted(self.host.sh("ip -br address show weave; ip -4 route show dev weave;"
                                   "ip -6 route show dev weave").split())

    def states(self):
        devices = (line.split(":") for line in self.host.sh("nmcli -g DEVICE,STATE d").splitlines())
        return {state for name, state in devices if name.startswith(("weave", "vethwe"))}

    def repairs(self):
        return self.host.sh("journalctl -b -u weaver").count("another program changed the bridge")

    def cycle_networking(self):
        before = self.bridge()
        self.host.sh("nmcli networking off; sleep 2; nmcli networking on; sleep 2")
        self.host.until(lambda: self.bridge() == before, "bridge with its addresses and routes")

    def test_1_it_leaves_the_devices_alone(self):
        self.assertEqual(self.states(), {"unmanaged"})
        self.cycle_networking()
        self.assertEqual(self.repairs(), 0)

    def test_2_without_the_file_weaver_restores_the_bridge(self):
        self.host.sh(f"rm {self.FILE}")
        self.host.reboot()
        self.host.eventually("nmcli device | grep '^weave .*externally'")
        self.cycle_networking()
        self.assertGreater(self.repairs(), 0)

    def test_3_an_upgrade_does_not_disturb_an_adopted_bridge(self):
        self.host.reboot()
        self.host.eventually("nmcli device | grep '^weave .*externally'")
        before = self.bridge()
        self.host.install_weft()
        self.assertEqual((self.bridge(), self.repairs()), (before, 0))
        self.host.reboot()
        self.assertEqual(self.states(), {"unmanaged"})

    def test_4_uninstalling_removes_the_file(self):
        self.host.sh(f"/opt/weft/install --remove; test ! -e {self.FILE}")


if __name__ == "__main__":
    unittest.main()
