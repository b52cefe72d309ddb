# SPDX-License-Identifier: Apache-2.0
"""Small clients and their servers, which run in pods. A client prints its figures as JSON.

usage: probes.py echo | sink
       probes.py quiet | transfers | crowd  ADDRESS SECONDS"""
import json
import select
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor

PORT = 5203
FLOWS, REQUESTS_A_SECOND, REQUEST_BYTES = 32, 400, 64
LOST_AFTER_SECONDS = 0.5
TRANSFER_BYTES, TRANSFERS_AT_ONCE = 1_000_000, 16


def percentiles(seconds: list[float]) -> dict[str, float]:
    if not seconds:
        sys.exit("no request was answered")
    ordered = sorted(seconds)
    return {"median ms": ordered[len(ordered) // 2] * 1e3,
            "p99 ms": ordered[len(ordered) * 99 // 100] * 1e3}


def echo() -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("", PORT))
        with socket.create_server(("", PORT)):  # shows that the server is ready
            while True:
                server.sendto(*server.recvfrom(REQUEST_BYTES))


def quiet(address: str, seconds: float) -> dict[str, float]:
    """Sends on schedule without waiting for answers, so that slow phases get their full weight."""
    flows = [socket.socket(type=socket.SOCK_DGRAM) for _ in range(FLOWS)]
    start, sent, count = time.monotonic(), 0, int(seconds * REQUESTS_A_SECOND)
    times: list[float] = []
    while len(times) < count:
        due = start + sent / REQUESTS_A_SECOND + (LOST_AFTER_SECONDS if sent == count else 0)
        for flow in select.select(flows, [], [], max(due - time.monotonic(), 0))[0]:
            times.append(time.monotonic() - float(flow.recv(REQUEST_BYTES)))
        if (now := time.monotonic()) >= due:
            if sent == count:
                break
            flows[sent % FLOWS].sendto(str(now).encode().ljust(REQUEST_BYTES), (address, PORT))
            sent += 1
    return {**percentiles(times), "lost %": 100 - 100 * len(times) / count}


def sink() -> None:
    def serve() -> None:
        buffer = bytearray(TRANSFER_BYTES)
        while True:
            with server.accept()[0] as connection:
                while connection.recv_into(buffer):
                    pass

    with socket.create_server(("", PORT)) as server, ThreadPoolExecutor(TRANSFERS_AT_ONCE) as pool:
        for _ in range(TRANSFERS_AT_ONCE):
            pool.submit(serve)


def transfers(address: str, seconds: float) -> dict[str, float]:
    """A transfer lasts from connecting until the sink has read everything and closed."""
    payload, times, end = bytes(TRANSFER_BYTES), [], time.monotonic() + seconds
    while (start := time.monotonic()) < end:
        with socket.create_connection((address, PORT), 20) as connection:
            connection.sendall(payload)
            connection.shutdown(socket.SHUT_WR)
            connection.recv(1)
        times.append(time.monotonic() - start)
    return {**percentiles(times), "count": len(times)}


def crowd(address: str, seconds: float) -> dict[str, float]:
    with ThreadPoolExecutor(TRANSFERS_AT_ONCE) as pool:
        started = [pool.submit(transfers, address, seconds) for _ in range(TRANSFERS_AT_ONCE)]
        return {"count": sum(one.result()["count"] for one in started)}


if __name__ == "__main__":
    if len(sys.argv) == 2:
        {"echo": echo, "sink": sink}[sys.argv[1]]()
    else:
        client = {"quiet": quiet, "transfers": transfers, "crowd": crowd}[sys.argv[1]]
        print(json.dumps(client(sys.argv[2], float(sys.argv[3]))))
