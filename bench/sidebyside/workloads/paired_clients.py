# SPDX-License-Identifier: Apache-2.0
"""The workload `clients` in short, paired samples, for differences that are smaller than the machine's drift."""

import time
from contextlib import ExitStack
from typing import Sequence

from sidebyside.services.service import GATEWAY
from sidebyside.system.process import Failure
from sidebyside.workloads.client_processes import ClientProcesses
from sidebyside.workloads.workload import CpuTrace, PairedWorkload, Scale, Stage, count, turns

TTL_MS = 60_000  # Keeps the keep-alives of the processes that await their turn negligible.


class PairedClients(PairedWorkload):
    """The client processes of all services stay connected, and only those of one service work at a time."""

    name = "paired"
    about = "like clients, but the services stay up and take turns in samples of 0.35 s"
    services: tuple[str, ...] = ("lockd", "lockd-nowait", "redis")
    client_counts: tuple[int, ...] = (1, 16, 256)
    seconds = 0.35
    warmup = 0.1

    def count_samples(self, scale: Scale) -> int:
        """The samples per round, service and case."""
        return scale.paired_samples

    def run_together(self, stages: Sequence[Stage]) -> None:
        flags = {"seconds": self.seconds, "warmup": self.warmup, "ttl_ms": TTL_MS}
        for clients in self.client_counts:
            with ExitStack() as stack:
                contenders = [
                    (stage, ClientProcesses(stack, stage, clients, **flags), stage.service.find_leader())
                    for stage in stages
                ]
                for stage, processes, leader in turns(contenders, self.count_samples(stages[0].scale)):
                    self._sample(stage, count(clients, "client"), processes, leader)
                for stage, processes, leader in contenders:
                    processes.close()
                    if stage.service.find_leader() != leader:
                        stage.note("the leader changed during the samples, so its CPU time is wrong")

    def _sample(self, stage: Stage, case: str, processes: ClientProcesses, leader: int) -> None:
        trace = CpuTrace(stage.service)
        begin = processes.start() + self.warmup
        for moment in (begin, begin + self.seconds):
            time.sleep(max(0, moment - time.monotonic()))
            trace.look()
        results = processes.results()
        pairs = sum(result["done"] for result in results)
        if pairs == 0:
            raise Failure(f"{stage.service.label()}, {case}: no pair started in {self.seconds} s; use an idle machine")
        rate = pairs / self.seconds
        used, seconds = trace.last(float("inf"))
        stage.record(case, "pairs", rate, "1/s")
        stage.record(case, "CPU of servers", sum(used.values()) / seconds / rate * 1e6, "µs/pair")
        stage.record(case, "CPU of leader", used[leader] / seconds / rate * 1e6, "µs/pair")
        if GATEWAY in used:
            stage.record(case, "CPU of gateway", used[GATEWAY] / seconds / rate * 1e6, "µs/pair")
        stage.record(case, "CPU of clients", sum(result["cpu_ms"] for result in results) * 1e3 / pairs, "µs/pair")


class PairedRedisClients(PairedClients):
    """The same Redis clients use lockd-redis and Redis."""

    name = "paired-redis"
    about = "like paired, with Redis clients on lockd-redis beside Redis and the native library"
    services = ("lockd", "lockd-redis", "redis")


class PairedDelayedClients(PairedClients):
    """The round trip dominates, so few samples suffice. They are longer, because a pair takes 40 ms or more."""

    name = "paired-delay"
    about = "like paired, with a round trip of 20 ms between the nodes and samples of 1.5 s"
    services = ("lockd", "lockd-nowait")
    peer_round_trip_us = 20_000
    first_round_only = True
    seconds = 1.5
    warmup = 0.2

    def count_samples(self, scale: Scale) -> int:
        return min(scale.paired_samples, 3)
