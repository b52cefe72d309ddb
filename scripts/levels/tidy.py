# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy. Parsing headers is most of its work, so the files of one build target are
checked in groups. A group is one concatenated file, because some checks ignore included files."""
import collections
import dataclasses
import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

from . import builds, history, lint
from .tally import ROOT

GROUP_FILES_MAX = 16
CONFIGS = (".clang-tidy", "tests/.clang-tidy")
INCLUDE = re.compile(r'^#include "([^"]+)"', re.MULTILINE)
FINDING = re.compile(r"^(\S+):(\d+)(:\d+: (?:error|warning): .*)$", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Unit:
    """What the compiler translates at once: its name in the build directory, and its flags."""
    name: str
    flags: tuple[str, ...]


def check(paths: Sequence[str], whole: bool, in_parallel: Callable) -> list[str]:
    """The findings in those of the project's C++ files that have changed, or in all of them."""
    wanted = set(lint.new_only(paths))
    exempt = set(paths) - wanted
    checked = history.tidy_commit()
    changed = history.changed_files(checked)
    if not whole and changed.isdisjoint(CONFIGS):
        wanted &= changed | set(history.text_at(checked, lint.OLDER).split())
    if not wanted:
        return []
    texts = {path: _read(path) for path in paths}
    units = _units()
    sources, unused = sources_for(wanted, texts, units)
    by_unit = collections.defaultdict(list)
    for path in sources:
        by_unit[units[path]].append(path)
    groups = [(unit.flags, {path: texts[path] for path in files[at:at + GROUP_FILES_MAX]})
              for unit, files in by_unit.items() for at in range(0, len(files), GROUP_FILES_MAX)]
    findings = in_parallel(lambda group: check_group(group[0], group[1], exempt), groups)
    return [*dict.fromkeys(findings), *(f"{path}: error: no target uses it" for path in unused)]


def sources_for(wanted: Collection[str], texts: Mapping[str, str],
                compiled: Collection[str]) -> tuple[list[str], list[str]]:
    """The wanted source files and one user of each wanted header; and the files without a user."""
    includes = {path: [found for name in INCLUDE.findall(text)
                       for found in (name, os.path.join(os.path.dirname(path), name))]
                for path, text in texts.items()}
    reach = {path: _reachable(path, includes) for path in sorted(compiled) if path in texts}
    sources, unused = [path for path in reach if path in wanted], []
    for path in sorted(wanted):
        # Tests have fewer checks, so a user in the product is better.
        users = sorted((source for source in reach if path in reach[source]),
                       key=lambda user: (_is_test(user), user not in sources, len(reach[user])))
        if not users:
            unused.append(path)
        elif users[0] not in sources:
            sources.append(users[0])
    return sources, unused


def _is_test(path: str) -> bool:
    return path.startswith("tests/")


def _reachable(start: str, includes: Mapping[str, Iterable[str]]) -> set[str]:
    seen, waiting = set(), [start]
    while waiting:
        path = waiting.pop()
        if path in includes and path not in seen:
            seen.add(path)
            waiting += includes[path]
    return seen


def _units() -> dict[str, Unit]:
    """For each source file. Only files that the build puts into one unity file are known to have
    no clashing names."""
    builds.configure(builds.TIDY)
    units: dict[str, Unit] = {}
    for entry in json.loads(_read(f"{builds.TIDY.folder}/compile_commands.json")):
        flags = [word.replace("-I", f"-I{entry['directory']}/") if re.match("-I[^/]", word)
                 else word for word in shlex.split(entry["command"])
                 if word.startswith(("-I", "-isystem", "-D", "-std", "-fno-access-control",
                                     "--gcc-install-dir"))]
        files = [os.path.join(entry["directory"], entry["file"])]
        if "-unity" in entry["file"]:
            files = re.findall(r"#include<(.*)>", _read(files[0]))
        for file in files:
            units.setdefault(os.path.relpath(file, ROOT), Unit(entry["file"], tuple(flags)))
    return units


def _concatenate(texts: Mapping[str, str]) -> list[tuple[str, int, str]]:
    """The file, number and text of each line. An earlier file's #include is not repeated."""
    lines: list[tuple[str, int, str]] = []
    for path, text in texts.items():
        included = {line.split()[1] for _, _, line in lines if line.startswith("#include ")}
        lines += [(path, number, line) for number, line in enumerate(text.split("\n"), 1)
                  if not line.startswith("#include ") or line.split()[1] not in included]
    return lines


def check_group(flags: Sequence[str], texts: Mapping[str, str],
                exempt: Collection[str]) -> list[str]:
    lines = _concatenate(texts)
    with tempfile.TemporaryDirectory() as directory:
        # A file's directory selects its checks.
        os.mkdir(f"{directory}/tests")
        for config in CONFIGS:
            shutil.copy(f"{ROOT}/{config}", f"{directory}/{config}")
        group = "tests/group.cc" if all(map(_is_test, texts)) else "group.cc"
        with open(f"{directory}/{group}", "w", encoding="utf-8") as file:
            file.writelines(line + "\n" for _, _, line in lines)
        done = subprocess.run(["clang-tidy-22", "--quiet", file.name, "--", *flags],
                              capture_output=True, text=True)
    matches = FINDING.findall(done.stdout)
    if done.returncode != 0 and (done.returncode != 1 or not matches):
        return [f"{' '.join(texts)}: error: clang-tidy failed: {done.stderr[-1000:]}"]
    findings = []
    for name, line, message in matches:
        path, number = (lines[int(line) - 1][:2] if name == file.name
                        else (os.path.relpath(name, ROOT), line))
        # After a compiler error, the checks of the other files are incomplete.
        if path not in exempt or "[clang-diagnostic-error]" in message:
            findings.append(f"{path}:{number}{message}")
    return findings


def _read(path: str) -> str:
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()
