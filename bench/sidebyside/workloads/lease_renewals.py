# SPDX-License-Identifier: Apache-2.0
"""The cost of keeping many leases by name alive through one gateway."""

from sidebyside.generator import OVERHEAD_S, Generator, flags
from sidebyside.services.lockd import Lockd
from sidebyside.system.process import cpu_seconds
from sidebyside.workloads.gateway import Gateway, run_gateway
from sidebyside.workloads.workload import Stage, Workload

TTL_MS = 10_000
CONNECTIONS = 1_000
SECONDS_MIN = 12  # Longer than the TTL, so that a renewal without an effect loses its lease.
# The name of the case, the generator's workload, and the renewals per TTL.
CASES = (
    ("keep-alive every TTL/5", "keep-alive", 5),
    ("renewal every TTL/5", "renew", 5),
    ("renewal every TTL/3", "renew", 3),
)


class LeaseRenewals(Workload):
    """The commands include those that the leader adds to the log between renewals."""

    name = "leases"
    about = "one lockd-web keeps 10,000 leases with a TTL of 10 s alive over 1,000 connections"
    services = ("lockd",)
    first_round_only = True

    def run(self, stage: Stage) -> None:
        cluster = stage.service
        if type(cluster) is not Lockd:
            return  # The second build of --compare may have neither leases nor a count of its commands.
        with run_gateway(stage) as gateway:
            for case, workload, renewals in CASES:
                measure(stage, cluster, gateway, case, [workload, *flags(renewals=renewals)])


def count_commands(cluster: Lockd) -> float:
    """The log commands since the start of the cluster."""
    return sum(cluster.metrics(node)["lockd_commands_total"] for node in cluster.ids())


def measure(stage: Stage, cluster: Lockd, gateway: Gateway, case: str, arguments: list[str]) -> None:
    """Acquires the leases, renews them and releases them."""
    leases, seconds = stage.scale.leases, max(stage.scale.seconds, SECONDS_MIN)
    command = [str(Lockd.build / "bench/load/load-leases"), *arguments]
    command += flags(endpoints=gateway.endpoint, sessions=CONNECTIONS, locks=leases, ttl_ms=TTL_MS, seconds=seconds)
    stage.commands.append(command)
    commands, servers_s, gateway_s = count_commands(cluster), cluster.cpu_seconds(), cpu_seconds(gateway.pid)
    with Generator(command, cluster.folder / "load.log", OVERHEAD_S + seconds) as generator:
        result = generator.line()
        generator.wait()
    # Each acquire and each release is one command.
    commands = count_commands(cluster) - commands - 2 * leases
    requests = result["done"] + 2 * leases
    stage.record(case, "leases kept", leases - result["lost"], "leases")
    stage.record(case, "leases lost", result["lost"], "leases")
    # Two decimals hide the few commands that an idle cluster writes too, such as state hash checks.
    stage.record(case, "log commands", round(commands / result["done"], 2), "1/renewal")
    stage.record(case, "renewal p50", result["renewal_us"]["p50"], "µs")
    stage.record(case, "renewal p99", result["renewal_us"]["p99"], "µs")
    stage.record(case, "CPU of servers", (cluster.cpu_seconds() - servers_s) / requests * 1e6, "µs/request")
    stage.record(case, "CPU of gateway", (cpu_seconds(gateway.pid) - gateway_s) / requests * 1e6, "µs/request")
