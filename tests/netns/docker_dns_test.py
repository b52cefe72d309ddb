#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""`weave setup docker` does no harm to DNS: what a container with glibc or musl could resolve
before, it resolves the same way afterwards, on every kind of network."""
import contextlib
import json
import os
import time

import dns
from docker_engine import IMAGE, Docker, require
from harness import PREFIX, ROOT, check, lab, main, netns, running, state, wait_for

CONFIG = "/etc/docker/daemon.json"
RESOLV = "/etc/resolv.conf"
SWITCH, H1 = f"{PREFIX}sw", f"{PREFIX}h1"
SITE, NEW_SITE, LOOPBACK = "10.99.0.53", "10.99.0.54", "127.0.0.2"
KNOWN = {"www.example.test": "192.0.2.1", "nas": "192.0.2.2", "db.corp.test": "192.0.2.3",
         "api.v2": "192.0.2.4"}
SPLIT = {"wiki.vpn.test": "192.0.2.5"}  # known to the host's own resolver alone
MESH = "10.40.0.9"
# The mesh has db, web and both names with a dot.
NAMES = (*KNOWN, *SPLIT, "db", "web", "db.internal", "missing", "missing.example.test")
NETWORKS = ("bridge", "shop", "host", "closed")
DROP_DNS = "add table ip wall; add chain ip wall in { type filter hook input priority 0; }; " \
           "add rule ip wall in udp dport 53 drop"


def resolves(host, network, names=NAMES, count=1, options=()):
    """name → address, or "-"; both C libraries have to agree."""
    script = "; ".join(f"/bin/lookup-{libc} {count} {' '.join(names)}"
                       for libc in ("gcc", "musl-gcc"))
    lines = host.docker("run", "--rm", "--network", network, *options, IMAGE, "sh", "-c", script)
    found = {}
    for name, address in (line.split("=") for line in lines.split()):
        found[name] = address if found.get(name, address) == address else f"{found[name]}|{address}"
    return found


def set_up(host, *words):
    code, out, said = host.weave("setup", "docker", *words)
    check(f"setup {' '.join(words)} succeeds, and says that a lookup works",
          code == 0 and out.endswith("A DNS lookup through the bridge weave works.\n"), out + said)
    host.restart("Docker restarts")


def problems(host):
    return host.weave("status", "--check")[2]


@contextlib.contextmanager
def docker_host(resolv, config="{}\n"):
    with running("--hosts", "1", "--no-pods"):
        for address in (SITE, NEW_SITE):
            netns.ip(SWITCH, f"addr add {address}/24 dev br0")
        host = Docker(state().host("h1"), state().settings.bin)
        host.write(CONFIG, config)
        host.write(RESOLV, resolv)
        host.start("Docker starts")
        os.makedirs(f"{host.host.folder}/image/bin")
        for compiler in ("gcc", "musl-gcc"):
            netns.sh(compiler, "-w", "-static", f"{ROOT}/tests/netns/lookup.c", "-o",
                     f"{host.host.folder}/image/bin/lookup-{compiler}")
        host.make_image()
        host.docker("network", "create", "shop")
        host.docker("network", "create", "--internal", "closed")
        for name in ("db", "web", "db.internal", "api.v2"):
            host.host.http("PUT", f"/name/far/{MESH}?fqdn={name}&role=alias")
        with dns.site(SWITCH, SITE, KNOWN) as asked:
            yield host, asked


def compare(host, what, before, networks=NETWORKS):
    for network in networks:
        expected = before[network]
        after = resolves(host, network)
        # As the host, where its own resolver has no such name; musl may hear the fallback first.
        if network == "host" and after["web"].startswith(MESH):
            expected = {**expected, "web": after["web"]}
        check(f"{what}: the network {network} resolves as before", after == expected,
              str(set(after.items()) ^ set(expected.items())))


def on_mesh(before):
    return {**before, "db": MESH, "web": MESH, "db.internal": MESH}


def ordinary():
    with docker_host(f"nameserver {SITE}\nsearch corp.test\noptions timeout:1 attempts:1\n") as (
            host, _):
        before = {network: resolves(host, network) for network in NETWORKS[:3]}
        check("before: outside, short and searched names are found", all(
            found["nas"] == KNOWN["nas"] and found["db"].startswith(KNOWN["db.corp.test"])
            and found["www.example.test"] != "-" and found["web"] == "-"
            for found in before.values()), str(before))
        refusals(host)
        set_up(host)
        compare(host, "after setup", before, NETWORKS[:3])
        check("an internal network finds no outside name",
              resolves(host, "closed", ["www.example.test"]) == {"www.example.test": "-"})
        found = resolves(host, "weave")
        check("on the mesh only mesh names differ, and none hides an outside name with a dot",
              found == on_mesh(before["shop"]), str(found))
        state().host("h1").stop()
        for network in NETWORKS[:3]:
            check(f"while weaver is stopped, {network} finds outside names",
                  resolves(host, network, ["www.example.test"]).items() <= KNOWN.items())
        state().start_host("h1")
        firewall_later(host)
        new_resolver(host)
        ndots(host, before)


def refusals(host):
    netns.sh(*netns.command(H1, "nft", DROP_DNS))
    code, _, said = host.weave("setup", "docker")
    check("a firewall that drops DNS: setup refuses, prints the rule, and leaves daemon.json",
          code == 1 and "nft insert rule ip wall in " in said and host.read(CONFIG) == "{}\n", said)
    netns.sh(*netns.command(H1, "nft", "delete table ip wall"))
    host.weave("setup", "--remove")
    host.serve("hole", "-p", "53:53/udp")
    code, _, said = host.weave("setup", "docker")
    check("a container with port 53: setup refuses, and says how to publish it",
          code == 1 and "hole" in said and "ADDRESS:53:53" in said, said)
    host.docker("rm", "-f", "hole")
    code, out, said = host.weave("setup", "docker", "--keep-dns")
    check("--keep-dns leaves daemon.json alone, and needs no restart",
          code == 0 and host.read(CONFIG) == "{}\n" and "restart" not in out, out + said)
    check("--keep-dns: dns-args gives a container the mesh's names", resolves(
        host, "weave", ["web"], options=host.weave("dns-args")[1].split()) == {"web": MESH})


def firewall_later(host):
    wait_for("weaver follows Docker again", 10, lambda: "docker0" in netns.sh(
        *netns.command(H1, "nft", "list table ip weft-dns"), check=False))
    netns.sh(*netns.command(H1, "nft", DROP_DNS))
    resolves(host, "bridge", ["www.example.test"])
    wait_for("a firewall that comes later is reported", 15,
             lambda: "a firewall drops" in problems(host))
    netns.sh(*netns.command(H1, "nft", "delete table ip wall"))


def new_resolver(host):
    moved = {"moved.example.test": "192.0.2.99"}
    host.write(RESOLV, f"nameserver {NEW_SITE}\n")
    # The old server is still Docker's fallback, and musl takes the first answer of any server.
    netns.sh(*netns.command(SWITCH, "nft", DROP_DNS.replace("udp", f"ip daddr {SITE} udp")))
    with dns.site(SWITCH, NEW_SITE, moved):
        time.sleep(2)  # names.md: until weaver notices the change
        for network in (*NETWORKS[:3], "weave"):
            found = resolves(host, network, moved)
            check(f"the host has a new resolver: {network} uses it", found == moved, str(found))
    netns.sh(*netns.command(SWITCH, "nft", "delete table ip wall"))
    wait_for("the status advises to renew the fallback, and the firewall is no problem now", 15,
             lambda: "no longer uses" in host.weave("status")[1] and not problems(host))
    host.weave("setup", "docker")
    check("setup renews it", json.loads(host.read(CONFIG))["dns"][1:] == [NEW_SITE]
          and "no longer uses" not in host.weave("status")[1], host.read(CONFIG))
    wait_for("the restart that applies it is only advice", 15,
             lambda: "has not been restarted" in host.weave("status")[1] and not problems(host))


def ndots(host, before):
    host.write(RESOLV, f"nameserver {SITE}\nsearch corp.test\noptions ndots:2\n")
    check("ndots: short mesh names are still found",
          resolves(host, "weave", ["web"]) == {"web": MESH})
    check("ndots: the status advises to run setup again",
          "resolver options" in host.weave("status")[1] and not problems(host), problems(host))
    set_up(host)
    found = resolves(host, "weave", ["web", "db", "db.internal"])
    check("ndots: then short mesh names are found, after the host's search domains", found
          == {"web": MESH, "db": KNOWN["db.corp.test"], "db.internal": MESH}, str(found))
    compare(host, "ndots", before, ["bridge"])
    code, out, said = host.weave("setup", "docker", "--remove")
    check("ndots: --remove leaves nothing in daemon.json",
          code == 0 and json.loads(host.read(CONFIG)) == {}, out + said + host.read(CONFIG))


def loopback():
    with docker_host(f"nameserver {LOOPBACK}\n") as (host, _), \
            dns.site(H1, LOOPBACK, {**KNOWN, **SPLIT}):
        before = {network: resolves(host, network) for network in ("shop", "host")}
        check("loopback: before, split DNS works",
              all(SPLIT.items() <= found.items() for found in before.values()), str(before))
        code, _, said = host.weave("setup", "docker")
        check("loopback: setup asks for a fallback", code == 1 and "--fallback-dns" in said, said)
        set_up(host, "--fallback-dns", SITE)
        compare(host, "loopback", before, ["shop"])
        check("loopback: so does the mesh", resolves(host, "weave") == on_mesh(before["shop"]))


def own_servers_and_default():
    """The operator has chosen Docker's servers, and the host's resolver knows nothing."""
    with docker_host(f"nameserver {NEW_SITE}\noptions rotate\n", f'{{"dns": ["{SITE}"]}}\n') as (
            host, asked), dns.site(SWITCH, NEW_SITE, {}):
        before = {"shop": resolves(host, "shop")}
        set_up(host, "--default")
        wait_for("--default: the status is healthy", 10, lambda: not problems(host))
        compare(host, "own servers", before, ["shop"])
        check("--default: so does the mesh", resolves(host, "bridge") == on_mesh(before["shop"]))
        asked.clear()
        check("--default: 200 mesh lookups succeed with rotate; no other server hears one",
              resolves(host, "bridge", ["web.weave.local"], 200) == {"web.weave.local": MESH}
              and not asked, str(asked[:3]))
        lab("stop", "h1")
        check("--default: while weaver is stopped, the fallback answers",
              resolves(host, "bridge", ["nas"]) == {"nas": KNOWN["nas"]})


require("docker_dns", "musl-gcc")
main(ordinary, loopback, own_servers_and_default)
