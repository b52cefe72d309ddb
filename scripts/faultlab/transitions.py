# SPDX-License-Identifier: Apache-2.0
"""What each line does to the model's world, and which lines are possible there. Pure.

The generator and the reducer both rely on these checks to keep a deployment meaningful."""
from collections.abc import Callable, Iterable

from . import deployment
from .deployment import Invalid, Line, line
from .world import (BAD_DISK, CROWD, NO_DAEMON, NO_PRIVATE, NO_UPLINK, OTHER_ADDRESS, Container,
                    Document, Host, Lan, Route, Routes, Rules, World, newest, nickname, unknown_to)

FAULTS_MAX = 3
NEEDS_PERMANENT_HUB = "invitations.md: hosts join through a member that is always on"
# A host has one of each group at a time: weaver cannot start on a disk that stalls.
OF_THE_MACHINE = (*NO_DAEMON, *BAD_DISK, "clock-jump", "foreign-address")
OF_AN_UPLINK = (*NO_UPLINK, *OTHER_ADDRESS, "black-hole", "no-udp", "packet-loss")


def apply(before: World, one: Line) -> World:
    """The world right after the line, before hosts that it reconnects have exchanged anything."""
    world = before.copy()
    if one.kind in deployment.LAYOUT:
        _need(not any(host.member for host in world.hosts.values()), "it must come before init")
    elif one.kind != "init":
        _need(world.members(), "it must come after 'init h1'")
    if one.kind != "site":
        for name in {*one.hosts, one.value("by"), one.value("via")} - {""}:
            _need(name in world.hosts, f"no site has {name}")
            _need(world.hosts[name].member or one.kind in (*deployment.LAYOUT, "init", "join"),
                  f"{name} is not a member")
    if world.conn_limit and one.kind in deployment.ADMIN:
        _need(one.kind not in ("revoke", "reinstall", "replace", "visitor", "cancel")
              and world.is_whole(),
              "at a connection limit, the mesh may be split while a host is missing")
    _HANDLERS.get(one.kind, _fault)(world, one)
    world.done.append(one)
    return world


def gossip(before: World) -> World:
    """The world once connected hosts have exchanged what they know."""
    world = before.copy()
    for name in (*world.hosts, CROWD):
        host = world.node(name)
        group = [before.node(other) for other in before.component(name) or [name]]
        host.rules = newest(one for other in group for one in other.rules)
        host.routes = newest(one for other in group for one in other.routes)
        host.passwords = max(other.passwords for other in group)
        wider = [*group, *map(before.node, before.component(name, with_direct_paths=True))]
        host.possible_rules = unknown_to(host.rules, (
            one for other in wider for one in other.rules | other.possible_rules))
        host.possible_routes = unknown_to(host.routes, (
            one for other in wider for one in other.routes | other.possible_routes))
    return world


def check(lines: Iterable[Line], name: str = "deployment") -> World:
    world = World()
    for one in lines:
        try:
            world = gossip(apply(world, one))
        except Invalid as error:
            raise Invalid(f"{name}:{one.number}: {one}: {error}") from None
    if not world.members():
        raise Invalid(f"{name}: there is no line 'init h1'")
    return world


def final_repairs(world: World) -> list[Line]:
    """Ends all faults, and signs again what names a host that was reinstalled."""
    lines = [Line("repair", (fault.kind, *fault.words)) for fault in world.faults]
    for one in lines:
        world = gossip(apply(world, one))
    if not any(one.kind == "reinstall" for one in world.done):
        return lines
    (routes,), (rules,) = world.hosts["h1"].routes, world.hosts["h1"].rules
    for route in routes.content:
        if all(map(world.is_current, route.gateways + route.clients)):
            continue
        gateways, clients = (" ".join(map(nickname, some))
                             for some in (route.gateways, route.clients))
        lines += [line("unexit"), line(f"exit {gateways} for {clients}")] if clients else [
            line(f"route {route.prefix} {gateways} {'' if route.masquerade else 'no-masquerade'}")]
    if not all(map(world.is_current, rules.content.bound)):
        lines.append(line(f"rules {rules.content.mode} {' ; '.join(rules.content.lines)}"))
    return lines


def _need(condition: object, why_not: str) -> None:
    if not condition:
        raise Invalid(why_not)


def _need_working(world: World, *hosts: str) -> None:
    for host in hosts:
        _need(host in world.hosts and world.runs(host) and not world.has(host, *BAD_DISK),
              f"{host} needs a running weaver and a working disk")


def _need_calm(world: World) -> None:
    _need_working(world, "h1")
    _need(not world.faults, "all faults must be repaired first")


def _need_docker(host: Host) -> None:
    _need("docker" in host.software,
          f"{host.name} has no Docker; add the line 'software {host.name} docker' after its site")


def _site(world: World, one: Line) -> None:
    site = len({host.site for host in world.hosts.values()}) + 1
    for name in one.hosts:
        _need(name not in world.hosts, f"{name} has a site already")
        world.hosts[name] = Host(name, site, one.words[0])


def _lan(world: World, one: Line) -> None:
    name = f"lan{one.words[0]}"
    _need(name not in world.lans and len({*one.hosts}) == len(one.hosts), "it exists already")
    _need(one.value("via") in ("", *one.hosts), "via must be one of its hosts")
    world.lans[name] = Lan(int(one.words[0]), one.hosts, one.value("via"),
                           "drops-icmp" in one.words)
    if one.value("via"):
        world.hosts[one.value("via")].is_gateway = True


def _link(world: World, one: Line) -> None:
    host = world.hosts[one.words[0]]
    _need(not host.link, "there is one already")
    host.link = " ".join(one.words[1:])


def _stranger(world: World, one: Line) -> None:
    host = world.hosts[one.words[0]]
    _need(not host.has_stranger, "there is one already")
    host.has_stranger = True
    host.is_gateway |= "forward" in one.words


def _public_addresses(world: World, _: Line) -> None:
    world.public_addresses = True


def _need_public_addresses(world: World, one: Line) -> None:
    _need(world.public_addresses, "it must come after the line 'public-addresses'")
    _need(all(map(world.is_public, one.hosts)), "its hosts must be public")


def _private(world: World, one: Line) -> None:
    _need_public_addresses(world, one)
    _need(not any(other.kind == one.kind for other in world.done), "there is one already")
    _need(len({*one.hosts}) == len(one.hosts) > 1, "it needs two or more different hosts")
    for name in one.hosts:
        world.hosts[name].is_on_private_network = True


def _second_uplink(world: World, one: Line) -> None:
    _need_public_addresses(world, one)
    host = world.hosts[one.words[0]]
    _need(not host.has_second_uplink, "there is one already")
    host.has_second_uplink = True


def _overload(world: World, one: Line) -> None:
    _need_calm(world)
    host = world.hosts[one.words[0]]
    _need("rate=" in host.link and "only=down" not in host.link, "its uplink needs a rate")
    _need(len({*one.hosts}) == len(one.hosts), "it names a host twice")
    _need(len(one.hosts) == 1 or all(rules.content.mode != "enforce" for rules in host.rules),
          "access rules might stop the traffic; leave out the second host")


def _software(world: World, one: Line) -> None:
    host = world.hosts[one.words[0]]
    if one.words[1] == "docker-first":
        _need_docker(host)
    host.software.add(one.words[1])
    _need(not {"connmark", "tproxy"} <= host.software,
          "restoring packet marks would itself break the transparent proxy")


def _release(world: World, one: Line) -> None:
    host = world.hosts[one.words[0]]
    host.released = True


def _sleeve(world: World, one: Line) -> None:
    world.hosts[one.words[0]].sleeve = True


def _trusted(world: World, _: Line) -> None:
    world.trusted = True


def _conn_limit(world: World, one: Line) -> None:
    _need(not world.conn_limit, "there is one already")
    world.conn_limit = int(one.words[0])


def _init(world: World, one: Line) -> None:
    _need(world.is_public("h1") and not world.members(), "h1 must be public, and the first host")
    world.hosts["h1"].member = True
    world.ipv6, world.password_file = "ipv6" in one.words, "password-file" in one.words


def _join(world: World, one: Line) -> None:
    host, hub = (world.hosts[name] for name in one.hosts)
    _need_calm(world)
    _need(not host.member and not host.revoked, f"{host.name} has joined already")
    _need(hub.member and hub.kind == "public", f"{hub.name} must be a public member")
    _need(not hub.ephemeral, NEEDS_PERMANENT_HUB)
    host.member, host.hub, host.tagged = True, hub.name, "token" in one.words
    host.ephemeral = "ephemeral" in one.words


def _visitor(world: World, one: Line) -> None:
    _need_calm(world)
    _need(world.is_public(one.words[0]), "it must join through a public host")
    _need(not world.hosts[one.words[0]].ephemeral, NEEDS_PERMANENT_HUB)
    _need("reused" not in one.words or {"returns", "rmpeer"} & {*one.words},
          "only a host that returns can find its address reused")


def _replace(world: World, one: Line) -> None:
    _need_calm(world)
    _need(one.words[0] != "h1", "h1 has the admin key")
    _need(not world.hosts[one.words[0]].ephemeral, "only a permanent host can be replaced")
    _need("revoked" not in one.words or world.is_named(one.words[0]),
          "revoke advises a replacement only if a rule or route names the host")
    _need("docker" not in world.hosts[one.words[0]].software, "it runs Docker")
    _need(not any(other.value("by") for other in world.done), "there is a second administrator")


def _tag(world: World, one: Line) -> None:
    _need_calm(world)
    host = world.hosts[one.words[0]]
    _need(host.tagged == (one.kind == "untag"), "that would change nothing")
    host.tagged = not host.tagged


def _crowd(world: World, one: Line) -> None:
    _need_calm(world)
    _need(not world.crowd_size, "there is one already")
    # gossip.md: a host exceeds its limit by up to four links for hosts that nobody else reaches.
    _need(not world.conn_limit, "with a connection limit, at most seven hosts are sure to connect")
    world.crowd_size = int(one.words[0])
    world.crowd.member, world.crowd.hub = True, "h1"


def _join_policy(world: World, one: Line) -> None:
    _need_calm(world)
    _need(not world.password_file or one.words[0] != "invited", "hosts join with the password")


def _password(world: World, _: Line) -> None:
    _need_working(world, "h1")
    _need(len({world.hosts[name].passwords for name in world.members()}) == 1,
          "an offline host must have the previous password")
    _need(not any(fault.kind in BAD_DISK for fault in world.faults), "all disks must work")
    world.hosts["h1"].passwords += 1


def _need_replaceable(world: World, host: Host) -> None:
    _need_calm(world)
    _need(host.name != "h1" and host.name not in (one.hub for one in world.hosts.values()),
          "other hosts have joined through it")
    _need("docker" not in host.software, "it runs Docker")


def _revoke(world: World, one: Line) -> None:
    host = world.hosts[one.words[0]]
    _need_replaceable(world, host)
    named = [word for other in world.done if other.kind in ("route", "exit", "rules", "lan")
             for word in other.words]
    _need(not any(host.name in word for word in named), "a LAN, route or rule names it")
    host.member, host.revoked = False, True


def _reinstall(world: World, one: Line) -> None:
    host = world.hosts[one.words[0]]
    _need_replaceable(world, host)
    _need(not any(other.value("by") for other in world.done), "there is a second administrator")
    _need(not any(other.kind == "visitor" for other in world.done),
          "an ephemeral host may need it in order to expire")
    host.installation += 1
    host.tagged = host.ephemeral = False


def _sign_routes(world: World, one: Line, prefix: str, added: Route | None) -> None:
    admin = _admin(world, one)

    def changed(routes: Routes) -> Routes:
        _need(added or any(route.prefix == prefix for route in routes),
              "there is no exit host" if one.kind == "unexit" else "there is no such route")
        return (*(route for route in routes if route.prefix != prefix), *filter(None, [added]))

    admin.routes = frozenset(Document(old.history | {len(world.done)}, changed(old.content))
                             for old in admin.routes)


def _admin(world: World, one: Line) -> Host:
    _need_working(world, one.value("by", "h1"))
    _need(not one.value("by") or not any(other.kind == "reinstall" for other in world.done),
          "a second administrator is not combined with a reinstalled host")
    return world.hosts[one.value("by", "h1")]


def _identities(world: World, admin: str, names: Iterable[str]) -> tuple[str, ...]:
    found = tuple(world.hosts[name].identity for name in names)
    _need(len({*found}) == len(found), "it names a host twice")
    _need(all(world.connected(admin, nickname(one)) for one in found), "its hosts must be online")
    return found


def _route(world: World, one: Line) -> None:
    lans = [lan for lan in world.lans.values() if lan.prefix == one.words[0]]
    _need(lans or one.words[0].endswith("/16"), "there is no such LAN")
    _need(all(world.is_plugged(host, lan) for lan in lans for host in one.hosts),
          "its gateways must be connected to the LAN")
    gateways = _identities(world, one.value("by", "h1"), one.hosts)
    _sign_routes(world, one, one.words[0],
                 Route(one.words[0], gateways, "no-masquerade" not in one.words))


def _exit(world: World, one: Line) -> None:
    gateway, *clients = _identities(world, "h1", one.hosts)
    _need(world.is_public(one.words[0]), "an exit host must be public")
    _need(not any(route.clients for old in world.hosts["h1"].routes for route in old.content),
          "there is an exit host already")
    _sign_routes(world, one, "default", Route("default", (gateway,), True, tuple(clients)))


def _rules(world: World, one: Line) -> None:
    admin = _admin(world, one)
    if one.kind == "unrules":
        _need(all(old.content.mode != "none" for old in admin.rules), "there are no rules")
        rules = Rules()
    else:
        _need(one.words[0] == "audit" or not world.trusted, "the kernel path checks no addresses")
        named = sorted({part[:2] for part in str(one).split("@")[1:]
                        if not part.startswith(deployment.TAG)})
        _need(all(name in world.hosts for name in named), "a rule names an unknown host")
        rules = Rules(one.words[0], tuple(one.rules),
                      frozenset(_identities(world, admin.name, named)))
    admin.rules = frozenset(Document(old.history | {len(world.done)}, rules) for old in admin.rules)


def _container(world: World, one: Line) -> None:
    slot, name, host, runtime = one.words[:4]
    _need(slot not in world.containers, f"{slot} exists already")
    _need_working(world, host)
    _need("subnet" not in one.words or not world.faults, "a subnet's addresses need the mesh")
    if runtime == "docker":
        _need_docker(world.hosts[host])
        _need("subnet" not in one.words, "Docker's network has only the default subnet")
    world.containers[slot] = Container(name, host, runtime, "subnet" in one.words)
    world.names.setdefault(name, set()).add(host)


def _remove(world: World, one: Line) -> None:
    _need(one.words[0] in world.containers, "there is no such container")
    old = world.containers.pop(one.words[0])
    _need_working(world, old.host)
    if one.kind == "reuse":
        _need(old.runtime != "docker", "Docker's addresses are not reused")
        world.containers[one.words[0]] = Container(one.words[1], old.host, old.runtime, old.subnet)
        world.names.setdefault(one.words[1], set()).add(old.host)


def _move(world: World, one: Line) -> None:
    slot, host = one.words
    _need_calm(world)
    _need(slot in world.containers, "there is no such container")
    old = world.containers[slot]
    _need(old.runtime == "cni", "only a CNI container can be given its addresses")
    _need(old.host != host, "it is on that host already")
    _need(not world.hosts[old.host].ephemeral, "an ephemeral host hands over no addresses")
    world.containers[slot] = Container(old.name, host, old.runtime, old.subnet)
    world.names[old.name].add(host)


def _duplicate(world: World, one: Line) -> None:
    slot, host = one.words
    _need_calm(world)
    _need(slot in world.containers, "there is no such container")
    _need(world.containers[slot].host != host, "it must be another host's container")
    members = [world.hosts[name] for name in world.members()]
    _need(all(rules.content.mode == "enforce" for member in members for rules in member.rules),
          "access rules must be enforced")


def _instant(world: World, one: Line) -> None:
    _need(len({*one.hosts}) == len(one.hosts), "it names a host twice")
    for host in (world.hosts[name] for name in one.hosts):
        _need(not world.has(host.name, *OF_THE_MACHINE), f"{host.name} has a fault")
        if one.kind == "upgrade":
            _need(host.released, "it does not run the release")
            host.released = False
        elif one.kind == "rollback":
            _need(not host.released, "it runs the release already")
            host.released = True
        elif one.kind == "vpn":
            _need(host.kind == "public" and "vpn" not in host.software, "it must be public")
            _need("tproxy" not in host.software, "wg-quick itself would break its proxy")
            _need(not world.has(host.name, *OF_AN_UPLINK), "its uplink has a fault")
            host.software.add("vpn")
        elif one.kind == "source-address":
            _need(host.kind == "public", "it must be public")
            _need(not world.has(host.name, *OF_AN_UPLINK), "its uplink has a fault")
        elif "saved" in one.words:
            _need(any(other.kind in deployment.REMOVALS for other in world.done),
                  "a ruleset is saved only before unrules, unroute or unexit")
        elif one.kind == "stalled-proxy":
            _need(host.kind == "proxy", "it has no proxy")
        elif one.kind.startswith("docker-"):
            _need_docker(host)


def _fault(world: World, one: Line) -> None:
    _need(len(world.faults) < FAULTS_MAX and one not in world.faults, "there are too many faults")
    _need(len({*one.hosts}) == len(one.hosts), "it names a host twice")
    for group in (OF_THE_MACHINE, OF_AN_UPLINK, NO_PRIVATE):
        _need(one.kind not in group or not any(world.has(host, *group) for host in one.hosts),
              "the host has such a fault already")
    # Two hosts that both have a new address cannot find each other.
    for kinds in (OTHER_ADDRESS, ("partition",)):
        _need(one.kind not in kinds or not any(fault.kind in kinds for fault in world.faults),
              "there is one already")
    if one.kind in NO_PRIVATE:
        _need(all(world.hosts[name].is_on_private_network for name in one.hosts),
              "its hosts must be on the private network")
    if one.kind == "failover":
        _need(world.hosts[one.words[0]].has_second_uplink, "it has no second uplink")
    if one.kind in ("new-address", "udp-one-way", "udp-both-ways"):
        _need(all(map(world.is_public, one.hosts)), "its hosts must be public")
    if one.kind == "partition":
        sites = {world.hosts[name].site for name in one.hosts if not world.is_public(name)}
        _need(all(name in one.hosts for name in world.members() if world.hosts[name].site in sites),
              "it must not divide the hosts behind one router")
        _need(len(one.hosts) < len(world.members()), "it must leave a host on the other side")
    if one.kind == "unplug":
        lan = world.lans.get(f"lan{one.words[1]}")
        _need(lan and world.is_plugged(one.words[0], lan), "it is not connected to that LAN")
    world.faults.append(one)


def _repair(world: World, one: Line) -> None:
    _need(one.subject in world.faults, "there is no such fault")
    world.faults.remove(one.subject)


_HANDLERS: dict[str, Callable[[World, Line], None]] = {
    **dict.fromkeys(deployment.INSTANT, _instant),
    "site": _site, "lan": _lan, "software": _software, "release": _release, "init": _init,
    "join": _join, "join-policy": _join_policy, "password": _password, "revoke": _revoke,
    "reinstall": _reinstall, "route": _route, "exit": _exit, "rules": _rules, "unrules": _rules,
    "unroute": lambda world, one: _sign_routes(world, one, one.words[0], None),
    "unexit": lambda world, one: _sign_routes(world, one, "default", None),
    "sleeve": _sleeve, "conn-limit": _conn_limit, "crowd": _crowd, "duplicate": _duplicate,
    "visitor": _visitor, "replace": _replace, "tag": _tag, "untag": _tag,
    "container": _container, "remove": _remove, "reuse": _remove, "repair": _repair,
    "move": _move, "trusted": _trusted, "cancel": _visitor,
    "link": _link, "stranger": _stranger, "overload": _overload,
    "public-addresses": _public_addresses, "private": _private, "second-uplink": _second_uplink,
}
