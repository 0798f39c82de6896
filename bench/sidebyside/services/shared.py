# SPDX-License-Identifier: Apache-2.0
"""The clusters of bench/mistakes, which the users `app` and `careless` share."""

import contextlib
import re
import urllib.request
from pathlib import Path

from sidebyside.services.etcd import Etcd
from sidebyside.services.lockd import SAMPLE
from sidebyside.services.lockd_web import LockdWeb
from sidebyside.services.other_build import OtherLockd
from sidebyside.services.service import GATEWAY, wait_until
from sidebyside.system.ports import Ports
from sidebyside.system.process import Failure

APP_PREFIX = "locks/app/"
REDIS_GATEWAY = -1
CONNECTIONS_MAX = 8192
# A node does not use these descriptors for clients. It also allows at least this many connections.
DESCRIPTORS_RESERVED = 384


class SharedLockd(LockdWeb):
    """The configuration of docs/SETUP.md, with both gateways."""

    users = ("app", "careless")
    groups = 1
    connections = CONNECTIONS_MAX

    def __init__(self, folder: Path, ports: Ports) -> None:
        super().__init__(folder, ports)
        self.redis_address = f"127.0.0.1:{ports.take()}"

    def start(self) -> None:
        super().start()
        self.administer("rule", "set", "user:careless", "see,lock")
        self.administer("rule", "set", "user:app", "see,lock", APP_PREFIX)
        self.start_node(REDIS_GATEWAY)
        wait_until(lambda: "listening on" in self.log(REDIS_GATEWAY).read_text(), "lockd-redis listens")

    def command(self, node: int) -> list[str]:
        if node == GATEWAY:
            return super().command(node)
        if node == REDIS_GATEWAY:
            addresses = ["--listen", self.redis_address, "--endpoints", self.endpoints()]
            return [str(self.build / "gateways/redis/lockd-redis"), *addresses, *self._gateway_options("redis")]
        command = [*super().command(node), "--groups", str(self.groups)]
        if self.connections < CONNECTIONS_MAX:
            return ["prlimit", f"--nofile={self.connections + DESCRIPTORS_RESERVED}", *command]
        return command

    def ready(self) -> bool:
        """Also waits until the leaders of the groups are spread over the nodes."""
        if not super().ready():
            return False
        led = self.summed("lockd_raft_is_leader")
        return sum(led) == self.groups and max(led) - min(led) <= 1

    def environment_of(self, user: str) -> dict[str, str]:
        return {**self.load_environment(), **self.credentials(user), "LOCKCTL": str(self.build / "cli/lockctl")}

    def transfer(self) -> None:
        """An overloaded cluster may not confirm the transfer, so the caller must check terms() afterwards."""
        with contextlib.suppress(Failure):
            self.administer("cluster", "transfer")

    def terms(self) -> int:
        return int(max(self.summed("lockd_raft_term")))

    def unplanned_elections(self) -> int:
        return int(sum(self.summed("lockd_raft_failovers_total")))

    def list_requests(self) -> int:
        return int(sum(self.metrics(node)['lockd_requests_total{verb="list"}'] for node in self.ids()))


class OtherSharedLockd(OtherLockd, SharedLockd):
    """The nodes, gateways and library of the second build."""


class SharedEtcd(Etcd):
    """etcd runs without authentication, so it cannot tell the users apart."""

    groups = 1
    _transfers = 0

    def environment_of(self, _user: str) -> dict[str, str]:
        return {}

    def transfer(self) -> None:
        members = [member["Status"] for member in self._status()]
        followers = [each["header"]["member_id"] for each in members if each["header"]["member_id"] != each["leader"]]
        if not followers or "transferred" not in self._control("move-leader", f"{followers[0]:x}", timeout="9s"):
            raise Failure("etcd: the leader transfer failed")
        self._transfers += 1

    def terms(self) -> int:
        return max(member["Status"]["raftTerm"] for member in self._status())

    def unplanned_elections(self) -> int:
        return self.terms() - self._transfers

    def list_requests(self) -> int:
        total = 0.0
        for port in self.client_port.values():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=60) as reply:
                total += sum(float(value) for name, value in SAMPLE.findall(reply.read().decode())
                             if re.match('grpc_server_started_total.*"Range"', name))
        return int(total)
