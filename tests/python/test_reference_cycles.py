# SPDX-License-Identifier: Apache-2.0
"""Tests that reference counting frees the objects of a lock. With many callers, the cycle collector is expensive."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import unittest
import weakref

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster
from lockd.core.claim import Claim
from lockd.core.lock_attempt import LockAttempt
from processes import eventually, eventually_async

LOCK_OPTIONS = {}, {"shared": True}, {"release_nowait": True}, {"once_per": 0.001}


class WithoutCollector(Cluster):
    def setUp(self) -> None:
        super().setUp()
        gc.collect()
        gc.disable()
        self.addCleanup(gc.enable)

    def remaining(self) -> list[object]:
        """Every other object of a lock, such as its guard, refers to one of these."""
        objects = [each for each in gc.get_objects() if type(each) in (LockAttempt, *Claim.__subclasses__())]
        return [each for each in objects if self.name in each.doing]

    def assert_freed(self) -> None:
        eventually(lambda: not self.remaining(), lambda: f"not freed: {self.remaining()}")

    def test_lock(self) -> None:
        for number, options in enumerate(LOCK_OPTIONS):
            with self.client.lock(f"{self.name}/{number}", ttl=LONG_TTL, **options):
                pass
        self.assert_freed()

    def test_lock_with_several_names_and_a_changed_value(self) -> None:
        with self.client.lock([self.name, self.name + "/2"], ttl=LONG_TTL) as guard:
            guard.set_value("value")
        del guard
        self.assert_freed()

    def test_refused_lock_and_failed_block(self) -> None:
        with contextlib.suppress(lockd.Held), self.client.lock(self.name, ttl=LONG_TTL):
            self.client.lock(self.name, ttl=LONG_TTL, wait=0)
        self.assert_freed()

    def test_lead(self) -> None:
        self.client.lead(self.name, lambda guard: guard.wait_stop(0.001), ttl=LONG_TTL)
        self.assert_freed()

    def test_session_calls(self) -> None:
        for acquire in self.session.acquire, self.session.acquire_with:
            for options in {}, {"on_recall": print}:
                with acquire(self.name, **options):
                    pass
                acquire(self.name, **options).release(timeout=None)
        self.assert_freed()

    def test_asyncio(self) -> None:
        async def main() -> None:
            async with lockd.aio.Client() as client, client.session(LONG_TTL) as session:
                for number, options in enumerate(LOCK_OPTIONS):
                    async with client.lock(f"{self.name}/{number}", ttl=LONG_TTL, **options):
                        await asyncio.sleep(0.001)
                await client.lead(self.name, lambda guard: guard.set_value("value"), ttl=LONG_TTL)
                async with session.acquire(self.name), session.acquire_with(self.name + "/hold"):
                    pass
                await eventually_async(lambda: not self.remaining(), lambda: f"not freed: {self.remaining()}")

        asyncio.run(main())

    def test_block_keeps_its_session_and_client(self) -> None:
        for acquire in lambda: owners[0].lock(self.name), lambda: owners[0].session().acquire(self.name):
            owners = [lockd.Client()]
            client = weakref.ref(owners[0])
            with acquire():
                owners.clear()
                gc.collect()
                owners.append(client())
            owners[0].close()


if __name__ == "__main__":
    unittest.main()
