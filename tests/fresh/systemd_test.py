#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The package on a bare Debian 12 that systemd runs: apt installs, upgrades and removes it.
WEFT_RELEASED_DEB names an earlier version's package, to come from and to go back to."""
import contextlib
import glob
import os
import re
import shutil
import subprocess
import sys
import time
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f"{ROOT}/scripts")

import roots  # noqa: E402  (the path comes first)
from booted import NAME, Booted  # noqa: E402
from netlab import batching, netns, underlay  # noqa: E402

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
RELEASED = os.environ.get("WEFT_RELEASED_DEB")
BASE = ["systemd", "systemd-sysv", "dbus", "iproute2", "iputils-ping", "procps"]
APT = "apt-get -y -qq --allow-downgrades -o Dpkg::Use-Pty=0"


def package():
    subprocess.run([f"{ROOT}/scripts/package", "--bin", BIN], check=True,
                   stdout=subprocess.DEVNULL)
    return glob.glob(f"{ROOT}/build/deb/weft_*.deb")[0]


def needed_by(deb):
    said = subprocess.run(["dpkg-deb", "-f", deb, "Depends", "Recommends"], check=True,
                          capture_output=True, text=True).stdout
    # Of alternatives, Debian 12 has the last.
    return re.findall(r"[:,] (?:[^,\n]*\| )?([a-z0-9][a-z0-9.+-]+)", said)


class Package(unittest.TestCase):
    """One host's life, in the order of the methods' names."""

    @classmethod
    def setUpClass(cls):
        debs = {"weft.deb": package(), **({"released.deb": RELEASED} if RELEASED else {})}
        needed = {name for deb in debs.values() for name in needed_by(deb)}
        root = cls.enterClassContext(roots.layer(roots.debian("bookworm", [*BASE, *needed]),
                                                 proc=False))
        for name, deb in debs.items():
            shutil.copy(deb, f"{root}/root/{name}")
        cls.host = cls.enterClassContext(Booted(root))

    def show(self, name):
        return self.host.sh(f"systemctl show --value -p {name} weaver").strip()

    def serving(self):
        """The id of a weaver that answers."""
        self.host.until(lambda: self.show("ActiveState") == "active" and
                        "Service: router" in self.host.sh("weave status", check=False), "weaver")
        return self.show("MainPID")

    def test_1_installing_starts_nothing_and_keeps_secrets(self):
        self.host.sh(f"{APT} install ./{'released' if RELEASED else 'weft'}.deb")
        self.assertEqual(self.show("ActiveState"), "inactive")
        self.host.sh("head -c 24 /dev/urandom | base64 > /etc/weave/password;"
                     "echo 'password-file = \"/etc/weave/password\"' >> /etc/weave/weaver.conf;"
                     "systemctl enable --now weaver")
        self.serving()
        self.host.sh("ip netns add c1; weave attach c1; weave expose")

    def test_2_an_upgrade_restarts_it(self):
        before, addresses = self.serving(), self.host.sh("weave ps")
        self.host.sh(f"{APT} install {'' if RELEASED else '--reinstall'} ./weft.deb")
        self.assertNotEqual(self.serving(), before)
        self.assertEqual(self.host.sh("stat -c %a /etc/weave").strip(), "700")
        self.assertEqual(self.host.sh("weave ps"), addresses)
        away = (int(self.show("ActiveEnterTimestampMonotonic")) -
                int(self.show("InactiveEnterTimestampMonotonic"))) / 1e6
        print(f"away for {away:.2f} s")
        self.assertLess(away, 10)  # a fraction of a second, unless the machine is busy
        self.host.sh("ping -c 1 -w 10 $(weave ps c1 | grep -o '10[0-9.]*' | head -1)")

    def test_2b_a_restart_fails_no_lookup(self):
        server = re.search(r"10\.\d+\.\d+\.\d+", self.host.sh("weave setup"))[0]
        said = self.host.sh(
            f"mkdir -p /etc/netns/c1; echo 'nameserver {server}' >/etc/netns/c1/resolv.conf;"
            "(for _ in 1 2 3; do systemctl restart weaver; sleep 1; done; touch restarted) &"
            "ip netns exec c1 timeout 60 sh -c 'until [ -e restarted ]; do "
            "getent hosts c1.weave.local >/dev/null && echo found || echo failed; done'; wait;"
            "rm -r /etc/netns")
        self.assertEqual(set(said.split()), {"found"})

    @unittest.skipUnless(RELEASED, "no WEFT_RELEASED_DEB")
    def test_3_back_to_the_version_before_and_forward_again(self):
        addresses = self.host.sh("weave ps")
        for deb in ("released", "weft"):
            self.host.sh(f"{APT} install --reinstall ./{deb}.deb; systemctl restart weaver")
            self.serving()
            self.assertEqual(self.host.sh("weave ps"), addresses)
            self.assertNotRegex(self.host.sh("weave status"),
                                "no names are answered|cannot serve DNS")

    def test_4_removing_stops_it_and_says_what_stays(self):
        pid = self.serving()
        said = self.host.sh(f"{APT} remove weft")
        self.assertIn("bridge and rules stay: `weave reset`", said)
        self.assertEqual(self.host.sh(f"ls -d /proc/{pid} 2>/dev/null || echo gone"), "gone\n")
        self.host.sh("ip link show weave")

    def test_5_after_a_reset_purging_leaves_only_the_password(self):
        self.host.sh(f"{APT} install ./weft.deb; systemctl start weaver")
        self.serving()
        self.host.sh("weave reset")
        self.host.sh("mkdir -p /var/lib/weave; touch /var/lib/weave/npc.lock")  # of access rules
        self.assertNotIn("stay", self.host.sh(f"{APT} purge weft"))
        left = self.host.sh("find / -xdev \\( -name '*weave*' -o -name '*weft*' \\) "
                            "-not -path '/proc/*' -not -path '/root/*' -not -path '/sys/*' "
                            "-not -path '/var/lib/apt/*' -not -path '/var/cache/*' | sort")
        self.assertEqual(left.split(), ["/etc/weave"])
        self.assertEqual(self.host.sh("ls /etc/weave").split(), ["password"])
        self.assertNotIn("weave", self.host.sh("ip link"))

    def test_6_a_launch_that_fails_shows_what_this_start_wrote(self):
        self.host.sh(f"{APT} install ./weft.deb")
        for name in ("first", "second"):
            said = self.host.sh(f"echo 'password-file = /no/{name}' > /etc/weave/weaver.conf;"
                                "! weave launch")
            self.assertIn(f"/no/{name}", said)
        self.assertNotIn("/no/first", said)


class NetworkManager(unittest.TestCase):
    def test_a_running_one_is_told_to_leave_the_devices_alone(self):
        deb = package()
        base = roots.debian("bookworm", [*BASE, *needed_by(deb), "network-manager"])
        with roots.layer(base, proc=False) as root, Booted(root) as host:
            shutil.copy(deb, f"{root}/root/weft.deb")
            host.sh(f"{APT} install ./weft.deb; weave init; weave setup;"
                    "ip link add other up type bridge; ip address add 192.0.2.1/24 dev other")
            host.until(lambda: "other:connected" in host.sh("nmcli -g DEVICE,STATE device"),
                       "adoption of another bridge")
            self.assertLessEqual({"weave:unmanaged", "vethwe-tap:unmanaged"},
                                 {*host.sh("nmcli -g DEVICE,STATE device").split()})


class Mesh(unittest.TestCase):
    """Three hosts by the lines of the README, and their next boot."""

    SWITCH = f"{NAME}-sw"
    LAN = ("ip link add lan0 type veth peer name lan1; ip addr add 192.168.2.1/24 dev lan0;"
           "ip link set lan0 up; ip link set lan1 up")

    @contextlib.contextmanager
    def booted(self, layers):
        names = {number: f"{NAME}-{number}" for number in range(1, len(layers) + 1)}
        with contextlib.ExitStack() as stack:
            for name in (self.SWITCH, *names.values()):
                stack.callback(netns.delete, name)
            underlay.build(self.SWITCH, names)
            yield [stack.enter_context(Booted(*one)) for one in zip(layers, names.values())]

    def one_mesh(self, hosts):
        for host in hosts:
            host.until(lambda: host.sh("weave status connections", check=False).count(
                "established encrypted") == 2, "encrypted mesh")

    def add_route_and_rules(self, hosts):
        names = [host.sh("weave report -f /Router/Name").strip() for host in hosts]
        hosts[2].sh(self.LAN)
        address = hosts[2].sh("weave expose --no-forward").split()[0]
        hosts[0].sh(f"weave route add 192.168.2.0/24 via {names[2]};"
                    f"echo '@{names[1]} -> @{names[2]},192.168.2.0/24 icmp' | weave policy apply -")
        self.route_and_rules_hold(hosts, address)

    def route_and_rules_hold(self, hosts, address):
        for host in hosts:
            host.until(lambda host=host: "degraded" not in host.sh(
                "weave status --check", check=False).lower(), "healthy status")
        for target in (address, "192.168.2.1"):
            hosts[1].until(lambda target=target: " 0% packet loss" in hosts[1].sh(
                f"weave expose; ping -c 1 -w 2 {target}", check=False), f"answer of {target}")
            hosts[0].sh(f"weave expose; ! ping -c 1 -w 2 {target}")

    def runs_without_root(self, host):
        for name in ("weaver", "weave-npc"):
            self.assertEqual(set(host.sh(f"ps -L -C {name} -o ruser=,euser=,suser=").split()),
                             {"weft"})
            held = host.sh(f"grep -h CapPrm /proc/$(pgrep -x {name})/task/*/status")
            self.assertEqual(set(held.split()), {"CapPrm:", "0000000000003400"})
        for access in ("-r /etc/weave/admin.key", "-w /usr/lib/cni", "-w /var/lib/weave"):
            host.sh(f"test {access};"
                    f"setpriv --reuid=weft --regid=weft --clear-groups test ! {access}")

    def batches_in_its_sandbox(self, host, address):
        host.until(lambda: " 0% packet loss" in host.sh(
            f"weave expose; ping -c 1 -w 2 {address}", check=False), f"answer of {address}")
        weaver = batching.find_weaver(host.ns)
        self.assertIn(os.SCHED_BATCH, batching.policies_under_load(weaver, host.ns, address, 20))
        host.until(lambda: batching.policies(weaver) == {os.SCHED_OTHER}, "end of batching")

    def test_hosts_join_by_invitation_and_are_one_again_after_a_reboot(self):
        deb = package()
        base = roots.debian("bookworm", [*BASE, *needed_by(deb)])
        layers = [self.enterContext(roots.layer(base, proc=False)) for _ in range(3)]
        for root in layers:
            shutil.copy(deb, f"{root}/root/weft.deb")
        with self.booted(layers) as hosts:
            for host in hosts:
                host.sh(f"{APT} install ./weft.deb")
            start = time.monotonic()
            hosts[0].sh("sed -i 's|^ipalloc-range =.*|ipalloc-range = 10.50.0.0/16|' "
                        "/etc/weave/weaver.conf; weave init")
            for host in hosts[1:]:
                hosts[0].sh("rm -f invited; weave invite >invited 2>&1 &")  # waits for its guest
                host.sh(hosts[0].until(lambda: re.search(
                    r"weave join \S+", hosts[0].sh("cat invited", check=False)), "invitation")[0])
            self.one_mesh(hosts)
            print(f"one mesh after {time.monotonic() - start:.1f} s")
            address = hosts[2].sh("weave expose --no-forward").split()[0]
            self.assertRegex(address, r"^10\.50\.", "the invitation brings the range")
            self.batches_in_its_sandbox(hosts[0], address)
            self.add_route_and_rules(hosts)
            self.runs_without_root(hosts[0])
        with self.booted(layers) as hosts:
            self.one_mesh(hosts)
            hosts[2].sh(self.LAN)
            self.route_and_rules_hold(hosts, address)


if __name__ == "__main__":
    unittest.main()
