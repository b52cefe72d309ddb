# SPDX-License-Identifier: Apache-2.0
"""Starts a host of the lab on which BPF is not allowed."""
import concurrent.futures
import ctypes
import errno
import platform
import struct

from harness import lab, require


def start_without_bpf(host):
    """A seccomp filter makes bpf(2) fail, as in a restricted container. It binds only one thread of
    this process, and the children of that thread."""
    def start():
        call = {"x86_64": 321, "aarch64": 280}[platform.machine()]
        load_number, jump_if_equal, finish, fail, allow = 0x20, 0x15, 0x06, 0x50000, 0x7fff0000
        code = ctypes.create_string_buffer(struct.pack(
            "HBBI" * 4, load_number, 0, 0, 0, jump_if_equal, 0, 1, call,
            finish, 0, 0, fail | errno.EPERM, finish, 0, 0, allow))
        set_seccomp, filter_mode = 22, 2
        require("the filter is installed", ctypes.CDLL(None).prctl(
            set_seccomp, filter_mode, struct.pack("HP", 4, ctypes.addressof(code))) == 0)
        lab("start", host)

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        thread.submit(start).result()
