# SPDX-License-Identifier: Apache-2.0
"""A stand-in for systemd-logind on a node's own bus. It grants the kubelet's inhibitor lock,
announces a shutdown on SIGUSR1, and prints when the kubelet has released the lock."""
import os
import signal

from jeepney import DBusAddress, HeaderFields, message_bus, new_method_return, new_signal
from jeepney.io.blocking import open_dbus_connection

NAME = "org.freedesktop.login1"
DELAY_MAX_MICROSECONDS = 600_000_000

signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
bus = open_dbus_connection("unix:path=/run/dbus/system_bus_socket", enable_fds=True)
bus.send_and_get_reply(message_bus.RequestName(NAME))
print("listening", flush=True)
while (call := bus.receive(timeout=90)).header.fields.get(HeaderFields.member) != "Inhibit":
    if call.header.fields.get(HeaderFields.member) == "Get":
        bus.send(new_method_return(call, "v", (("t", DELAY_MAX_MICROSECONDS),)))
ours, lock = os.pipe()
bus.send(new_method_return(call, "h", (lock,)))
os.close(lock)
print("inhibited", flush=True)
signal.sigwait([signal.SIGUSR1])
manager = DBusAddress("/org/freedesktop/login1", interface=f"{NAME}.Manager")
bus.send(new_signal(manager, "PrepareForShutdown", "b", (True,)))
os.read(ours, 1)
print("released", flush=True)
