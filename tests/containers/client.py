# SPDX-License-Identifier: Apache-2.0
"""Acquires locks with the image's lockctl, which runs in separate client containers."""
import re
import time

from runtime import Container, Runtime, confirm

TTL_S = 10  # lockctl's default
PRINT_TOKEN = 'echo "token $LOCKD_TOKEN"'


def token_of(container: Container) -> int:
    match = re.search(r"^token (\d+)$", container.log(), re.MULTILINE)
    return int(match[1]) if match else 0


class Client:
    def __init__(self, runtime: Runtime, endpoints: str, search: str = "") -> None:
        self.runtime, self.endpoints, self.search = runtime, endpoints, search

    def lockctl(self, *arguments: str) -> Container:
        return Container(self.runtime, "client", {"LOCKD_ENDPOINTS": self.endpoints}, ["lockctl", *arguments],
                         search=self.search)

    def lock(self, *arguments: str) -> Container:
        return self.lockctl("lock", "job", *arguments)

    def start_cooldown(self, name: str) -> None:
        """A cooldown marks the cluster's state, because it survives a recovery and a restore."""
        container = self.lockctl("lock", name, "--once-per", "1h", "--timeout", "60s", "--", "true")
        assert container.remove() == 0, container.log()

    def has_cooldown(self, name: str) -> bool:
        container = self.lockctl("why", name, "--timeout", "60s")
        status = container.remove()
        assert status in (0, 1), container.log()
        return status == 0

    def verify_voters(self, *nodes: int) -> None:
        """Checks that the cluster is healthy, and has exactly these members."""
        health = self.lockctl("health", "--wait", "60s")
        assert health.remove() == 0, health.log()
        members = self.lockctl("cluster", "members", "--timeout", "60s")
        assert members.remove() == 0, members.log()
        roles = dict(re.findall(r"^ *(\d+) +(\S+)", members.log(), re.MULTILINE))
        assert sorted(map(int, roles)) == [*nodes] and set(roles.values()) <= {"leader", "voter"}, members.log()
        print(f"ok: the voters are {nodes}", flush=True)

    def take(self) -> int:
        """Acquires and releases the lock, and returns the fencing token."""
        container = self.lock("--wait", "60s", "--", "sh", "-c", PRINT_TOKEN)
        assert container.remove() == 0, container.log()
        print(f"ok: took a lock through {self.endpoints}", flush=True)
        return token_of(container)

    def hold(self) -> Container:
        holder = self.lock("--", "sh", "-c", f"{PRINT_TOKEN}; exec sleep infinity")
        confirm("a client holds the lock", lambda: token_of(holder))
        return holder

    def verify_and_release(self, holder: Container) -> None:
        """Checks that the holder still renews its lease, and that the next holder gets a greater fencing token."""
        time.sleep(TTL_S + 2)
        assert holder.process.poll() is None, f"the holder lost its lock: {holder.log()}"
        rival = self.lock("--try", "--", "true")
        assert rival.remove() == 75, f"the lock is not held: {rival.log()}"
        print("ok: the client has kept its lock", flush=True)
        holder.terminate()
        holder.remove()
        assert self.take() > token_of(holder)
