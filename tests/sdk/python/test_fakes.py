# SPDX-License-Identifier: Apache-2.0
"""The guards of lockd.testing."""
import asyncio
import threading
import unittest

import lockd
import lockd.aio
from lockd import StopReason
from lockd.testing import AsyncFakeGuard, FakeGuard


class Blocking(unittest.TestCase):
    def test_records_what_the_code_does(self):
        with FakeGuard(["b", "a"], 7, remaining=3) as guard:
            self.assertIsInstance(guard, lockd.Guard)
            self.assertEqual((guard.name, guard.tokens, guard.remaining), ("b", {"a": 7, "b": 7}, 3))
            self.assertEqual((guard.wait_stop(0), guard.cooldown_declined, guard.released), (None, False, False))
            guard.set_value("new")
            for invalid in "a\nb", "é" * 2049:
                self.assertRaises(lockd.Misuse, guard.set_value, invalid)
            guard.decline_cooldown()
        self.assertRaises(lockd.NotHolder, guard.set_value, "late")
        self.assertEqual((guard.value, guard.cooldown_declined, guard.released), ("new", True, True))
        self.assertEqual((guard.valid, guard.stop_reason), (False, StopReason.RELEASED))

    def test_a_loss_follows_a_recall(self):
        with self.assertRaisesRegex(lockd.LockLost, "revoked"), FakeGuard() as guard:
            threading.Timer(0.01, guard.signal, [StopReason.RECALLED]).start()
            self.assertEqual((guard.wait_stop(), guard.valid, guard.wait_ending(0)), (StopReason.RECALLED, True, False))
            guard.signal(StopReason.REVOKED)
            self.assertEqual((guard.stop_reason, guard.valid, guard.wait_ending()), (StopReason.RECALLED, False, True))


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def test_a_signal_cancels_the_block(self):
        for reason, error in (StopReason.RECALLED, lockd.Recalled), (StopReason.LOST, lockd.LockLost):
            with self.assertRaises(error):
                async with AsyncFakeGuard() as guard:
                    guard.signal(reason)
                    await asyncio.sleep(60)
            self.assertTrue(guard.released)

    async def test_works_without_a_block(self):
        guard = AsyncFakeGuard()
        self.assertIsInstance(guard, lockd.aio.Guard)
        await guard.set_value(await guard.to_thread(str, guard.stop_reason))
        asyncio.get_running_loop().call_soon(guard.signal, StopReason.LOST)
        self.assertEqual((await guard.wait_stop(), guard.value), (StopReason.LOST, "None"))
