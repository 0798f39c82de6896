# SPDX-License-Identifier: Apache-2.0
"""Tests of Client.lock() and Client.lead() with asyncio."""

import asyncio
import contextlib
import functools
import sys
import time
import unittest
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from lockd import StopReason
from lockd.library import atomic
from processes import PATIENCE, TIMING, eventually, eventually_async
from suspend import HeldLockTests


def with_client(test):
    """Run a coroutine as a test. No cancellation of the guards may remain in its task."""

    async def main(self):
        async with lockd.aio.Client() as client:
            await test(self, client)
            await asyncio.sleep(0.01)
            if sys.version_info >= (3, 11):
                self.assertEqual(asyncio.current_task().cancelling(), 0)

    return functools.wraps(test)(lambda self: asyncio.run(main(self)))


async def forever():
    await asyncio.Event().wait()


async def until_cancelled():
    with contextlib.suppress(asyncio.CancelledError):
        await forever()


class Lock(Cluster):
    @with_client
    async def test_tasks_take_turns(self, client):
        tokens = []

        async def work():
            async with client.lock(self.name) as guard:
                tokens.append(guard.token)
                await guard.set_value(str(guard.token))
                self.assertEqual((await client.holder(self.name)).value, str(tokens[-1]))

        await asyncio.gather(*(work() for _ in range(50)))
        self.assertEqual(tokens, sorted(set(tokens)))

    @with_client
    async def test_requests_are_batched_only_during_a_burst(self, client):
        async def work(number):
            for _ in range(3):
                async with client.lock(f"{self.name}/{number}", ttl=LONG_TTL):
                    pass

        async def stall_until_batched():
            """Results accumulate while the loop is blocked."""
            while not any(call.args[1] for call in batching.mock_calls):
                tasks = asyncio.gather(*map(work, range(100)))
                while not tasks.done():
                    await asyncio.sleep(0)
                    time.sleep(0.01)
                await tasks

        with mock.patch.object(atomic, "lockd_set_batching", wraps=atomic.lockd_set_batching) as batching:
            await asyncio.gather(*map(work, range(8)))
            self.assertFalse(any(call.args[1] for call in batching.mock_calls))
            await asyncio.wait_for(stall_until_batched(), PATIENCE)
            self.assertFalse(batching.call_args.args[1])

    @with_client
    async def test_interrupted_block_raises_the_reason(self, client):
        for command, error in (("recall",), lockd.Recalled), (("revoke", "--now"), lockd.LockLost):
            with self.assertRaises(error):
                async with client.lock(self.name):
                    lockctl(*command, self.name)
                    await forever()
            self.assertIsNone(self.client.holder(self.name))

    @with_client
    async def test_block_drains_after_a_recall(self, client):
        async with client.lock(self.name, max_hold=0.05) as guard:
            helper = asyncio.create_task(guard.wait_stop())
            await until_cancelled()
            self.assertEqual([await helper, await guard.wait_ending(0.05)], [StopReason.RECALLED, False])
            self.assertTrue(guard.valid)

    @with_client
    async def test_drain_is_cancelled_when_the_lock_ends(self, client):
        with self.assertRaises(lockd.LockLost):
            async with client.lock(self.name, max_hold=0.05):
                await until_cancelled()
                lockctl("revoke", "--now", self.name)
                await until_cancelled()

    @with_client
    async def test_signal_precedes_the_end_of_the_lease_and_the_client_works_after_the_outage(self, client):
        with self.assertRaises(lockd.LockLost):
            async with client.lock(self.name, ttl=4, margin=2) as guard:
                helper = asyncio.create_task(guard.wait_ending())
                with frozen_node():
                    await until_cancelled()
                    self.assertEqual((guard.stop_reason, await helper), (StopReason.LOST, True))
                    self.assertTrue(guard.valid or not TIMING)  # a busy machine can use up the margin
                    await eventually_async(lambda: not guard.valid)
        async with client.lock(self.name, ttl=4) as guard:
            self.assertTrue(guard.valid)

    @with_client
    async def test_cancellation_is_repeated_after_the_loss(self, client):
        with self.assertRaises(lockd.LockLost):
            async with client.lock(self.name):
                lockctl("revoke", "--now", self.name)
                for _ in range(3):
                    with self.assertRaises(asyncio.CancelledError):
                        await asyncio.sleep(PATIENCE)

    @with_client
    async def test_lock_is_kept_until_its_thread_returns(self, client):
        def work(guard, *, seconds):
            eventually(lambda: guard.stop_reason)
            time.sleep(seconds)
            holders.append(self.client.holder(self.name))

        holders = []
        with self.assertRaises(lockd.Recalled):
            async with client.lock(self.name) as guard:
                self.assertEqual(await guard.to_thread(divmod, 7, 2), (3, 1))
                with self.assertRaises(ZeroDivisionError):
                    await guard.to_thread(divmod, 7, 0)
                lockctl("recall", self.name)
                await guard.to_thread(work, guard, seconds=0.2)
        self.assertEqual([holder and holder.token for holder in holders], [guard.token])

    @with_client
    async def test_recall_at_the_end_of_the_block_cancels_nothing_after_it(self, client):
        async with client.lock(self.name) as guard:
            lockctl("recall", self.name)
            while not guard.stop_reason:
                pass

    @unittest.skipIf(sys.version_info < (3, 11), "older versions do not count cancellations")
    @with_client
    async def test_cancellation_during_the_drain_is_not_swallowed(self, client):
        async def work():
            async with client.lock(self.name, max_hold=0.05):
                await until_cancelled()
                task.cancel()
                await forever()

        task = asyncio.create_task(work())
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())

    @with_client
    async def test_cancellation_before_and_after_each_answer(self, client):
        async def work(_guard=None):
            await asyncio.sleep(0)

        async def block(label):
            async with client.lock(self.name, ttl=LONG_TTL, label=label):
                await work()

        for form in block, lambda label: client.lead(self.name, work, ttl=LONG_TTL, label=label):
            for iterations in range(100):
                task = asyncio.create_task(form(f"{form} {iterations}"))  # each label needs a new session
                for _ in range(iterations):
                    self.client.holder(self.name)
                    await asyncio.sleep(0)
                finished = not task.cancel()
                await asyncio.wait([task])
                self.assertEqual(task.cancelled(), not finished)
                await asyncio.to_thread(self.assert_released, iterations)
                if finished:
                    break


class HeldLocks(HeldLockTests, Cluster):
    def ended_leases(self):
        return mock.patch("lockd.core.lock_attempt.LockAttempt._lease_remaining", lambda _: 0)


class Lead(Cluster):
    @with_client
    async def test_campaigns_again_until_the_work_ends_on_its_own(self, client):
        commands = [("recall",), ("revoke", "--now")]

        async def work(_guard):
            if commands:
                lockctl(*commands.pop(), self.name)
                await forever()
            return "result"

        self.assertEqual(await client.lead(self.name, work), "result")
        self.assertIsNone(self.client.holder(self.name))

    @unittest.skipIf(sys.version_info < (3, 11), "older versions have no TaskGroup")
    @with_client
    async def test_campaigns_again_after_a_handled_failure_of_a_task_group(self, client):
        async def fail():
            1 / 0

        async def work(guard):
            reasons.append(guard.stop_reason)
            if len(reasons) > 1:
                return "second term"
            with contextlib.suppress(Exception):
                async with asyncio.TaskGroup() as group:
                    group.create_task(fail())
            reasons.append(guard.stop_reason)
            lockctl("recall", self.name)
            await forever()

        reasons = []
        self.assertEqual(await client.lead(self.name, work), "second term")
        self.assertEqual(reasons, [None] * 3)

    @unittest.skipIf(sys.version_info < (3, 11), "older versions have no TaskGroup")
    @with_client
    async def test_block_reports_a_recall_after_a_handled_failure_of_a_task_group(self, client):
        async def fail():
            1 / 0

        async def hold():
            async with client.lock(self.name):
                with contextlib.suppress(Exception):
                    async with asyncio.TaskGroup() as group:
                        group.create_task(fail())
                lockctl("recall", self.name)
                await asyncio.wait_for(asyncio.gather(forever()), 3600)

        with self.assertRaises(lockd.Recalled):
            await asyncio.create_task(hold())

    @unittest.skipIf(sys.version_info < (3, 11), "older versions do not count cancellations")
    @with_client
    async def test_recall_during_the_clean_up_does_not_hide_a_cancellation(self, client):
        async def hold():
            async with client.lock(self.name):
                try:
                    asyncio.current_task().cancel()
                    await forever()
                finally:
                    lockctl("recall", self.name)
                    await forever()

        task = asyncio.create_task(hold())
        await asyncio.wait([task])
        self.assertTrue(task.cancelled())

    @with_client
    async def test_cancelled_loop_waits_for_the_drain(self, client):
        for max_hold, reason in (0, StopReason.CANCELLED), (0.05, StopReason.RECALLED):
            guards, drained = [], []

            async def work(guard):
                guards.append(guard)
                await until_cancelled()
                await asyncio.sleep(0.1)
                drained.append((guard.stop_reason, guard.valid))

            loop = asyncio.create_task(client.lead(self.name, work, max_hold=max_hold))
            await eventually_async(lambda: guards and (guards[0].stop_reason or not max_hold))
            loop.cancel()
            await asyncio.wait([loop])
            self.assertEqual((loop.cancelled(), drained), (True, [(reason, True)]))
            self.assertIsNone(self.client.holder(self.name))

    @with_client
    async def test_errors_end_the_loop(self, client):
        async def fail_after_a_recall(_guard):
            await until_cancelled()
            1 / 0

        for error, name, work in (
            (ZeroDivisionError, self.name, fail_after_a_recall),
            (lockd.Denied, "hidden/a", fail_after_a_recall),
            (TypeError, self.name, lambda _guard: None),
        ):
            with self.assertRaises(error):
                await client.lead(name, work, max_hold=0.05)


if __name__ == "__main__":
    unittest.main()
