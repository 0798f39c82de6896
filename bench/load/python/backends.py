# SPDX-License-Identifier: Apache-2.0
"""Compares the two back ends of the Python package. Run it under `lockctl dev --`, with the C library available."""

import argparse
import importlib
import os
import statistics
import time
from contextlib import ExitStack, suppress
from typing import Any


def measure(client: Any) -> dict[str, float]:
    """Locks and unlocks one name for a second. The CPU time includes all threads of the process."""
    done, cpu_began, began = 0, time.process_time(), time.monotonic()
    while (elapsed := time.monotonic() - began) < 1:
        with client.lock("bench/one"):
            done += 1
    return {"done": done, "seconds": elapsed, "cpu_ms": (time.process_time() - cpu_began) * 1e3}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--locks", type=int, default=1000)
    parser.add_argument("--seconds", type=float, default=30, help="for which the locks are held")
    parser.add_argument("--compute", action="store_true", help="run Python code instead of sleeping in that time")
    flags, lockd = parser.parse_args(), importlib.import_module("lockd")
    for backend, variable in ("C library", "LOCKD_ENDPOINTS"), ("HTTP", "LOCKD_GATEWAYS"):
        with lockd.Client(os.environ[variable]) as client, suppress(lockd.LockLost), ExitStack() as blocks:
            samples = [measure(client) for _ in range(5)]
            rate = statistics.median(sample["done"] / sample["seconds"] for sample in samples)
            cost = statistics.median(sample["cpu_ms"] / sample["done"] for sample in samples)
            print(f"{backend}: one caller makes {rate:.0f} pairs/s, with {cost:.2f} ms of CPU time each")

            guards = [blocks.enter_context(client.lock(f"bench/{i}")) for i in range(flags.locks)]
            began, end = time.process_time() - time.thread_time(), time.monotonic() + flags.seconds
            while time.monotonic() < end:
                if not flags.compute:
                    time.sleep(0.1)
            share = (time.process_time() - time.thread_time() - began) / flags.seconds
            lost = sum(not guard.valid for guard in guards)
            print(f"{backend}: renewing {flags.locks} locks takes {share:.1%} of a core; {lost} were lost")


if __name__ == "__main__":
    main()
