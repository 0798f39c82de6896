# SPDX-License-Identifier: Apache-2.0
"""forms.py ENDPOINTS: the generator of the workload `forms` for Python (bench/README.md)."""

import importlib
import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any


def call(client: Any, name: str, end: float) -> int:
    done = 0
    while done == 0 or time.monotonic() < end:
        with client.lock(name):
            done += 1
    return done


def measure(client: Any, callers: int, duration_ms: int) -> dict[str, float]:
    began, cpu_began = time.monotonic(), time.process_time()
    with ThreadPoolExecutor(callers) as threads:
        calls = [threads.submit(call, client, f"bench/python/{i}", began + duration_ms / 1e3) for i in range(callers)]
        done = sum(future.result() for future in calls)
    return {"done": done, "seconds": time.monotonic() - began, "cpu_ms": (time.process_time() - cpu_began) * 1e3}


def main() -> None:
    with importlib.import_module("lockd").Client(sys.argv[1]) as client:
        for line in sys.stdin:
            callers, duration_ms = map(int, line.split())
            print(json.dumps(measure(client, callers, duration_ms)), flush=True)


if __name__ == "__main__":
    main()
