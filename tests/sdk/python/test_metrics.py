# SPDX-License-Identifier: Apache-2.0
"""The fields of errors over HTTP, and the wrapper of docs/PYTHON.md with both back ends and both APIs."""
import re
from pathlib import Path

import lockd
from gateway_fixture import BUILD, LONG_TTL, GatewayTest, cluster
from processes import PATIENCE

PAGE = (Path(__file__).resolve().parents[3] / "docs/PYTHON.md").read_text()
WRAPPER = re.search(r"## Metrics\n.*?```python\n(.*?)```", PAGE, re.DOTALL)[1]

# In the form for asyncio. `scheme` is that of the back end, and `revoke` is a command.
PROGRAM = """
import asyncio, lockd.aio, socket, subprocess, unittest
raises = unittest.TestCase().assertRaises

async def main():
    async with lockd.aio.Client() as client:
        async with measured_lock(client, name, "free", ttl=600):
            with raises(lockd.WaitExpired):
                async with measured_lock(client, name, "busy", wait=0.01, timeout=60):
                    pass
        with raises(lockd.LockLost):
            async with measured_lock(client, name + "/outer", "outer", ttl=600):
                async with measured_lock(client, name, "revoked", ttl=600):
                    subprocess.run(revoke, check=True, capture_output=True)
    with socket.socket() as down:
        down.bind(("127.0.0.1", 0))
        async with lockd.aio.Client(f"{scheme}127.0.0.1:{down.getsockname()[1]}") as client:
            with raises(lockd.Deadline):
                async with measured_lock(client, name, "down", timeout=0.1):
                    pass

asyncio.run(main())
found = sorted(" ".join(sample.labels.values()) for metric in (WAITS, HOLDS) for sample in metric.collect()[0].samples
               if sample.name.endswith("_count") and sample.value == 1)
assert found == ["busy taken", "down unavailable", "free acquired", "free released", "outer acquired", "outer released",
                 "revoked acquired", "revoked lost"], found
"""


class Metrics(GatewayTest):
    def check_wrapper(self, scheme: str, **variables: object) -> None:
        if not Path("/usr/lib/python3/dist-packages/prometheus_client").exists():
            print("skipped: the metrics example needs Debian's python3-prometheus-client")
            return
        revoke = [*cluster.as_user("admin"), f"LOCKD_ENDPOINTS={cluster.endpoints}", str(BUILD / "cli/lockctl"),
                  "revoke", "--now", self.name]
        blocking = WRAPPER + re.sub(r"async |asyncio\.run|\.aio", "", PROGRAM)
        for_asyncio = re.sub(r"\b(def|with) ", r"async \1 ", WRAPPER).replace("guard.wait_", "await guard.wait_")
        for source in blocking, for_asyncio.replace("contextmanager", "asynccontextmanager") + PROGRAM:
            self.run_program(source, "/usr/bin/python3", f"scheme, revoke = {scheme, revoke}", **variables)

    def test_wrapper_over_http(self) -> None:
        self.check_wrapper("http://")

    def test_wrapper_with_the_c_library(self) -> None:
        if re.search("^LOCKD_SANITIZE:STRING=.", (BUILD / "CMakeCache.txt").read_text(), re.MULTILINE):
            print("skipped: the metrics example with the C library, which Python cannot load with sanitizers")
            return
        user = cluster.files / "users/operator"
        self.check_wrapper("", LD_LIBRARY_PATH=BUILD / "client-lib", LOCKD_ENDPOINTS=cluster.endpoints,
                           LOCKD_TLS_CERT=user / "user.crt", LOCKD_TLS_KEY=user / "user.key")

    def test_a_timeout_in_the_queue_is_no_outage_after_a_failover(self) -> None:
        proxy = self.proxy(acquire=lambda exchange: exchange.relay() if exchange.number else exchange.drop())
        with self.client.lock(self.name, ttl=LONG_TTL), lockd.Client(proxy.url) as client:
            with self.assertRaises(lockd.Deadline) as raised:
                client.lock(self.name, timeout=3)
        self.assertEqual((raised.exception.lock_name, raised.exception.unavailable), (self.name, False))

    def test_a_loss_in_an_outage(self) -> None:
        proxy = self.proxy(renew=lambda exchange: exchange.fail(503, "UNREACHABLE"))
        with lockd.Client(proxy.url) as client, self.assertRaises(lockd.LockLost) as raised:
            with client.lock(self.name, ttl=3) as guard:
                guard.wait_stop(PATIENCE)
        self.assertEqual((raised.exception.lock_name, raised.exception.unavailable), (self.name, True))

    def test_a_failed_gateway_does_not_hide_a_limit(self) -> None:
        full = self.proxy(acquire=lambda exchange: exchange.fail(503, "LIMIT"))
        down = self.proxy(acquire=lambda exchange: exchange.drop())
        with lockd.Client(f"{full.url},{down.url}") as client:
            self.assertRaisesRegex(lockd.Deadline, "injected failure", client.lock, self.name, timeout=3)
