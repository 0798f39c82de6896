# SPDX-License-Identifier: Apache-2.0
"""Tests of Client.lock() and Client.lead() with threads. tests/conformance has the scenarios for a whole cluster."""

import contextlib
import datetime
import queue
import signal
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import lockd
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from lockd import StopReason
from lockd.library import queries
from processes import TIMING, eventually


class Lock(Cluster):
    def sessions(self):
        return [session for session in self.client.list_sessions() if session.label == self.name]

    def test_holds_the_lock_for_the_block(self):
        with self.client.lock(self.name, "first", label="job") as guard:
            guard.set_value("second")
            holder = self.client.holder(self.name)
            self.assertEqual((holder.token, holder.value, holder.label), (guard.token, "second", "job"))
            self.assertEqual((guard.valid, guard.wait_stop(0.01), guard.wait_ending(0)), (True, None, False))
            self.assertRaises(lockd.Held, self.client.lock, self.name, wait=0)
            self.assertRaises(lockd.WaitExpired, self.client.lock, self.name, wait=0.05)
        self.assertIsNone(self.client.holder(self.name))
        self.assertEqual((guard.valid, guard.remaining, guard.wait_stop()), (False, 0, StopReason.RELEASED))
        self.assertRaises(lockd.NotHolder, guard.set_value, "third")

    def test_exception_releases_the_lock_and_takes_precedence_over_a_loss(self):
        with self.assertRaises(ZeroDivisionError), self.client.lock(self.name, ttl=LONG_TTL):
            1 / 0
        self.assert_released()
        with self.assertRaises(ZeroDivisionError), self.client.lock(self.name):
            lockctl("revoke", "--now", self.name)
            1 / 0

    def test_guard_serves_one_block(self):
        guard = self.client.lock(self.name)
        with guard as entered:
            self.assertIs(entered, guard)
            with self.assertRaisesRegex(lockd.Misuse, "entered before"), guard:
                self.fail()
            self.assertTrue(guard.valid)
        with self.assertRaisesRegex(lockd.Misuse, "entered before"), guard:
            self.fail()

    def test_block_that_stops_within_the_margin_reports_the_loss(self):
        with self.assertRaises(lockd.LockLost), self.client.lock(self.name, ttl=4, margin=2) as guard, frozen_node():
            guard.wait_stop()

    def test_default_margin_is_a_tenth_of_the_ttl(self):
        with self.assertRaises(lockd.LockLost), self.client.lock(self.name, ttl=4) as guard, frozen_node():
            eventually(lambda: guard.remaining <= 0.4)
            reason = guard.wait_stop(0)
        self.assertEqual(reason, StopReason.LOST)

    def test_the_library_learns_each_margin(self):
        declare, results = queries.lockd_session_set_margin, []

        def record(handle, margin_ms):
            results.append((margin_ms, declare(handle, margin_ms)))

        with mock.patch.object(queries, "lockd_session_set_margin", record):
            for margin in 3, 0, None, 5:
                with self.client.lock(self.name, margin=margin):
                    pass
        self.assertEqual(results, [(3000, 0), (1, 0), (1000, 0), (5000, 0)])

    def test_recall_is_no_error(self):
        with self.client.lock(self.name, max_hold=0.05) as guard:
            self.assertEqual((guard.wait_stop(), guard.valid, guard.wait_ending(0)), (StopReason.RECALLED, True, False))

    def test_revocation_after_a_recall_ends_the_drain(self):
        with self.assertRaisesRegex(lockd.LockLost, "revoked"), self.client.lock(self.name) as guard:
            lockctl("recall", self.name)
            guard.wait_stop()
            lockctl("revoke", "--now", self.name)
            self.assertEqual((guard.wait_ending(), guard.valid, guard.stop_reason), (True, False, StopReason.RECALLED))

    def test_loss_is_reported_even_if_the_block_never_looks(self):
        with self.assertRaisesRegex(lockd.LockLost, "revoked.*ended the grant early"), self.client.lock(self.name):
            lockctl("revoke", "--now", self.name)
        with self.assertRaisesRegex(lockd.LockLost, "ended the grant early"), self.client.lock(self.name):
            lockctl("session", "end", "--now", self.client.holder(self.name).session)

    def test_expired_session_names_the_cause(self):
        with contextlib.suppress(lockd.SessionExpired), self.client.session(LONG_TTL) as session:
            hold = session.acquire(self.name)
            lockctl("session", "end", "--now", session.id)
            self.assertRaisesRegex(lockd.SessionExpired, "ended the grant early", hold.release)
            self.assertRaisesRegex(lockd.SessionExpired, "ended the grant early", session.acquire, self.name)

    def test_election_logs_why_a_leadership_was_lost(self):
        def work(guard):
            if not log.output:
                lockctl("revoke", "--now", self.name)
                guard.wait_stop()

        with self.assertLogs("lockd") as log:
            self.client.lead(self.name, work)
        self.assertRegex(log.output[-1], "lost the leadership of .*: the cluster ended the grant early")

    def test_signal_precedes_the_end_of_the_lease_and_the_client_works_after_the_outage(self):
        causes = "lease ended.*(no connection|did not run)"
        with contextlib.ExitStack() as outage, self.assertRaisesRegex(lockd.LockLost, causes):
            with self.client.lock(self.name, ttl=4, margin=2) as lost:
                outage.enter_context(frozen_node())  # outlasts the block, because a late reply can change the cause
                self.assertEqual(lost.wait_stop(), StopReason.LOST)
                self.assertTrue(lost.valid or not TIMING)  # a busy machine can use up the margin
                eventually(lambda: not lost.valid)
        with self.client.lock(self.name, ttl=4) as guard:
            self.assertGreater(guard.token, lost.token)
            self.assertFalse(lost.valid)

    def test_outage_after_the_block_is_no_loss(self):
        guard = self.client.lock(self.name, ttl=3)
        with frozen_node(), guard:
            pass
        self.assert_released()

    def test_waits_end_in_an_outage_and_leave_nothing_behind(self):
        with self.client.lock(self.name, ttl=LONG_TTL):
            pass  # the first wait has a session, and the second has none
        cancellation = lockd.Cancellation()
        with frozen_node(), mock.patch("lockd.core.claim._ANSWER_MIN", 0):
            for _ in range(2):
                self.assertRaises(lockd.WaitDeadline, self.client.lock, self.name, ttl=LONG_TTL, wait=0.01)
            threading.Timer(0.05, cancellation.cancel).start()
            self.assertRaises(lockd.Cancelled, self.client.lock, self.name, ttl=LONG_TTL, cancellation=cancellation)
        self.assert_released()

    def test_waiter_that_loses_its_place_says_so(self):
        with ThreadPoolExecutor() as pool, self.assertLogs("lockd") as logs:
            with self.session.acquire(self.name):
                waiter = pool.submit(self.client.lock, self.name, label=self.name)
                eventually(self.waiting)
                lockctl("session", "end", "--now", self.sessions()[0].id)
                eventually(lambda: logs.output)
            with waiter.result():
                self.assertIn("back of the queue", logs.output[0])

    def test_long_wait_for_the_cluster_is_logged_once(self):
        with lockd.Client("127.0.0.1:1") as client, mock.patch("lockd.core.lock_request._WARNING_SECONDS", 0):
            with self.assertLogs("lockd") as logs:
                self.assertRaisesRegex(lockd.Deadline, "127.0.0.1:1", client.lock, self.name, timeout=1.2)
        self.assertEqual(len(logs.output), 1)

    def test_interrupt_and_cancellation_leave_the_queue(self):
        cancellation = lockd.Cancellation()
        with self.session.acquire(self.name), ThreadPoolExecutor() as pool:
            self.interrupt(lambda: self.client.lock(self.name))
            eventually(lambda: self.waiting() == 0)
            waiter = pool.submit(self.client.lock, self.name, cancellation=cancellation)
            eventually(self.waiting)
            cancellation.cancel()
            self.assertRaises(lockd.Cancelled, waiter.result)
            eventually(lambda: self.waiting() == 0)
        self.assertRaises(lockd.Cancelled, self.client.lock, self.name, cancellation=cancellation)

    def test_waiter_continues_in_a_new_session(self):
        with ThreadPoolExecutor() as pool:
            with self.session.acquire(self.name):
                waiter = pool.submit(self.client.lock, self.name, label=self.name)
                eventually(self.waiting)
                lockctl("session", "end", "--now", self.sessions()[0].id)
            with waiter.result() as guard:
                self.assertTrue(guard.valid)

    def test_sessions_are_reused_but_not_shared(self):
        with lockd.Client() as client:
            for _ in range(3):
                with client.lock(self.name, label=self.name), client.lock(self.name + "/2", label=self.name):
                    self.assertEqual([session.held for session in self.sessions()], [1, 1])
            for session in self.sessions():
                lockctl("session", "end", "--now", session.id)
            with client.lock(self.name, label=self.name, wait=0):
                pass
        eventually(lambda: not self.sessions())

    def test_idle_sessions_are_limited(self):
        with mock.patch("lockd.core.session_pool._KEPT", 2):
            for ttl in range(60, 65):
                with self.client.lock(self.name, ttl=ttl, label=self.name):
                    pass
            eventually(lambda: sorted(session.ttl for session in self.sessions()) == [63, 64])

    def test_closing_the_client_does_not_release_the_lock_of_running_code(self):
        client = lockd.Client()
        with self.assertRaises(lockd.LockLost), client.lock(self.name, ttl=LONG_TTL) as guard:
            client.close()
            self.assertEqual(guard.wait_stop(), StopReason.LOST)
            self.assertEqual(self.client.holder(self.name).token, guard.token)
        self.assertRaises(lockd.Closed, client.lock, self.name)

    def test_bad_input_is_named(self):
        for words, name, options in (
            ("1 to 512 bytes", "", {}),
            ("must be a string", b"a", {}),
            ("TTL|ttl", "a", {"ttl": 0.001}),
            ("ttl must be", "a", {"ttl": 0}),
            ("ttl must be a number of seconds, not str", "a", {"ttl": "5"}),
            ("margin must be .* total_seconds", "a", {"margin": datetime.timedelta(seconds=1)}),
            ("must be a lockd.Cancellation, not Event", "a", {"cancellation": threading.Event()}),
            ("label is limited", "a", {"label": "x" * 300}),
            ("half of the TTL", "a", {"ttl": 4, "margin": 3}),
            ("max_hold must be", "a", {"max_hold": -1}),
            ("permission denied", "hidden/a", {}),
        ):
            for call in self.client.lock, lambda name, **options: self.client.lead(name, self.fail, **options):
                with self.subTest(words), self.assertRaisesRegex((lockd.Error, ValueError, TypeError), words):
                    call(name, **options)
        for option in "wait", "timeout":
            with self.assertRaisesRegex(TypeError, f"{option} must be .* total_seconds"):
                self.client.lock("a", **{option: datetime.timedelta(seconds=1)})


class Lead(Cluster):
    def test_campaigns_again_until_the_work_ends_on_its_own(self):
        tokens = []

        def work(guard):
            tokens.append(guard.token)
            if len(tokens) == 3:
                return "result"
            lockctl(*[("recall",), ("revoke", "--now")][len(tokens) - 1], self.name)
            guard.wait_stop()
            guard.set_value("draining")  # raises NotHolder after the revocation

        self.assertEqual(self.client.lead(self.name, work), "result")
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertIsNone(self.client.holder(self.name))

    def test_error_of_the_work_ends_the_loop(self):
        def fail_after_a_recall(guard):
            guard.wait_stop()
            1 / 0

        self.assertRaises(ZeroDivisionError, self.client.lead, self.name, fail_after_a_recall, ttl=LONG_TTL,
                          max_hold=0.05)
        self.assertRaises(lockd.Held, self.client.lead, self.name, lambda _: self.client.lock(self.name, wait=0),
                          ttl=LONG_TTL)
        self.assert_released()

    def test_signal_handler_cancels_the_leader_which_drains_under_the_lock(self):
        cancellation = lockd.Cancellation()
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, lambda *_: cancellation.cancel()))

        def work(guard):
            signal.setitimer(signal.ITIMER_REAL, 0.02)
            return guard.wait_stop(), guard.valid

        with mock.patch("lockd.core.engine._SLEEP_MAX", 1000):
            result = self.client.lead(self.name, work, ttl=3600, cancellation=cancellation)
        self.assertEqual(result, (StopReason.CANCELLED, True))
        self.assertIsNone(self.client.holder(self.name))

    def test_one_cancellation_ends_the_leader_and_the_candidates(self):
        cancellation, terms = lockd.Cancellation(), queue.SimpleQueue()

        def work(guard):
            terms.put(guard)
            guard.wait_stop()

        with ThreadPoolExecutor(3) as pool:
            loops = [pool.submit(self.client.lead, self.name, work, ttl=LONG_TTL, cancellation=cancellation)
                     for _ in range(3)]
            eventually(lambda: self.waiting() == 2 and not terms.empty())
            cancellation.cancel()
        self.assertEqual(([loop.result() for loop in loops], terms.qsize()), ([None] * 3, 1))
        self.assert_released()

    def test_closing_the_client_ends_the_loop(self):
        client = lockd.Client()
        self.assertRaises(lockd.Closed, client.lead, self.name, lambda _: client.close(), ttl=LONG_TTL)

    def test_coroutines_are_refused(self):
        async def work(_guard):
            pass

        for function in work, lambda guard: work(guard):
            self.assertRaisesRegex(TypeError, "lockd.aio", self.client.lead, self.name, function)


if __name__ == "__main__":
    unittest.main()
