#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The Debian package on two virtual machines with their own kernels, disks and systemd: install,
join, traffic through two NIC drivers, a reboot and a power cut. Needs root."""
import concurrent.futures
import hashlib
import re
import sys
import unittest

import guest
import image
from guest import until
from weft_host import API, WeftHost

sys.path.append(f"{image.ROOT}/tests/fresh")

from systemd_test import package  # noqa: E402  (the path comes first)

NICS = {"virtio-net-pci": "virtio_net", "e1000e": "e1000e"}  # QEMU's device, and Linux's driver
RECOVERY_SECONDS = 300  # a limit against hangs; the namespace tests check the documented times
MARKER = "weft-plaintext"
LINES = 100_000  # about 2 MB, enough for GSO packets in both drivers
STREAM = "".join(f"{MARKER} {number}\n" for number in range(1, LINES + 1))
DATAGRAM_SIZES = (1000, 5000)  # the second is fragmented
ALLOCATIONS = 30
ACKNOWLEDGED = re.compile(r"(10\.[0-9.]+/12) 200 http://\S+/ip/(\S+)\r?\n")


def allocate(prefix, count):
    """A command that requests addresses one after another, and prints each response."""
    return (f"curl -sS -X POST -w ' %{{http_code}} %{{url}}\\n' "
            f"'http://{API}/ip/{prefix}[1-{count}]'")


def acknowledged(output):
    return {name: address for address, name in ACKNOWLEDGED.findall(output)}


class Lifecycle(unittest.TestCase):
    """One mesh's life, in the order of the methods' names."""

    @classmethod
    def setUpClass(cls):
        cls.deb = package()
        directory = image.build(image.dependencies(cls.deb))
        print(f"accelerator: {guest.accelerator(directory)}", flush=True)
        switch = cls.enterClassContext(guest.Switch())
        cls.hosts = [cls.enterClassContext(WeftHost(directory, switch, number, nic))
                     for number, nic in enumerate(NICS, 1)]
        cls.containers = {}  # by host
        for host in cls.hosts:
            host.power_on()
        for host in cls.hosts:
            host.wait_for_boot()

    def tearDown(self):
        for host in self.hosts:
            self.assertEqual(host.crashes(), [], host.name)

    def on_both(self, action):
        """Runs on the two hosts at the same time, which halves the wait in emulation."""
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(action, self.hosts))

    def assert_healthy(self):
        for host, other in zip(self.hosts, reversed(self.hosts)):
            link = re.compile(rf"established encrypted +swift .*\({other.name}\)")
            until(lambda: link.search(host.sh("weave status connections")),
                  f"an encrypted link from {host.name}", RECOVERY_SECONDS)
        self.on_both(lambda host: host.sh(f"weave status --check --wait {RECOVERY_SECONDS}s"))

    def assert_reaches(self, source, target):
        until(lambda: source.resolve(target.name) == [target.address],
              f"{source.name} to resolve {target.name}", RECOVERY_SECONDS)
        source.host.sh(f"seq {LINES} | sed 's/^/{MARKER} /' >/run/stream")
        self.assertEqual(source.send_tcp(target.name, "/run/stream"),
                         hashlib.sha256(STREAM.encode()).hexdigest())
        for size in DATAGRAM_SIZES:
            echo = until(lambda: source.send_udp(target.name, STREAM[:size]),
                         f"an echo of {size} bytes from {target.name}", RECOVERY_SECONDS)
            self.assertEqual(echo, STREAM[:size])

    def assert_encrypted_traffic(self):
        first, second = self.hosts
        start = len(first.capture())
        other = {first: second, second: first}
        self.on_both(lambda host: self.assert_reaches(self.containers[host],
                                                      self.containers[other[host]]))
        wire = first.capture()[start:]
        self.assertGreater(len(wire), 2 * len(STREAM), "the traffic bypassed the NIC")
        self.assertEqual(wire.count(MARKER.encode()), 0, "plaintext on the wire")
        first.sh(f"ping -c 1 -w 60 -p {MARKER.encode().hex()} {second.address}")
        self.assertGreater(first.capture()[start:].count(MARKER.encode()), 0,
                           "the capture misses plaintext that is sent outside the mesh")

    def assert_recovers(self, host, peer_name, allocations, container_name):
        # This comes before any `weave` command, because the host must recover by itself.
        host.sh("systemctl is-active weaver")
        self.assertEqual(host.peer_name(), peer_name)
        self.assertEqual(dict(allocations.items() - host.allocations().items()), {},
                         "acknowledged allocations were lost")
        self.containers[host] = host.attach(container_name)
        self.assertNotIn(f"{self.containers[host].address}/12", allocations.values())
        self.assert_healthy()
        self.assert_encrypted_traffic()

    def test_1_apt_installs_the_package_without_starting_the_daemon(self):
        self.on_both(lambda host: host.install(self.deb))
        for host in self.hosts:
            self.assertEqual(host.sh("systemctl show -p LoadState -p ActiveState weaver").split(),
                             ["LoadState=loaded", "ActiveState=inactive"])

    def test_2_init_invite_and_join_create_a_healthy_encrypted_mesh(self):
        first, second = self.hosts
        first.sh("weave init")
        second.join(first)
        self.assert_healthy()

    def test_3_containers_exchange_encrypted_traffic_by_name_through_two_drivers(self):
        def prepare(host):
            # Debian does not forward by default, and `weave setup` asks for this setting.
            host.sh("echo net.ipv4.ip_forward=1 >/etc/sysctl.d/90-weave.conf; sync;"
                    "sysctl -w net.ipv4.ip_forward=1; weave setup")
            self.containers[host] = host.attach(f"web-{host.name}")
            return host.sh("basename $(readlink /sys/class/net/en*/device/driver)").strip()
        self.assertEqual(self.on_both(prepare), list(NICS.values()))
        self.assert_encrypted_traffic()
        self.assert_healthy()

    def test_4_a_rebooted_host_returns_as_the_same_peer_with_its_allocations(self):
        host = self.hosts[0]
        peer_name = host.peer_name()
        allocations = acknowledged(host.sh(allocate("before-reboot-", ALLOCATIONS)))
        self.assertEqual(len(set(allocations.values())), ALLOCATIONS)
        host.reboot()
        self.assert_recovers(host, peer_name, allocations, "after-reboot")

    def test_5_a_power_cut_during_allocations_loses_none_that_was_acknowledged(self):
        host, requests = self.hosts[1], 100_000
        peer_name = host.peer_name()
        # The responses go to the serial console, whose log survives the power cut.
        host.start(f"{allocate('before-cut-', requests)} >/dev/ttyS0")
        until(lambda: len(acknowledged(host.console())) >= ALLOCATIONS, "the first allocations")
        host.cut_power()
        allocations = acknowledged(host.console())
        print(f"power cut after {len(allocations)} acknowledged allocations", flush=True)
        self.assertLess(len(allocations), requests, "the power cut came too late")
        host.power_on()
        host.wait_for_boot()
        self.assert_recovers(host, peer_name, allocations, "after-power-cut")


if __name__ == "__main__":
    unittest.main(failfast=True)  # each step needs the ones before it
