#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Package, archive and image for ARM machines, built on this one, and their programs in QEMU. That
runs single programs: without a kernel of their kind they make no bridge and no rules."""
import glob
import json
import os
import re
import subprocess
import tarfile
import tempfile
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
OUT = f"{ROOT}/build/arm64"
BIN = os.environ.get("WEFT_BIN", f"{ROOT}/build/bin")
PROGRAMS = ("weaver", "weave", "weave-net", "weave-kube", "weave-npc")
VERSION = r"\d+\.\d+\.\d+"
# In a root of nothing but what is unpacked: $1 the root, then the program there.
ALONE = """
root=$1
shift
mkdir -p "$root/tmp"
cp "$(command -v "$WEFT_RUN")" "$root/tmp/qemu"
chroot "$root" /tmp/qemu "$@"
"""


def run(*argv):
    done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(argv[:5])}: exit {done.returncode}\n{done.stdout[-6000:]}")
    return done.stdout


def cross(script, *arguments):
    """A shell script where the compiler for arm64 is; $WEFT_RUN runs its programs."""
    return run(f"{ROOT}/scripts/cross", "arm64", "sh", "-euc", script, "sh", *arguments)


def machines(directory):
    """What kinds of machine the programs and libraries below a directory are for."""
    paths = [os.path.join(at, name) for at, _, names in os.walk(directory) for name in names]
    # An absolute link leads to a file of this machine.
    paths = [path for path in paths if not os.path.islink(path)]
    return set(re.findall(r"Machine: +(.*)", subprocess.run(
        ["readelf", "-h", *paths], capture_output=True, text=True, check=False).stdout))


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Arm64(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        run(f"{ROOT}/scripts/build", "--arch", "arm64")

    def test_programs_say_who_they_are(self):
        self.assertEqual(machines(f"{OUT}/bin"), {"AArch64"})
        for name in set(PROGRAMS) - {"weave-net"}:
            self.assertRegex(cross(f"$WEFT_RUN build/arm64/bin/{name} --version"), VERSION)
        self.assertIn("1.1.0", cross("CNI_COMMAND=VERSION $WEFT_RUN build/arm64/bin/weave-net"))
        self.assertIn("launch", cross("$WEFT_RUN build/arm64/bin/weave help"))
        self.assertRegex(cross("$WEFT_RUN build/arm64/bin/weave secret new"), r"(?m)^weft1-\S+$")

    def test_ciphers_give_the_published_answers(self):
        """AES among them, which libsodium has for x86 only."""
        said = cross("apt-get install -y -qq --no-install-recommends cmake doctest-dev >/dev/null;"
                     ". scripts/compiler-cache; directory=build/arm64/tests;"
                     "[ -f $directory/build.ninja ] || CXX=\"ccache $CXX\" meson setup $directory"
                     " --buildtype=release --cross-file scripts/roots/arm64.ini >/dev/null;"
                     "ninja -C $directory -j ${WEFT_JOBS:-2} tests/unit/crypto/test_crypto"
                     " >/dev/null;"
                     "$WEFT_RUN -cpu max $directory/tests/unit/crypto/test_crypto -s -tc='packet*'")
        self.assertRegex(said, r"\| 0 failed \|")
        self.assertIn("aes", said)

    def test_the_package_names_what_it_needs_and_can_be_installed(self):
        run(f"{ROOT}/scripts/package", "--arch", "arm64", "--bin", f"{OUT}/bin")
        deb, = glob.glob(f"{OUT}/deb/weft_*_arm64.deb")
        fields = run("dpkg-deb", "-f", deb, "Architecture", "Depends")
        self.assertIn("Architecture: arm64\n", fields)
        self.assertIn("libsodium23", fields)
        said = run("lintian", "--allow-root", "--fail-on=none", deb)
        tags = {line.split()[2] for line in said.splitlines() if line[:2] in ("E:", "W:")}
        self.assertLessEqual(tags, {"bogus-mail-host", "bogus-mail-host-in-debian-changelog",
                                    "statically-linked-binary"}, said)
        with tempfile.TemporaryDirectory() as directory:
            run("dpkg-deb", "-x", deb, directory)
            self.assertEqual(machines(directory), {"AArch64"})
        self.assertRegex(cross("apt-get install -y -qq --no-install-recommends"
                               " ./build/arm64/deb/weft_*.deb >/dev/null;"
                               "$WEFT_RUN /usr/bin/weave --version"), VERSION)

    def test_the_archive_needs_nothing_of_its_host(self):
        run(f"{ROOT}/scripts/package", "--arch", "arm64", "--tar", "--bin", f"{OUT}/bin")
        packed, = glob.glob(f"{OUT}/archive/weft-*-linux-arm64.tar.gz")
        with tempfile.TemporaryDirectory(dir=OUT) as directory:
            run("tar", "-xzf", packed, "-C", directory)
            os.mkdir(f"{directory}/opt")
            os.rename(glob.glob(f"{directory}/weft-*/weft")[0], f"{directory}/opt/weft")
            self.assertEqual(machines(f"{directory}/opt"), {"AArch64"})
            for name in ("weaver", "weave"):
                self.assertRegex(cross(ALONE, directory, f"/opt/weft/bin/{name}", "--version"),
                                 VERSION)

    def test_one_image_name_serves_both_kinds_of_nodes(self):
        """As docs/kubernetes.md joins them."""
        run(f"{ROOT}/scripts/deploy/image", "--bin", BIN)
        run(f"{ROOT}/scripts/deploy/image", "--arch", "arm64", "--bin", f"{OUT}/bin")
        self.assertEqual(machines(f"{OUT}/image/rootfs"), {"AArch64"})
        with open(f"{ROOT}/docs/kubernetes.md", encoding="utf-8") as file:
            commands = re.search(r"^name=.*\n(?:buildah manifest .*\n)+", file.read(), re.MULTILINE)
        with tempfile.TemporaryDirectory(dir=OUT) as directory:
            script = commands[0].replace("docker://", f"oci-archive:{directory}/both.tar:")
            self.assertIn("oci-archive:", script)
            with open(f"{directory}/storage.conf", "w", encoding="utf-8") as file:
                file.write(f'[storage]\ndriver = "vfs"\ngraphroot = "{directory}/graph"\n'
                           f'runroot = "{directory}/run"\n')
            run("env", f"CONTAINERS_STORAGE_CONF={directory}/storage.conf", "sh", "-euc",
                f"cd {ROOT}; {script}")
            with tarfile.open(f"{directory}/both.tar") as archive:
                index = json.load(archive.extractfile("index.json"))
                digest = index["manifests"][0]["digest"].replace(":", "/")
                joined = json.load(archive.extractfile(f"blobs/{digest}"))
        self.assertEqual({part["platform"]["architecture"] for part in joined["manifests"]},
                         {"amd64", "arm64"})


if __name__ == "__main__":
    unittest.main()
