# SPDX-License-Identifier: Apache-2.0
"""Lock/unlock throughput over HTTP, through lockd-web and through etcd's JSON gateway."""

from sidebyside.generator import OVERHEAD_S, Generator, flags
from sidebyside.services.lockd import Lockd
from sidebyside.workloads.gateway import run_gateway
from sidebyside.workloads.workload import Stage, Workload, count

CONNECTIONS = (1, 16, 64, 256)
# lockd's leases are also compared with the cheapest lock that an etcd client can build.
TRANSACTION_CONNECTIONS = 64


class HttpPairs(Workload):
    """Both services use the generator load-http. etcd's clients connect to its leader."""

    name = "http"
    about = "each HTTP connection acquires and releases its own lock, at 1 to 256 connections"
    services = ("lockd", "etcd")

    def run(self, stage: Stage) -> None:
        if stage.service.name == "lockd":
            self._run_lockd(stage)
            return
        endpoint = str(stage.service.load_flags()["endpoints"])
        for connections in CONNECTIONS:
            self._measure(stage, "etcd-lock", endpoint, connections)
        self._measure(stage, "etcd-txn", endpoint, TRANSACTION_CONNECTIONS, ", transaction")

    def _run_lockd(self, stage: Stage) -> None:
        with run_gateway(stage) as gateway:
            for connections in CONNECTIONS:
                self._measure(stage, "lockd", gateway.endpoint, connections)

    def _measure(self, stage: Stage, protocol: str, endpoint: str, connections: int, variant: str = "") -> None:
        scale = stage.scale
        command = [str(Lockd.build / "bench/load/load-http"), protocol]
        command += flags(endpoints=endpoint, sessions=connections, seconds=scale.seconds, warmup=scale.warmup)
        stage.commands.append(command)
        with Generator(command, stage.service.folder / "load.log", OVERHEAD_S + scale.seconds) as generator:
            result = generator.line()
            generator.wait()
        case = count(connections, "connection") + variant
        stage.record(case, "pairs", result["per_s"], "1/s")
        for percentile in ("p50", "p99"):
            stage.record(case, f"acquire {percentile}", (result["acquire_us"] or {}).get(percentile), "µs")
