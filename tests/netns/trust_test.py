#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Who gets into a mesh with a password, and what others learn who knock: peers of both versions of
the protocol, strangers, somebody who rewrites headers, a flood of wrong guesses, and hosts in the
middle of a change of the password."""
import contextlib
import os
import select
import socket
import tempfile
import threading
import time

import mesh_peer
import real_weave
import released
from harness import check, lab, main, netns, running, state, status, wait_for

H1 = "10.99.0.1"
OLD, NEW = "the older password", "the newer password"
WRONG_DIALS, FLOOD_SECONDS, ANSWERS_MAX = 50, 10, 101
VIA = 7000  # where the proxy listens


def from_host(name, work):
    return netns.inside(state().host(name).ns, work)


def dialled(work):
    """What `work` makes of a connection from h3 to h1's mesh port."""
    with from_host("h3", lambda: mesh_peer.dial(H1)) as connection:
        return work(connection)


def silent_for(connection, seconds):
    return not select.select([connection], [], [], seconds)[0]


def line_with(host, text):
    return next((line for line in status(host, "connections").splitlines() if text in line), "")


def strangers():
    header = dialled(lambda c: mesh_peer.read_exactly(c, 7))
    check("the header offers versions 2 and 3", header == b"weave\x02\x03", header.hex())
    with from_host("h3", lambda: mesh_peer.dial(H1)) as connection:
        said = mesh_peer.open_as_weave(connection, None)
        check("who speaks version 2 and says nothing hears 40 bytes, and no more",
              len(said) == 40 and silent_for(connection, 1.5))
    with from_host("h3", lambda: mesh_peer.dial(H1)) as connection:
        mesh_peer.open_as_weave(connection, "wrong")
        connection.settimeout(5)
        check("with a wrong password it is closed without another byte", connection.recv(1) == b"")
    wait_for("h1 says so", 2, lambda: line_with("h1", "the password differs from ours"))
    with from_host("h3", lambda: mesh_peer.dial(H1)) as connection:
        mesh_peer.open_as_weave(connection, OLD)
        wait_for("with the password it is let in, as a peer without a key", 2,
                 lambda: "trust=keyless" in line_with("h1", "weave9"))


class Proxy:
    """Between two hosts, on h3: passes on what they say, keeps it, and may change the headers."""

    def __init__(self, rewrites):
        self.said = [b"", b""]  # by the dialler, by h1
        self._rewrites = rewrites
        self._listener = from_host("h3", lambda: socket.create_server(("", VIA)))
        threading.Thread(target=self._run, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.close()

    def _run(self):
        with contextlib.suppress(OSError):
            dialler, _ = self._listener.accept()
            other = from_host("h3", lambda: mesh_peer.dial(H1))
            ends = [dialler, other]
            while True:
                for end in select.select(ends, [], [])[0]:
                    side = ends.index(end)
                    data = end.recv(65536)
                    if not data:
                        dialler.close()
                        other.close()
                        return
                    if self._rewrites and not self.said[side]:
                        data = data.replace(b"weave\x02\x03", b"weave\x02\x02", 1)
                    self.said[side] += data
                    ends[1 - side].sendall(data)


def frames(said):
    """The lengths of the frames behind the header."""
    lengths, at = [], 7
    while at + 4 <= len(said):
        lengths.append(int.from_bytes(said[at:at + 4], "big"))
        at += 4 + lengths[-1]
    return lengths


def between():
    target = f"10.99.0.3:{VIA}"
    with Proxy(rewrites=True) as proxy:
        lab("weave", "h2", "connect", target)
        wait_for("rewritten headers: both ends send their keys", 10,
                 lambda: [len(said) for said in proxy.said] == [40, 40])
        time.sleep(2)
        sizes = [len(said) for said in proxy.said]
        check("and then nothing", sizes == [40, 40], str(sizes))
    # From now on there is no other way between the two.
    lab("weave", "h1", "forget", "10.99.0.2")
    lab("weave", "h2", "connect", "--replace", target)
    lab("stop", "h2")
    with Proxy(rewrites=False) as proxy:
        lab("start", "h2", "--", "--resume", "--no-discovery")
        wait_for("h2 is connected through the proxy", 20,
                 lambda: "trust=secret" in line_with("h1", "(h2)"))
        dialler, acceptor = (frames(said)[:2] for said in proxy.said)
        check("the handshake's frames have 32, 128 and 96 bytes",
              dialler == [32, 96] and acceptor[0] == 128, f"{dialler} {acceptor}")
        names = [state().host(h).http("GET", "/report?format=/Router/Name")[1].strip('"\n')
                 for h in ("h1", "h2")]
        clear = [word for word in [b"NickName", *(n.encode() for n in names),
                                   *(bytes.fromhex(n.replace(":", "")) for n in names)]
                 if any(word in said for said in proxy.said)]
        check("no name is readable on the way", not clear, str(clear))
        lab("stop", "h2")


def flood():
    """h2 is down when it begins, and is to be let in while it lasts."""
    answers, stop = [], time.monotonic() + FLOOD_SECONDS

    def guess():
        with contextlib.suppress(OSError, EOFError, ValueError):
            with from_host("h3", lambda: mesh_peer.dial(H1)) as connection:
                connection.settimeout(max(0.1, stop - time.monotonic()))
                mesh_peer.ask(connection, "a guess")
                answers.append(time.monotonic())

    def pour():
        while time.monotonic() < stop:
            threading.Thread(target=guess, daemon=True).start()
            time.sleep(1 / WRONG_DIALS)

    pouring = threading.Thread(target=pour)
    pouring.start()
    time.sleep(2)
    lab("start", "h2", "--", "--resume")
    lab("weave", "h2", "connect", H1)
    wait_for("a flood of wrong guesses does not keep a host out", 5,
             lambda: "established" in line_with("h1", "(h2)"))
    pouring.join()
    check(f"of {WRONG_DIALS * FLOOD_SECONDS} guesses few get an answer",
          0 < len(answers) <= ANSWERS_MAX, str(len(answers)))


def trust():
    with running("--hosts", "3", "--password", OLD, "--no-pods"):
        wait_for("hosts know each other's keys", 10,
                 lambda: status("h1", "connections").count("trust=secret") == 2)
        mode = os.stat(f"{state().host('h1').folder}/weft.db").st_mode & 0o777
        check("the state file, which holds the key, is root's alone", mode == 0o600, oct(mode))
        strangers()
        lab("stop", "h3")
        between()
        flood()


def plain():
    with running("--hosts", "1", "--no-password", "--no-pods"):
        with from_host("h1", lambda: mesh_peer.dial(H1)) as connection:
            header = mesh_peer.read_exactly(connection, 7)
        check("without a password the header offers version 2 only", header == b"weave\x02\x02")


def start_weft(host, flags):
    lab("start", host, "--", *flags)


def start_with(directory, host, passwords, dials, start=start_weft):
    """Starts a host with passwords, the newest last; it dials h1 or h2, or is dialled."""
    other = H1 if host == "h2" else "10.99.0.2"
    lab("weave", host, "forget", other)
    lab("stop", host)
    flags = ["--no-discovery", "--resume"]
    for password in passwords:
        flags += [f"--password-file={directory}/{'old' if password == OLD else 'new'}"]
    start(host, flags)
    if dials:
        lab("weave", host, "connect", other)


def meet(directory, what, ours, theirs, start=start_weft):
    """Both restart, one of them dials; then the other does."""
    shared = set(ours) & set(theirs)
    for dialler in ("h1", "h2"):
        start_with(directory, "h1", ours, dialler == "h1")
        start_with(directory, "h2", theirs, dialler == "h2", start)
        names = {OLD: "old", NEW: "new"}
        how = (f"h1 with {'+'.join(names[p] for p in ours)}, {what} with "
               f"{'+'.join(names[p] for p in theirs)}, {dialler} dials")
        if shared:
            wait_for(f"{how}: connected", 10, lambda: "established" in line_with("h1", "(h2)"))
            older = ours[-1] not in theirs
            check(f"{how}: h1 says whether h2 lacks the newest",
                  ("password=older" in line_with("h1", "(h2)")) == older, line_with("h1", "(h2)"))
        else:
            wait_for(f"{how}: refused", 10, lambda: line_with("h1", "the password differs"))


def change():
    with tempfile.TemporaryDirectory() as directory, \
            running("--hosts", "2", "--password", OLD, "--no-pods"):
        for name, password in (("old", OLD), ("new", NEW)):
            with open(f"{directory}/{name}", "w") as file:
                file.write(password + "\n")
        meet(directory, "h2", [OLD, NEW], [OLD])
        meet(directory, "h2", [NEW], [OLD, NEW])
        meet(directory, "h2", [NEW], [OLD])
        if real_weave.PROGRAM:
            meet_older(directory, "Weave as h2", real_weave.start)
        else:
            print("SKIP: hosts of Weave's: WEFT_REAL_WEAVE names no weaver")
        weaver = released.program("weaver", directory)
        if weaver:
            os.environ["WEFT_LAB_WEAVER_h2"] = weaver
            meet_older(directory, "a released h2", start_weft)
        else:
            print("SKIP: hosts of a released version: WEFT_RELEASED names none")


def meet_older(directory, what, start):
    """With programs that know one password at a time."""
    for theirs in (OLD, NEW):
        meet(directory, what, [OLD, NEW], [theirs], start)
    meet(directory, what, [NEW], [OLD], start)


main(trust, plain, change)
