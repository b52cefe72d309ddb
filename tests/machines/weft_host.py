# SPDX-License-Identifier: Apache-2.0
"""Weft on a virtual machine: the documented commands, test containers, and signs of crashes."""
import dataclasses
import json
import re
import uuid

from guest import SECONDS, Guest, until
from image import kernels

PORT = 7
API = "127.0.0.1:6784"
# Weft's daemons disable core dumps, so the kernel logs "aborting core" for them instead.
CRASH = re.compile(r"weaver\.service: (Failed with result|Scheduled restart|Watchdog timeout)"
                   r"|dumped core|terminated abnormally|aborting core")
KERNEL_ERROR = re.compile(f"{kernels.FAULT.pattern}|Out of memory")


class WeftHost(Guest):
    def install(self, deb):
        with open(deb, "rb") as file:
            self.sh("cat >weft.deb; apt-get install -y ./weft.deb", stdin=file.read())

    def join(self, inviter):
        inviter.sh(": >invitation")
        invite = inviter.start(f"weave invite --address {inviter.address} >invitation")
        self.sh(until(lambda: re.search(r"weave join \S+(?=\s)", inviter.sh("cat invitation")),
                      "the invitation")[0])
        status, output = inviter.finish(invite)
        if status != 0:
            raise AssertionError(f"weave invite: exit {status}\n{output}")

    def peer_name(self):
        return self.sh("weave report -f /Router/Name").strip()

    def allocations(self):
        """The address of each container ID."""
        owned = json.loads(self.sh(f"curl -fsS {API}/ip"))["owned"]
        return {entry["containerid"]: entry["addrs"][0] for entry in owned}

    def attach(self, name):
        """Creates a container that uses Weft's DNS. On PORT it answers a TCP stream with the
        stream's SHA-256, and echoes UDP."""
        address = self.sh(f"ip netns add {name}; weave attach {name}").strip()
        server = re.search(r"--dns[ =](\S+)", self.sh("weave dns-args"))[1]
        self.sh(f"""mkdir -p /etc/netns/{name}
            printf 'nameserver {server}\\nsearch weave.local\\n' >/etc/netns/{name}/resolv.conf
            exec >/dev/null 2>&1  # the agent waits until all output is closed
            ip netns exec {name} socat TCP4-LISTEN:{PORT},fork EXEC:sha256sum,nofork &
            ip netns exec {name} socat UDP4-RECVFROM:{PORT},fork PIPE &""")
        container = Container(self, name, address)
        until(lambda: container.sh("ss -Hlntu").count(f":{PORT} ") == 2, f"the servers of {name}")
        return container

    def journal(self):
        """The lines of every boot. A read of the active journal is sometimes incomplete, which
        would hide crashes, so it counts only if it reaches a line that was just logged."""
        marker = uuid.uuid4().hex
        self.sh(f"logger {marker}; journalctl --sync")

        def complete():
            lines = self.sh("journalctl -q -o cat").splitlines()
            return marker in lines and lines
        return until(complete, f"the journal of {self.name}")

    def crashes(self):
        """Log lines that show a crash, a watchdog kill, or an error in the kernel."""
        return [*filter(CRASH.search, self.journal()),
                *filter(KERNEL_ERROR.search, self.console().splitlines())]


@dataclasses.dataclass(frozen=True)
class Container:
    """A network namespace that is attached to the mesh."""
    host: WeftHost
    name: str
    address: str

    def sh(self, command, **options):
        return self.host.sh(f"ip netns exec {self.name} {command}", **options)

    def resolve(self, name):
        return self.sh(f"getent ahostsv4 {name}", check=False).split()[:1]

    def send_tcp(self, name, path):
        """Returns the SHA-256 that the receiver computed."""
        reply = self.sh(f"socat -b 65536 -t {SECONDS} - TCP4:{name}:{PORT} <{path}")
        return reply.partition(" ")[0]

    def send_udp(self, name, text):
        """Returns the echo, or nothing if a datagram was lost."""
        # From a pipe, socat could read the text in parts and send several datagrams.
        self.host.sh("cat >/run/datagram", stdin=text.encode())
        return self.sh(f"socat -t 10 - UDP4:{name}:{PORT},readbytes={len(text)} </run/datagram")
