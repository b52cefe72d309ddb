# SPDX-License-Identifier: Apache-2.0
"""What a running process may do, from /proc."""
import contextlib
import glob

# NET_BIND_SERVICE, NET_ADMIN and NET_RAW
KEPT_CAPABILITIES = 0x3400


def status_of(process: str) -> dict[str, list[str]]:
    """`process` is a directory such as /proc/7."""
    with open(f"{process}/status", encoding="utf-8") as file:
        return {name: value.split() for name, value in (row.split(":", 1) for row in file)}


def excess(process: str) -> str:
    """What a thread has that Weft's daemons should have dropped; empty: nothing."""
    threads = [status_of(process)]
    for task in glob.glob(f"{process}/task/*"):
        with contextlib.suppress(OSError):
            threads.append(status_of(task))
    for status in threads:
        if "0" in status["Uid"] + status["Gid"] or status["Groups"]:
            return f"users {status['Uid']}, groups {status['Gid'] + status['Groups']}"
        if int(status["CapPrm"][0], 16) & ~KEPT_CAPABILITIES or status["NoNewPrivs"] != ["1"]:
            return f"capabilities {status['CapPrm']}, NoNewPrivs {status['NoNewPrivs']}"
    return ""


def as_user_of(process: str) -> list[str]:
    """A prefix for a command that runs as the user and group of the process."""
    status = status_of(process)
    return ["setpriv", f"--reuid={status['Uid'][0]}", f"--regid={status['Gid'][0]}",
            "--clear-groups"]


def children(pid: int, name: str) -> list[int]:
    found = []
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError), open(path, encoding="ascii") as file:
            for child in file.read().split():
                if status_of(f"/proc/{child}")["Name"] == [name]:
                    found.append(int(child))
    return found
