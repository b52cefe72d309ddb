#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The DNS names of hosts, and the option --named. tests/fresh/named_hosts_test.py covers what needs
systemd-resolved and sshd."""
import json
import re

import dns
import released
from harness import check, main, netns, require, wait_for
from faultlab.machine import ADMIN_KEY  # by the path that harness has set
from probes import is_clean
from sites import SHORT_LEASE, namespace, restart, sites, start_container

NOTICE = "can now reach this host's services, as {}.hosts.weave.local."


def address_of(machine):
    shown = json.loads(netns.sh("ip", "-n", machine.ns, "-j", "-4", "address", "show", "weave"))
    return "".join(one["local"] for link in shown for one in link["addr_info"])


def resolve(machine, name, client=None, kind="A"):
    """What the machine's DNS server answers to the machine itself, or to one of its containers."""
    answer = dns.ask(namespace(client) if client else machine.ns, address_of(machine), name, kind)
    require(f"{machine.name} answers a query for {name}", answer is not None)
    return answer.values()


def await_name(statement, machine, name, addresses, seconds=20):
    wait_for(statement, seconds, lambda: resolve(machine, name) == addresses,
             lambda: resolve(machine, name))


def invitation(machine):
    waiting = machine.start("weave", "invite", ADMIN_KEY)
    return waiting, waiting.stdout.readline().split()[1:]


def four_commands():
    with sites("site public h1 h2 h3", init=None) as lab:
        first, second, plain = lab["h1"], lab["h2"], lab["h3"]
        for machine in (first, second):
            machine.must("sysctl", "-qw", "net.ipv4.ip_forward=0")
        done = first.checked("weave", "init", "--named", ADMIN_KEY)
        check("init says that the host is reachable.", NOTICE.format("h1") in done.stdout)
        check("Without systemd-resolved, it prints the lines for resolv.conf.",
              f"nameserver {address_of(first)}\n  search short.weave.local\n" in done.stderr,
              done.stderr)
        waiting, words = invitation(first)
        check("invite prints the option.", words[:2] == ["join", "--named"])
        check("join says that the host is reachable.", NOTICE.format("h2") in second.weave(*words))
        waiting.communicate(timeout=30)
        address = address_of(second)
        await_name("The other host resolves its name.", first, "h2.hosts.weave.local", [address], 8)
        check("It resolves the short name too.",
              resolve(first, "h2.short.weave.local") == [address])
        check("Its own short name is left to the LAN.",
              resolve(first, "h1.short.weave.local") == [])
        check("dns-lookup agrees.", first.weave("dns-lookup", "h2.hosts.weave.local") == address)
        check("The address has a PTR record.",
              resolve(first, dns.reverse(address), kind="PTR") == ["h2.hosts.weave.local."])
        wait_for("The hosts reach each other.", 10, lambda: is_clean(first.ns, address))
        check("Without forwarding, the mesh is healthy.",
              first.run("weave", "hosts", "--check", "--wait", "30s").returncode == 0)

        waiting, words = invitation(first)
        plain.weave(*(word for word in words if word != "--named"))
        waiting.communicate(timeout=30)
        check("Without the option, a host takes no address, and serves no DNS.",
              not address_of(plain) and "Service: dns" not in plain.weave("status"))
        told = first.run("weave", "dns-lookup", "h3.hosts.weave.local")
        check("It has no name, and dns-lookup says why.",
              not told.stdout and "no mesh address" in told.stderr, told.stderr)

        start_container(second, "web")
        check("Forwarding becomes a problem with the first container.",
              "ip-forward-off" in second.condition_codes(only_problems=True))
        second.weave("detach", namespace("web"))
        check("That ends with the last one.", "ip-forward-off" not in second.condition_codes())
        second.weave("expose")
        check("A gateway needs forwarding.", "ip-forward-off" in second.condition_codes())


def containers_and_hosts():
    with sites("site public h1 h2", init=("--named",)) as lab:
        first, second = lab["h1"], lab["h2"]
        first.configure('resolv-conf = "/dev/null"')
        restart(first)
        second.weave("join", "--named", lab.token())
        host = [address_of(second)]
        start_container(first, "client")
        namesake = [start_container(first, "h2")]
        await_name("The host has its name.", first, "h2.hosts.weave.local", host)
        check("In a container, a bare name is the container's.",
              resolve(first, "h2", "client") == namesake)
        check("On a host, the search domain leads to the host.",
              resolve(first, "h2.short.weave.local") == host)
        check("A container that has copied that search domain gets no host by it.",
              resolve(first, "h2.short.weave.local", "client") == [])
        check("It finds the host by its full name, and by NAME.hosts.",
              resolve(first, "h2.hosts.weave.local", "client") == host
              and resolve(first, "h2.hosts", "client") == host)

        for name in ("h2.hosts", "h2.hosts.alias", "h2.hosts.weave.local", "old.hosts",
                     "nas.short"):
            first.weave("dns-add", *namesake, "-h", f"{name}.weave.local")
        check("A registered name is not added to a host's.",
              resolve(first, "h2.hosts.weave.local") == host)
        check("It captures no other form of that name.",
              resolve(first, "h2.hosts", "client") == host
              and resolve(first, "h2.hosts.weave.local.weave.local", "client") == [])
        check("The status says that it is hidden.", "dns-name-hidden" in first.condition_codes())
        check("Registered names in those zones keep resolving if no host has them.",
              resolve(first, "old.hosts.weave.local") == namesake
              and resolve(first, "nas.short.weave.local", "client") == namesake)
        check("They cannot capture a named host's short names.",
              resolve(first, "nas.short.weave.local") == [])

        second.weave("expose", "--no-forward", "-h", "box")
        first.weave("dns-add", *namesake, "-h", "box")
        database = [start_container(second, "db")]
        for name in ("db", "stopped"):
            first.weave("dns-add", *host, "-h", name)
        first.sign("policy", "apply", "-", stdin="* -> *\n@h1 -> @h2\n" + "".join(
            f"name {name} @h2\n" for name in ("box", "db", "stopped")))
        await_name("A name that rules bind to a host keeps that host's address.", first,
                   "box.weave.local", host)
        await_name("Another host cannot add that address to a container's bound name.", first,
                   "db.weave.local", database)
        check("Nor can it while no container has the name.",
              resolve(first, "stopped.weave.local") == [])
        done = second.checked("weave", "setup", "--named")
        check("Under access rules, --named prints the line for SSH.",
              "-> @h2 tcp/22" in done.stderr, done.stderr)


def renames_and_collisions():
    with sites("site public h1 h2 h3", init=("--named", "--join-policy", "secret")) as lab:
        first, second, third = lab["h1"], lab["h2"], lab["h3"]
        second.weave("join", "--named", lab.token())
        address = [address_of(second)]
        await_name("The host has its name.", first, "h2.hosts.weave.local", address)
        second.configure('nickname = "DB.example.com"')
        restart(second)
        await_name("The name follows the nickname.", first, "db.hosts.weave.local", address)
        check("The old name is gone.", resolve(first, "h2.hosts.weave.local") == [])

        third.configure('nickname = "db"')
        waiting, words = invitation(first)
        done = third.run("weave", *words)
        waiting.communicate(timeout=30)
        check("join --named refuses a name that is taken, and takes no address.",
              done.returncode == 1 and "also claimed" in done.stderr and not address_of(third),
              done.stderr)
        await_name("Two hosts with one name get no answer.", first, "db.hosts.weave.local", [])
        wait_for("The named one gets advice.", 10,
                 lambda: "dns-host-name" in second.condition_codes())
        third.configure('nickname = "my laptop"', "named = true")
        restart(third)
        await_name("The name returns when the other is renamed.", first, "db.hosts.weave.local",
                   address)
        wait_for("A nickname that is no DNS label gets advice.", 10,
                 lambda: "not a valid DNS name" in third.weave("status"))
        lab.all_healthy("None of that is a problem.", "h1", "h2", "h3")

        check("Removing the setup says that host names end too.",
              "weave setup --named" in second.checked("weave", "setup", "--remove").stderr)
        second.weave("hide")
        await_name("The name ends with the address.", first, "db.hosts.weave.local", [], 40)


def offline_hosts():
    with sites("site public h1 h2 h3", init=("--named",)) as lab:
        first, permanent, ephemeral = lab["h1"], lab["h2"], lab["h3"]
        permanent.weave("join", "--named", lab.token())
        ephemeral.weave("join", "--named", lab.token(*SHORT_LEASE))
        address = [address_of(permanent)]
        await_name("A permanent host has its name.", first, "h2.hosts.weave.local", address)
        await_name("So does an ephemeral one.", first, "h3.hosts.weave.local",
                   [address_of(ephemeral)])
        permanent.weave("stop")
        ephemeral.kill_weaver()
        await_name("An ephemeral host's name ends when it is offline.", first,
                   "h3.hosts.weave.local", [], 18)
        restart(first)
        check("An offline permanent host keeps its name, also across a restart.",
              resolve(first, "h2.hosts.weave.local") == address)
        check("Its short name is left to the LAN.", resolve(first, "h2.short.weave.local") == [])
        told = first.run("weave", "ping", "-c1", "h2.hosts.weave.local")
        check("weave ping says that it is offline.",
              told.returncode == 1 and "h2, which has been offline" in told.stderr, told.stderr)
        first.weave("rmpeer", "h2")
        await_name("Its name ends when it is removed.", first, "h2.hosts.weave.local", [])


def refused_join():
    with sites("site public h1 h2") as lab:
        token, second = lab.token(), lab["h2"]
        second.configure("named = true", 'nickname = "h1"')
        require("A taken nickname is refused.", second.run("weave", "join", token).returncode == 1)
        second.configure('nickname = "h2"')
        done = second.run("weave", "join", token)
        check("With DNS in weaver.conf, the corrected join works.", done.returncode == 0,
              done.stderr)
        wait_for("The option in weaver.conf names the host.", 20, lambda: address_of(second) == lab[
            "h1"].weave("dns-lookup", "h2.hosts.weave.local") != "")


def host_firewall():
    with sites("site public h1 h2") as lab:
        first, second = lab["h1"], lab["h2"]
        second.weave("join", "--named", lab.token())
        first.must("nft", "table inet filter { chain input { type filter hook input priority 0;"
                   " iifname weave tcp dport 22 drop; }; }")
        said = first.checked("weave", "setup", "--named").stderr
        command = re.search("nft insert .*", said)
        require(f"A dropped SSH port is reported: {said}", command)
        first.must("nft", "table arp lossy { chain input { type filter hook input priority 0;"
                   " iifname weave numgen inc mod 1000 0 drop; }; }")
        check("It is also reported if the probe's first ARP request is lost.",
              command[0] in first.checked("weave", "setup", "--named").stderr)
        told = second.run("weave", "ping", "--from", "h2", f"{address_of(first)}:22")
        check("The path test prints the same command.", command[0] in told.stdout, told.stdout)
        first.must("sh", "-c", command[0])
        check("After that command, the port is open.",
              "SSH" not in first.checked("weave", "setup", "--named").stderr)


def older_host():
    if not released.DIRECTORY or not released.has_option("--extra-port"):
        return print("SKIP: older host: the lab's hosts need WEFT_RELEASED, with --extra-port")
    with sites("site public h1 h2", init=("--named",)) as lab:
        first, second = lab["h1"], lab["h2"]
        for name in filter(released.has, ("weaver", "weave", "weave-npc", "weave-net")):
            older = released.program(name, lab.mesh.directory).rpartition("/")[0]
        second.weave("join", "--named", lab.token())
        address = [address_of(second)]
        restart(second, older)
        restart(first)
        lab.all_healthy("A named host can be rolled back.", "h1", "h2")
        # A version that sends no reports looks like a restart, until none has come for a minute.
        silence = 0 if released.has_command("hosts") else 60
        await_name("It has a name if its version reports addresses.", first, "h2.hosts.weave.local",
                   [] if released.is_before(0, 4, 0) else address, seconds=silence + 20)
        restart(second)
        await_name("After the next upgrade, it resolves short names again.", second,
                   "h1.short.weave.local", [address_of(first)])
        restart(second, older)
        second.weave("setup", "--remove")
        second.checked("weave", "setup")
        restart(second)
        await_name("A setup that the older version has replaced serves full names.", second,
                   "h1.hosts.weave.local", [address_of(first)])
        check("The option does not return.", resolve(second, "h1.short.weave.local") == [])


main(four_commands, containers_and_hosts, renames_and_collisions, offline_hosts, refused_join,
     host_firewall, older_host)
