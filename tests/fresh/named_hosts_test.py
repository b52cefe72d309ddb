#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Hosts by name, with the real systemd, systemd-resolved, sshd, Avahi and Docker of Debian 13. Also
the guide's reverse proxy, with the real nginx. WEFT_BIN names the programs."""
import os
import socket
import struct
import threading
import unittest

from runtime_hosts import FETCH, GATEWAY, IMAGE, SWITCH, OnHosts  # sets the path for the next one

from netlab import netns

SSH = "ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectTimeout=3 -q"


def serve_lan_names(server, names):
    """Answers queries for A records until the socket is closed."""
    while True:
        try:
            query, client = server.recvfrom(512)
        except TimeoutError:
            continue
        except OSError:
            return
        at, labels = 12, []
        while size := query[at]:
            labels.append(query[at + 1:at + 1 + size].decode().lower())
            at += size + 1
        address, record = names.get(".".join(labels)), b""
        if address and query[at + 2] == 1:
            record = b"\xc0\x0c" + struct.pack(">HHIH", 1, 1, 0, 4) + socket.inet_aton(address)
        header = struct.pack(">5H", 0x8180 | (0 if address else 3), 1, bool(record), 0, 0)
        server.sendto(query[:2] + header + query[12:at + 5] + record, client)


class NamedHosts(OnHosts):
    """host1 and host2 have systemd-resolved and no containers. host3 also has Docker."""

    RELEASE = "trixie"
    PACKAGES = ("systemd", "systemd-sysv", "systemd-resolved", "libnss-resolve", "dbus", "iproute2",
                "procps", "iptables", "nftables", "busybox-static", "openssh-server",
                "avahi-daemon", "libnss-mdns", "docker.io", "docker-cli", "docker-compose", "nginx")
    DISABLED = ("docker.service", "docker.socket", "containerd.service", "nginx.service")

    @classmethod
    def setUpClass(cls):
        cls.first, cls.second, cls.third = cls.hosts = cls.boot(3)
        cls.lan = {"outside.example": "192.0.2.7"}
        server = cls.enterClassContext(
            netns.inside(SWITCH, lambda: socket.socket(type=socket.SOCK_DGRAM)))
        server.bind((GATEWAY, 53))
        server.settimeout(1)
        threading.Thread(target=serve_lan_names, args=(server, cls.lan), daemon=True).start()
        key = cls.first.sh("ssh-keygen -qt ed25519 -N '' -f ~/.ssh/id_ed25519; cat ~/.ssh/*.pub")
        for host in cls.hosts:
            host.write(".ssh/authorized_keys", key)
            host.write("/etc/systemd/resolved.conf.d/lan.conf",
                       f"[Resolve]\nDNS={GATEWAY}\nDomains=lan\nLLMNR=no\n")
            host.write("/etc/sysctl.d/forward.conf", "net.ipv4.ip_forward=0\n")
            os.remove(f"{host.root}/etc/resolv.conf")
            os.symlink("/run/systemd/resolve/stub-resolv.conf", f"{host.root}/etc/resolv.conf")
            host.sh("sysctl -qw net.ipv4.ip_forward=0; systemctl restart systemd-resolved")
            host.install_weft()
        cls.first.sh("weave init --named")
        for host in cls.hosts[1:]:
            cls.first.sh("rm -f invited;"
                         f" weave invite --address {cls.first.address} >invited 2>&1 &")
            host.sh(cls.first.eventually("grep -om1 'weave join --named weft[^ ]*' invited"))

    def assert_logs_in(self, name="host2"):
        client, hostname = self.first.eventually(
            f"{SSH} {name} 'echo ${{SSH_CLIENT%% *}} $(cat /etc/hostname)'").split()
        self.assertEqual(hostname, "host2")
        self.assertEqual(client, self.first.sh("weave dns-lookup host1.hosts.weave.local").strip())

    def start_docker(self, host):
        said = host.sh("systemctl start docker; weave setup docker; systemctl restart docker")
        self.assertIn(f"services, as host{host.number}.hosts.weave.local.", said)
        host.import_image("docker")

    def test_1_four_commands_end_in_a_login_and_a_healthy_mesh(self):
        self.assert_logs_in()
        self.assert_logs_in("host2.hosts.weave.local")
        self.first.sh("systemctl is-active avahi-daemon; grep mdns /etc/nsswitch.conf")
        self.assertEqual(self.first.sh("sysctl -n net.ipv4.ip_forward").strip(), "0")
        self.first.sh("weave hosts --check --wait 30s")

    def test_2_the_names_and_addresses_survive_a_reboot_of_both_ends(self):
        address = self.first.sh("getent hosts host2").split()[0]
        self.first.reboot()
        self.second.reboot()
        self.assert_logs_in()
        self.assertEqual(self.first.sh("getent hosts host2").split()[0], address)
        self.first.sh("weave hosts --check --wait 30s")

    def test_3_the_names_survive_a_restart_of_the_resolver(self):
        self.first.sh("systemctl restart systemd-resolved")
        self.assert_logs_in()

    def test_4_other_names_resolve_while_weaver_is_stopped(self):
        said = self.first.sh("systemctl stop weaver;"
                             " timeout 2 getent hosts outside.example || true;"
                             "systemctl start weaver")
        self.assertIn("192.0.2.7", said)

    def test_5_a_peer_is_dialed_at_its_address_outside_the_mesh(self):
        self.assert_logs_in()
        self.first.sh("weave connect host2")
        self.first.eventually("weave status | grep 'only a mesh address'")
        self.lan["host2.lan"] = self.second.address
        self.first.sh("weave forget host2; resolvectl flush-caches; weave connect host2")
        self.first.sh("sleep 15; weave status --check --wait 30s")
        self.assert_logs_in("host2.hosts.weave.local")
        self.first.sh("weave forget host2")
        del self.lan["host2.lan"]

    def test_6_containers_keep_their_own_names(self):
        host = self.third
        self.start_docker(host)
        host.sh(f"docker run -d --name host2 --network weave {IMAGE}")
        container = host.eventually("weave dns-lookup host2 | grep ^10")
        run = f"docker run --rm --network weave --dns-option ndots:1 {IMAGE} "
        host.sh(f"{run}{FETCH} host2")  # The host of that name has no web server.
        self.assertIn("SSH-2.0", host.sh(run + "busybox nc -w 2 host2.hosts.weave.local 22",
                                         check=False))
        self.assertIn("bad address", host.sh(f"! docker run --rm {IMAGE} busybox nc host1 22"))
        self.assertNotIn(container, host.sh("getent hosts host2"))
        self.assert_logs_in()
        host.sh("docker rm -f host2")

    def ping(self, host, source, target):
        return host.sh(f"weave ping --from {source} {target}", check=False)

    def test_6a_the_path_test_explains_names_that_a_host_cannot_resolve(self):
        host = self.first
        self.third.sh(f"docker run -d --name db --network weave {IMAGE}")
        host.eventually("weave ping --from host1 db.weave.local:80")
        self.assertIn("use db.weave.local", self.ping(host, "host1", "db:80"))
        self.assertIn("has no address for hots2", self.ping(host, "host1", "hots2:22"))
        host.sh("mv /etc/resolv.conf /etc/resolv.link;"
                f" echo nameserver {GATEWAY} >/etc/resolv.conf")
        self.assertIn("from this host's nsswitch.conf", host.sh("weave ping --from host1 host2:22"))
        host.sh("cp /etc/nsswitch.conf .;"
                " sed -i 's/^hosts:.*/hosts: files dns/' /etc/nsswitch.conf")
        self.assertIn("run weave setup --named here", self.ping(host, "host1", "host2:22"))
        self.assertIn("do not use systemd-resolved", host.sh("weave setup --named"))
        host.sh("mv /etc/resolv.link /etc/resolv.conf; mv nsswitch.conf /etc")
        self.assertNotIn("systemd-resolved", host.sh("weave setup --named"))

    def test_6b_the_path_test_sees_what_the_programs_of_the_source_see(self):
        host = self.first
        host.sh("cp /etc/nsswitch.conf .; sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf")
        said = self.ping(host, "host1", "db.weave.local:80")
        host.sh("mv nsswitch.conf /etc; systemctl mask --runtime --now systemd-resolved")
        self.assertIn("check the line hosts: in /etc/nsswitch.conf", said)
        said = self.ping(host, "host1", "host2:22")
        host.sh("systemctl unmask --runtime systemd-resolved; systemctl start systemd-resolved")
        self.assertIn("systemctl status systemd-resolved", said)
        self.assert_logs_in()

        host = self.third
        host.sh(f"docker run -d --name vpn --network weave -e http_proxy=http://u:secret@p {IMAGE};"
                f"docker run -d --name rider --network container:vpn {IMAGE} busybox sleep 300;"
                "docker network create --internal closed;"
                f"docker run -d --name inner --network closed {IMAGE}")
        said = self.ping(host, "vpn", "db:80")
        self.assertIn("use the proxy in http_proxy", said)
        self.assertNotIn("secret", said)
        self.assertIn("Docker's internal networks", self.ping(host, "inner", "outside.example:80"))
        self.assertIn("inner runs on this host, but has no name", self.ping(host, "db", "inner:80"))
        host.sh(f"docker run -d --name user --network weave -u 1000 {IMAGE} busybox sleep 300;"
                "docker exec -u 0 user busybox chmod 600 /etc/resolv.conf")
        self.assertIn("may not read its resolv.conf", self.ping(host, "user", "db:80"))
        host.sh("docker restart -t 0 vpn")
        self.assertIn("restart it too", self.ping(host, "rider", "db:80"))
        host.sh("docker rm -f rider vpn inner user; docker network rm closed")

    def test_6c_setup_knows_the_lines_that_the_user_has_added_to_resolv_conf(self):
        host = self.second
        server = host.sh("weave dns-lookup host2.hosts.weave.local").strip()
        host.sh("systemctl mask --runtime --now systemd-resolved;"
                " mv /etc/resolv.conf /etc/resolv.link")
        host.write("/etc/resolv.conf", f"nameserver {server}\nsearch short.weave.local\n")
        self.assertNotIn("resolv.conf", host.sh("weave setup --named"))
        self.assertIn(f"nameserver {server}", host.sh("weave setup --remove"))
        host.sh("mv /etc/resolv.link /etc/resolv.conf; systemctl unmask --runtime systemd-resolved;"
                "systemctl start systemd-resolved; weave setup --named")

    def test_6d_the_path_test_finds_a_paused_container_and_a_stopped_one(self):
        command = "weave ping --from host1 db.weave.local:80"
        self.third.sh("docker pause db")
        self.first.eventually(f"{command} | grep 'on host3, the container db is paused'")
        self.third.sh("docker unpause db")
        self.first.eventually(command)
        self.third.sh("docker rm -f db")
        self.first.eventually(f"{command} | grep 'was on host3 until'")

    def test_6e_undoing_the_option_leaves_the_containers_their_dns(self):
        host = self.third
        host.sh("weave setup --named --remove")
        host.eventually("! getent hosts host1")
        host.sh("getent hosts host1.hosts.weave.local; weave status --check --wait 30s")
        self.assertIn("weave setup docker", host.sh("weave setup --remove"))
        self.assertIn("DNS server was turned off", host.sh("! weave status --check"))
        host.sh("weave setup docker --named; weave status --check --wait 30s; getent hosts host1")

    def test_7_a_reverse_proxy_follows_a_compose_service_on_two_hosts(self):
        self.start_docker(self.second)
        for host in (self.second, self.third):
            host.write("shop/compose.yaml", f"services:\n  app:\n    image: {IMAGE}\n    networks: "
                       "[weave]\nnetworks:\n  weave:\n    external: true\n")
            host.sh("cd shop; docker compose up -d")
        proxy = self.third
        proxy.eventually("[ $(weave dns-lookup app | wc -l) = 2 ]")
        self.assertIn("reach     ok", proxy.sh("weave ping --from app host2.hosts.weave.local:22"))
        self.assertRegex(proxy.sh("weave ps --names"), r"weave:docker - ")
        # No registry is reachable, so the image is made of Debian's nginx.
        proxy.write("nginx/etc/nginx/nginx.conf", "daemon off; user root; events {}\n"
                    "http { include /etc/nginx/conf.d/*.conf; }\n")
        proxy.sh("mkdir -p nginx/var/log/nginx nginx/var/lib/nginx nginx/run"
                 " nginx/etc/nginx/conf.d;"
                 "cp -L --parents /usr/sbin/nginx /etc/passwd /etc/group "
                 "$(ldd /usr/sbin/nginx | grep -o '/[^ ]*') nginx;"
                 """tar -cC nginx . | docker import -c 'CMD ["/usr/sbin/nginx"]' - nginx""")
        proxy.follow("reverse-proxy.md", "Set up nginx")
        fetch = f"{FETCH} {proxy.address}"
        self.first.eventually(fetch)
        proxy.sh("cd shop; docker compose down -t 0")
        self.first.eventually(f"for _ in $(seq 20); do {fetch}; done")
        self.second.sh("cd shop; docker compose down -t 0")
        self.first.eventually(f"! {fetch}")
        self.second.sh(f"docker run -d --network weave {IMAGE}; cd shop; docker compose up -d")
        self.first.eventually(fetch)


if __name__ == "__main__":
    unittest.main()
