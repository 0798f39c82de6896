# SPDX-License-Identifier: Apache-2.0
"""A holder keeps its lease or is told to stop, even if its process lacks a resource or a callback misbehaves."""

import asyncio
import contextlib
import logging
import os
import queue
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from lockd.core.lock_request import LockRequest
from processes import PATIENCE, eventually, eventually_async

EXPIRED = lockd.SessionState.EXPIRED
# The steps from an event of the C library to the program.
EVENT_STEPS = "lockd.core.session_state.partial", "lockd.core.session_state.Lease.state_changed"


def no_memory(step):
    return mock.patch(step, side_effect=MemoryError)


def no_threads():
    return mock.patch("lockd.core.green_threads._start_new_thread", side_effect=RuntimeError)


def end_session(session):
    lockctl("session", "end", "--now", session.id)
    # The client would otherwise learn of it only from its next renewal.
    lockd.library.library.lockd_release(session._lease.handle, b"none", 1, PATIENCE * 1000)


class Threads(Cluster):
    def block_a_callback(self):
        entered, may_return = threading.Event(), threading.Event()
        self.addCleanup(may_return.set)
        self.session.acquire(self.name + "/blocked", on_recall=lambda _: (entered.set(), may_return.wait()))
        lockctl("recall", self.name + "/blocked")
        self.assertTrue(entered.wait(PATIENCE))

    def test_blocked_callback_delays_no_renewal_and_no_other_callback(self):
        recalls = queue.Queue()
        lease = self.client.acquire_lease(self.name + "/lease", ttl=LONG_TTL)
        self.session.acquire(self.name, on_recall=recalls.put)
        self.block_a_callback()
        lease.renew(timeout=PATIENCE)
        lease.release(timeout=PATIENCE)
        lockctl("revoke", "--now", self.name)
        self.assertEqual(recalls.get(timeout=PATIENCE), lockd.Recall.TAKEN)

    def test_callbacks_share_a_thread_that_ends_with_the_client(self):
        threads = queue.Queue()
        with mock.patch("lockd.core.callback_thread._BLOCKED_SECONDS", PATIENCE), lockd.Client() as client:
            for name in self.name + "/a", self.name + "/b":
                client.session(LONG_TTL).acquire(name, on_recall=lambda _: threads.put(threading.get_native_id()))
                lockctl("recall", name)
            first, second = (threads.get(timeout=PATIENCE) for _ in range(2))
        self.assertEqual(first, second)
        eventually(lambda: not os.path.exists(f"/proc/self/task/{first}"))

    def test_calls_of_a_slow_callback_stay_in_order(self):
        calls, may_return = [], threading.Event()
        self.addCleanup(may_return.set)
        lock = self.session.acquire(self.name, on_recall=lambda recall: (calls.append(recall), may_return.wait()))
        lockctl("recall", self.name)
        eventually(lambda: calls)
        lockctl("revoke", "--now", self.name)
        lock.wait_lost()
        self.client.holder(self.name)
        self.assertEqual(calls, [lockd.Recall.WANTED])
        may_return.set()
        eventually(lambda: calls[1:] == [lockd.Recall.TAKEN])

    def test_signals_need_no_thread_and_no_job(self):
        states = []
        lock = self.client.session(3, on_state=states.append).acquire(self.name)
        guard = self.client.lock(self.name + "/guard", ttl=3)
        pool = ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown)
        with no_threads(), mock.patch("lockd.core.engine._SLEEP_MAX", LONG_TTL):
            self.block_a_callback()
            with frozen_node():
                self.assertTrue(pool.submit(lock.wait_lost).result(PATIENCE))
                self.assertEqual(guard.wait_stop(), lockd.StopReason.LOST)
                eventually(lambda: EXPIRED in states)

    def test_on_state_is_refused_without_a_thread(self):
        with no_threads():
            self.assertRaises(lockd.NoMemory, self.client.session, on_state=print)

    def test_client_survives_a_callback_and_an_excepthook_that_raise(self):
        for number, threads in enumerate((contextlib.nullcontext, no_threads)):
            name = f"{self.name}/{number}"
            with threads(), mock.patch("sys.excepthook", side_effect=SystemExit) as hook:
                lock = self.session.acquire(name, on_recall=mock.Mock(side_effect=KeyboardInterrupt))
                lockctl("recall", name)
                eventually(lambda: hook.called)
                lock.release(timeout=PATIENCE)

    def test_expiry_is_reported_once_after_a_lack_of_memory(self):
        for step in *EVENT_STEPS, "lockd.core.callback_thread.CallbackThread._run":
            states = []
            with self.subTest(step), self.client.session(LONG_TTL, on_state=states.append) as session:
                with mock.patch("sys.excepthook") as hook, mock.patch("sys.unraisablehook", hook), no_memory(step):
                    end_session(session)
                    eventually(lambda: hook.called or step not in EVENT_STEPS)
                eventually(lambda: states)
                self.client.holder(self.name)
                self.assertEqual(states, [EXPIRED])


class Asyncio(Cluster):
    def run_with_client(self, test):
        async def main():
            asyncio.get_running_loop().set_exception_handler(lambda *_: None)
            async with lockd.aio.Client() as client:
                await test(client)

        asyncio.run(main())

    def test_guard_signals_after_each_step_of_its_timer_has_failed(self):
        async def test(client):
            loop = asyncio.get_running_loop()
            with self.assertRaises(lockd.LockLost), contextlib.ExitStack() as outage:
                async with client.lock(f"{self.name}/{step}", ttl=3):
                    # The end of the session must not replace the timer.
                    outage.enter_context(no_memory("lockd.core.session_state.Lease.state_changed"))
                    with no_memory(step) as failing:
                        while not failing.called:
                            await loop.run_in_executor(None, threading.Event().wait, 0.01)
                    with frozen_node():
                        await asyncio.sleep(PATIENCE)
                    self.fail("the task was not cancelled")

        for step in ("lockd.core.lock_attempt.LockAttempt.is_ending", "asyncio.BaseEventLoop.call_later"):
            with self.subTest(step):
                self.run_with_client(test)

    def test_expiry_is_reported_after_a_lack_of_memory(self):
        async def test(client):
            states = []
            session = await client.session(LONG_TTL, on_state=states.append)
            lost = asyncio.ensure_future((await session.acquire(self.name)).wait_lost())
            await asyncio.sleep(0)
            with mock.patch("sys.stderr"), no_memory(step), no_memory("lockd.core.claim.Claim.recalled"):
                end_session(session)
                await eventually_async(lambda: lost.done() and states)
            self.assertEqual((lost.result(), states), (True, [EXPIRED]))

        for step in EVENT_STEPS:
            with self.subTest(step):
                self.run_with_client(test)


class Descriptors(Cluster):
    def test_signals_need_none(self):
        self.run_program("""
            import asyncio, contextlib, resource, socket, lockd, lockd.aio

            def break_connections():
                for descriptor in range(3, 64):
                    with contextlib.suppress(OSError):
                        connection = socket.socket(fileno=descriptor)
                        try:
                            if connection.family != socket.AF_UNIX:
                                connection.shutdown(socket.SHUT_RDWR)
                        finally:
                            connection.detach()

            async def main(blocking):
                limits = resource.getrlimit(resource.RLIMIT_NOFILE)
                async with lockd.aio.Client() as client:
                    with contextlib.suppress(lockd.LockLost), blocking.lock(name + "/thread", ttl=3) as guard:
                        with contextlib.suppress(lockd.LockLost):
                            async with client.lock(name, ttl=3):
                                resource.setrlimit(resource.RLIMIT_NOFILE, (1, limits[1]))
                                break_connections()
                                await asyncio.Event().wait()
                        assert guard.wait_stop() is lockd.StopReason.LOST
                    resource.setrlimit(resource.RLIMIT_NOFILE, limits)
                    async with client.lock(name):
                        pass

            with lockd.Client() as client:
                asyncio.run(main(client))
        """)


class LossReports(Cluster):
    def lead(self, *orders):
        """Ends one term with each order."""
        left = list(orders)

        def work(guard):
            if left:
                lockctl(*left.pop(0).split(), self.name)
                guard.wait_stop()

        self.client.lead(self.name, work, ttl=LONG_TTL)

    def assert_losses(self, log, count, cause):
        self.assertEqual([self.name in line and cause in line for line in log.output], [True] * count, log.output)

    def test_each_lost_leadership_but_no_recall(self):
        with self.assertLogs("lockd") as log:
            self.lead("revoke --now", "recall", "revoke --now")
        self.assert_losses(log, 2, "ended the grant early")

    def test_each_lost_leadership_but_no_recall_with_asyncio(self):
        left = ["revoke --now", "recall", "revoke --now"]

        async def work(_guard):
            if left:
                lockctl(*left.pop(0).split(), self.name)
                await asyncio.Event().wait()

        async def main():
            async with lockd.aio.Client() as client:
                await client.lead(self.name, work, ttl=LONG_TTL)

        with self.assertLogs("lockd") as log:
            asyncio.run(main())
        self.assert_losses(log, 2, "ended the grant early")

    def test_grant_that_is_lost_before_the_code_starts(self):
        await_renewal = LockRequest._await_renewal

        def revoke_first(request):
            patch.stop()
            lockctl("revoke", "--now", self.name)
            eventually(request.attempt.claim.is_lost)
            return await_renewal(request)

        patch = mock.patch.object(LockRequest, "_await_renewal", revoke_first)
        patch.start()
        with self.assertLogs("lockd") as log, self.client.lock(self.name):
            self.assert_losses(log, 1, "ended the grant early")

    def test_each_loss_while_waiting_for_another_name(self):
        first, second = names = [f"{{pair}}{self.name}/{letter}" for letter in "ab"]
        with self.assertLogs("lockd") as log, ThreadPoolExecutor() as pool, self.session.acquire(second):
            waiter = pool.submit(self.client.lock, names)
            for _ in range(2):
                lockctl("session", "end", "--now", eventually(lambda: self.client.holder(first)).session)
        with waiter.result():
            self.assert_losses(log, 2, "ended the grant early")

    def test_handler_that_raises(self):
        with mock.patch.object(logging.getLogger("lockd"), "handle", side_effect=[MemoryError, SystemExit]):
            self.assertRaises(SystemExit, self.lead, "revoke --now", "revoke --now")
        self.assert_released()

    def test_handler_that_blocks_delays_no_other_lock(self):
        def handle(_record):
            lockctl("revoke", "--now", other.name)
            reasons.append(other.wait_stop(PATIENCE))

        reasons = []
        with self.assertRaises(lockd.LockLost), self.client.lock(self.name + "/other") as other:
            with mock.patch.object(logging.getLogger("lockd"), "handle", handle):
                self.lead("revoke --now")
        self.assertEqual(reasons, [lockd.StopReason.REVOKED])
