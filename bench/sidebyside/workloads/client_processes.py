# SPDX-License-Identifier: Apache-2.0
"""Lock/unlock throughput with one process per client and blocking calls."""

import statistics
import time
from contextlib import ExitStack
from typing import Any, Callable

from sidebyside.generator import Generator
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


class ClientProcesses:
    """Connected processes of the generator workload `client`. They can be measured repeatedly."""

    def __init__(self, stack: ExitStack, stage: Stage, clients: int, **flags: object) -> None:
        """Returns after all processes have connected. `stack` kills those that close() has not ended."""
        self._generators: list[Generator] = []
        for first in range(0, clients, CONNECTING_MAX):
            for client in range(first, min(first + CONNECTING_MAX, clients)):
                self._generators.append(stack.enter_context(stage.load("client", prefix=f"client{client}", **flags)))
            for generator in self._generators[first:]:
                generator.line()

    def start(self) -> float:
        """Makes all processes measure the same interval, and returns the time at which their warm-up starts."""
        start_ns = time.monotonic_ns() + START_DELAY_NS
        for generator in self._generators:
            generator.go(str(start_ns))
        return start_ns / 1e9

    def results(self, meanwhile: Callable[[], object] | None = None) -> list[dict[str, Any]]:
        """Waits for the result of each process."""
        return [self._generators[0].line(meanwhile), *(generator.line() for generator in self._generators[1:])]

    def close(self) -> None:
        """Lets the processes close their sessions and exit."""
        for generator in self._generators:
            generator.release()
        for generator in self._generators:
            generator.wait()


def run_processes(stage: Stage, clients: int, trace: CpuTrace) -> list[dict[str, Any]]:
    """Takes one measurement with new processes."""
    with ExitStack() as stack:
        processes = ClientProcesses(stack, stage, clients, seconds=stage.scale.seconds, warmup=stage.scale.warmup)
        processes.start()
        results = processes.results(trace.look)
        processes.close()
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
