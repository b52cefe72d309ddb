# SPDX-License-Identifier: Apache-2.0
"""Deployment files: a network, then what administrators and faults do to it, one line each. Pure.

docs/internals/chaos.md describes the lines."""
import codecs
import dataclasses
import functools
import re
from collections.abc import Iterable

FILE_BYTES_MAX = 100_000
HOST = r"h[1-7]"
HOSTS = rf"{HOST}(?: {HOST})*"
PREFIX = r"192\.168\.(?:[1-3]\.0/24|0\.0/16)"
NAME = r"[a-z][a-z-]{1,20}"
BY = rf"(?: by={HOST})?"
SOFTWARE = ("rp-filter", "forward-drop", "br-netfilter", "connmark", "tproxy", "docker",
            "docker-first")
_END = rf"(?:\*|(?:\*|{NAME})?@{HOST}|{NAME}|{PREFIX}|0\.0\.0\.0/0)"
_RULE = rf"{_END}(?:,{_END})* -> {_END}(?:,{_END})*(?: (?:tcp|udp)(?:/\d+(?:[-,]\d+)?)?)*"

# These describe the machines, and come before all others.
LAYOUT = {
    "site": rf"(?:public|nat|symmetric-nat|no-udp|proxy) {HOSTS}",
    "lan": rf"[1-3] {HOSTS}(?: via={HOST})?(?: drops-icmp)?",
    "software": rf"{HOST} (?:{'|'.join(SOFTWARE)})",
    "release": HOST,
}
ADMIN = {
    "init": r"h1(?: password-file)?(?: ipv6)?",
    "join": rf"{HOST} {HOST}",
    "join-policy": r"secret|invited",
    "password": r"",
    "revoke": HOST,
    "reinstall": HOST,
    "route": rf"{PREFIX} {HOSTS}(?: no-masquerade)?{BY}",
    "unroute": rf"{PREFIX}{BY}",
    "exit": rf"{HOST} for {HOSTS}",
    "unexit": r"",
    "rules": rf"(?:enforce|audit){BY}(?: {_RULE}(?: ; {_RULE})*)?",
    "unrules": rf"(?:by={HOST})?",
}
# Over as soon as they have happened.
INSTANT = {
    "wait": r"\d{1,3}",
    "container": rf"c[1-9] {NAME} {HOST} (?:cni|attach|docker)(?: subnet)?",
    "remove": r"c[1-9]",
    "reuse": rf"c[1-9] {NAME}",
    "restart": HOSTS,
    "upgrade": HOST,
    "reboot": HOSTS,
    "vpn": HOST,
    "flushed-rules": HOST,
    "deleted-ip-rules": HOST,
    "stalled-proxy": HOST,
    "docker-restart": HOST,
    "docker-prune": HOST,
}
# These last until "repair" is followed by the same words.
FAULTS = {
    "kill": HOSTS,
    "power-off": HOSTS,
    "stalled-disk": HOST,
    "full-disk": HOST,
    "clock-jump": HOST,
    "lost-uplink": HOST,
    "dead-uplink": HOST,
    "new-address": HOST,
    "black-hole": HOST,
    "no-udp": HOST,
    "udp-one-way": rf"{HOST} {HOST}",
    "udp-both-ways": rf"{HOST} {HOST}",
    "partition": HOSTS,
    "unplug": rf"{HOST} [1-3]",
}
SYNTAX = {**LAYOUT, **ADMIN, **INSTANT, **FAULTS,
          "repair": "|".join(f"{kind} {words}" for kind, words in FAULTS.items())}


class Invalid(Exception):
    """A line that cannot be read, or that is impossible after the lines before it."""


@dataclasses.dataclass(frozen=True)
class Line:
    kind: str
    words: tuple[str, ...]
    number: int = dataclasses.field(default=0, compare=False)  # in its file

    def __str__(self) -> str:
        return " ".join((self.kind, *self.words))

    @functools.cached_property
    def hosts(self) -> tuple[str, ...]:
        return tuple(word for word in self.words if re.fullmatch(HOST, word))

    @property
    def subject(self) -> "Line":
        """The fault that a repair ends; any other line itself."""
        return Line(self.words[0], self.words[1:]) if self.kind == "repair" else self

    @property
    def rules(self) -> list[str]:
        text = " ".join(word for word in self.words[1:] if not word.startswith("by="))
        return text.split(" ; ") if text else []

    def value(self, key: str, default: str = "") -> str:
        return next((word.split("=")[1] for word in self.words if word.startswith(f"{key}=")),
                    default)


def line(text: str, number: int = 0) -> Line:
    kind, *words = text.split()
    if kind not in SYNTAX:
        raise Invalid(f"unknown line {kind!r}")
    if not re.fullmatch(SYNTAX[kind], " ".join(words), re.ASCII):
        raise Invalid(f"{' '.join(words)!r} is not valid after {kind!r}")
    return Line(kind, tuple(words), number)


def parse(text: str, name: str = "deployment") -> list[Line]:
    lines = []
    for number, row in enumerate(text.splitlines(), 1):
        try:
            if content := row.partition("#")[0].strip():
                lines.append(line(content, number))
        except Invalid as error:
            raise Invalid(f"{name}:{number}: {error}; see docs/internals/chaos.md") from None
    return lines


def decode(data: bytes, name: str) -> str:
    """Only comments can have other characters than ASCII, so their encoding does not matter."""
    if len(data) > FILE_BYTES_MAX:
        raise Invalid(f"{name}: larger than {FILE_BYTES_MAX} bytes")
    wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return data.decode("utf-16" if wide else "utf-8-sig", errors="replace")


def text_of(lines: Iterable[Line]) -> str:
    return "".join(f"{one}\n" for one in lines)


def options_of(one: Line) -> set[str]:
    """The names by which a line can be switched off, counted for coverage, or be needed by a known
    failure."""
    if one.kind == "site":
        return {"no-udp-site" if one.words[0] == "no-udp" else one.words[0]} - {"public"}
    if one.kind == "software":
        return {one.words[1]}
    if one.kind == "container":
        return {*one.words[3:]} - {"cni"}
    if one.kind in ("wait", "repair"):
        return set()
    if one.kind == "join":
        return {"second-hub"} if one.words[1] != "h1" else set()
    details = {
        **{flag: flag in one.words for flag in (
            "drops-icmp", "password-file", "ipv6", "no-masquerade", "enforce", "audit")},
        "route-back": bool(one.value("via")),
        "second-admin": bool(one.value("by")),
        "two-gateways": one.kind == "route" and len(one.hosts) > 1,
        "nested": "192.168.0.0/16" in one.words[:1],
    }
    return ({one.kind} - {"init"}) | {name for name, has in details.items() if has}


OPTIONS = frozenset({
    *SYNTAX, *SOFTWARE, "nat", "symmetric-nat", "no-udp-site", "proxy", "attach", "subnet",
    "second-hub", "drops-icmp", "password-file", "ipv6", "no-masquerade", "enforce", "audit",
    "route-back", "second-admin", "two-gateways", "nested",
} - {"site", "software", "container", "wait", "repair", "join", "init"})
