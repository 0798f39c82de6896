# SPDX-License-Identifier: Apache-2.0
"""The clients of bench/mistakes that use a gateway or lockctl. They report like those of load-lockd."""

import argparse
import contextlib
import http.client
import json
import os
import select
import ssl
import subprocess
import sys
import threading
import time
from typing import Any, Callable

import redis  # type: ignore[import]

TIMEOUT_S = 2
BATCH_REQUESTS, WAIT_MS = 1000, 600_000
CA_FILE, TOKEN = os.environ["GATEWAY_CA_FILE"], os.environ["LOCKD_BEARER_TOKEN"]
TLS = ssl.create_default_context(cafile=CA_FILE)


def report(**fields: object) -> None:
    print(json.dumps(fields), flush=True)


def post(connection: http.client.HTTPSConnection, route: str, *lines: object) -> http.client.HTTPResponse:
    content_type = "application/jsonl" if route == "batch" else "application/json"
    connection.request("POST", f"/v1/lease/{route}", "\n".join(map(json.dumps, lines)),
                       {"Authorization": f"Bearer {TOKEN}", "Content-Type": content_type})
    response = connection.getresponse()
    if response.status != 200:
        raise OSError(f"{route}: {response.status} {response.read()!r}")
    return response


def connect_redis(timeout_s: float | None) -> Any:
    return redis.from_url(f"rediss://{flags.endpoints}", password=TOKEN, ssl_ca_certs=CA_FILE, socket_timeout=timeout_s)


def waiters() -> None:
    """Acquires each lock twice. With longer queues, the limit per lock would leave some places free."""
    statuses: list[int] = []

    def read_answers(response: http.client.HTTPResponse) -> None:
        for line in response:
            statuses.append(json.loads(line)["status"])

    def acquire_batch(first: int) -> http.client.HTTPResponse:
        names = [f"{flags.prefix}/{first + i}" for i in range(BATCH_REQUESTS)]
        batch = [{"action": "acquire", "body": {"name": name, "wait_ms": WAIT_MS, "ttl_ms": WAIT_MS}} for name in names]
        return post(http.client.HTTPSConnection(flags.endpoints, context=TLS), "batch", *batch)

    accepted, batches = 0, range(0, flags.locks, BATCH_REQUESTS)
    for response in map(acquire_batch, batches):
        response.read()
    for response in map(acquire_batch, batches):
        accepted += json.loads(response.readline())["accepted"]
        threading.Thread(target=read_answers, args=[response], daemon=True).start()
    while 503 not in statuses:
        time.sleep(0.01)
    report(count=accepted)
    input()
    report(count=accepted - len(statuses))


def scripts() -> None:
    """Writes a token into the text of each script."""
    client, done = connect_redis(None), 0
    while not select.select([sys.stdin], [], [], 0)[0]:
        client.eval(f"if redis.call('get', KEYS[1]) == '{done}' then return redis.call('del', KEYS[1]) end", 1, "job")
        done += 1
        if done == flags.locks:
            report(count=done)
    report(count=done)


def steady(rate_per_s: int, pair: Callable[[str], float]) -> None:
    """`pair` acquires and releases a lock, and returns the time of the grant."""
    latencies_ms = [1000.0 * TIMEOUT_S] * int(flags.seconds * rate_per_s)

    def attempt(number: int, began: float) -> None:
        latencies_ms[number] = 1000 * (pair(f"{flags.prefix}/{number}") - began)

    report(ready=True)
    input()
    threads, start = [], time.monotonic()
    for number in range(len(latencies_ms)):
        time.sleep(max(0.0, start + number / rate_per_s - time.monotonic()))
        threads.append(threading.Thread(target=attempt, args=[number, time.monotonic()]))
        threads[-1].start()
    for thread in threads:
        thread.join()
    report(acquires_ms=latencies_ms)


def steady_http() -> None:
    def pair(name: str) -> float:
        with contextlib.closing(http.client.HTTPSConnection(flags.endpoints, context=TLS, timeout=TIMEOUT_S)) as client:
            token = json.load(post(client, "acquire", {"name": name}))["token"]
            granted = time.monotonic()
            post(client, "release", {"name": name, "token": token}).read()
        return granted

    steady(20, pair)


def steady_redis() -> None:
    def pair(name: str) -> float:
        with client.lock(name, timeout=10, blocking_timeout=TIMEOUT_S):
            return time.monotonic()

    # Otherwise redis-py spends tens of milliseconds on the system's CA certificates for each connection.
    os.environ["SSL_CERT_FILE"] = CA_FILE
    client = connect_redis(TIMEOUT_S)
    steady(20, pair)


def steady_lockctl() -> None:
    def pair(name: str) -> float:
        # Without the pipe, Python polls for the exit at intervals of up to 50 ms.
        subprocess.run([os.environ["LOCKCTL"], "--endpoints", flags.endpoints, "lock", name, "--", "true"],
                       stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, timeout=TIMEOUT_S, check=True)
        return time.monotonic()

    steady(2, pair)


WORKLOADS = {run.__name__: run for run in (waiters, scripts, steady_http, steady_redis, steady_lockctl)}
parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("workload", choices=WORKLOADS)
parser.add_argument("--endpoints", required=True)
parser.add_argument("--prefix", required=True)
parser.add_argument("--locks", type=int)
parser.add_argument("--seconds", type=float)
flags = parser.parse_known_args()[0]
WORKLOADS[flags.workload]()
