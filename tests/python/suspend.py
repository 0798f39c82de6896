# SPDX-License-Identifier: Apache-2.0
"""The cost of held locks with asyncio, and their signals after a suspend. Both back ends run these tests."""

import asyncio
import contextlib
import time
from unittest import mock

import lockd
import lockd.aio
from lockd.core.clock import now
from processes import PATIENCE, TIMING, eventually_async

LOCKS, TTL = 200, 600


class HeldLockTests:
    def with_held_locks(self, test):
        """Each lock has a task that holds it, and another that awaits its signal."""

        async def hold(client, name):
            with contextlib.suppress(lockd.LockLost):
                async with client.lock(name, ttl=TTL) as guard:
                    guards.append(guard)
                    tasks.append(asyncio.ensure_future(guard.wait_stop()))
                    await asyncio.Event().wait()

        async def main():
            async with lockd.aio.Client() as client:
                tasks.extend(asyncio.ensure_future(hold(client, f"{self.name}/{i}")) for i in range(LOCKS))
                await eventually_async(lambda: len(guards) == LOCKS)
                await asyncio.sleep(0.5)
                try:
                    await test(guards, tasks)
                finally:
                    for task in tasks:
                        task.cancel()
                    await asyncio.wait(tasks)

        guards, tasks = [], []
        asyncio.run(main(), debug=False)

    def test_held_locks_are_not_polled(self):
        async def test(guards, _tasks):
            kind, began = type(guards[0]._attempt), time.monotonic()
            with mock.patch.object(kind, "_update_signals", autospec=True, side_effect=kind._update_signals) as polls:
                await asyncio.sleep(2)
            self.assertLess(polls.call_count / (time.monotonic() - began), LOCKS / 2)

        self.with_held_locks(test)

    def test_all_holders_are_cancelled_soon_after_a_suspend(self):
        """The leases end, while the clock of the event loop stands still and no notification arrives."""

        async def test(guards, tasks):
            began = time.monotonic()
            with mock.patch("lockd.core.engine.now", lambda: now() + TTL), self.ended_leases():
                await eventually_async(lambda: all(guard._has_signalled_ending for guard in guards))
                self.assertLess(time.monotonic() - began, 1 if TIMING else 10)
                await asyncio.wait_for(asyncio.gather(*tasks), PATIENCE)

        self.with_held_locks(test)
