# SPDX-License-Identifier: Apache-2.0
"""What the tests of restricted networks share: a firewall on the lab's switch, an HTTP proxy, and
hosts that are started with other peers than the lab's."""
import contextlib
import subprocess
import time

import harness
from harness import netns, state, status

PASSWORD = "s3cret-of-the-proxy"
PROXY = f"http://weft:{PASSWORD}@10.99.0.2:3128"


def block(*matches):
    """Replaces what the switch drops. With br_netfilter, Linux 5.10 skips priority 0."""
    rules = "".join(f"{match} drop\n" for match in matches)
    netns.sh(*netns.command(f"{harness.PREFIX}sw", "nft", "-f", "-"), stdin=(
        "table bridge restricted\ndelete table bridge restricted\ntable bridge restricted {\n"
        f"chain crossing {{\ntype filter hook forward priority 1\n{rules}}}\n}}\n"))


def lines(host):
    return status(host, "connections").splitlines()


def overlays(host):
    """Of the established connections."""
    return [name for line in lines(host) if " established " in line
            for name in ("fastdp", "swift", "sleeve", "tcp") if f" {name} " in line.split(",")[0]]


def talk(source, target):
    return harness.pods_talk(source, target, seconds=0.3)


def start_host(name, peers, *flags, program=None):
    lab = state()
    host = lab.host(name)
    host.start(program or f"{lab.settings.bin}/weaver", list(flags), peers,
               lab.state["password_file"], 3)
    lab.save()
    host.wait_http("/status", (200,), time.monotonic() + 15)


@contextlib.contextmanager
def tinyproxy(directory):
    """On h2. Only it can resolve hub.example.org."""
    with open(f"{directory}/hosts", "w") as file:
        file.write("10.99.0.1 hub.example.org\n")
    with open(f"{directory}/tinyproxy.conf", "w") as file:
        file.write(f"Port 3128\nListen 10.99.0.2\nConnectPort 443\nBasicAuth weft {PASSWORD}\n")
    script = 'mount --bind "$0/hosts" /etc/hosts && exec tinyproxy -d -c "$0/tinyproxy.conf"'
    process = subprocess.Popen(
        netns.command(state().host("h2").ns, "unshare", "-m", "sh", "-c", script, directory),
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield
    finally:
        process.kill()
        process.wait()
