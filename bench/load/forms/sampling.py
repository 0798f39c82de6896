# SPDX-License-Identifier: Apache-2.0
"""The sampling loop of the generators for Python (bench/README.md)."""

import json
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, ContextManager

Lock = Callable[[str], ContextManager[object]]


class Sample:
    """The measurement that one line of input requests. `names` has the lock of each caller."""

    def __init__(self, line: str, prefix: str) -> None:
        callers, self._duration_ms, locks, work_ms = map(int, line.split())
        self.names = [f"{prefix}/{i % locks}" for i in range(callers)]
        self.work_s = work_ms / 1e3

    def begin(self) -> None:
        self._began, self._cpu_began = time.monotonic(), time.process_time()
        self.end = self._began + self._duration_ms / 1e3

    def finish(self, done: int) -> None:
        report(done=done, seconds=time.monotonic() - self._began, cpu_ms=(time.process_time() - self._cpu_began) * 1e3)


def report(**fields: float) -> None:
    print(json.dumps(fields), flush=True)


def serve(lock: Lock) -> None:
    """Takes a sample with threads for each line on stdin."""
    with ThreadPoolExecutor(sys.maxsize) as threads:
        for line in sys.stdin:
            sample = Sample(line, "bench/python")
            # Starting a thread is slow while others compete for the GIL, so it is not part of the sample.
            ready = threading.Barrier(len(sample.names), sample.begin)
            calls = [threads.submit(_call, lock, name, sample, ready) for name in sample.names]
            sample.finish(sum(call.result() for call in calls))


def _call(lock: Lock, name: str, sample: Sample, ready: threading.Barrier) -> int:
    ready.wait()
    done = 0
    while done == 0 or time.monotonic() < sample.end:
        with lock(name):
            if sample.work_s:
                time.sleep(sample.work_s)
            done += 1
    return done
