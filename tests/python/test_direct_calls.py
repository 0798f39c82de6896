# SPDX-License-Identifier: Apache-2.0
"""Tests the acquires and releases that bypass the job thread, and their order relative to jobs."""

from __future__ import annotations

import contextlib
import ctypes
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from unittest import mock

import lockd
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from lockd.core import claim, claim_with_options, direct_call
from lockd.core.callbacks import receivers
from lockd.core.claim_with_options import HoldClaim
from lockd.core.session_state import Lease
from lockd.library import HAS_GIL, atomic
from processes import PATIENCE, eventually


class DirectCalls(Cluster):
    def acquires(self):
        yield lambda: self.session.acquire(self.name)
        yield lambda: self.session.acquire_with(self.name)
        yield lambda: self.session.acquire_with(self.name, cache=True)

    def delay_jobs(self, inspect) -> list[object]:
        """The returned list receives the result of `inspect` at the end of the delay, before any later job runs."""
        results = []
        self.client._engine.post(lambda: time.sleep(0.2) or results.append(inspect()))
        return results

    def extend_direct_waits(self) -> None:
        """Makes every result arrive within the wait of its direct call, even on a busy machine."""
        acquire, release = "_new_acquire_call", "_new_release_call"
        for module, name in (claim, acquire), (claim, release), (claim_with_options, acquire):
            call = getattr(module, name)()
            self.assertGreater(call.timeout_ms, 0)
            call.timeout_ms = int(PATIENCE * 1000)
            self.enterContext(mock.patch.object(module, name, partial(type(call).from_buffer_copy, bytes(call))))

    def assert_forgotten(self, held) -> None:
        eventually(lambda: held._claim.number not in receivers and not self.session._lease.claims)

    @unittest.skipUnless(HAS_GIL, "direct calls need the GIL")
    def test_prompt_results_need_no_job(self) -> None:
        self.extend_direct_waits()
        for acquire in self.acquires():
            with acquire() as held:
                self.assertIsNone(held.recall)
            self.assertIs(held.recall, lockd.Recall.TAKEN)
            self.assert_forgotten(held)
            for call in held._claim._acquire_call, held._claim._release_call:
                self.assertEqual(call.state, direct_call.FINISHED)

    @unittest.skipUnless(HAS_GIL, "direct calls need the GIL")
    def test_lock_with_an_idle_session_needs_no_job(self) -> None:
        self.extend_direct_waits()
        engine = self.client._engine
        with self.client.lock(self.name, ttl=LONG_TTL):
            pass
        with mock.patch.object(engine, "jobs", wraps=engine.jobs) as jobs, self.client.lock(self.name, ttl=LONG_TTL):
            pass
        jobs.put.assert_not_called()

    @unittest.skipUnless(HAS_GIL, "direct calls need the GIL")
    def test_lock_is_refused_if_closing_has_found_its_session_unused(self) -> None:
        is_closing, may_close = threading.Event(), threading.Event()
        close, granted = Lease.close, HoldClaim._granted_directly

        def close_later(*arguments: object) -> None:
            is_closing.set()
            may_close.wait()
            close(*arguments)

        def granted_while_closing(*arguments: object) -> None:
            client.close(0)
            is_closing.wait()
            granted(*arguments)

        with lockd.Client() as client, contextlib.ExitStack() as stack:
            stack.callback(may_close.set)
            stack.enter_context(mock.patch.object(Lease, "close", close_later))
            stack.enter_context(mock.patch.object(HoldClaim, "_granted_directly", granted_while_closing))
            with self.assertRaises(lockd.Closed):
                while True:
                    with client.lock(self.name, ttl=LONG_TTL):
                        self.assertFalse(is_closing.is_set())

    def test_threads_never_share_the_session_of_a_lock(self) -> None:
        def work(number: int) -> None:
            for _ in range(50):
                with self.client.lock(f"{self.name}/{number % 6}", ttl=LONG_TTL) as guard:
                    self.assertIs(users.setdefault(guard._attempt.session, guard), guard)
                    time.sleep(0.001)
                    del users[guard._attempt.session]
                self.assertIs(guard.stop_reason, lockd.StopReason.RELEASED)

        users = {}
        self.addCleanup(sys.setswitchinterval, sys.getswitchinterval())
        sys.setswitchinterval(1e-6)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(work, range(8)))

    def test_late_result_of_a_release_is_reported(self) -> None:
        hold = self.session.acquire_with(self.name)
        with frozen_node(), self.assertRaises(lockd.Deadline):
            hold.release(timeout=0.1)
        hold.release(timeout=None)
        self.assertIsNone(self.client.holder(self.name))
        self.assert_forgotten(hold)

    def test_block_does_not_repeat_the_error_of_an_explicit_release(self) -> None:
        with self.session.acquire(self.name) as lock:
            lockctl("revoke", "--now", self.name)
            self.assertRaises(lockd.NotHolder, lock.release)

    def test_acquire_does_not_overtake_a_release_that_has_timed_out(self) -> None:
        lock = self.session.acquire(self.name)
        requests = self.delay_jobs(lambda: len(self.session._lease.claims))
        with contextlib.suppress(lockd.Deadline):
            lock.release(timeout=0)
        self.session.acquire(self.name).release()
        self.assertEqual(requests, [1])

    def test_end_of_block_does_not_overtake_a_change_of_value(self) -> None:
        with self.session.acquire(self.name) as lock:
            released = self.delay_jobs(lambda: lock._claim.released)
            with contextlib.suppress(lockd.Deadline):
                lock.set_value("value", timeout=0)
        self.assertEqual(released, [False])

    def test_closing_ends_the_calls_of_other_threads(self) -> None:
        def work(session: lockd.Session, name: str, keep: bool) -> None:
            try:
                while True:
                    with session.acquire_with(name, cache=keep):
                        working.add(name)
            except lockd.Closed:
                closed.add(name)

        for number in range(20):
            working, closed = set(), set()
            with lockd.Client() as client, client.session() as session:
                threads = [
                    threading.Thread(target=work, args=(session, f"{self.name}/{number}/{keep}", keep))
                    for keep in (False, True)
                ]
                for thread in threads:
                    thread.start()
                eventually(lambda: len(working) == 2)
                (client if number % 2 else session).close(None)
                for thread in threads:
                    thread.join()
            self.assertEqual(closed, working)

    def test_library_declines_an_unusable_call(self) -> None:
        def acquire(handle: object, **changes: object) -> int:
            call = claim._new_acquire_call()
            for member, value in changes.items():
                setattr(call, member, value)
            return atomic.lockd_direct_acquire(handle, self.name.encode(), None, 0, None, call)

        for changes in {"size": 8}, {"timeout_ms": -1}, {"relock": None}, {"state": direct_call.FINISHED}:
            self.assertEqual(acquire(self.session._lease.handle, **changes), 0, changes)
        self.assertEqual(acquire(None), 0)
        self.assertEqual(atomic.lockd_direct_hold_release(ctypes.c_void_p(), claim._new_release_call()), 0)
        self.assertIsNone(self.client.holder(self.name))


if __name__ == "__main__":
    unittest.main()
