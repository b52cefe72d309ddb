# SPDX-License-Identifier: Apache-2.0
"""What the tests take from the repository's history: the last release, and what has changed."""
import os
import shutil
import subprocess
import tempfile

from . import builds
from .tally import ROOT

LAST_RELEASE = "a1ee7f4e6e7ffa1e4c889e58a35d75f9772e242c"
# At this commit, clang-tidy passed on every file, and the chaos test caught all its breakages.
# CI repeats these checks for what differs from it. Move it to any commit that has passed both.
CHECKED = "1a1720bb2d22daa50b6ad50dddbb53e2cd11d085"
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"),
                     "weft-releases")


def _git(*words: str) -> str | None:
    if not os.path.exists(f"{ROOT}/.git") or not shutil.which("git"):
        return None
    done = subprocess.run(["git", "-c", "safe.directory=*", "-C", ROOT, *words],
                          capture_output=True, text=True)
    return done.stdout if done.returncode == 0 else None


def checked_text(path: str) -> str:
    """A file as it was at CHECKED; empty if that is unknown."""
    return _git("show", f"{CHECKED}:{path}") or ""


def source_files() -> list[str]:
    listed = subprocess.run([f"{ROOT}/scripts/source-files"], stdout=subprocess.PIPE, text=True,
                            check=True)
    return listed.stdout.split("\0")[:-1]


def changed_files() -> set[str]:
    """Those that differ from CHECKED, committed or not. Without that commit, all files."""
    changed = _git("diff", "-z", "--name-only", "--no-renames", CHECKED, "--")
    added = _git("ls-files", "-z", "--exclude-standard", "-o")
    if changed is None or added is None:
        return set(source_files())
    return set((changed + added).split("\0")) - {""}


def last_release_directory() -> str:
    """Its bin/ has the programs of LAST_RELEASE, at the latest after last_release(). Empty if
    neither the cache has them, nor this clone the commit."""
    directory = f"{CACHE}/{LAST_RELEASE}"
    is_cached = os.path.isdir(f"{directory}/bin")
    return directory if is_cached or _git("cat-file", "-e", LAST_RELEASE) is not None else ""


def last_release() -> str:
    """Builds the programs unless the cache has them, and returns last_release_directory()."""
    directory = last_release_directory()
    if not directory or os.path.isdir(f"{directory}/bin"):
        return directory
    os.makedirs(directory, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as clone:
        _clone_last_release(clone)
        builds.run([f"{clone}/scripts/build"])
        if not os.path.isdir(f"{directory}/bin"):  # another checkout may have been faster
            shutil.move(f"{clone}/build/bin", directory)
    return directory


def last_release_image() -> str:
    """Likewise, a directory with its image archive and manifest."""
    directory = last_release()
    if directory and not os.path.isdir(f"{directory}/image"):
        with tempfile.TemporaryDirectory(dir=CACHE) as clone:
            _clone_last_release(clone)
            builds.run([f"{clone}/scripts/deploy/image", "--bin", f"{directory}/bin"])
            shutil.move(f"{clone}/build/image", directory)
    return directory and f"{directory}/image"


def _clone_last_release(clone: str) -> None:
    """A clone rather than an archive, because the version number comes from the history."""
    builds.run(["git", "-c", "safe.directory=*", "clone", "-qn", "--no-local",
                "--upload-pack=git -c 'safe.directory=*' upload-pack", ROOT, clone])
    builds.run(["git", "-C", clone, "checkout", "-q", LAST_RELEASE])
