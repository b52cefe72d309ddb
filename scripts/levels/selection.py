# SPDX-License-Identifier: Apache-2.0
"""Resolves the test names on the command line of scripts/test."""
from collections.abc import Iterable, Sequence

from . import builds, deploy, kernels, namespaces, programs, style


class UnknownName(Exception):
    """Its message lists the names that exist."""


def by_level(levels: Iterable[str], names: Sequence[str]) -> dict[str, list[str]]:
    """For each level, those of `names` that are its tests."""
    known = {level: _names_of(level, names) if names else [] for level in levels}
    unknown = [name for name in names if not any(name in tests for tests in known.values())]
    if unknown:
        lists = (f"\n{level}: {' '.join(known[level]) or 'takes no names'}" for level in known)
        raise UnknownName(f"no test is named {', '.join(unknown)}{''.join(lists)}")
    return {level: [name for name in names if name in tests] for level, tests in known.items()}


def _names_of(level: str, wanted: Sequence[str]) -> list[str]:
    if level == "style":
        return [job.name for job in (*style.jobs(), style.tidy_job(whole=False))]
    if level == "unit":
        return programs.names(builds.ASAN, level)
    if level == "netns":
        names = namespaces.names() + namespaces.case_names([one for one in wanted if "." in one])
        # Listing the C++ programs needs a build directory, which the Python programs do not use.
        return names if {*wanted} <= {*names} else names + programs.names(builds.ASAN, level)
    if level in ("deploy", "fresh", "machines"):
        return deploy.names(level) + deploy.class_names(level, wanted)
    return kernels.known_names() if level == "kernels" else []
