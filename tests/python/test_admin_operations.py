# SPDX-License-Identifier: Apache-2.0
"""A revocation reaches every holder, and no code starts under a grant that an operator has ended."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, lockctl
from lockd.core.lock_attempt import LockAttempt
from processes import eventually


class Revocation(Cluster):
    def test_unwatched_lock_expires_its_session_but_frees_no_other_lock(self):
        for method in "acquire", "acquire_with":
            name, session = f"{self.name}/{method}", self.client.session(LONG_TTL)
            other = session.acquire(name + "/other")
            getattr(session, method)(name)
            lockctl("revoke", "--now", name)
            eventually(lambda: session.remaining == 0)
            self.assertEqual(session.state, lockd.SessionState.EXPIRED)
            session.close()
            self.assertEqual(self.client.holder(other.name).token, other.token)
            lockctl("session", "end", "--now", session.id)

    def test_unwatched_lock_reaches_the_session_callback(self):
        expired = threading.Event()
        on_state = lambda state: state == lockd.SessionState.EXPIRED and expired.set()  # noqa: E731
        with self.client.session(LONG_TTL, on_state=on_state) as session:
            session.acquire(self.name)
            lockctl("revoke", "--now", self.name)
            eventually(expired.is_set)

    def test_watched_lock_keeps_its_session(self):
        lock = self.session.acquire(self.name)
        lockctl("revoke", "--now", self.name)
        lock.wait_lost()
        self.assertEqual(self.session.state, lockd.SessionState.SAFE)

    def test_blocked_event_loop_delays_no_revocation(self):
        async def main():
            async with lockd.aio.Client() as client, await client.session(LONG_TTL) as session:
                await session.acquire(self.name)
                lockctl("revoke", "--now", self.name)
                eventually(lambda: session.remaining == 0)

        asyncio.run(main())


class EndedSession(Cluster):
    def end_sessions(self):
        for session in self.client.list_sessions():
            if session.label == self.name:
                lockctl("session", "end", session.id)

    def test_waiter_does_not_start(self):
        """With this TTL, only the grant can reveal the end."""
        with lockd.Client() as client, ThreadPoolExecutor() as pool:
            with self.session.acquire(self.name):
                waiter = pool.submit(client.lock, self.name, label=self.name, ttl=3600)
                eventually(self.waiting)
                self.end_sessions()
            self.assertRaises(lockd.Cancelled, waiter.result)
            self.assertIsNone(self.client.holder(self.name))

    def test_candidate_leads_in_a_new_session(self):
        with lockd.Client() as client, ThreadPoolExecutor() as pool:
            with self.session.acquire(self.name):
                leader = pool.submit(
                    client.lead, self.name, lambda _: self.client.holder(self.name).session, label=self.name
                )
                eventually(self.waiting)
                ended = [session.id for session in self.client.list_sessions() if session.label == self.name]
                self.end_sessions()
            self.assertNotIn(leader.result(), ended)

    def test_idle_session_is_replaced(self):
        with lockd.Client() as client, mock.patch("lockd.core.lock_request._STALE_END_SECONDS", 3600):
            with client.lock(self.name, label=self.name, ttl=3600):
                ended = self.client.holder(self.name).session
            self.end_sessions()
            with client.lock(self.name, label=self.name, ttl=3600):
                self.assertNotEqual(self.client.holder(self.name).session, ended)

    def test_block_does_not_start_within_the_margin(self):
        until = time.monotonic() + 0.5
        remaining = LockAttempt._lease_remaining

        def shortened(attempt):
            return 0.01 if time.monotonic() < until else remaining(attempt)

        with mock.patch.object(LockAttempt, "_lease_remaining", shortened), self.assertLogs("lockd", "WARNING"):
            with self.client.lock(self.name, margin=0.05) as guard:
                self.assertIsNone(guard.stop_reason)
