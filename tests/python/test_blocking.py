# SPDX-License-Identifier: Apache-2.0
"""Tests of the blocking API."""

import asyncio
import dataclasses
import os
import pickle
import pydoc
import threading
import time
import unittest
from unittest import mock

import lockd
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from lockd.library import library
from processes import PATIENCE, eventually


class Locks(Cluster):
    def test_changes_its_value_and_keeps_its_token(self):
        self.name += "{pinned}"
        with self.session.campaign(self.name, "one") as lock, self.client.observe(self.name) as events:
            self.assertEqual(events.next_event(PATIENCE).value, "one")
            lock.set_value("two")
            event = events.next_event(PATIENCE)
            self.assertEqual((event.kind, event.token, event.value), (lockd.EventKind.LEADER, lock.token, "two"))
            self.assertRaises(lockd.Misuse, lock.set_value, "a\nb")
        self.assertRaises(lockd.NotHolder, lock.set_value, "late")
        with self.session.acquire_with(self.name, shared=True) as hold:
            self.assertRaises(lockd.NotHolder, hold.set_value, "shared")

    def test_is_held_within_the_block_and_free_behind_it(self):
        self.name += "{pinned}"  # A slot move would renumber the revisions.
        with self.session.acquire(self.name, "a value") as lock:
            holder = self.client.holder(self.name)
            self.assertEqual(
                (holder.name, holder.value, holder.token, holder.revision, holder.waiting, holder.session,
                 holder.label, holder.pid),
                (self.name, "a value", lock.token, lock.revision, 0, self.session.id, "test", os.getpid()),
            )
        self.assertIsNone(self.client.holder(self.name))
        with self.session.acquire(self.name) as later:
            self.assertGreater(later.token, lock.token)

    def test_is_free_behind_a_block_that_raises(self):
        with self.assertRaises(KeyError), self.session.acquire(self.name):
            raise KeyError
        self.assertIsNone(self.client.holder(self.name))

    def test_may_be_released_within_the_block(self):
        with self.session.acquire(self.name) as lock:
            lock.release()
            self.assertIsNone(self.client.holder(self.name))
            with self.assertRaises(lockd.NotHolder):
                lock.release()

    def test_can_be_rebuilt_from_its_token(self):
        lock = self.session.acquire(self.name)
        with lockd.Lock(self.session, lock.name, lock.token, lock.revision):
            pass
        self.assertIsNone(self.client.holder(self.name))

    def test_wait_says_how_long(self):
        with self.client.session(LONG_TTL) as other, other.acquire(self.name):
            with self.assertRaises(lockd.Held) as caught:
                self.session.acquire(self.name, wait=0)
            self.assertIn(self.name, str(caught.exception))
            self.assertEqual(caught.exception.outcome, lockd.Outcome.NOT_DONE)
            with self.assertRaises(lockd.WaitExpired):
                self.session.acquire(self.name, wait=0.0001)

    def test_interrupted_wait_leaves_the_queue(self):
        with self.client.session(LONG_TTL) as other, other.acquire(self.name):
            self.interrupt(lambda: self.session.acquire(self.name))
            self.assertEqual(self.waiting(), 0)
        self.assertIsNone(self.client.holder(self.name))


class Holds(Cluster):
    def setUp(self):
        super().setUp()
        self.other = self.enterContext(self.client.session(LONG_TTL))

    def test_several_locks_are_held_as_one(self):
        names = [f"{self.name}/{letter}" for letter in "ba"]
        with self.session.acquire_with(*names, value="both") as hold:
            self.assertEqual(hold.names, tuple(sorted(names)))
            self.assertEqual(hold.tokens, {name: self.client.holder(name).token for name in names})
            self.assertEqual(hold.token, hold.tokens[min(names)])
        self.assertEqual([self.client.holder(name) for name in names], [None, None])

    def test_shared_and_counted_locks_have_several_holders(self):
        with self.session.acquire_with(self.name, shared=True) as one, \
                self.other.acquire_with(self.name, shared=True) as two:
            self.assertEqual(one.token, two.token)
            with self.assertRaises(lockd.Held):
                self.other.acquire_with(self.name, wait=0)
        with self.session.acquire_with(self.name, permits=(2, 3)), self.other.acquire_with(self.name, permits=(1, 3)):
            with self.assertRaises(lockd.WaitExpired):
                self.other.acquire_with(self.name, permits=(1, 3), wait=0.01)

    def test_a_lock_that_is_held_alone_can_be_shared(self):
        with self.session.acquire_with(self.name) as hold:
            alone = hold.token
            hold.share()
            self.assertGreater(hold.token, alone)
            with self.other.acquire_with(self.name, shared=True, wait=0):
                pass

    def test_a_lock_rests_after_its_release(self):
        self.session.acquire_with(self.name).release(cooldown=3600)
        with self.assertRaises(lockd.Resting):
            self.other.acquire_with(self.name, unless_cooldown=True)

    def test_a_kept_lock_is_taken_again_until_somebody_asks(self):
        with self.session.acquire_with(self.name, cache=True) as first:
            pass
        self.assertEqual(self.client.holder(self.name).session, self.session.id)
        recalled = threading.Event()
        with self.session.acquire_with(self.name, cache=True, on_recall=lambda recall: recalled.set()) as again:
            self.assertGreater(again.token, first.token)
            self.assertIsNone(again.recall)
            thread = threading.Thread(target=lambda: self.other.acquire(self.name).release())
            thread.start()
            recalled.wait()
            self.assertEqual(again.recall, lockd.Recall.WANTED)
        thread.join()
        self.assertEqual(again.recall, lockd.Recall.TAKEN)

    def test_a_cached_lock_needs_no_node(self):
        self.name += "{pinned}"
        self.session.acquire_with(self.name, cache=True).release()
        with frozen_node(), self.session.acquire_with(self.name, cache=True, timeout=PATIENCE):
            pass

    def test_a_cache_miss_does_not_fail_a_try(self):
        for _ in range(20):
            self.session.acquire_with(self.name, cache=True, wait=0).release()
            self.other.acquire(self.name).release()

    def test_interrupted_wait_leaves_the_queue(self):
        for keep in (False, True):
            with self.other.acquire(self.name):
                self.interrupt(lambda keep=keep: self.session.acquire_with(self.name, cache=keep))
                self.assertEqual(self.waiting(), 0)
            self.assertIsNone(self.client.holder(self.name))

    def test_a_circle_is_refused(self):
        self.name += "{one-slot}"  # Deadlocks are detected per group.
        with self.session.acquire(self.name + "/a"), self.other.acquire(self.name):
            thread = threading.Thread(target=lambda: self.session.acquire(self.name).release())
            thread.start()
            eventually(lambda: self.waiting() == 1)
            with self.assertRaises(lockd.Deadlock):
                self.other.acquire_with(self.name + "/a", unless_deadlock=True)
        thread.join()


class Elections(Cluster):
    def test_are_seen_by_observers(self):
        self.name += "{pinned}"  # A slot move would renumber the revisions.
        with self.client.observe(self.name) as observation:
            self.assertEqual(observation.next_event().kind, lockd.EventKind.VACANT)
            with self.session.campaign(self.name, "one:80") as office:
                event = observation.next_event()
                self.assertEqual((event.kind, event.value, event.token),
                                 (lockd.EventKind.LEADER, "one:80", office.token))
            vacant = observation.next_event()
            self.assertEqual(vacant.kind, lockd.EventKind.VACANT)
            self.assertIsNone(observation.next_event(timeout=0))
        self.assertEqual(list(observation), [])
        with self.client.observe(self.name, after=event.revision) as observation:
            self.assertEqual(observation.next_event(), vacant)

    def test_observer_of_what_rules_hide_is_refused(self):
        with self.client.observe("hidden/one") as observation:
            for _ in range(2):
                with self.assertRaisesRegex(lockd.Denied,
                                            "observing 'hidden/one': permission denied .* is identified as anybody"):
                    observation.next_event()

    def test_observer_ends_with_its_client(self):
        client = lockd.Client()
        observation = client.observe(self.name)
        seen = []
        thread = threading.Thread(target=lambda: seen.extend(observation))
        thread.start()
        eventually(lambda: seen)
        client.close()
        thread.join()
        observation.close()


class Recalls(Cluster):
    def ways_to_hold(self, **options):
        yield lambda name: self.session.campaign(name, "old", **options)
        yield lambda name: self.session.acquire_with(name, **options)

    def test_holder_learns_of_a_recall_and_of_a_break(self):
        recalls = []
        for number, acquire in enumerate(self.ways_to_hold(on_recall=recalls.append)):
            name = f"{self.name}/{number}"
            lock = acquire(name)
            self.assertEqual((lock.recall, lock.wait_recalled(0)), (None, None))
            lockctl("recall", name)
            self.assertEqual(lock.wait_recalled(), lockd.Recall.WANTED)
            self.assertFalse(lock.wait_lost(0.01))
            lockctl("revoke", "--now", name)
            self.assertTrue(lock.wait_lost())
            eventually(lambda: len(recalls) == 2)
            self.assertEqual(recalls, [lockd.Recall.WANTED, lockd.Recall.TAKEN])
            recalls.clear()

    def test_release_and_close_end_the_wait_for_a_loss(self):
        for end in (lambda lock: lock.release(), lambda lock: lock.session.close(), lambda lock: client.close()):
            with lockd.Client() as client:
                lock = client.session().acquire(self.name)
                thread = threading.Thread(target=end, args=(lock,))
                thread.start()
                self.assertTrue(lock.wait_lost())
                thread.join()

    def test_callback_that_raises_does_not_stop_the_client(self):
        with mock.patch("sys.excepthook") as report, self.session.acquire(self.name, on_recall=lambda _: 1 / 0):
            lockctl("recall", self.name)
            eventually(lambda: report.called)


class Timeouts(Cluster):
    def test_acquire_is_withdrawn(self):
        with self.client.session(LONG_TTL) as other:
            for acquire in (self.session.acquire, self.session.acquire_with):
                with other.acquire(self.name):
                    self.assertRaises(lockd.Deadline, acquire, self.name, timeout=0.05)
                other.acquire(self.name).release()

    def test_every_call_returns_in_an_outage_and_leaves_nothing_held(self):
        session = self.enterContext(self.client.session(LONG_TTL))
        lock, hold = session.acquire(self.name + "/lock"), session.acquire_with(self.name + "/hold")
        doomed = self.client.session(LONG_TTL)
        with frozen_node():
            for call in (
                lambda: session.acquire(self.name + "/late", timeout=0.05),
                lambda: session.campaign(self.name + "/late", "", timeout=0.05),
                lambda: session.acquire_with(self.name + "/late", cache=True, timeout=0.05),
                lambda: lock.release(timeout=0.05),
                lambda: hold.share(0.05),
                lambda: hold.release(timeout=0.05),
                lambda: self.client.holder(self.name, timeout=0.05),
                lambda: self.client.session(timeout=0.05),
            ):
                self.assertRaises((lockd.Deadline, lockd.Unreachable), call)
            with mock.patch("lockd.core.claim.DEFAULT_TIMEOUT", 0.05):
                self.assertRaises(lockd.Deadline, session.acquire, self.name + "/late", wait=0)
            self.assertFalse(doomed.close(0.05))
        for suffix in ("/lock", "/hold", "/late"):
            self.session.acquire(self.name + suffix).release()

    def test_wait_ends_without_an_answer(self):
        session = self.enterContext(self.client.session(LONG_TTL))
        with frozen_node(), mock.patch("lockd.core.claim._ANSWER_MIN", 0):
            for acquire in (session.acquire, session.acquire_with):
                with self.assertRaises(lockd.WaitExpired) as raised:
                    acquire(self.name, wait=0.01)
                self.assertIsInstance(raised.exception, lockd.Deadline)
                self.assertEqual(raised.exception.name, "DEADLINE")
        self.session.acquire(self.name).release()

    def test_repeated_release_waits_for_the_confirmation(self):
        hold = self.session.acquire_with(self.name)
        with frozen_node():
            for _ in range(3):
                self.assertRaises(lockd.Deadline, hold.release, timeout=0.02)
        hold.release()
        self.assertIsNone(self.client.holder(self.name))
        with frozen_node():
            hold.release(timeout=PATIENCE)

    def test_repeated_release_reports_a_late_failure_once(self):
        hold = self.session.acquire_with(self.name)
        lockctl("revoke", "--now", self.name)
        with frozen_node():
            self.assertRaises(lockd.Deadline, hold.release, timeout=0.02)
        self.assert_released()
        self.assertRaises(lockd.NotHolder, hold.release)
        hold.release()

    def test_token_follows_a_downgrade_that_timed_out(self):
        def downgrade(name):
            hold = session.acquire_with(name)
            with frozen_node():
                self.assertRaises(lockd.Deadline, hold.share, 0.05)
            with session.acquire_with(name, shared=True) as reader:
                return hold, reader.token

        session = self.enterContext(self.client.session(LONG_TTL))
        hold, token = downgrade(self.name)
        self.assertEqual((hold.token, hold.tokens), (token, {self.name: token}))
        for number, end in enumerate((lockd.Hold.release, lambda _: session.close())):
            hold, token = downgrade(f"{self.name}/{number}")
            end(hold)
            self.assertEqual(hold.token, token)


class Watches(Cluster):
    def test_miss_nothing_after_the_call_has_returned(self):
        for _ in range(10):
            lock = self.session.acquire(self.name)
            with lockd.Client() as client, client.watch(self.name, timeout=None) as watch:
                start = watch.resume
                lock.release()
                event = watch.next_event(PATIENCE)
                self.assertEqual((event.kind, event.resume), (lockd.NewsKind.RELEASED, watch.resume))
        with self.client.watch(self.name, start) as watch:
            self.assertEqual(watch.next_event().token, lock.token)

    def test_report_a_gap_after_a_late_start(self):
        with frozen_node():
            watch = self.enterContext(self.client.watch(self.name, timeout=0.01))
            resumed = self.enterContext(self.client.watch(self.name, watch.resume))
        self.assertEqual([watch.next_event().kind, resumed.next_event().kind], [lockd.NewsKind.GAP] * 2)

    def test_tell_what_happens_to_locks(self):
        with self.client.watch(self.name) as watch:
            with self.session.acquire(self.name + "/a", "a value") as lock, self.session.acquire("elsewhere"):
                pass
            granted, released = watch.next_event(), watch.next_event()
            self.assertEqual(
                (granted.kind, granted.name, granted.value, granted.token, granted.session, granted.pid),
                (lockd.NewsKind.GRANTED, lock.name, "a value", lock.token, self.session.id, os.getpid()),
            )
            self.assertEqual((released.kind, released.name), (lockd.NewsKind.RELEASED, lock.name))
            self.assertEqual((released.cause, released.revoked, released.age_is_minimum), ("", False, False))
            self.assertAlmostEqual(released.time, time.time(), delta=60)
            self.assertIsNone(watch.next_event(timeout=0))
        with self.client.watch(self.name, resume=granted.resume) as watch:
            # A cursor also has the positions of the other Raft groups, which can differ between two watches.
            self.assertEqual(dataclasses.replace(watch.next_event(), resume=released.resume), released)


class Sessions(Cluster):
    def test_say_when_the_lease_is_lost(self):
        states, refused = [], []

        def on_state(state):
            states.append(state)
            try:
                session.acquire(self.name)
            except lockd.Misuse as error:
                refused.append(error)

        session = self.client.session(3, on_state=on_state)
        self.assertEqual(session.state, lockd.SessionState.SAFE)
        self.assertTrue(0 < session.remaining <= 3)
        lock, hold = session.acquire(self.name), session.acquire_with(self.name + "/hold")
        with frozen_node(), self.assertRaises(lockd.SessionExpired), lock:
            with self.assertRaises(lockd.SessionExpired):
                session.acquire(self.name + "/another")
            self.assertEqual((session.state, session.remaining), (lockd.SessionState.EXPIRED, 0))
            self.assertTrue(lock.wait_lost() and hold.wait_lost())
        eventually(lambda: len(refused) == 2)
        self.assertRegex(str(refused[0]), "^acquiring the lock '[^']*': a callback cannot wait")
        self.assertEqual(states, [lockd.SessionState.JEOPARDY, lockd.SessionState.EXPIRED])
        self.assertTrue(session.close())

    def test_closing_ends_the_calls_of_other_threads(self):
        for close_client in (False, True):
            client = lockd.Client()
            session = client.session()
            ends = []

            def work(number, session=session, ends=ends):
                try:
                    while True:
                        with session.acquire(f"{self.name}/{number % 4}"):
                            session.remaining
                except (lockd.Closed, lockd.SessionExpired) as error:
                    ends.append(error)

            threads = [threading.Thread(target=work, args=(number,)) for number in range(8)]
            for thread in threads:
                thread.start()
            eventually(lambda: client.holder(f"{self.name}/0"))
            (client if close_client else session).close()
            for thread in threads:
                thread.join()
            self.assertEqual(len(ends), 8)
            session.close()
            client.close()
            with self.assertRaises(lockd.Closed):
                client.session()

    def test_belong_to_the_process_that_opened_them(self):
        with self.session.acquire(self.name) as lock:
            child = os.fork()
            if child == 0:
                try:
                    lock.release()
                except lockd.Forked:
                    with self.client, self.session, lock:
                        pass
                    with lockd.Client() as client, client.session() as session, session.acquire(self.name + "/child"):
                        os._exit(7 if client.holder(self.name).token == lock.token else 2)
                os._exit(1)
            self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 7)
            self.assertEqual(self.client.holder(self.name).token, lock.token)

    def test_closing_ends_what_a_cancelled_task_waits_for(self):
        async def program():
            with self.client.session(LONG_TTL) as other, other.acquire(self.name):
                with self.client.session(LONG_TTL) as session:
                    task = asyncio.create_task(asyncio.to_thread(session.acquire, self.name))
                    await asyncio.to_thread(eventually, lambda: self.waiting() == 1)
                    task.cancel()
                self.assertEqual(self.waiting(), 0)

        asyncio.run(program())


class Errors(unittest.TestCase):
    def test_are_named_like_the_statuses(self):
        for kind in lockd.Error.__subclasses__():
            name = library.lockd_status_name(kind.number).decode()
            self.assertEqual(kind.__name__, name.title().replace("_", ""))
            self.assertIs(getattr(lockd, kind.__name__), kind)

    def test_cover_all_statuses(self):
        known = {kind.number for kind in lockd.Error.__subclasses__()}
        for number in set(range(256)) - known:
            done = library.lockd_status_outcome(number) == lockd.Outcome.DONE
            self.assertTrue(done or library.lockd_status_name(number) == b"UNKNOWN_STATUS", number)

    def test_travel_between_processes(self):
        error = lockd.Held("the lock 'a'")
        again = pickle.loads(pickle.dumps(error))
        self.assertEqual((type(again), str(again), again.status), (lockd.Held, str(error), error.status))


class Documentation(unittest.TestCase):
    def test_describes_the_with_statement(self):
        text = pydoc.plaintext.docclass(lockd.Session)
        self.assertNotIn("attrgetter", text)
        self.assertRegex(text, r"__exit__\n.*`with` block")


class BadInput(Cluster):
    def test_is_named(self):
        for words, call in (
            ("HOST:PORT", lambda: lockd.Client("a:b:c")),
            ("1 to 512 bytes", lambda: self.session.acquire("")),
            ("1 to 512 bytes", lambda: self.client.holder("a\nb")),
            ("1 to 512 bytes", lambda: self.client.observe("x" * 513)),
            ("NUL", lambda: self.session.acquire("a\0b")),
            ("must be a string", lambda: self.session.acquire(b"a")),
            ("wait must be", lambda: self.session.acquire("a", wait=-1)),
            ("wait must be", lambda: self.session.acquire("a", wait=float("nan"))),
            ("timeout must be", lambda: self.session.acquire("a", timeout=-1)),
            ("ttl must be", lambda: self.client.session(0)),
            ("TTL|ttl", lambda: self.client.session(1)),
            ("cooldown must be", lambda: self.session.acquire_with("a").release(cooldown=None)),
            ("permits must be", lambda: self.session.acquire_with("a", permits=(3, 2))),
            ("1 to 64 distinct names", lambda: self.session.acquire_with()),
            ("1 to 64 distinct names", lambda: self.session.acquire_with("a", "a")),
            ("single exclusive lock", lambda: self.session.acquire_with("a", cache=True, shared=True)),
            ("resume must come", lambda: self.client.watch(resume="yesterday")),
            ("after must be", lambda: self.client.observe("a", after=-1)),
        ):
            with self.subTest(words), self.assertRaisesRegex((lockd.Error, ValueError, TypeError), words):
                call()

    def test_unreachable_cluster_is_named(self):
        with lockd.Client("127.0.0.1:1") as client, self.assertRaisesRegex(lockd.Unreachable, "127.0.0.1:1"):
            client.session(timeout=0.2)


if __name__ == "__main__":
    unittest.main()
