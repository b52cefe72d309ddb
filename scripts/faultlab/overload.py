# SPDX-License-Identifier: Apache-2.0
"""Congests a host's uplink, and checks that its links keep their overlay and their MTU."""
import json
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping

from netlab import netns, wire

from . import network, steady_sender
from .deployment import Line
from .judge import Judge
from .mesh import Mesh
from .world import World

SECONDS = 40
FACTOR = 2.5  # of the link's rate
LOOK_SECONDS = 0.5
DIRECT_PATH = "direct path"
# The overlay and the MTU, by the host that reports them and the host at the other end.
Links = Mapping[tuple[str, str], tuple[str, int]]


def harm(before: Links, now: Links, is_partial_mesh: bool) -> Iterator[tuple[tuple[str, str], str]]:
    """A partial mesh replaces links by itself, an idle direct path ends, and a trusted link moves
    to the kernel path when it can."""
    for pair, (overlay, mtu) in before.items():
        new_overlay, new_mtu = now.get(pair, ("", 0))
        if overlay in ("swift", DIRECT_PATH) and new_overlay == overlay and new_mtu < mtu:
            yield pair, f"its MTU fell from {mtu} to {new_mtu}"
        elif overlay == "swift" and new_overlay in ("sleeve", "tcp"):
            yield pair, f"it left swift for {new_overlay}"
        elif overlay == "swift" and new_overlay in ("", DIRECT_PATH) and not is_partial_mesh:
            yield pair, "it is no longer established"


def perform(mesh: Mesh, judge: Judge, one: Line, world: World) -> None:
    host = world.hosts[one.hosts[0]]
    target = (mesh.known[one.hosts[1]].addresses[0] if one.hosts[1:]
              else network.gateway_of(world, host))
    narrow = " ".join(one.words[-1] if word.startswith("rate=") else word
                      for word in host.link.split())
    before, begin = _links(mesh, world, host.name), time.monotonic()
    mesh.network.shape(host, narrow)
    rate = FACTOR * wire.parse(narrow).bytes_per_second
    command = (sys.executable, "-I", steady_sender.__file__, target, str(rate), str(SECONDS))
    with subprocess.Popen(netns.command(mesh.machines[host.name].ns, *command),
                          start_new_session=True) as sender:
        while sender.poll() is None:
            time.sleep(LOOK_SECONDS)
            for pair, text in harm(before, _links(mesh, world, host.name), world.is_partial_mesh()):
                judge.violate("congestion", f"the link from {pair[0]} to {pair[1]}", text, pair,
                              waited=(begin, time.monotonic()))
    if sender.returncode:
        raise netns.LabError(f"the sender of `{one}` has failed")
    mesh.network.shape(host, host.link)


def _links(mesh: Mesh, world: World, host: str) -> Links:
    """Those of this host, as both of their ends see them."""
    found = {}
    for name in world.members():
        router = json.loads(mesh.machines[name].host.http("GET", "/report?format=/Router", 20)[1])
        for path in router.get("Paths") or ():
            if path["Direct"]:
                found[name, path["NickName"]] = DIRECT_PATH, path["MTU"]
        for link in router["Connections"] or ():
            if link["State"] == "established":
                attributes = link["Attrs"] or {}
                found[name, link["NickName"]] = attributes.get("name", ""), attributes.get("mtu", 0)
    return {pair: link for pair, link in found.items() if host in pair}
