# SPDX-License-Identifier: Apache-2.0
"""Deployment files: a network, then what administrators and faults do to it, one line each. Pure.

docs/internals/chaos.md describes the lines."""
import codecs
import dataclasses
import functools
import re
from collections.abc import Iterable

from netlab import wire

FILE_BYTES_MAX = 100_000
PORT_MAX = 65535
LIST_MAX = 64  # access-rules.md: of a rule's sources, targets and ports each
SOFTWARE = ("rp-filter", "forward-drop", "br-netfilter", "connmark", "tproxy", "docker",
            "docker-first", "libvirt")
TAG = "tag:edge"
_HOST = r"h[1-7]"
_PREFIX = r"192\.168\.(?:[1-3]\.0/24|0\.0/16)"
_NAME = r"(?!(?:tcp|udp|sctp|icmp)(?![a-z-]))[a-z][a-z-]{1,20}"
_END = (rf"(?:\*|(?:\*|{_NAME})?@(?:{_HOST}|{TAG})|"
        rf"{_NAME}|{_PREFIX}|0\.0\.0\.0/0|net:internet)")
_PORTS = r"(?:tcp|udp)(?:/\d{1,9}(?:[-,]\d{1,9})?)?"
_HOLDER = rf"@(?:{_HOST}|{TAG})"
_RULE = (rf"(?:{_END}(?:,{_END})* -> {_END}(?:,{_END})*(?: {_PORTS})*|"
         rf"name {_NAME} {_HOLDER}(?:,{_HOLDER})*)")


def _one_of(*words: str) -> tuple[str, str]:
    return "|".join(words), f"{', '.join(words[:-1])} or {words[-1]}"


# The capitalized words of the forms below: a regular expression, and its explanation for errors.
_PLACEHOLDERS = {
    "HOST": (_HOST, "h1 to h7"),
    "SLOT": (r"c[1-9]", "c1 to c9"),
    "N": (r"[1-3]", "1 to 3"),
    "COUNT": (r"[1-9]|[1-7]\d|80", "1 to 80"),
    "LIMIT": _one_of("2", "3"),
    "SECONDS": (r"\d{1,3}", "a whole number from 0 to 999"),
    "NAME": (_NAME, "2 to 21 lowercase letters or hyphens, starts with a letter, and is not the "
                    "name of a protocol"),
    "PREFIX": (_PREFIX, "192.168.1.0/24, 192.168.2.0/24, 192.168.3.0/24 or 192.168.0.0/16"),
    "RATE": (r"[1-9]\d?mbit", "1mbit to 99mbit"),
    "SETTING": (r"\w+=\S+", "one of `scripts/lab link`, such as rate=10mbit or delay=20ms"),
    "KIND": _one_of("public", "nat", "symmetric-nat", "no-udp", "proxy"),
    "SOFTWARE": _one_of(*SOFTWARE),
    "POLICY": _one_of("weave", "secret", "invited"),
    "MODE": _one_of("enforce", "audit"),
    "RUNTIME": _one_of("cni", "attach", "docker"),
    "RULES": (rf"{_RULE}(?: ; {_RULE})*",
              "a list such as 'web,@h1 -> db tcp/80,443 udp ; * -> 192.168.1.0/24 ; name db @h2', "
              "with spaces around ';' and '->', and none around ','"),
}

# The form of each line: [a] is optional, and A... is one or more.
# These describe the machines, and come before all others.
LAYOUT = {
    "site": "KIND HOST...",
    "lan": "N HOST... [via=HOST] [drops-icmp]",
    "software": "HOST SOFTWARE",
    "release": "HOST",
    "sleeve": "HOST",
    "trusted": "",
    "conn-limit": "LIMIT",
    "link": "HOST SETTING...",
    "stranger": "HOST [forward]",
    "public-addresses": "",
    "private": "HOST...",
    "second-uplink": "HOST",
}
ADMIN = {
    "init": "h1 [password-file] [ipv6]",
    "join": "HOST HOST [token] [ephemeral]",
    "visitor": "HOST [partitioned] [returns] [rmpeer] [reused] [cloned]",
    "cancel": "HOST",
    "replace": "HOST [revoked]",
    "tag": "HOST",
    "untag": "HOST",
    "crowd": "COUNT",
    "join-policy": "POLICY",
    "password": "",
    "revoke": "HOST [keep-secret]",
    "reinstall": "HOST",
    "route": "PREFIX HOST... [no-masquerade] [by=HOST]",
    "unroute": "PREFIX [by=HOST]",
    "exit": "HOST for HOST...",
    "unexit": "",
    "rules": "MODE [by=HOST] [RULES]",
    "unrules": "[by=HOST]",
}
# Over as soon as they have happened.
INSTANT = {
    "wait": "SECONDS",
    "container": "SLOT NAME HOST RUNTIME [subnet]",
    "remove": "SLOT",
    "reuse": "SLOT NAME",
    "move": "SLOT HOST",
    "duplicate": "SLOT HOST",
    "restart": "HOST...",
    "upgrade": "HOST",
    "rollback": "HOST",
    "reboot": "HOST...",
    "vpn": "HOST",
    "flushed-rules": "HOST [saved]",
    "deleted-ip-rules": "HOST",
    "downed-devices": "HOST",
    "source-address": "HOST",
    "stalled-proxy": "HOST",
    "stalled-helper": "HOST",
    "docker-restart": "HOST",
    "docker-prune": "HOST",
    "overload": "HOST [HOST] rate=RATE",
}
# These last until "repair" is followed by the same words.
FAULTS = {
    "kill": "HOST...",
    "pause": "HOST...",
    "power-off": "HOST...",
    "stalled-disk": "HOST",
    "full-disk": "HOST",
    "clock-jump": "HOST",
    "lost-uplink": "HOST",
    "dead-uplink": "HOST",
    "new-address": "HOST",
    "failover": "HOST",
    "lost-private": "HOST",
    "dead-private": "HOST...",
    "black-hole": "HOST",
    "no-udp": "HOST",
    "packet-loss": "HOST",
    "foreign-address": "HOST",
    "udp-one-way": "HOST HOST",
    "udp-both-ways": "HOST HOST",
    "partition": "HOST...",
    "unplug": "HOST N",
}
SYNTAX = {**LAYOUT, **ADMIN, **INSTANT, **FAULTS}
RESTARTS = ("restart", "upgrade", "rollback")  # weaver stops, and starts again at once
REMOVALS = ("unrules", "unroute", "unexit")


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
        return tuple(word for word in self.words if re.fullmatch(_HOST, word))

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
    one = Line(kind, tuple(words), number)
    if kind == "repair":
        if not words or words[0] not in FAULTS:
            raise Invalid(f"'repair' must be followed by the line of a fault: {', '.join(FAULTS)}")
    elif kind not in SYNTAX:
        raise Invalid(f"unknown line {kind!r}")
    _check_form(one.subject)
    if kind == "rules":
        for rule in one.rules:
            _check_limits(rule)
    elif kind == "link":
        try:
            wire.parse(" ".join(words[1:]))
        except ValueError as error:
            raise Invalid(str(error)) from None
    return one


def _check_form(one: Line) -> None:
    form = f"{one.kind} {SYNTAX[one.kind]}".strip()
    if not _pattern(form).fullmatch(str(one)):
        what = (f"{' '.join(one.words)!r} is not valid after {one.kind!r}" if one.words
                else f"{one.kind!r} is incomplete")
        meanings = (f"{name} is {_PLACEHOLDERS[name][1]}"
                    for name in dict.fromkeys(re.findall(r"[A-Z]+", form)))
        raise Invalid(". ".join((what, f"Write {form!r}", *meanings)))


@functools.cache
def _pattern(form: str) -> re.Pattern[str]:
    grouped = re.sub(r" (\w+)\.\.\.", r"(?: \1)+", re.sub(r" \[(\S+)\]", r"(?: \1)?", form))
    return re.compile("".join(f"(?:{_PLACEHOLDERS[part][0]})" if part in _PLACEHOLDERS else part
                              for part in re.split(r"([A-Z]+)", grouped)), re.ASCII)


def binds_a_name(rule: str) -> bool:
    return "->" not in rule


def _check_limits(rule: str) -> None:
    """The product would refuse such a rule, and that would count as its failure."""
    sources, _, targets, *words = rule.split()
    ports = [part for word in words for part in word.rpartition("/")[2].split(",")]
    if max(len(ports), len(sources.split(",")), len(targets.split(","))) > LIST_MAX:
        raise Invalid(f"a rule has at most {LIST_MAX} sources, targets and ports each")
    for part in ports:
        bounds = [int(bound) for bound in re.findall(r"\d+", part)]
        if bounds and not 1 <= bounds[0] <= bounds[-1] <= PORT_MAX:
            raise Invalid(f"{part!r} in {rule!r} is not a port from 1 to {PORT_MAX}, or a range "
                          "of them from low to high")


def parse(text: str, name: str = "deployment") -> list[Line]:
    lines = []
    for number, row in enumerate(text.splitlines(), 1):
        try:
            if content := row.partition("#")[0].strip():
                lines.append(line(content, number))
        except Invalid as error:
            raise Invalid(f"{name}:{number}: {error}. See docs/internals/chaos.md") from None
    return lines


def decode(data: bytes, name: str) -> str:
    """Only comments can have other characters than ASCII, so their encoding does not matter."""
    if len(data) > FILE_BYTES_MAX:
        raise Invalid(f"{name}: larger than {FILE_BYTES_MAX} bytes")
    wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return data.decode("utf-16" if wide else "utf-8-sig", errors="replace")


def text_of(lines: Iterable[Line]) -> str:
    return "".join(f"{one}\n" for one in lines)


def needs_release(lines: Iterable[Line]) -> bool:
    return any(one.kind in ("release", "rollback") for one in lines)


def without_release(lines: Iterable[Line]) -> list[Line]:
    """The same steps, with the current programs on all hosts."""
    return [dataclasses.replace(one, kind="restart") if one.kind in RESTARTS else one
            for one in lines if one.kind != "release"]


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
        return {*one.words[2:], *["second-hub"] * (one.words[1] != "h1")}
    details = {
        **{flag: flag in one.words for flag in (
            "drops-icmp", "password-file", "ipv6", "no-masquerade", "enforce", "audit",
            "partitioned", "returns", "rmpeer", "keep-secret", "revoked", "saved", "forward",
            "reused", "cloned")},
        "policer": bool(one.value("policer")),
        "route-back": bool(one.value("via")),
        "second-admin": bool(one.value("by")),
        "two-gateways": one.kind == "route" and len(one.hosts) > 1,
        "nested": "192.168.0.0/16" in one.words[:1],
        "bound-name": one.kind == "rules" and any(map(binds_a_name, one.rules)),
    }
    return ({one.kind} - {"init"}) | {name for name, has in details.items() if has}


NEVER_GENERATED = ("sleeve", "source-address")
OPTIONS = frozenset({
    *SYNTAX, *SOFTWARE, "nat", "symmetric-nat", "no-udp-site", "proxy", "attach", "subnet",
    "second-hub", "drops-icmp", "password-file", "ipv6", "no-masquerade", "enforce", "audit",
    "route-back", "second-admin", "two-gateways", "nested", "token", "bound-name", "partitioned",
    "returns", "rmpeer", "keep-secret", "revoked", "saved", "forward", "policer", "ephemeral",
    "reused", "cloned",
} - {"site", "software", "container", "wait", "join", "init", *NEVER_GENERATED})
