# SPDX-License-Identifier: Apache-2.0
"""Throughput and recall latency of cached locks."""

from typing import Any

from sidebyside.workloads.workload import Stage, Workload, count


class Kept(Workload):
    """A cached lock is reacquired without a message until it is recalled. The other services have no such lock."""

    name = "kept"
    about = "lockd: takes and releases locks that are kept between uses; the others: plain pairs at 1 session"
    services = ("lockd", "etcd", "zookeeper", "redis")

    def run(self, stage: Stage) -> None:
        if stage.service.name != "lockd":
            self._pairs(stage, "pairs", count(1, "session"), 1)
            return
        threads = stage.scale.keeping_threads
        self._pairs(stage, "kept", count(1, "session"), 1)
        self._pairs(stage, "kept", f"{count(threads, 'session')}, a handle each", threads, handles=threads)
        self._pairs(stage, "kept", f"{count(threads, 'session')}, one handle", threads, handles=1)
        self._recall(stage)

    def _pairs(self, stage: Stage, workload: str, case: str, sessions: int, **values: Any) -> None:
        result = stage.measure(workload, sessions=sessions, **values)
        stage.record(case, "pairs", result["per_s"], "1/s")

    def _recall(self, stage: Stage) -> None:
        result = stage.measure("recall", sessions=2)
        case = "asked for by another session"
        stage.record(case, "acquire p50", result["recall_us"]["p50"], "µs")
        stage.record(case, "plain acquire p50", result["acquire_us"]["p50"], "µs")
