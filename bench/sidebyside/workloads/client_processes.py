# SPDX-License-Identifier: Apache-2.0
"""Lock/unlock throughput with one process per client and blocking calls."""

import statistics
import time
from contextlib import ExitStack
from typing import Any

from sidebyside.workloads.workload import CpuTrace, Stage, Workload, count

START_DELAY_NS = 50_000_000  # Enough to send the start time to all processes.
CONNECTING_MAX = 16  # Hundreds of simultaneous TLS handshakes can time out on a small machine.


class Clients(Workload):
    """Clients share no connection, so the client library cannot batch their requests."""

    name = "clients"
    about = "1, 16 and 256 client processes each acquire and release a separate lock with blocking calls"
    services: tuple[str, ...] = ("lockd", "lockd-tls", "etcd", "redis")
    client_counts: tuple[int, ...] = (1, 16, 256)

    def run(self, stage: Stage) -> None:
        for clients in self.client_counts:
            trace = CpuTrace(stage.service)
            if stage.service.name == "etcd":
                # One process with a connection per client favours etcd: 256 Go runtimes would take CPU time from it.
                results = [stage.measure("pairs", trace.look, sessions=clients, handles=clients)]
            else:
                results = run_processes(stage, clients, trace)
            record(stage, count(clients, "client"), results, trace)


class DelayedClients(Clients):
    """Models nodes in separate availability zones. Connections from clients have no delay."""

    name = "delay"
    about = "like clients, with 4 and 16 clients and a round trip of 2 ms between the nodes"
    services = ("lockd", "etcd")
    client_counts = (4, 16)
    peer_round_trip_us = 2000


def run_processes(stage: Stage, clients: int, trace: CpuTrace) -> list[dict[str, Any]]:
    """Starts the load after all processes have connected. All measure the same interval."""
    with ExitStack() as stack:
        times = {"seconds": stage.scale.seconds, "warmup": stage.scale.warmup}
        generators = []
        for first in range(0, clients, CONNECTING_MAX):
            for client in range(first, min(first + CONNECTING_MAX, clients)):
                generators.append(stack.enter_context(stage.load("client", prefix=f"client{client}", **times)))
            for generator in generators[first:]:
                generator.line()
        start_ns = time.monotonic_ns() + START_DELAY_NS
        for generator in generators:
            generator.go(str(start_ns))
        results = [generators[0].line(trace.look), *(generator.line() for generator in generators[1:])]
        for generator in generators:
            generator.release()
        for generator in generators:
            generator.wait()
    return results


def record(stage: Stage, case: str, results: list[dict[str, Any]], trace: CpuTrace) -> None:
    """Combines the results of all processes."""
    rate = sum(result["per_s"] for result in results)
    medians = [result["acquire_us"]["p50"] for result in results if result["acquire_us"]]
    used, seconds = trace.last(stage.scale.seconds)
    stage.record(case, "pairs", rate, "1/s")
    stage.record(case, "acquire p50", statistics.median(medians), "µs")
    stage.record(case, "CPU of servers", sum(used.values()) / seconds / rate * 1e6, "µs/pair")
    if "cpu_ms" in results[0]:
        pairs = sum(result["done"] for result in results)
        stage.record(case, "CPU of clients", sum(result["cpu_ms"] for result in results) * 1e3 / pairs, "µs/pair")
