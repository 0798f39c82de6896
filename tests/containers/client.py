# SPDX-License-Identifier: Apache-2.0
"""Acquires locks with the image's lockctl, which runs in separate client containers."""
import re
import time

from runtime import Container, Runtime, eventually

TTL_S = 10  # lockctl's default
PRINT_TOKEN = 'echo "token $LOCKD_TOKEN"'


def token_of(container: Container) -> int:
    match = re.search(r"^token (\d+)$", container.log(), re.MULTILINE)
    return int(match[1]) if match else 0


class Client:
    def __init__(self, runtime: Runtime, endpoints: str, search: str = "") -> None:
        self.runtime, self.endpoints, self.search = runtime, endpoints, search

    def lock(self, *arguments: str) -> Container:
        return Container(self.runtime, "client", {"LOCKD_ENDPOINTS": self.endpoints},
                         ["lockctl", "lock", "job", *arguments], search=self.search)

    def take(self) -> int:
        """Acquires and releases the lock, and returns the fencing token."""
        container = self.lock("--wait", "60s", "--", "sh", "-c", PRINT_TOKEN)
        assert container.remove() == 0, container.log()
        print(f"ok: took a lock through {self.endpoints}", flush=True)
        return token_of(container)

    def hold(self) -> Container:
        holder = self.lock("--", "sh", "-c", f"{PRINT_TOKEN}; exec sleep infinity")
        eventually("a client holds the lock", lambda: token_of(holder))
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
