#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`weave setup nerdctl` and, for podman 4, `weave setup podman`: what they read is changed once and
taken back. No Debian has nerdctl: a script answers for its version."""
import os
import subprocess

from harness import check, main, running, state
from netlab.dockerd import OWN_ETC  # which wants the path that harness sets
from runtimes import missing

CONFIG, NETWORK = "/etc/nerdctl/nerdctl.toml", "/etc/cni/net.d/10-weave.conflist"
# nerdctl looks for plugins in one directory alone.
BEFORE = 'debug = true\ncni_path = "/run/plugins"\n'
LINK = "/run/plugins/weave-net"
PODMAN = "/etc/containers/containers.conf.d/50-weave.conf"
QUADLET = "/etc/containers/systemd/container.d/50-weave.conf"


class Host:
    def __init__(self, host, bin_dir):
        self.host, self.bin_dir = host, bin_dir
        self.run("sh", "-ec", OWN_ETC + "rm -rf /etc/cni; mkdir -p /etc/nerdctl /run/mock /opt; "
                 "mount -t tmpfs tmpfs /opt; mkdir -p /opt/cni/bin; "
                 f"cp {bin_dir}/weave-net /opt/cni/bin/; echo nameserver 192.0.2.53 "
                 ">/etc/resolv.conf")
        self.write(CONFIG, BEFORE)
        self.become("2.1.3")

    def run(self, *argv):
        environment = dict(os.environ, WEFT_CONFIG="/nonexistent",
                           PATH=f"/run/mock:{self.bin_dir}:{os.environ['PATH']}")
        environment.pop("CONTAINERS_CONF", None)
        done = subprocess.run(self.host.command(*argv), capture_output=True, text=True, timeout=60,
                              check=False, env=environment)
        return done.returncode, done.stdout, done.stderr

    def setup(self, *words, runtime="nerdctl"):
        return self.run("weave", "setup", runtime, *words)

    def read(self, path):
        return self.run("cat", path)[1]

    def write(self, path, text):
        self.run("sh", "-c", 'printf %s "$2" >"$1"', "sh", path, text)

    def become(self, version):
        self.write("/run/mock/nerdctl", f"#!/bin/sh\necho nerdctl version {version}\n")
        self.run("chmod", "755", "/run/mock/nerdctl")


def nerdctl():
    with running("--hosts", "1", "--password", "x", "--no-pods"):
        one = Host(state().host("h1"), state().settings.bin)
        code, out, said = one.setup("--print")
        check("--print names each file, and changes none", code == 0 and CONFIG in out
              and NETWORK in out and one.read(CONFIG) == BEFORE and one.read(NETWORK) == "",
              out + said)
        code, out, said = one.setup()
        server = one.host.http("GET", "/dns-address")[1]
        config = one.read(CONFIG)
        check("containers ask weaver for names, then the host's own server", code == 0
              and f'dns = ["{server}", "192.0.2.53"]\n' in config and "dns_search" not in config
              and config.endswith(BEFORE), out + said + config)
        check("the network and the plugin are where nerdctl looks",
              '"name": "weave"' in one.read(NETWORK) and one.run("test", "-x", LINK)[0] == 0)
        code, out, said = one.setup()
        check("a second time nothing is written", code == 0 and "wrote" not in out
              and "linked" not in out and one.read(CONFIG) == config, out + said)
        code, out, said = one.setup("--remove")
        check("--remove takes all of it back", code == 0 and one.read(CONFIG) == BEFORE
              and one.read(NETWORK) == "" and one.run("test", "-L", LINK)[0] == 1, out + said)
        one.become("1.7.7")
        code, _, said = one.setup()
        check("an older nerdctl gets no line that it would refuse", code == 0
              and "weave dns-args" in said and "dns =" not in one.read(CONFIG), said)
        one.setup("--remove")
        one.write(CONFIG, 'dns = ["192.0.2.1"]\n')
        one.become("2.1.3")
        code, _, said = one.setup()
        check("somebody's own servers are not replaced", code == 1 and f'{CONFIG} has its own "dns"'
              in said and one.read(CONFIG) == 'dns = ["192.0.2.1"]\n', said)


def podman():
    if why := missing("podman"):
        print(f"SKIP: podman: {why}")
        return
    with running("--hosts", "1", "--password", "x", "--no-pods"):
        one = Host(state().host("h1"), state().settings.bin)
        backend = one.run("podman", "info", "--format", "{{.Host.NetworkBackend}}")[1].strip()
        if backend != "cni":
            print(f"SKIP: podman: it uses {backend}, not CNI: see netavark_test.py")
            return
        code, out, said = one.setup(runtime="podman")
        networks = one.run("podman", "network", "ls", "--format", "{{.Name}}")[1].split()
        check("podman 4 has the network, and it is the default", code == 0 and "weave" in networks
              and 'default_network = "weave"' in one.read(PODMAN), out + said)
        one.run("rm", QUADLET)
        code, out, said = one.setup(runtime="podman")
        check("repeating the setup adds the order of Quadlet's units", code == 0
              and "[Unit]\nAfter=weaver.service\n" in one.read(QUADLET), out + said)
        code, out, said = one.setup(runtime="podman")
        check("podman 4: a second time nothing is written", code == 0 and "wrote" not in out,
              out + said)
        one.setup()
        code, out, said = one.setup("--remove", runtime="podman")
        check("podman 4: --remove leaves the network that nerdctl reads, too", code == 0
              and one.read(PODMAN) == one.read(QUADLET) == "" and one.read(NETWORK) != "",
              out + said)
        one.setup("--remove")
        check("and the last of both takes it away", one.read(NETWORK) == "")


main(nerdctl, podman)
