#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Names of containers on two hosts: `weave setup`, who answers what, who gives names and when they
end, and what is said where port 53 is another's."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import time
import urllib.request
from collections import Counter

import dns
from harness import (PREFIX, ROOT, check, lab, main, metric, netns, pod, resident_mb, running,
                     state, wait_for)

BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
H1, H2 = f"{PREFIX}h1", f"{PREFIX}h2"
FIRST, SECOND, THIRD = (f"{PREFIX}p{number}" for number in (7, 8, 9))  # containers
DOMAIN = "weave.local."
# Those of weaver.service.
CAPABILITIES = ("net_admin", "net_raw", "net_bind_service", "sys_admin", "sys_ptrace",
                "dac_override")
RESOLVECTL = """#!/bin/sh
# Stands for systemd-resolved: remembers what it is told.
echo "$*" >>/run/resolvectl.log
case $1-$# in
  dns-2 | domain-2) cat "/run/resolvectl.$1" 2>/dev/null || echo "Link 5 ($2):" ;;
  dns-3 | domain-3) echo "Link 5 ($2): $3" >"/run/resolvectl.$1" ;;
  revert-2) rm -f /run/resolvectl.dns /run/resolvectl.domain ;;
esac
"""


def on(host, *argv):
    """A command on a host: exit code, stdout, stderr."""
    env = dict(os.environ, WEFT_CONFIG="/nonexistent", PATH=f"{BIN}:{os.environ['PATH']}")
    done = subprocess.run(state().host(host).command(*argv), capture_output=True, text=True,
                          timeout=60, check=False, env=env)
    return done.returncode, done.stdout, done.stderr


def weave(host, *words):
    return on(host, "weave", *words)


def server(host):
    return weave(host, "report", "-f", "/DNS/Address")[1].split(":")[0].strip()


def found(ns, host, name, kind="A"):
    """What a host's server answers."""
    answer = dns.ask(ns, server(host), name, kind)
    return answer.values() if answer else None


def run_file(host, name):
    return f"{state().host(host).folder}/run/{name}"


def read(path):
    with contextlib.suppress(FileNotFoundError), open(path) as file:
        return file.read()
    return ""


def entries(host):
    """name → whether it lives"""
    request = urllib.request.Request("http://127.0.0.1:6784/name",
                                     headers={"Accept": "application/json"})
    body = netns.inside(f"{PREFIX}{host}",
                        lambda: urllib.request.urlopen(request, timeout=5).read())
    return {entry["Hostname"]: entry["Tombstone"] == 0 for entry in json.loads(body)}


def set_up():
    code, _, said = weave("h1", "dns-args")
    check("setup: before it no name is answered, and that is said", code == 1
          and "weave setup" in said and "Service: dns" not in weave("h1", "status")[1], said)
    code, out, said = weave("h1", "setup", "host")
    at = server("h1")
    check("setup: containers and the host find names", code == 0 and at in out and "host" in out,
          out + said)
    told = read(run_file("h1", "resolvectl.log")).splitlines()
    check("setup: the host's resolver asks for the domain alone",
          f"dns weave {at}" in told and "domain weave ~weave.local" in told, str(told))
    again = weave("h1", "setup", "host")
    more = read(run_file("h1", "resolvectl.log")).splitlines()[len(told):]
    check("setup: a second time changes nothing", again == (code, out, said)
          and set(more) == {"dns weave", "domain weave"}, f"{again} {more}")
    check("setup: the other host, too", weave("h2", "setup")[0] == 0)
    check("dns-args: as Weave's scripts read it",
          weave("h1", "dns-args")[1] == f"--dns={at} --dns-search={DOMAIN}\n")


def answers():
    weave("h1", "dns-add", "10.32.9.9", "-h", "web.weave.local")
    wait_for("a name is found on the other host", 1,
             lambda: found(H2, "h2", "web.weave.local") == ["10.32.9.9"])
    at = server("h2")
    answer = dns.ask(H2, at, "web.weave.local")
    check("A: flags, owner, and a second to live", answer.flags == {"qr", "aa", "rd", "ra"}
          and answer.records == [(0, "web.weave.local.", "A", 1, "10.32.9.9")],
          f"{answer.flags} {answer.records}")
    for name, kind, rcode in (("web.weave.local", "AAAA", "NOERROR"),
                              ("nope.weave.local", "A", "NXDOMAIN")):
        answer = dns.ask(H2, at, name, kind)
        check(f"{kind} of {name}: {rcode}, and for how long", answer.rcode == rcode
              and answer.values() == [] and answer.authority() == ["SOA"], str(answer.records))
    for name in ("web.", "WeB.wEaVe.local."):
        answer = dns.ask(H2, at, name)
        check(f"{name} is found as it was asked", answer.values() == ["10.32.9.9"]
              and answer.records[0][1] == name, str(answer.records))
    check("PTR: an address has its name",
          found(H2, "h2", dns.reverse("10.32.9.9"), "PTR") == ["web.weave.local."])
    check("dns-lookup: one address a line", weave("h2", "dns-lookup", "web")[1] == "10.32.9.9\n")
    check("dns-lookup: nothing is no failure", weave("h2", "dns-lookup", "no")[:2] == (0, ""))


def many_addresses():
    host = state().host("h1")
    for number in range(1, 101):
        host.http("PUT", f"/name/many{number}/10.32.8.{number}?fqdn=many")
    at = server("h1")
    plain, stream = dns.ask(H1, at, f"many.{DOMAIN}"), dns.ask(H1, at, f"many.{DOMAIN}", tcp=True)
    check("100 addresses: by UDP some, and marked", "tc" in plain.flags and plain.size <= 512,
          f"{plain.size} bytes")
    check("100 addresses: by TCP all", len(set(stream.values())) == 100)
    weave("h1", "dns-add", "10.32.9.1", "10.32.9.2", "-h", "two")
    first = Counter(found(H1, "h1", f"two.{DOMAIN}")[0] for _ in range(200))
    check("two addresses: each comes first now and then",
          len(first) == 2 and all(60 <= count <= 140 for count in first.values()), str(first))
    weave("h1", "dns-remove", "10.32.9.1", "-h", "two")
    check("dns-remove: one is left", found(H1, "h1", f"two.{DOMAIN}") == ["10.32.9.2"])


def by_name(ns, directory, target):
    """Whether a container whose resolver is ours pings another by its name."""
    with open(f"{directory}/resolv.conf", "w") as file:
        file.write(f"nameserver {server('h1')}\nsearch {DOMAIN}\n")
    script = f"mount --bind {directory}/resolv.conf /etc/resolv.conf && ping -c1 -W2 {target}"
    done = subprocess.run(netns.command(ns, "unshare", "-m", "sh", "-c", script),
                          capture_output=True, text=True, check=False)
    return done.returncode == 0, done.stdout + done.stderr


def containers(directory):
    for ns in (FIRST, SECOND, THIRD):
        netns.add(ns)
    weave("h1", "attach", FIRST)
    out = weave("h2", "attach", SECOND, "-h", "db")[1].strip()
    wait_for("attach -h: the name is found on the other host", 1,
             lambda: found(H1, "h1", f"db.{DOMAIN}") == [out])
    check("ping finds a container of the other host by its name", *by_name(FIRST, directory, "db"))
    check("a container without a chosen name has its own",
          len(found(H2, "h2", f"{FIRST}.{DOMAIN}")) == 1)
    weave("h2", "detach", SECOND)
    wait_for("detach: the name is gone everywhere", 1,
             lambda: dns.ask(H1, server("h1"), f"db.{DOMAIN}").rcode == "NXDOMAIN")
    check("detach: others are told so for a while", entries("h1").get(f"db.{DOMAIN}") is False)
    pid = on("h1", "sh", "-c", "unshare -n sleep 100 >/dev/null 2>&1 & echo $!")[1].strip()
    time.sleep(0.3)
    code, out, said = weave("h1", "attach", pid, "-h", "brief")
    check("a process is joined, with a name", code == 0 and "brief.weave.local." in entries("h2"),
          out + said)
    on("h1", "kill", pid)
    wait_for("a container that ends without detach loses its name", 15,
             lambda: entries("h2").get(f"brief.{DOMAIN}") is False)
    held = state().host("h1").http("GET", "/ip")[1]
    check("and may have its address back for a while", f'"{out.strip()}/' in held, held)


def by_cni():
    host = state().host("h1")
    container = pod.container_id("cni")
    arguments = "IgnoreUnknown=1;K8S_POD_NAME=cniweb"
    result = pod.call(host, BIN, "ADD", container, THIRD, arguments=arguments)
    address = result["ips"][0]["address"].split("/")[0]
    wait_for("CNI: the runtime's name for it is found", 1,
             lambda: found(H2, "h2", f"cniweb.{DOMAIN}") == [address])
    check("CNI: the runtime is told where names are found", result["dns"]
          == {"nameservers": [server("h1")], "search": [DOMAIN]}, str(result.get("dns")))
    pod.call(host, BIN, "DEL", container, THIRD, arguments=arguments)
    wait_for("CNI: DEL ends it", 1, lambda: found(H2, "h2", f"cniweb.{DOMAIN}") == [])


def lost_without_del():
    host = state().host("h1")
    lost, lives = pod.container_id("lost"), pod.container_id("lives")
    ns = f"{PREFIX}p900"
    netns.add(ns)
    arguments = "IgnoreUnknown=1;K8S_POD_NAME=pair"
    pod.call(host, BIN, "ADD", lost, ns, arguments=arguments)
    result = pod.call(host, BIN, "ADD", lives, THIRD, arguments=arguments)
    wait_for("no DEL: a name has two addresses", 1,
             lambda: len(found(H2, "h2", f"pair.{DOMAIN}")) == 2)
    lab("kill", "h1")
    netns.ip(ns, "link del eth0")
    netns.delete(ns)
    lab("start", "h1")
    wait_for("no DEL: after the restart it has that of the running container alone", 10,
             lambda: found(H2, "h2", f"pair.{DOMAIN}")
             == [result["ips"][0]["address"].split("/")[0]])
    for container, where in ((lost, ns), (lives, THIRD)):
        pod.call(host, BIN, "DEL", container, where, arguments=arguments)


def other_servers():
    with dns.serving(H1, "127.0.0.2", None) as silent, dns.serving(H1, "127.0.0.3", "192.0.2.80"):
        start = time.monotonic()
        answer = dns.ask(FIRST, server("h1"), "example.test.")
        took = time.monotonic() - start
        check("other names: the second server answers if the first does not",
              answer is not None and answer.values() == ["192.0.2.80"] and took < 2
              and len(silent) == 1, f"{took:.1f} s")
    check("questions are counted", metric("h1", 'weft_dns_queries_total{result="forwarded"}') == 1)


def parallel_lookups():
    queries = [(f"n{number}.example.test", kind) for number in range(500) for kind in ("A", "AAAA")]
    with dns.site(H1, "127.0.0.2", {"*.example.test": "192.0.2.80"}, 0.05):
        got = Counter(answer.rcode for answer in dns.ask_many(FIRST, server("h1"), queries))
    check("500 lookups at once succeed, with an upstream that takes 50 ms",
          got == {"NOERROR": len(queries)}, str(got))


def limits():
    code, said = state().host("h1").http("PUT", f"/name/long/10.32.9.8?fqdn={'x' * 64}")
    check("a label of 64 characters is refused", code == 400 and "63" in said, f"{code} {said}")
    on("h1", "curl", "-s", "-Z", "-X", "PUT", "127.0.0.1:6784/name/c[1-4096]/10.100.0.1?fqdn=full")
    said = weave("h1", "attach", THIRD)[2] + weave("h1", "status", "--check")[2]
    check("at the limit of names, attach and the status say so",
          "no DNS name was registered: there are too many" in said and "were refused" in said, said)
    weave("h1", "detach", THIRD)
    state().host("h1").http("DELETE", "/name?fqdn=full")


def taken_port():
    host = state().host("h2")
    weave("h2", "dns-add", "10.32.9.7", "-h", "theirs")
    wait_for("a name of the other host is there", 1,
             lambda: found(H1, "h1", f"theirs.{DOMAIN}") == ["10.32.9.7"])
    host.kill()
    wait_for("a host that is gone takes its names along", 30,
             lambda: found(H1, "h1", f"theirs.{DOMAIN}") == [])
    holder = subprocess.Popen(host.command(
        "python3", "-c", "import socket; s = socket.socket(2, 2); s.bind(('', 53)); print(flush=1);"
        " input()"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    holder.stdout.readline()
    state().start_host("h2")
    wait_for("its names come back with it", 15,
             lambda: found(H1, "h1", f"theirs.{DOMAIN}") == ["10.32.9.7"])
    code, _, said = weave("h2", "status", "--check")
    held = r"10\.\d+\.\d+\.\d+:53: python3\S* \(pid \d+\) is using that port"
    check("a port that another program has: which one, and weaver serves all the same",
          code == 3 and re.search(held, said), said)
    holder.communicate("\n", timeout=10)
    wait_for("it opens when the port is free", 15, lambda: found(H2, "h2", f"web.{DOMAIN}"))


def undo():
    code, _, _ = weave("h1", "setup", "--remove")
    check("setup --remove: no port, and the host's resolver as it was", code == 0
          and weave("h1", "dns-args")[0] == 1
          and read(run_file("h1", "resolvectl.log")).splitlines()[-1] == "revert weave")


@contextlib.contextmanager
def programs():
    """resolvectl, and a weaver with the capabilities of its unit alone."""
    with tempfile.TemporaryDirectory() as directory:
        bounds = ",".join(f"+{name}" for name in CAPABILITIES)
        for name, text in (("resolvectl", RESOLVECTL),
                           ("weaver", "#!/bin/sh\nexec setpriv --bounding-set "
                                      f"-all,{bounds} '{BIN}/weaver' \"$@\"\n")):
            with open(os.open(f"{directory}/{name}", os.O_WRONLY | os.O_CREAT, 0o755), "w") as file:
                file.write(text)
        os.environ["PATH"] = f"{directory}:{os.environ['PATH']}"
        for host in ("h1", "h2"):
            os.environ[f"WEFT_LAB_WEAVER_{host}"] = f"{directory}/weaver"
        try:
            yield directory
        finally:
            for host in ("h1", "h2"):
                del os.environ[f"WEFT_LAB_WEAVER_{host}"]


def names():
    with programs() as directory, running("--hosts", "2", "--password", "x", "--no-pods", "--",
                                          "--resolv-conf=/run/resolv.test"):
        for host in ("h1", "h2"):
            with open(run_file(host, "resolv.test"), "w") as file:
                file.write("nameserver 127.0.0.2\nnameserver 127.0.0.3\n")
        try:
            set_up()
            answers()
            many_addresses()
            containers(directory)
            by_cni()
            lost_without_del()
            other_servers()
            if "WEFT_TEST_SANITIZED" not in os.environ:  # which adds its own memory
                check("idle: under 20 MB", resident_mb("h1") < 20, f"{resident_mb('h1'):.1f} MB")
            taken_port()
            parallel_lookups()
            limits()
            undo()
        finally:
            for ns in (FIRST, SECOND, THIRD):
                netns.delete(ns)


def relay_restarts():
    """h2 and h3 reach each other through h1. More names than one host broadcasts."""
    with running("--hosts", "3", "--topology", "star", "--", "--dns"):
        on("h3", "curl", "-s", "-Z", "-X", "PUT",
           "127.0.0.1:6784/name/c[1-300]/10.100.0.1?fqdn=web")
        at = server("h2")
        wait_for("relay: the names arrive", 10, lambda: len(entries("h2")) == 1
                 and metric("h2", "weave_dns_entries") == 300)
        lab("stop", "h1")
        wait_for("relay: h2 has dropped them", 15, lambda: metric("h2", "weave_dns_entries") == 0)
        check("relay: but still answers them",
              dns.ask(f"{PREFIX}p2", at, "web").values() == ["10.100.0.1"])
        lab("start", "h1")
        wait_for("relay: they are back at once", 8,
                 lambda: metric("h2", "weave_dns_entries") == 300)


if __name__ == "__main__":
    main(names, relay_restarts)
