# SPDX-License-Identifier: Apache-2.0
"""Level style: what can be said of the sources without running them."""
import concurrent.futures
import functools
import os
import re
import subprocess
import time

from . import builds, history, lint, prose, tidy
from .jobs import Job, Mode
from .tally import ROOT, Outcome

FILE_LINES_MAX = 500
LINE_COLUMNS_MAX = 100
FORMATTED_AT_ONCE = 40  # files
# A check is skipped without its tools. Other versions of clang give other results.
TOOLS = {"format": ["clang-format-14"], "bytecode": ["clang-14"],
         "clang-tidy": ["clang-tidy-22", "clang++-22"], "shellcheck": ["shellcheck"],
         "flake8": ["flake8"], "mypy": ["mypy"]}
CODE = (".h", ".cc", ".c", ".py")
# Web pages are small, and their text is never taken for HTML: a peer chooses its name.
PAGE = (".html", ".css", ".js")
PAGE_BYTES_MAX = 50_000
UNSAFE = re.compile(r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval\("
                    r"|\bstyle=|\son\w+=")
# Words of the workshop, not of the product.
FOREIGN = re.compile(r"\bTODO\b|\bFIXME\b|\bXXX\b")


def jobs():
    checks = {"format": _format, "layers": _layers, "length": _length, "shellcheck": _shellcheck,
              "python": _python, "licence": _licence, "links": _links, "words": _words,
              "bytecode": _bytecode, "page": _page, "json": _json, "prose": _prose,
              "flake8": lambda: lint.flake8(_new_python()),
              "mypy": lambda: lint.mypy([path for path in _new_python()
                                         if not path.startswith("tests/")])}
    return [_job(name, check) for name, check in checks.items()]


def tidy_job(whole):
    """All files, or those that have changed."""
    return _job("clang-tidy", lambda: tidy.check(tracked(".h", ".cc"), whole, _in_parallel),
                Mode.BACKGROUND)


def _job(name, check, mode=Mode.SHARED):
    return Job("style", "", name, functools.partial(_outcome, name, check), mode)


def _outcome(name, check):
    why_not = builds.missing_tool(*TOOLS.get(name, ()))
    if why_not:
        return Outcome.of_skip("style", "", name, why_not)
    start = time.monotonic()
    faults = check()
    return Outcome("style", "", name, int(not faults), int(bool(faults)),
                   seconds=time.monotonic() - start, log="\n".join(faults))


def tracked(*suffixes):
    """The files of the project that have one of these suffixes."""
    return [path for path in history.source_files()
            if path.endswith(suffixes) and os.path.isfile(f"{ROOT}/{path}")]


def _read(path):
    with open(f"{ROOT}/{path}", errors="replace") as file:
        return file.read()


def _output(*argv):
    done = subprocess.run(argv, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True)
    return done.stdout.splitlines() or ["failed"] if done.returncode != 0 else []


def _in_parallel(check, items):
    """The faults of all items, in order."""
    with concurrent.futures.ThreadPoolExecutor(int(builds.JOBS)) as pool:
        return [fault for faults in pool.map(check, items) for fault in faults]


def _format():
    def check(paths):  # many at a time: most of it is the program's start
        faults = {}  # the first of each file
        lines = _output("clang-format-14", "--dry-run", "--Werror", *paths)
        for line in lines:
            if re.match(r"\S+:\d+:\d+: ", line):
                faults.setdefault(line.split(":")[0], line)
        return list(faults.values()) or lines[:1]

    paths = tracked(".h", ".cc", ".c")
    return _in_parallel(check, [paths[i:i + FORMATTED_AT_ONCE]
                                for i in range(0, len(paths), FORMATTED_AT_ONCE)])


def _layers():
    return _output("python3", "scripts/check_layers.py")


def _length():
    faults = []
    for path in tracked(*CODE) + _scripts("python3") + _scripts("bash"):
        lines = _read(path).splitlines()
        if len(lines) > FILE_LINES_MAX:
            faults.append(f"{path}: {len(lines)} lines, more than {FILE_LINES_MAX}")
        faults += [f"{path}:{number}: {len(line)} columns" for number, line in enumerate(lines, 1)
                   if len(line) > LINE_COLUMNS_MAX]
    return faults


def _scripts(interpreter):
    """Tracked files without a suffix that name the interpreter in their first line."""
    return [path for path in tracked("") if "." not in os.path.basename(path)
            and re.match(rf"#!.*\b{interpreter}\b", _read(path).split("\n", 1)[0])]


def _shellcheck():
    scripts = tracked(".sh") + _scripts("bash")
    return _output("shellcheck", *scripts) if scripts else []


def _python():
    faults = []
    for path in tracked(".py") + _scripts("python3"):
        try:
            compile(_read(path), path, "exec")
        except SyntaxError as error:
            faults.append(f"{path}:{error.lineno}: {error.msg}")
    return faults


def _new_python():
    return lint.new_only(tracked(".py") + _scripts("python3"))


def _bytecode():
    """The BPF programs that are checked in are those of their source."""
    return _output("router/dataplane/fastdp/programs/compile", "--check")


def _licence():
    paths = tracked(*CODE) + _scripts("python3") + _scripts("bash")
    return [f"{path}: no SPDX line at its top" for path in paths
            if "SPDX-License-Identifier: Apache-2.0" not in "".join(_read(path)[:200])]


def _page():
    pages = {path: _read(path) for path in tracked(*PAGE)}
    size = sum(len(text.encode()) for text in pages.values())
    faults = [f"{size} bytes of pages, more than {PAGE_BYTES_MAX}"] if size > PAGE_BYTES_MAX else []
    for path, text in pages.items():
        faults += [f"{path}:{number}: {line.strip()}" for number, line in enumerate(
            text.splitlines(), 1) if UNSAFE.search(line) or len(line) > LINE_COLUMNS_MAX]
    return faults


def _json():
    """The JSON library's dump() throws on text that is not UTF-8, and a peer chooses its name."""
    return [f"{path}:{number}: use dump_json() of base/json/dump.h"
            for path in tracked(".h", ".cc") if path.startswith("router/")
            for number, line in enumerate(_read(path).splitlines(), 1)
            if re.search(r"(\.|->)dump\(", line)]


def _links():
    """Relative links in the texts lead to a file, and to a heading in it."""
    faults = []
    for path in tracked(".md"):
        for target, anchor in re.findall(r"\]\(([^)#\s]*)#?([^)\s]*)[^)]*\)", _read(path)):
            if re.match(r"[a-z]+:", target):
                continue
            page = os.path.normpath(os.path.join(os.path.dirname(path), target)) if target else path
            if not os.path.exists(f"{ROOT}/{page}"):
                faults.append(f"{path}: no {target}")
            elif anchor and anchor not in prose.anchors(_read(page)):
                faults.append(f"{path}: no heading {target}#{anchor}")
    return faults


def _prose():
    paths = tracked(".md", ".html", ".conf", "/values.yaml") + [
        path for path in tracked(".h", ".cc") if not path.startswith("tests/")]
    return [fault for path in paths if not path.startswith(("tests/golden/", "tests/fuzz/"))
            for fault in prose.retired_words(path, _read(path))]


def _words():
    paths = [path for path in tracked(*CODE, ".md", ".build") + _scripts("bash")
             if path != "scripts/levels/style.py"]
    return [f"{path}:{number}: {line.strip()}" for path in paths
            for number, line in enumerate(_read(path).splitlines(), 1) if FOREIGN.search(line)]
