# SPDX-License-Identifier: Apache-2.0
"""What the tests take from the repository's history: the releases, and what has changed."""
import glob
import os
import re
import shutil
import subprocess
import tempfile

from . import builds, record
from .tally import ROOT

LAST_RELEASE = "b1bdf73639aa236a2cae2984810610fd5b75a5bd"
EARLIER_RELEASES = (
    "a1ee7f4e6e7ffa1e4c889e58a35d75f9772e242c",
    "469d93531ac728a09a1e3ffcca145d7189c98358",
    "8886d549487f641886a4d0b444098ccbd253958b",
    "580f467d1eed7dc679917fe7295895d85b88cc6d",
    "7643719040b6204e62deb09fe7b25b59c53b0d45",
    "f19a2ce96220058c6ff9d9f95eebfe05afd36c6a",
)
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"),
                     "weft-releases")
WITHOUT_RECORD = ("--", ".", f":!{record.FILE}")


def _git(*words: str) -> str | None:
    if not os.path.exists(f"{ROOT}/.git") or not shutil.which("git"):
        return None
    done = subprocess.run(["git", "-c", "safe.directory=*", "-C", ROOT, *words],
                          capture_output=True, text=True)
    return done.stdout if done.returncode == 0 else None


def clean_commit() -> str:
    """HEAD, if no file but the record of the suites differs from it; otherwise empty."""
    changes = _git("status", "--porcelain", "--untracked-files=normal", *WITHOUT_RECORD)
    return (_git("rev-parse", "HEAD") or "").strip() if changes == "" else ""


def has_same_sources(commit: str) -> bool:
    return bool(clean_commit()) and _git("diff", "--quiet", commit, *WITHOUT_RECORD) is not None


def commits_since(commit: str) -> int | None:
    """Those that changed more than the record. None if this clone lacks the commit."""
    count = _git("rev-list", "--count", f"{commit}..HEAD", *WITHOUT_RECORD)
    return None if count is None else int(count)


def first_seed() -> int:
    """Where the new seeds of this commit start."""
    return 1_000_000 + int((_git("rev-parse", "HEAD") or "0")[:7], 16)


def tidy_commit() -> str:
    """The newest commit in this history at which clang-tidy passed on every file."""
    last = record.read().get("tidy")
    if (last and _git("merge-base", "--is-ancestor", last.commit, "HEAD") is not None
            and _git("merge-base", "--is-ancestor", last.commit, LAST_RELEASE) is None):
        return last.commit
    return LAST_RELEASE


def text_at(commit: str, path: str) -> str:
    """Empty if this clone lacks the commit."""
    return _git("show", f"{commit}:{path}") or ""


def source_files() -> list[str]:
    listed = subprocess.run([f"{ROOT}/scripts/source-files"], stdout=subprocess.PIPE, text=True,
                            check=True)
    return listed.stdout.split("\0")[:-1]


def changed_files(commit: str) -> set[str]:
    """Those that differ from the commit, committed or not. Without that commit, all files."""
    changed = _git("diff", "-z", "--name-only", "--no-renames", commit, "--")
    added = _git("ls-files", "-z", "--exclude-standard", "-o")
    if changed is None or added is None:
        return set(source_files())
    return set((changed + added).split("\0")) - {""}


def release_directory(commit: str) -> str:
    """Its bin/ has that release's programs, at the latest after build_release(). Empty if neither
    the cache has them, nor this clone the commit."""
    directory = f"{CACHE}/{commit}"
    is_cached = os.path.isdir(f"{directory}/bin")
    return directory if is_cached or _git("cat-file", "-e", commit) is not None else ""


def build_release(commit: str) -> str:
    """Builds the programs unless the cache has them, and returns release_directory()."""
    _provide(commit, "bin", "scripts/build")
    return release_directory(commit)


def last_release_image() -> str:
    """A directory with its image archive and manifest; empty without the release."""
    directory = build_release(LAST_RELEASE)
    return _provide(LAST_RELEASE, "image", "scripts/deploy/image", "--bin", f"{directory}/bin")


def last_release_package() -> str:
    """The path of its Debian package; empty without the release."""
    directory = build_release(LAST_RELEASE)
    made = _provide(LAST_RELEASE, "deb", "scripts/package", "--bin", f"{directory}/bin")
    return made and glob.glob(f"{made}/weft_*.deb")[0]


def _provide(commit: str, name: str, script: str, *arguments: str) -> str:
    """Returns the cached copy of build/NAME, which that commit's own script makes."""
    directory = release_directory(commit)
    if directory and not os.path.isdir(f"{directory}/{name}"):
        os.makedirs(directory, exist_ok=True)
        with (tempfile.TemporaryDirectory(dir=CACHE) as clone,
              tempfile.TemporaryDirectory() as links):
            _clone(commit, clone)
            builds.run([f"{clone}/{script}", *arguments], _with_debians_compiler(links))
            if not os.path.isdir(f"{directory}/{name}"):  # another checkout may have been faster
                shutil.move(f"{clone}/build/{name}", directory)
    return directory and f"{directory}/{name}"


def _with_debians_compiler(links: str) -> dict[str, str]:
    """The environment for a release that uses Debian's own compiler and packages its C++ library.
    A newer GCC can replace Debian's link to that library, so this makes one in `links`."""
    files = subprocess.run(["dpkg", "-L", "libstdc++6"], stdout=subprocess.PIPE, text=True,
                           check=True).stdout.split()
    library = next(path for path in files if re.search(r"/libstdc\+\+\.so\.6[.\d]+$", path))
    os.symlink(library, f"{links}/libstdc++.so.6")
    return dict(os.environ, PATH=f"/usr/bin:{os.environ['PATH']}",
                LD_LIBRARY_PATH=f"{links}:{os.path.dirname(library)}")


def _clone(commit: str, clone: str) -> None:
    """A clone rather than an archive, because the version number comes from the history."""
    builds.run(["git", "-c", "safe.directory=*", "clone", "-qn", "--no-local",
                "--upload-pack=git -c 'safe.directory=*' upload-pack", ROOT, clone])
    builds.run(["git", "-C", clone, "checkout", "-q", commit])
