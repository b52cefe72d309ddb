# SPDX-License-Identifier: Apache-2.0
"""What the tests of subnet routes share."""
import json
import socket

from harness import PREFIX, check, lab, netns, state, wait_for, weave
from netlab import lan

LAN = lan.prefix(2)
MACHINE = lan.machine(2)
SERVER = "203.0.113.9"
EXIT = "192.168.7.2"


def ns(name):
    return name if name.startswith(PREFIX) else PREFIX + name


def sh(name, command, **options):
    return netns.sh(*netns.command(ns(name), "sh", "-c", command), **options)


def make_lan(number, *hosts):
    return lan.build(PREFIX, number, {host: ns(f"h{host}") for host in hosts})


def route(*words, host="h1"):
    return weave(host, "route", *words, f"--admin-key={state().settings.folder}/admin.key")


def add(*words):
    done = route("add", *words)
    check(f"weave route add {' '.join(words)}", done.returncode == 0,
          (done.stdout + done.stderr).strip().replace("\n", " "))
    return done


def listed(host):
    return json.loads(state().host(host).http("GET", "/status/routes?format=json")[1])


def installed(host):
    return sh(host, "for family in -4 -6; do ip $family route show table all proto 133;"
                    " ip $family route show table all type throw proto kernel; done")


def seen_as(source, server, address, port=0, seconds=1.0):
    """The address from which a server in the namespace `server` sees a TCP connection of `source`,
    after data has passed both ways. Raises OSError if there is none."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    listener = netns.inside(server, lambda: socket.create_server(("", port), family=family))
    with listener, netns.inside(source, lambda: socket.socket(family)) as client:
        listener.settimeout(seconds)
        client.settimeout(seconds)
        client.connect((address, listener.getsockname()[1]))
        connection, (peer, *_) = listener.accept()
        with connection:
            connection.settimeout(seconds)
            for one, other in ((client, connection), (connection, client)):
                one.sendall(b"x" * 4000)
                left = 4000
                while left > 0:
                    left -= len(other.recv(4000)) or left
        return peer


def reaches(what, source, server, address=MACHINE, seen=None, seconds=15):
    return wait_for(what, seconds, lambda: seen in (seen_as(ns(source), server, address), None))


def reports(what, host, text, seconds=15):
    wait_for(what, seconds, lambda: text in weave(host, "status", "--check").stderr)


def use_exit_host():
    internet = make_lan(7, 1, 2)
    netns.ip(internet, f"addr add {SERVER}/32 dev lo")
    for host in ("h1", "h2"):
        sh(host, "ip route add default via 192.168.7.50")
    add("default", "via", "h2", "--for", "h1")
    reaches("containers use the exit host", "p1", internet, SERVER, EXIT)
    return internet


def restart(host, *flags):
    lab("stop", host)
    lab("start", host, *flags)
