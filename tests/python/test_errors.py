# SPDX-License-Identifier: Apache-2.0
"""The fields of errors, and the refusal of a lock as a decorator."""

import asyncio
import contextlib
import pickle
from collections.abc import Iterator

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from lockd.testing import AsyncFakeGuard, FakeGuard
from processes import PATIENCE


class Fields(Cluster):
    @contextlib.contextmanager
    def raises(self, kind: type[lockd.Error], unavailable: bool) -> Iterator[None]:
        with self.assertRaises(kind) as raised:
            yield
        for error in raised.exception, pickle.loads(pickle.dumps(raised.exception)):
            self.assertEqual((error.lock_name, error.unavailable), (self.name, unavailable), error)

    def test_a_lock_that_is_taken(self) -> None:
        with self.session.acquire(self.name):
            for acquire in self.client.lock, self.client.acquire_lease, self.session.acquire, self.session.acquire_with:
                with self.raises(lockd.Held, False):
                    acquire(self.name, wait=0)
            with self.raises(lockd.Skipped, False):
                self.client.lock([self.name, "a"], once_per=1)
            with self.raises(lockd.Deadline, False):
                self.session.acquire(self.name, timeout=0.05)

    def test_an_outage(self) -> None:
        with contextlib.ExitStack() as outage, self.raises(lockd.LockLost, True):
            with self.client.lock(self.name, ttl=3) as guard:
                outage.enter_context(frozen_node())
                with self.raises(lockd.WaitExpired, True):
                    self.session.acquire(self.name, wait=0.01)
                for call in self.client.holder, self.client.lock:
                    with self.raises(lockd.Error, True):
                        call(self.name, timeout=0.01)
                guard.wait_stop(PATIENCE)

    def test_a_revocation(self) -> None:
        for acquire in self.client.lock, self.client.acquire_lease, self.session.acquire:
            with self.raises(lockd.NotHolder, False), acquire(self.name):
                lockctl("revoke", "--now", self.name)

    def test_a_quota_is_named(self) -> None:
        async def main() -> None:
            async with lockd.aio.Client() as client, client.session(LONG_TTL) as session:
                # Each denial replaces the library's last error.
                calls = (session.acquire(name, wait=0) for name in [self.name, "hidden/lock"] * 8)
                for error in (await asyncio.gather(*calls, return_exceptions=True))[::2]:
                    self.assertIn("quota of locks", str(error))

        self.session.acquire(f"{self.name}/first")
        lockctl("rule", "set", "anybody", "all", "--limit", "locks=1")
        self.addCleanup(lockctl, "rule", "set", "anybody", "all")
        for acquire in self.client.lock, self.client.acquire_lease, self.session.acquire, self.session.acquire_with:
            self.assertRaisesRegex(lockd.Limit, "quota of locks", acquire, self.name)
        asyncio.run(main())


class Decorators(Cluster):
    def test_the_lock_is_released_without_a_cooldown(self) -> None:
        for acquire in (self.client.lock, lambda name: self.client.lock(name, once_per=LONG_TTL),
                        lambda name: self.client.acquire_lease(name, ttl=LONG_TTL), self.session.acquire,
                        self.session.acquire_with, lambda name: self.session.campaign(name, ""), FakeGuard):
            self.assertRaisesRegex(TypeError, "decorator; write `with", acquire(self.name), print)
            self.assert_released(acquire)

    def test_a_running_block_keeps_its_lock(self) -> None:
        with self.client.lock(self.name) as guard:
            self.assertRaises(lockd.Misuse, guard, print)
            self.assertTrue(guard.valid)

    def test_asyncio_acquires_nothing(self) -> None:
        async def main() -> None:
            async with lockd.aio.Client() as client:
                for block in client.lock(self.name), AsyncFakeGuard():
                    self.assertRaisesRegex(TypeError, "decorator; write `async with", block, print)
                self.assertIsNone(await client.holder(self.name))

        asyncio.run(main())
