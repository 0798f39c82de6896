# SPDX-License-Identifier: Apache-2.0
"""Tests of the asyncio API."""

import asyncio
import contextlib
import functools
import unittest
from collections.abc import Awaitable, Callable
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from processes import eventually_async


def with_session(test: Callable[..., Awaitable[None]]) -> Callable[[Cluster], None]:
    """Run a coroutine as a test, and pass it a client and a session."""

    async def main(self: Cluster) -> None:
        async with lockd.aio.Client() as client, client.session(LONG_TTL) as session:
            await test(self, client, session)

    return functools.wraps(test)(lambda self: asyncio.run(main(self)))


class Locks(Cluster):
    @with_session
    async def test_value_changes_apply_in_order_to_every_lock_of_a_hold(self, client, session) -> None:
        names = self.name + "/a", self.name + "/b"
        async with session.acquire_with(*names) as hold:
            await asyncio.gather(*(hold.set_value(str(number)) for number in range(10)))
            self.assertEqual([(await client.holder(name)).value for name in names], ["9", "9"])

    @with_session
    async def test_many_tasks_take_turns_without_a_thread(self, client, session) -> None:
        tokens = []

        async def work() -> None:
            async with session.acquire(self.name) as lock:
                tokens.append(lock.token)
                await asyncio.sleep(0)
                self.assertEqual(tokens[-1], lock.token)

        with mock.patch("lockd.core.engine.start_thread", side_effect=AssertionError):
            await client.session()
            async with client.watch(self.name), client.observe(self.name):
                await asyncio.gather(*(work() for _ in range(100)))
                await (await session.acquire_with(self.name, cache=True)).release()
        self.assertEqual(tokens, sorted(set(tokens)))

    @with_session
    async def test_options_and_errors(self, client, session) -> None:
        async with session.acquire_with(self.name, value="mine") as hold:
            self.assertEqual((await client.holder(self.name)).token, hold.token)
            with self.assertRaises(lockd.Held):
                await session.acquire(self.name, wait=0)
            with self.assertRaises(lockd.Deadline):
                await session.acquire(self.name, timeout=0.01)
            await hold.share()
            async with session.acquire_with(self.name, shared=True) as reader:
                self.assertEqual(reader.token, hold.token)
        self.assert_released()
        with self.assertRaises(lockd.Invalid):
            await client.session(1)
        with self.assertRaisesRegex(lockd.Misuse, "1 to 512 bytes"):
            await asyncio.create_task(session.acquire(""))

    @with_session
    async def test_repeated_release_waits_for_the_confirmation(self, client, session) -> None:
        hold = await session.acquire_with(self.name)
        with frozen_node():
            for _ in range(2):
                with self.assertRaises(lockd.Deadline):
                    await hold.release(timeout=0.02)
        await hold.release()
        self.assertIsNone(self.client.holder(self.name))
        await hold.release()

    @with_session
    async def test_leader_waits_for_its_loss(self, client, session) -> None:
        recalls = asyncio.Queue()
        with self.assertRaises(lockd.NotHolder):
            async with session.campaign(self.name, "old", on_recall=recalls.put_nowait) as lock:
                self.assertFalse(await lock.wait_lost(0.01))
                lockctl("recall", self.name)
                self.assertEqual([await lock.wait_recalled(), await recalls.get()], [lockd.Recall.WANTED] * 2)
                lockctl("revoke", "--now", self.name)
                self.assertTrue(await lock.wait_lost())

    @with_session
    async def test_closing_ends_the_waits(self, client, session) -> None:
        lock = await session.acquire(self.name)
        tasks = asyncio.gather(session.acquire(self.name), lock.wait_lost(), return_exceptions=True)
        await asyncio.sleep(0)
        self.assertTrue(await session.close())
        error, lost = await tasks
        self.assertEqual((type(error), lost), (lockd.Closed, True))
        await client.close()
        with self.assertRaises(lockd.Closed):
            await client.session()

    @with_session
    async def test_another_loop_is_refused(self, client, session) -> None:
        with self.assertRaisesRegex(lockd.Misuse, "^[^:]*: the client belongs to another event loop"):
            await asyncio.to_thread(asyncio.run, client.holder(self.name))


class Cancellation(Cluster):
    @with_session
    async def test_before_and_after_each_answer(self, client, session) -> None:
        """Cancel the task after 0, 1, 2 ... loop iterations. The node answers before each iteration."""

        async def work(acquire) -> None:
            async with acquire(self.name):
                await asyncio.sleep(0)

        for acquire in (session.acquire, session.acquire_with):
            for iterations in range(100):
                task = asyncio.create_task(work(acquire))
                for _ in range(iterations):
                    self.client.holder(self.name)
                    await asyncio.sleep(0)
                finished = not task.cancel()
                await asyncio.wait([task])
                await asyncio.to_thread(self.assert_released, iterations)
                if finished:
                    break

    @with_session
    async def test_waiter_leaves_the_queue(self, client, session) -> None:
        with self.session.acquire(self.name):
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(session.acquire(self.name), 0.05)
            await eventually_async(lambda: not self.waiting())

    @with_session
    async def test_abandoned_sessions_are_reused_or_closed(self, client, session) -> None:
        with frozen_node():
            for label in "aaab":
                with self.assertRaises(lockd.Deadline):
                    await client.session(label=label, timeout=0.01)
            self.assertEqual(sum(map(len, lockd.core.session_state._abandoned.values())), 2)
            reusing = asyncio.create_task(client.session(label="a"))
            await asyncio.sleep(0)
        async with await reusing as reused, reused.acquire(self.name):
            self.assertEqual(self.client.holder(self.name).label, "a")
        await eventually_async(lambda: not lockd.core.session_state._abandoned and len(client._engine.parts) <= 1)


class Streams(Cluster):
    @with_session
    async def test_watch(self, client, session) -> None:
        async with client.watch(self.name) as watch:
            start = watch.resume
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(watch.next_event(), 0.01)
            await (await session.acquire(self.name)).release()
            kinds = []
            async for event in watch:
                kinds.append(event.kind)
                if event.kind == lockd.NewsKind.RELEASED:
                    await watch.close()
        self.assertEqual(kinds, [lockd.NewsKind.GRANTED, lockd.NewsKind.RELEASED])
        async with client.watch(self.name, start) as watch:
            self.assertEqual((await watch.next_event()).kind, lockd.NewsKind.GRANTED)

    @with_session
    async def test_observation(self, client, session) -> None:
        async with client.observe("hidden/one") as hidden:
            with self.assertRaises(lockd.Denied):
                await hidden.next_event()
        await session.campaign(self.name, "me")
        values = []
        async for event in await client.observe(self.name):
            values.append(event.value)
            await client.close()
        self.assertEqual(values, ["me"])


if __name__ == "__main__":
    unittest.main()
