#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""What hosts in between can read of frames that they pass on: nothing, unless one of the hosts is
too old to agree on keys. Four hosts in a line, each reaching only its neighbours."""
import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import threading
from unittest import mock

import released
from harness import (check, in_pod, lab, main, netns, ping, pod_address, pods_talk, running,
                     send_datagrams, state, status, wait_for)

CANARY = b"weft-canary-that-no-relay-may-read"
LINE = ("--topology", "line", "--password", "x")
SIZE = 1_000_000
EXPERIMENTAL_TYPE = 0x88b5


def relayed(host):
    """What the host says of peers that it reaches through others, by nickname."""
    report = json.loads(lab("weave", host, "report"))
    return {peer["NickName"]: peer for peer in report["Router"].get("Relayed", [])}


def know_host_keys(one, other):
    """In both directions: a host ignores a key exchange until it knows the sender's host key."""
    return all(relayed(host).get(peer, {}).get("Readable") is False
               for host, peer in ((one, other), (other, one)))


def send_canaries(source, target):
    """One TCP connection full of them; how many bytes arrived."""
    address, port = pod_address(target), 9200
    listener = netns.inside(state().pod(target)["netns"],
                            lambda: socket.create_server(("", port)))
    client = netns.inside(state().pod(source)["netns"], socket.socket)
    text = CANARY * (SIZE // len(CANARY))
    with listener, client:
        client.settimeout(30)
        client.connect((address, port))
        server, _ = listener.accept()
        sender = threading.Thread(target=lambda: (client.sendall(text), client.shutdown(1)))
        sender.start()
        arrived = 0
        with server:
            server.settimeout(30)
            while piece := server.recv(65536):
                arrived += len(piece)
        sender.join()
    return arrived == len(text)


def canaries_in_memory(host):
    """How often a host's weaver holds the text."""
    pid = state().host(host).record["weaver"]
    found = 0
    with open(f"/proc/{pid}/maps", encoding="ascii") as maps, open(f"/proc/{pid}/mem", "rb") as mem:
        for line in maps:
            area = re.match(r"([0-9a-f]+)-([0-9a-f]+) r.*", line)
            if not area or "[v" in line:
                continue
            start, end = (int(at, 16) for at in area.groups())
            try:
                mem.seek(start)
                found += mem.read(end - start).count(CANARY)
            except OSError:
                continue
    return found


def readable_frames(host):
    """Frames between other hosts' pods that the log of --pkt-debug shows, beside sealed ones."""
    relayed_lines = [line for line in lab("log", host).splitlines() if ": relay to" in line]
    return len(relayed_lines), sum("type 0x88b6" not in line for line in relayed_lines)


def largest_answer():
    """The MTU that a pod is told for one that is too large."""
    done = subprocess.run(in_pod("p1", "ping", "-c", "1", "-W", "2", "-M", "do", "-s", "1333",
                                 pod_address("p4")), capture_output=True, text=True)
    return done.stdout + done.stderr  # the pod's kernel may remember it from the connection


def sealed():
    with running("--hosts", "4", *LINE, "--", "--pkt-debug", "--rekey-interval=4"):
        wait_for("the ends know each other's keys", 10,
                 lambda: know_host_keys("h1", "h4"))
        check("the first datagrams wait for keys", ping("p1", pod_address("p4"), 5) == 100)
        check("a megabyte arrives", send_canaries("p1", "p4"))
        for host in ("h2", "h3"):
            count, readable = readable_frames(host)
            check(f"{host}: all that it relays is sealed", count > 700 and readable == 0,
                  f"{readable} of {count}")
            check(f"{host}: none of it is in its memory", canaries_in_memory(host) == 0)
        check("the text is where it began, or this test sees nothing",
              canaries_in_memory("h1") + canaries_in_memory("h4") > 0)
        text = largest_answer()
        check("a packet that does not fit is answered with the size that does",
              "mtu = 1360" in text or "mtu=1360" in text, text)
        first = relayed("h1")["h4"]["Epoch"]
        check("nothing is lost while keys change", ping("p1", pod_address("p4"), 260, 0.05) == 100)
        last = relayed("h1")["h4"]["Epoch"]
        check("they changed three times", last >= first + 3, f"{first} to {last}")
        line = next((one for one in status("h1").splitlines() if "Relayed" in one), "")
        check("the status says so", "Relayed: 2 peers, encrypted end to end" in line,
              line)
        lab("kill", "h4")
        lab("start", "h4")
        wait_for("after a restart of one end they agree again", 10,
                 lambda: pods_talk("p1", "p4"))


def by_sleeve():
    with running("--hosts", "3", *LINE, "--", "--pkt-debug", "--overlays=sleeve"):
        wait_for("sleeve: the ends know each other's keys", 10,
                 lambda: know_host_keys("h1", "h3"))
        check("sleeve: a megabyte arrives", send_canaries("p1", "p3"))
        check("sleeve: it is encrypted end to end", canaries_in_memory("h2") == 0)


def raw_socket(pod):
    def make():
        made = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        made.bind(("eth0", EXPERIMENTAL_TYPE))
        return made
    return netns.inside(state().pod(pod)["netns"], make)


def arrives(sender, receiver, destination, source, text):
    """Sends an Ethernet frame up to ten times, and tells whether the receiver has seen it."""
    frame = (destination + source + EXPERIMENTAL_TYPE.to_bytes(2, "big") + text).ljust(60, b"\0")
    receiver.settimeout(0.2)
    for _ in range(10):
        sender.send(frame)
        with contextlib.suppress(TimeoutError):
            while receiver.recv(2048) != frame:
                pass
            return True
    return False


@mock.patch.dict(os.environ, WEFT_LAB_CNI='{"antiSpoofing": false}')
def moved_address():
    """A frame that follows a stale entry reaches the hub over a link without flood marks."""
    moving, silent = bytes.fromhex("020000000a01"), bytes.fromhex("020000000a02")
    with (running("--hosts", "4", "--topology", "star", "--password", "x",
                  "--", "--overlays=sleeve"), contextlib.ExitStack() as stack):
        wait_for("the pods are connected", 20,
                 lambda: all(pods_talk("p1", pod) for pod in ("p2", "p3", "p4")))
        hub, sender, new_place, other = (stack.enter_context(raw_socket(f"p{number}"))
                                         for number in range(1, 5))
        hub_mac, sender_mac = hub.getsockname()[4], sender.getsockname()[4]
        check("the sender learns that the address is on the hub",
              arrives(hub, sender, sender_mac, moving, b"here"))
        check("only the hub learns that it has moved",
              arrives(new_place, hub, hub_mac, moving, b"moved"))
        check("no other host can read a frame for it",
              not arrives(sender, other, moving, sender_mac, CANARY))
        check("the sender finds its new place",
              arrives(sender, new_place, moving, sender_mac, b"hi"))
        check("only the hub learns a second address",
              arrives(other, hub, hub_mac, silent, b"here"))
        check("a lookup finds that address behind the hub",
              arrives(sender, other, silent, sender_mac, b"found"))


def no_cipher():
    """Two ends that cannot agree: nothing passes readable, and the status says why."""
    with running("--hosts", "3", *LINE, "--", "--pkt-debug", "--ciphers=aes-256-gcm"):
        lab("stop", "h3")
        lab("start", "h3", "--", "--ciphers=chacha20-poly1305")
        wait_for("no cipher: the ends know each other's keys", 20,
                 lambda: know_host_keys("h1", "h3"))
        check("no cipher: pods do not reach each other", ping("p1", pod_address("p3"), 5) == 0)
        count, readable = readable_frames("h2")
        check("no cipher: nothing passes readable", readable == 0, f"{readable} of {count}")
        text = status("h1")
        check("no cipher: the status says why and what to do",
              "(h3) is dropped, because relays could read it: " in text
              and "--ciphers" in text, text)


def older_relay():
    with tempfile.TemporaryDirectory() as directory:
        older = released.program("weaver", directory)
        if not older:
            return print("SKIP: a relay of a released version: WEFT_RELEASED names none")
        os.environ["WEFT_LAB_WEAVER_h2"] = older
        try:
            with running("--hosts", "3", *LINE):
                wait_for("older relay: the ends reach each other", 30,
                         lambda: pods_talk("p1", "p3"))
                line = next((one for one in status("h1").splitlines() if "Relayed" in one), "")
                # A relay without host keys passes on none by which the ends could seal.
                keyless = "trust=keyless" in status("h1", "connections")
                check("older relay: the status says whether it can read",
                      "1 peer, 1 readable by relays: " in line and "(h3)" in line
                      if keyless else "1 peer, encrypted end to end" in line, line)
        finally:
            del os.environ["WEFT_LAB_WEAVER_h2"]


def still_encrypted():
    """After a rollback of h3 to a release that has host keys."""
    wait_for("rollback: the ends reach each other", 12,
             lambda: pods_talk("p1", "p3"))
    check("rollback: datagrams arrive", send_datagrams("p1", "p3", CANARY) == 50)
    check("rollback: the relay has seen none", canaries_in_memory("h2") == 0)
    check("rollback: the status agrees", not relayed("h1")["h3"]["Readable"])


def unsigned_record():
    """To others, a host that was rolled back to before host keys looks like one whose signature a
    relay has stripped."""
    with tempfile.TemporaryDirectory() as directory:
        older = released.program("weaver", directory)
        if not older:
            return print("SKIP: an unsigned record: WEFT_RELEASED names no release")
        with running("--hosts", "3", *LINE, "--", "--pkt-debug"):
            wait_for("unsigned: the ends know each other's keys", 10,
                     lambda: know_host_keys("h1", "h3"))
            lab("stop", "h3")
            with mock.patch.dict(os.environ, WEFT_LAB_WEAVER_h3=older):
                lab("start", "h3")
            wait_for("unsigned: the older host is back", 20,
                     lambda: pods_talk("p2", "p3"))
            if "trust=keyless" not in status("h2", "connections"):
                return still_encrypted()
            check("unsigned: no datagram arrives", send_datagrams("p1", "p3", CANARY) == 0)
            check("unsigned: the relay has seen none", canaries_in_memory("h2") == 0)
            wait_for("unsigned: the status names the remedy", 30,
                     lambda: ping("p1", pod_address("p3"), 1) == 0
                     and "forget-keys" in status("h1"))
            lab("weave", "h1", "secret", "forget-keys", "h3")
            wait_for("unsigned: after it, traffic passes", 10,
                     lambda: pods_talk("p1", "p3"))


main(sealed, by_sleeve, moved_address, no_cipher, older_relay, unsigned_record)
