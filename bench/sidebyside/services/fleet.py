# SPDX-License-Identifier: Apache-2.0
"""The clusters of bench/fleet."""

import resource
import signal
from pathlib import Path

from sidebyside import generator
from sidebyside.services.lockd_web import LockdWeb
from sidebyside.services.secured import SecuredEtcd
from sidebyside.services.service import Service, wait_until
from sidebyside.system.ports import Ports

CAN_STOP_S = 120


def _reaped_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class FleetCluster(Service):
    """A cluster whose totals continue across restarts of its nodes."""

    load_program = Path()
    elected = ""  # A node logs this when it becomes the leader.
    reloads = False  # on SIGHUP

    def __init__(self, folder: Path, ports: Ports) -> None:
        super().__init__(folder, ports)
        self._ended_seconds = dict.fromkeys(self.process_ids(), 0.0)

    def load_command(self, first: int, count: int, ttl_s: int) -> list[str]:
        """The command that runs some of the clients."""
        raise NotImplementedError

    def wait_can_stop(self, node: int) -> None:
        """The check that precedes each node of a rolling restart."""
        raise NotImplementedError

    def end_node(self, node: int, how: int = signal.SIGKILL) -> None:
        before = _reaped_seconds()
        super().end_node(node, how)
        self._ended_seconds[node] += _reaped_seconds() - before

    def total_cpu_seconds(self) -> list[float]:
        """For each node, including its earlier processes."""
        return [seconds + (self.cpu_seconds([node]) if node in self._running else 0)
                for node, seconds in self._ended_seconds.items()]

    def elections(self) -> int:
        """Reads the logs, because an overloaded or frozen node may not answer."""
        return sum(self.log(node).read_text(errors="replace").count(self.elected) for node in self.ids())


class FleetLockd(FleetCluster, LockdWeb):
    """The nodes of docs/SETUP.md, without a gateway."""

    elected = "event=role role=leader "
    reloads = True
    node_flags: list[str] = []

    def start(self) -> None:
        self.start_cluster()
        self.administer("rule", "set", "user:app", "see,lock", "--limit", "sessions=1000000,locks=1000000")

    def command(self, node: int) -> list[str]:
        return super().command(node) + self.node_flags

    def load_command(self, first: int, count: int, ttl_s: int) -> list[str]:
        return [str(self.load_program), self.endpoints(), str(first), str(count), str(1000 * ttl_s)]

    def wait_can_stop(self, node: int) -> None:
        self.administer("health", "--can-stop", str(node), "--wait", f"{CAN_STOP_S}s")


class FleetEtcd(FleetCluster, SecuredEtcd):
    """Each client connects to all members, which is the default of etcd's client."""

    name = "etcd"
    elected = " became leader at term "

    def load_command(self, first: int, count: int, ttl_s: int) -> list[str]:
        flags = generator.flags(endpoints=self.endpoints(), first=first, sessions=count, ttl_ms=1000 * ttl_s)
        return [str(self.load_program), "fleet", *flags]

    def wait_can_stop(self, node: int) -> None:
        wait_until(self.ready, "etcd: all members are healthy", CAN_STOP_S, poll_s=0.2)
