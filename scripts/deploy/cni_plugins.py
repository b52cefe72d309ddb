# SPDX-License-Identifier: Apache-2.0
"""Builds the standard CNI plugins loopback and portmap from Debian 12's source package. Debian's
own binaries need glibc 2.34, and these static ones need no library of the node."""
import fcntl
import glob
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, f"{ROOT}/scripts")
import roots  # noqa: E402

SOURCE = "golang-github-containernetworking-plugins"
MODULE = "github.com/containernetworking/plugins"
PLUGINS = ("main/loopback", "meta/portmap")
# The first has the plugins' license and shared code, but not their main programs.
LIBRARIES = (f"{SOURCE}-dev", "golang-github-appc-cni-dev", "golang-github-coreos-go-iptables-dev",
             "golang-github-mattn-go-shellwords-dev", "golang-github-vishvananda-netlink-dev",
             "golang-github-vishvananda-netns-dev", "golang-golang-x-sys-dev")
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
GO_ROOT = "/usr/lib/go"


def build(arch: str = "") -> str:
    """Returns a directory with the plugins and licenses in files/, laid out as in the image, and
    the packages that they were compiled from in debs/. It is rebuilt each month, for Debian's
    fixes."""
    subprocess.run([f"{ROOT}/scripts/install-deps", "image"], check=True, stdout=sys.stderr)
    recipe = hashlib.sha256(Path(__file__).read_bytes() + Path(GO_ROOT, "VERSION").read_bytes())
    cache = ROOT / "build" / arch / "cni-plugins"
    made = cache / f"{time.strftime('%Y-%m')}-{recipe.hexdigest()[:12]}"
    cache.mkdir(parents=True, exist_ok=True)
    with open(cache / "lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not made.exists():
            with tempfile.TemporaryDirectory(dir=cache) as work:
                _download(work)
                _compile(work, arch)
                os.rename(f"{work}/out", made)
    return str(made)


def _download(work: str) -> None:
    """Leaves this machine's package lists as they are."""
    for directory in ("lists/partial", "out/debs"):
        os.makedirs(f"{work}/{directory}")
    # The libraries are source code, so the list of any one architecture has them all.
    Path(work, "sources.list").write_text("".join(
        f"{kind} [arch=amd64 signed-by={KEYRING}] {roots.mirror()} bookworm main\n"
        for kind in ("deb", "deb-src")), encoding="utf-8")
    apt = ["apt-get", "-qq", *(f"-o{option}" for option in (
        f"Dir::Etc::SourceList={work}/sources.list", "Dir::Etc::SourceParts=-",
        f"Dir::State::Lists={work}/lists", "Dir::State::status=/dev/null", f"Dir::Cache={work}",
        "Dir::Cache::pkgcache=packages", "Acquire::Languages=none", "APT::Sandbox::User=root"))]
    for words in (["update"], ["source", SOURCE], ["download", *LIBRARIES]):
        subprocess.run([*apt, *words], cwd=work, check=True, stdout=subprocess.DEVNULL)
    for deb in glob.glob(f"{work}/*.deb"):
        subprocess.run(["dpkg-deb", "-x", deb, work], check=True)
        shutil.move(deb, f"{work}/out/debs")
    for name in LIBRARIES:
        documents = f"usr/share/doc/{name}"
        os.makedirs(f"{work}/out/files/{documents}")
        shutil.copy(f"{work}/{documents}/copyright", f"{work}/out/files/{documents}")


def _compile(work: str, arch: str) -> None:
    source, = glob.glob(f"{work}/{SOURCE}-*/")
    gopath = f"{work}/usr/share/gocode"
    shutil.copytree(f"{source}plugins", f"{gopath}/src/{MODULE}/plugins", dirs_exist_ok=True)
    version = Path(source).name.removeprefix(f"{SOURCE}-")
    subprocess.run(
        [f"{GO_ROOT}/bin/go", "build", "-trimpath", "-o", f"{work}/out/files/usr/lib/cni/",
         f"-ldflags=-s -w -X {MODULE}/pkg/utils/buildversion.BuildVersion=v{version}",
         *(f"{MODULE}/plugins/{name}" for name in PLUGINS)],
        env={"CGO_ENABLED": "0", "GO111MODULE": "off", "GOARCH": arch, "GOPATH": gopath,
             "GOCACHE": f"{work}/gocache", "GOFLAGS": "-buildvcs=false"}, check=True)
