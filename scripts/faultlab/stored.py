# SPDX-License-Identifier: Apache-2.0
"""The regression suite of the chaos test: the deployment files in tests/chaos."""
import dataclasses
import pathlib

from netlab.lab import ROOT

from . import deployment
from .deployment import Line

CI_MARK = "# ci"


@dataclasses.dataclass(frozen=True)
class Stored:
    path: str
    lines: list[Line]
    is_in_ci: bool  # the suite chaos runs the others


def deployments() -> dict[str, Stored]:
    """By the names of their files."""
    found = {}
    for path in sorted(pathlib.Path(ROOT, "tests/chaos").glob("*.deployment")):
        text = deployment.decode(path.read_bytes(), str(path))
        found[path.stem] = Stored(str(path), deployment.parse(text, str(path)),
                                  CI_MARK in text.splitlines())
    return found
