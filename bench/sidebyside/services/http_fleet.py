# SPDX-License-Identifier: Apache-2.0
"""The clusters of bench/http-fleet."""

import ssl
import time
import urllib.request
from pathlib import Path

from sidebyside import build, generator
from sidebyside.services.fleet import FleetCluster, FleetEtcd, FleetLockd
from sidebyside.services.lockd import Lockd
from sidebyside.services.other_build import OtherLockd
from sidebyside.services.service import GATEWAY
from sidebyside.system.cpu_quota import Quota
from sidebyside.system.ports import Ports
from sidebyside.system.process import output, take_peak_resident_bytes
from sidebyside.workloads.form_programs import SOURCES
from sidebyside.workloads.python_package import INTERPRETER, find_package

RENEWALS_PER_TTL = 5
# The most clients and locks of one process. Go and tunnels stay below a limit of 20,000 open files. The clients of the
# others share one event loop or interpreter lock, and Java and Python have a thread for each acquire.
PER_PROCESS = {"go": (2000, 10_000), "java": (1000, 5000), "node": (1000, 10_000), "python": (100, 1000)}
TUNNEL_CLIENTS_PER_PROCESS = 1000


class HttpCluster(FleetCluster):
    """The gateways are processes like the nodes, with the numbers that follow theirs."""

    gateways: tuple[int, ...] = ()
    ttl_s = 10

    def process_ids(self) -> list[int]:
        return [*self.ids(), *self.gateways]

    def holders_command(self, prefix: str, clients: int, locks: int) -> list[str]:
        """The command that runs some of the clients."""
        raise NotImplementedError

    def holders_environment(self) -> dict[str, str]:
        return self.load_environment()

    def holders_per_process(self) -> tuple[int, int]:
        """The most clients, and the most locks."""
        return PER_PROCESS["go"]

    def take_gateway_peaks(self) -> list[int]:
        """The peak resident bytes of each gateway since the previous call; 0 if it does not run."""
        return [take_peak_resident_bytes(self.pid(each)) if each in self._running else 0 for each in self.gateways]

    def limit(self, quota: Quota, cores: float) -> None:
        """Also applies to the processes that start later."""
        self.launcher = lambda _: quota.launcher()
        for process in self._running:
            quota.limit(self.pid(process), cores)

    def restore(self) -> None:
        """Starts the processes that do not run, and waits until all serve."""
        for process in self.process_ids():
            if process not in self._running:
                self.start_node(process)
        self.wait_ready()

    def busiest_gateway(self) -> int:
        """Takes the time in which every client renews once."""
        before = {gateway: self.cpu_seconds([gateway]) for gateway in self.gateways}
        time.sleep(self.ttl_s / RENEWALS_PER_TTL)
        return max(self.gateways, key=lambda gateway: self.cpu_seconds([gateway]) - before[gateway])


class HttpLockd(HttpCluster, FleetLockd):
    gateways: tuple[int, ...] = (4, 5)
    drain_s = 20
    language = "go"

    def __init__(self, folder: Path, ports: Ports) -> None:
        super().__init__(folder, ports)
        self._addresses = {gateway: f"127.0.0.1:{ports.take()}" for gateway in self.gateways}
        self._can_drain = "--drain" in output([str(self.build / "web/lockd-web"), "--help"])

    def command(self, node: int) -> list[str]:
        if node not in self.gateways:
            return super().command(node)
        command = super().command(GATEWAY)
        command[command.index("--listen") + 1] = self._addresses[node]
        return command + (["--drain", f"{self.drain_s}s"] if self._can_drain and self.drain_s else [])

    def ready(self) -> bool:
        try:
            for gateway in self._running.keys() & self.gateways:
                context = ssl.create_default_context(cafile=self.folder / "certs/ca.crt")
                urllib.request.urlopen(f"https://{self._addresses[gateway]}/readyz", timeout=5, context=context).close()
        except OSError:
            return False
        return super().ready()

    def holders_command(self, prefix: str, clients: int, locks: int) -> list[str]:
        urls = ",".join(f"https://{address}" for address in self._addresses.values())
        if self.tunnels:
            flags = generator.flags(endpoints=urls, prefix=prefix, sessions=clients, ttl_ms=1000 * self.ttl_s)
            return [str(Lockd.build / "bench/load/load-lockd"), "holders", *flags]
        built = f"{Lockd.build}/bench/load/{self.label_prefix}"
        programs = {
            "go": [f"{built}load-forms-go"],
            # A JVM that is killed would leave its performance counters in /tmp.
            "java": ["java", "-XX:+PerfDisableSharedMem", "-cp", f"{built}forms-java", "Fleet"],
            "node": ["node", str(SOURCES / "fleet.js")],
            "python": [INTERPRETER, "-B", str(SOURCES / "forms_fleet.py")],
        }
        return [*programs[self.language], urls, str(locks), str(clients), str(self.ttl_s), prefix]

    def holders_environment(self) -> dict[str, str]:
        if self.tunnels:
            return {**self.tunnel_environment(), "LD_LIBRARY_PATH": str(self.build / "client-lib")}
        return {**super().holders_environment(), "PYTHONPATH": str(find_package(self.build)),
                "LOCKD_BENCH_NODE_PACKAGE": str(build.source_tree(self.build) / "sdk/node")}

    def holders_per_process(self) -> tuple[int, int]:
        return (TUNNEL_CLIENTS_PER_PROCESS,) * 2 if self.tunnels else PER_PROCESS[self.language]

    def load_environment(self) -> dict[str, str]:
        return {**super().load_environment(), "SSL_CERT_FILE": f"{self.folder}/certs/ca.crt"}


class OtherHttpLockd(OtherLockd, HttpLockd):
    """The nodes, the gateways and the package of the second build."""


class HttpEtcd(HttpCluster, FleetEtcd):
    def holders_command(self, prefix: str, clients: int, locks: int) -> list[str]:
        flags = generator.flags(endpoints=self.endpoints(), prefix=prefix, sessions=clients, locks=locks,
                                ttl_ms=1000 * self.ttl_s)
        return [str(Lockd.build / "bench/load/load-etcd"), "mutexes", *flags]
