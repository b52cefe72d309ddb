# SPDX-License-Identifier: Apache-2.0
"""The kubelet's graceful node shutdown: Weft does not delay it, or pile up failed pods."""
import os
import signal
import time
from pathlib import Path

from harness import (ROOT, SYSTEM, all_ready, api, check, cluster, ensure_installed, main, netns,
                     rolled_out, until, wait_for, weave_pods, weft)

BUS = """<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default">
<allow send_destination="*"/><allow receive_sender="*"/><allow own="*"/></policy></busconfig>"""


def logged(node, word):
    return word in Path(node.log("logind")).read_text()


def enable_graceful_shutdown(node):
    os.makedirs(node.path("/run/dbus"))
    Path(node.path("/run/dbus/conf")).write_text(BUS)
    Path(node.log("logind")).write_text("")
    node.start("dbus", ["dbus-daemon", "--nofork", "--config-file=/run/dbus/conf"])
    assert until(20, lambda: os.path.exists(node.path("/run/dbus/system_bus_socket")))[0]
    node.start("logind", ["/usr/bin/python3", f"{ROOT}/tests/cluster/logind.py"])
    assert until(20, lambda: logged(node, "listening"))[0]
    node.stop("kubelet")
    node.start_kubelet(shutdownGracePeriod="90s", shutdownGracePeriodCriticalPods="60s")
    assert until(60, lambda: logged(node, "inhibited"))[0]
    time.sleep(10)  # until the kubelet knows its pods again


def shutdown():
    ensure_installed()
    rolled_out()
    node = cluster().nodes()[-1]
    try:
        enable_graceful_shutdown(node)
        netns.signal_pid(node.record["daemons"]["logind"], signal.SIGUSR1)
        wait_for("the shutdown is not held up", 20, lambda: logged(node, "released"))
        time.sleep(30)  # Another critical pod may take this long to stop.
        failed = sum(pod["status"]["phase"] == "Failed" for pod in api().pods(SYSTEM))
        check("no pile of failed pods is left", failed <= 4, f"{failed} pods")
    finally:
        cluster().power_off(node.name)
        cluster().boot(node.name)
    wait_for("both pods return after the boot", 150,
             lambda: all_ready() and node.name in weave_pods("weave-net-standby"))


if weft.surges(cluster()):
    main(shutdown)
else:
    print("SKIP: graceful node shutdown: needs Kubernetes 1.22 or newer")
