# SPDX-License-Identifier: Apache-2.0
"""The load generator of the workload `python`. For each line on stdin, it locks and unlocks one name for a while."""

import argparse
import importlib
import json
import sys
import time
from contextlib import AbstractContextManager, ExitStack
from typing import Any, Callable

TTL_S = 10

Acquire = Callable[[], AbstractContextManager[Any]]


def connect(api: str, endpoints: str, stack: ExitStack) -> Acquire:
    """Each package is imported only when it is measured."""
    name = f"bench/python/{api}"
    if api == "redis":
        host, port = endpoints.rsplit(":", 1)
        redis = stack.enter_context(importlib.import_module("redis").Redis(host, int(port)))
        lock = redis.lock(name, timeout=TTL_S)
        return lambda: lock
    client = stack.enter_context(importlib.import_module("lockd").Client(endpoints))
    if api == "lock":
        return lambda: client.lock(name, ttl=TTL_S)
    session = stack.enter_context(client.session(TTL_S))
    if api == "cached":
        return lambda: session.acquire_with(name, keep=True)
    return lambda: session.acquire(name)


def measure(acquire: Acquire, seconds: float) -> dict[str, float]:
    """The CPU time includes all threads of the process."""
    done, cpu_began, began = 0, time.process_time(), time.monotonic()
    while (elapsed := time.monotonic() - began) < seconds or done == 0:
        with acquire():
            done += 1
    return {"done": done, "seconds": elapsed, "cpu_ms": (time.process_time() - cpu_began) * 1e3}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("api", choices=["acquire", "cached", "lock", "redis"])
    parser.add_argument("--endpoints", required=True)
    parser.add_argument("--seconds", type=float, required=True)
    parser.add_argument("--warmup", type=float, required=True)
    flags = parser.parse_args()
    if flags.api == "lock" and not hasattr(importlib.import_module("lockd").Client, "lock"):
        print(json.dumps({"ready": False}))  # an older package
        return
    with ExitStack() as stack:
        acquire = connect(flags.api, flags.endpoints, stack)
        print(json.dumps({"ready": True}), flush=True)
        for _ in sys.stdin:
            measure(acquire, flags.warmup)
            print(json.dumps(measure(acquire, flags.seconds)), flush=True)


if __name__ == "__main__":
    main()
