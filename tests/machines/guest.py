# SPDX-License-Identifier: Apache-2.0
"""QEMU virtual machines on an isolated Ethernet switch.

    with Switch() as switch, Guest(image.build(), switch, 1, nic="e1000e") as guest:
        guest.power_on()
        guest.wait_for_boot()
        guest.sh("uname -r")

Commands go to the QEMU guest agent over a serial port, so they work without the guest's network.
Even SIGKILL leaves nothing behind: QEMU and the switch end with this process, and their files and
sockets have no names."""
import base64
import functools
import itertools
import json
import os
import socket
import subprocess
import tempfile
import time

import image

SECONDS = 600  # for any one step; only a hang takes this long, even in emulation on a busy machine
KVM_SECONDS = 10  # if KVM needs longer to start a kernel, it is no faster than emulation
# Emulation is slow at the two processor features that are left out.
QEMU = ("qemu-system-x86_64", "-cpu", "max,-erms,-la57", "-m", "768", "-nodefaults", "-no-reboot",
        "-display", "none", "-serial", "stdio")
# The first two options save time in emulation. The timer check and systemd's default timeouts can
# fail on a busy machine.
KERNEL_OPTIONS = ("mitigations=off cryptomgr.notests no_timer_check console=ttyS0 loglevel=5 "
                  f"panic=-1 systemd.show_status=error systemd.default_timeout_start_sec={SECONDS} "
                  f"systemd.default_device_timeout_sec={SECONDS}")
ENVIRONMENT = ("HOME=/root", "PATH=/usr/sbin:/usr/bin", "DEBIAN_FRONTEND=noninteractive")


def until(holds, what, seconds=SECONDS):
    """Returns the first true result of `holds`."""
    end, pause = time.monotonic() + seconds, 0.05
    while not (result := holds()):
        if time.monotonic() > end:
            raise AssertionError(f"waited {seconds} s for {what}")
        time.sleep(pause)
        pause = min(pause * 1.5, 1)
    return result


@functools.cache
def accelerator(image_directory):
    """KVM if it works, and otherwise software emulation. QEMU's own fallback is not enough: inside
    some virtual machines /dev/kvm opens, but the guest then stops at an instruction."""
    # Without a disk, a kernel that has started ends with this panic.
    try:
        done = subprocess.run(
            ["setpriv", "--pdeathsig", "KILL", *QEMU, "-accel", "kvm", "-append", KERNEL_OPTIONS,
             "-kernel", f"{image_directory}/vmlinuz"],
            stdin=subprocess.DEVNULL, capture_output=True, timeout=KVM_SECONDS, check=False)
    except subprocess.TimeoutExpired:
        return "tcg"
    return "kvm" if b"Unable to mount root fs" in done.stdout else "tcg"


class Switch:
    """A bridge without an address, in an unnamed network namespace that has no other link."""

    def __enter__(self):
        # The shell holds the namespace until its standard input is closed.
        self._holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-ec", "ip link add br0 type bridge;"
             "ip link set br0 addrgenmode none; ip link set br0 up; echo ready; read -r _"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if not self._holder.stdout.readline():
            self.__exit__()
            raise RuntimeError("cannot create a network namespace with a bridge; run as root")
        return self

    def __exit__(self, *_):
        self._holder.communicate()

    def command(self, *argv):
        return ["nsenter", f"--net=/proc/{self._holder.pid}/ns/net", *argv]

    def add_port(self, name):
        subprocess.run(self.command("ip", "-batch", "-"), text=True, check=True, input=(
            f"tuntap add {name} mode tap\nlink set {name} addrgenmode none\n"
            f"link set {name} master br0 up\n"))


class Guest:
    """The machine hostNUMBER. Its disk starts as a copy of the image, and survives power cycles."""

    def __init__(self, image_directory, switch, number, nic="virtio-net-pci"):
        self.name = f"host{number}"
        self.address = image.address(number)
        self._image, self._switch, self._number, self._nic = image_directory, switch, number, nic
        self._qemu = self._agent = None
        self._replies = b""
        self._ids = itertools.count()

    def __enter__(self):
        self._disk, self._console, self._capture = (tempfile.TemporaryFile() for _ in range(3))
        subprocess.run(["cp", "--sparse=always", f"{self._image}/disk", _path(self._disk)],
                       check=True)
        self._switch.add_port(self.name)
        return self

    def __exit__(self, *_):
        self.cut_power()
        for file in (self._disk, self._console, self._capture):
            file.close()

    def power_on(self):
        """Returns at once, so that several guests can boot together."""
        self._agent, port = socket.socketpair()
        self._agent.settimeout(SECONDS)
        self._replies = b""
        with port, open(_path(self._console), "ab") as log:
            self._qemu = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *self._switch.command(*self._argv(port))],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[port.fileno()])

    def _argv(self, port):
        return [
            *QEMU, "-accel", accelerator(self._image),
            "-kernel", f"{self._image}/vmlinuz", "-initrd", f"{self._image}/initrd",
            "-append", f"{KERNEL_OPTIONS} systemd.hostname={self.name}",
            # This machine keeps its power, so QEMU need not pass the guest's flushes on to it.
            "-drive", f"file={_path(self._disk)},format=raw,if=virtio,cache=unsafe",
            "-netdev", f"tap,id=lan,ifname={self.name},script=no,downscript=no",
            "-device", f"{self._nic},netdev=lan,mac={image.mac(self._number)},romfile=",
            "-object", f"filter-dump,id=capture,netdev=lan,file={_path(self._capture)}",
            "-device", "virtio-serial", "-chardev", f"socket,id=agent,fd={port.fileno()}",
            "-device", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0"]

    def wait_for_boot(self):
        """Fails unless systemd has started every unit."""
        self.sh("systemctl is-system-running --wait || { systemctl --failed; exit 1; }")

    def cut_power(self):
        """Whatever the guest has not written to its disk is lost."""
        if self._qemu:
            self._qemu.kill()
            self._qemu.wait()
            self._agent.close()

    def reboot(self):
        # With -no-reboot QEMU exits instead, which shows when the old system is gone.
        self.start("sleep 1; systemctl reboot")  # the agent must have time to reply
        self._qemu.wait(SECONDS)
        self._agent.close()
        self.power_on()
        self.wait_for_boot()

    def console(self):
        """The serial console of all boots, and QEMU's own messages."""
        return _read(self._console).decode(errors="replace")

    def capture(self):
        """Every frame that the NIC has sent or received since power-on, in pcap format."""
        return _read(self._capture)

    def sh(self, script, check=True, stdin=b""):
        """Runs a script as root, and returns both of its output streams."""
        status, output = self.finish(self.start(script, stdin))
        if check and status != 0:
            raise AssertionError(f"{self.name}: {script}: exit {status}\n{output}")
        return output

    def start(self, script, stdin=b""):
        """Returns the script's process ID, for `finish`."""
        return self._call("guest-exec", {
            "path": "/bin/sh", "arg": ["-euc", f"exec 2>&1; cd; {script}"], "env": ENVIRONMENT,
            "input-data": base64.b64encode(stdin).decode(), "capture-output": True})["pid"]

    def finish(self, pid):
        """Waits for a script, and returns its exit status and output."""
        def exited():
            state = self._call("guest-exec-status", {"pid": pid})
            return state["exited"] and state
        state = until(exited, f"a command on {self.name}")
        return (state.get("exitcode", 128 + state.get("signal", 0)),
                base64.b64decode(state.get("out-data", "")).decode(errors="replace"))

    def _call(self, command, arguments):
        # The ID tells this reply from a late one to a request that timed out.
        request = {"execute": command, "arguments": arguments, "id": next(self._ids)}
        try:
            self._agent.sendall(json.dumps(request).encode() + b"\n")
            while (reply := self._next_reply()).get("id") != request["id"]:
                pass
        except OSError as error:
            self.cut_power()  # so that later commands fail without another wait
            raise AssertionError(f"{self.name} does not answer ({error}). Its console:\n"
                                 f"{self.console()[-4000:]}") from error
        if "error" in reply:
            raise AssertionError(f"{self.name}: {command}: {reply['error']}")
        return reply["return"]

    def _next_reply(self):
        while b"\n" not in self._replies:
            if not (chunk := self._agent.recv(1 << 16)):
                raise ConnectionError("QEMU has exited")
            self._replies += chunk
        line, self._replies = self._replies.split(b"\n", 1)
        return json.loads(line)


def _path(file):
    """A path by which other processes can open an unnamed file."""
    return f"/proc/{os.getpid()}/fd/{file.fileno()}"


def _read(file):
    with open(_path(file), "rb") as again:
        return again.read()
