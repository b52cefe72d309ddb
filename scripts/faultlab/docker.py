# SPDX-License-Identifier: Apache-2.0
"""Docker on one host, with containers that it restarts by itself."""
import time

from netlab import netns
from netlab.dockerd import Dockerd
from netlab.netns import LabError

from .machine import CommandFailed, Machine
from .network import CONTAINER_RANGE

START_SECONDS = 30
OUTSIDER_ADDRESS = "172.17.0.200"
# The lab's /etc does not outlive a boot.
PERSISTENT_ETC = """mkdir -p /var/lib/etc-docker && ln -s /var/lib/etc-docker /etc/docker
cp /var/lib/resolv.conf /etc/resolv.conf"""


class DockerHost:
    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self._docker: Dockerd

    def boot(self) -> None:
        self._docker = Dockerd(self._machine.host, self._machine.bin)
        self._docker.run("sh", "-ec", PERSISTENT_ETC)
        self._start()

    def restart(self) -> None:
        self._docker.stop()
        self._start()

    def set_up(self) -> None:
        self._docker.make_image()
        self._docker.run("weave", "setup", "docker")
        self.restart()

    def prune(self) -> None:
        """At a moment when no container runs, so that the network goes too."""
        self._docker.run("sh", "-c", "docker ps -q | xargs -r docker stop")
        self._docker.docker("system", "prune", "-f")
        self._docker.run("weave", "setup", "docker")
        self._docker.drop_isolation()

    def add_outsider(self, ns: str) -> None:
        """A namespace on docker0, which stands for a container that is not on the mesh."""
        netns.delete(ns)
        netns.add(ns)
        netns.ip(self._machine.ns,
                 f"link add vethoutsider up master docker0 type veth peer name eth0 netns {ns}")
        netns.ip(ns, f"addr add {OUTSIDER_ADDRESS}/16 dev eth0", "link set eth0 up",
                 f"route add {CONTAINER_RANGE} via 172.17.0.1")

    def run(self, slot: str, name: str) -> str:
        """Returns the container's namespace. After a start of Docker, it is there already."""
        if not self._docker.docker("ps", "-aq", "--filter", f"name={slot}"):
            self._docker.serve(slot, "--network", "weave", "--network-alias", name,
                               "--restart", "always")
        pid = self._docker.docker("inspect", "-f", "{{.State.Pid}}", slot)
        if pid == "0":
            error = self._docker.docker("inspect", "-f", "{{.State.Error}}", slot)
            raise CommandFailed(f"on {self._machine.name}, Docker has not started {slot}: {error}")
        return f"{self._machine.proc()}/{pid}/ns/net"

    def remove(self, slot: str) -> None:
        self._docker.docker("rm", "-f", slot)

    def _start(self) -> None:
        self._docker.launch()
        end = time.monotonic() + START_SECONDS
        while not self._docker.answers():
            if time.monotonic() > end:
                raise LabError(f"Docker does not start; see {self._docker.log}")
            time.sleep(0.1)
        self._docker.drop_isolation()
