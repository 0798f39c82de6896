# SPDX-License-Identifier: Apache-2.0
"""lockd behind its Redis gateway."""

from pathlib import Path

from sidebyside.services.lockd import Lockd
from sidebyside.services.service import GATEWAY, wait_until
from sidebyside.system.ports import Ports


class LockdRedis(Lockd):
    """The cluster is that of the service lockd, and the load is that of the service redis."""

    name = "lockd-redis"
    settings = "defaults, with metrics; one lockd-redis process on the same machine"

    def __init__(self, folder: Path, ports: Ports) -> None:
        super().__init__(folder, ports)
        self._address = f"127.0.0.1:{ports.take()}"

    def process_ids(self) -> list[int]:
        return [*self.ids(), GATEWAY]

    def command(self, node: int) -> list[str]:
        if node != GATEWAY:
            return super().command(node)
        gateway = self.build / "gateways/redis/lockd-redis"
        return [str(gateway), "--listen", self._address, "--endpoints", self.endpoints()]

    def start(self) -> None:
        super().start()
        self.start_node(GATEWAY)
        wait_until(self._listens, "lockd-redis listens")

    def _listens(self) -> bool:
        self._check_alive()
        return "listening on" in self.log(GATEWAY).read_text()

    def load_flags(self) -> dict[str, object]:
        return {"endpoints": self._address}
