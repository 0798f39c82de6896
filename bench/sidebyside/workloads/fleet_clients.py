# SPDX-License-Identifier: Apache-2.0
"""The client processes of bench/fleet.

A client is idle, starting, or a holder; it becomes idle again when it loses its lock. Each process reads commands from
stdin, one per line:

  start N       Starts up to N idle clients.
  mark US       Counts every holder as unrenewed, until it has an answer to a keep-alive that it sent after this time
                of CLOCK_MONOTONIC.
  report NODES  Prints the fields of Report as a line of JSON.
"""

import contextlib
import math
import time
from typing import NamedTuple

from sidebyside.generator import Generator
from sidebyside.services.fleet import FleetCluster
from sidebyside.system.process import Failure, cpu_seconds

NETWORK = "127.1.0.0/16"  # Each client has its own source address in this range.
CLIENTS_MAX = 65000
# Allows six descriptors for each client under a limit of 20,000.
CLIENTS_PER_PROCESS = 3000
STARTING_MAX = 100
START_POLL_S, POLL_S = 0.05, 0.2
PATIENCE_S = 120
NO_RENEWAL = 2**63 - 1


class Report(NamedTuple):
    """The state of the clients of one process, or of all."""

    idle: int
    starting: int
    unrenewed: int
    unconnected: int  # holders with direct connections to fewer than NODES nodes
    lost: int  # This and the next three are totals since the start.
    dials: int
    handshakes: int
    resumed: int  # among the handshakes
    renewed_us: int  # when a holder last ceased to be unrenewed; 0 if none has since the mark
    least_left_us: int  # of a lease at its renewal, since the previous report; or NO_RENEWAL
    lag_us: int  # the longest delay of a timer since the previous report


class Clients:
    """All clients of a cluster. They are idle at first, and end with `stack`."""

    def __init__(self, cluster: FleetCluster, count: int, ttl_s: int, stack: contextlib.ExitStack) -> None:
        self._nodes, self._ttl_s = cluster.size, ttl_s
        self._least_left_us, self._lag_us = NO_RENEWAL, 0
        size = math.ceil(count / math.ceil(count / CLIENTS_PER_PROCESS))
        self._processes = [
            stack.enter_context(Generator(cluster.load_command(first, min(size, count - first), ttl_s),
                                          cluster.folder / "clients.log", PATIENCE_S, cluster.load_environment()))
            for first in range(0, count, size)
        ]

    def report(self, nodes: int = 0) -> Report:
        """Combines the reports of all processes."""
        reports = self._collect(nodes)
        return Report(*map(sum, zip(*reports)))._replace(
            renewed_us=max(each.renewed_us for each in reports), least_left_us=self._least_left_us, lag_us=self._lag_us)

    def reset_extremes(self) -> None:
        """The next results of report() have `least_left_us` and `lag_us` since this call."""
        self._collect(0)
        self._least_left_us, self._lag_us = NO_RENEWAL, 0

    def cpu_seconds(self) -> list[float]:
        """For each process."""
        return [cpu_seconds(process.pid) for process in self._processes]

    def start(self) -> None:
        """Starts the idle clients, a few at a time so that their handshakes do not overload the nodes."""
        fewest, progress = math.inf, time.monotonic()
        while True:
            reports = self._collect(self._nodes)
            pending = sum(each.idle + each.starting for each in reports)
            if not pending:
                return
            if pending < fewest:
                fewest, progress = pending, time.monotonic()
            if time.monotonic() - progress > PATIENCE_S:
                raise Failure(f"{pending} clients have no lock, after {PATIENCE_S} s without progress")
            room = max(0, STARTING_MAX - sum(each.starting + each.unconnected for each in reports))
            for process, each in zip(self._processes, reports):
                process.go(f"start {min(room, each.idle)}")
                room -= min(room, each.idle)
            time.sleep(START_POLL_S)

    def wait_renewed(self) -> float | None:
        """Waits until every holder has renewed or lost its lock. Returns the time to the last renewal, if any."""
        mark = time.monotonic()
        for process in self._processes:
            process.go(f"mark {int(mark * 1e6)}")
        while (report := self.report()).unrenewed:
            if time.monotonic() - mark > self._ttl_s + PATIENCE_S:
                raise Failure(f"{report.unrenewed} clients have neither renewed nor lost their locks")
            time.sleep(POLL_S)
        return report.renewed_us / 1e6 - mark if report.renewed_us else None

    def wait_connected(self) -> bool:
        """Returns whether all holders have connected to all nodes within PATIENCE_S."""
        deadline = time.monotonic() + PATIENCE_S
        while self.report(self._nodes).unconnected:
            if time.monotonic() > deadline:
                return False
            time.sleep(POLL_S)
        return True

    def _collect(self, nodes: int) -> list[Report]:
        for process in self._processes:
            process.go(f"report {nodes}")
        reports = [Report(**process.line()) for process in self._processes]
        self._least_left_us = min(self._least_left_us, *(each.least_left_us for each in reports))
        self._lag_us = max(self._lag_us, *(each.lag_us for each in reports))
        return reports
