# SPDX-License-Identifier: Apache-2.0
"""Lock/unlock throughput with one process per client and blocking calls."""

import os
import signal
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from sidebyside.generator import Generator
from sidebyside.workload import Stage, Workload, count

CLIENT_COUNTS = (1, 4, 16, 64)


class Clients(Workload):
    """Clients share no connection, so the client library cannot batch their requests."""

    name = "clients"
    about = "1 to 64 client processes each acquire and release a separate lock with blocking calls"
    services = ("lockd", "etcd")

    def run(self, stage: Stage) -> None:
        for clients in CLIENT_COUNTS:
            with ThreadPoolExecutor(clients) as readers, ExitStack() as stack:
                generators = start_together(stage, clients, stack)
                results, ends = zip(*readers.map(lambda generator: (generator.line(), time.monotonic()), generators))
                for generator in generators:
                    generator.wait()

            case = count(clients, "client")
            medians = [result["acquire_us"]["p50"] for result in results if result["acquire_us"]]
            stage.record(case, "pairs", sum(result["per_s"] for result in results), "1/s")
            stage.record(case, "acquire p50", statistics.median(medians) if medians else None, "µs")
            # Each process times itself, so the sum of the rates is valid only if the intervals nearly coincide.
            skew = max(ends) - min(ends)
            if skew > stage.scale.seconds / 5:
                stage.note(f"{case}: processes finished {skew:.1f} s apart, which inflates the rate; raise --seconds")


def start_together(stage: Stage, clients: int, stack: ExitStack) -> list[Generator]:
    """Keeps each process stopped until all exist, so that the load of the first does not delay the last."""
    api = {"api": "blocking"} if stage.service.name == "lockd" else {}  # etcd's Mutex always blocks.
    generators = []
    for client in range(clients):
        generator = stage.load("pairs", sessions=1, seconds=stage.scale.seconds, prefix=f"client{client}", **api)
        generators.append(stack.enter_context(generator))
        os.kill(generator.pid, signal.SIGSTOP)
    for generator in generators:
        os.kill(generator.pid, signal.SIGCONT)
    return generators
