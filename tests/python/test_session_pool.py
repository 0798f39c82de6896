# SPDX-License-Identifier: Apache-2.0
"""Tests how many idle sessions Client.lock() keeps, and for how long."""

from __future__ import annotations

import asyncio
import contextlib
import unittest
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, lockctl
from lockd.core import session_pool
from lockd.core.engine import Engine
from processes import eventually, eventually_async

KEPT, BURST = 32, 40


class Pool(Cluster):
    def sessions(self) -> set[str]:
        return {session.id for session in self.client.list_sessions() if session.label.startswith(self.name)}

    def burst(self, locks: int = BURST) -> set[str]:
        """Hold the locks at the same time, and return their sessions."""
        with contextlib.ExitStack() as stack:
            names = [f"{self.name}/{number}" for number in range(locks)]
            guards = [stack.enter_context(self.client.lock(name, ttl=LONG_TTL, label=self.name)) for name in names]
            return {guard._attempt.session.id for guard in guards}

    async def burst_async(self, client: lockd.aio.Client) -> None:
        async with contextlib.AsyncExitStack() as stack:
            for number in range(BURST):
                await stack.enter_async_context(client.lock(f"{self.name}/{number}", ttl=LONG_TTL, label=self.name))

    def stop_timers(self) -> mock.Mock:
        return self.enterContext(mock.patch.object(Engine, "post_later", return_value=True))

    def limit_sessions(self, more: int) -> None:
        """Sessions that other tests have left can expire, so the quota can permit more than that."""
        lockctl("rule", "set", "anybody", "all", "--limit", f"sessions={len(self.client.list_sessions()) + more}")
        self.addCleanup(lockctl, "rule", "set", "anybody", "all")

    def test_second_burst_opens_no_session(self) -> None:
        self.stop_timers()
        self.assertEqual(self.burst(), self.burst())

    def test_idle_sessions_are_limited(self) -> None:
        self.stop_timers()
        with mock.patch.object(session_pool, "_IDLE_MAX", BURST - 2):
            self.burst()
        eventually(lambda: len(self.sessions()) == BURST - 2)

    def test_surplus_expires(self) -> None:
        self.burst()
        eventually(lambda: len(self.sessions()) == KEPT)

    def test_surplus_expires_with_asyncio(self) -> None:
        async def main() -> None:
            async with lockd.aio.Client() as client:
                await self.burst_async(client)
                await eventually_async(lambda: len(self.sessions()) == KEPT)

        asyncio.run(main())

    def test_only_unused_surplus_expires(self) -> None:
        timers = self.stop_timers()

        def end_period() -> None:
            eventually(lambda: timers.called)
            expire = timers.call_args.args[1]
            timers.reset_mock()
            self.client._engine.post(expire)
            eventually(lambda: timers.called)

        self.burst()
        eventually(lambda: timers.called)
        self.burst()
        end_period()
        self.assertEqual(len(self.client._backend.pool._idle), BURST)
        used = self.burst(BURST - 3)
        end_period()
        eventually(lambda: self.sessions() == used)

    def test_surplus_is_closed_if_no_timer_can_start(self) -> None:
        self.stop_timers().return_value = False
        self.burst()
        eventually(lambda: len(self.sessions()) == KEPT)

    def test_distinct_labels_leave_no_surplus(self) -> None:
        self.stop_timers()
        for number in range(BURST):
            with self.client.lock(self.name, ttl=LONG_TTL, label=f"{self.name}/{number}"):
                pass
        eventually(lambda: len(self.sessions()) == len(self.client._backend.pool._by_key) == KEPT)

    def test_idle_sessions_yield_to_a_quota(self) -> None:
        self.stop_timers()
        for open_another in (
            lambda: self.client.lock(self.name, ttl=LONG_TTL),
            lambda: self.client.session(LONG_TTL),
            lambda: self.client.acquire_lease(self.name, ttl=LONG_TTL),
        ):
            self.burst()
            self.limit_sessions(0)
            with open_another():
                pass
            lockctl("rule", "set", "anybody", "all")

    def test_idle_sessions_yield_to_concurrent_requests(self) -> None:
        async def main() -> None:
            async with lockd.aio.Client() as client:
                await self.burst_async(client)
                self.limit_sessions(0)
                for session in await asyncio.gather(*(client.session(LONG_TTL) for _ in range(BURST))):
                    await session.close()

        self.stop_timers()
        asyncio.run(main())

    def test_quota_of_sessions_in_use_is_reported(self) -> None:
        self.limit_sessions(0)
        with self.assertRaisesRegex(lockd.Limit, "quota of sessions"), contextlib.ExitStack() as stack:
            for number in range(1000):
                stack.enter_context(self.client.lock(f"{self.name}/{number}", ttl=LONG_TTL))


if __name__ == "__main__":
    unittest.main()
