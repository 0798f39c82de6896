# SPDX-License-Identifier: Apache-2.0
"""Tests release_nowait. A release that waited for the frozen node would raise Deadline or SessionExpired."""

from __future__ import annotations

import asyncio
import contextlib
import os
import pathlib
import signal
import threading
import time
import unittest

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from processes import PATIENCE, eventually


class ReleaseNowait(Cluster):
    def assert_free(self) -> None:
        self.session.acquire(self.name, wait=0).release()

    def test_hold(self) -> None:
        for options in {}, {"on_recall": lambda _recall: None}, {"shared": True}:  # a callback excludes direct calls
            with self.subTest(options):
                hold = self.session.acquire_with(self.name, release_nowait=True, **options)
                with frozen_node():
                    hold.release()
                    hold.release()
                self.assertIs(hold.recall, lockd.Recall.TAKEN)
                self.assertIsNone(self.client.holder(self.name))

    def test_block_of_several_locks(self) -> None:
        hold = self.session.acquire_with(self.name, self.name + "/2", release_nowait=True)
        with frozen_node(), hold:
            pass
        self.assert_free()

    def test_next_acquire_never_finds_the_lock_held(self) -> None:
        tokens = []
        for _ in range(50):
            with self.session.acquire_with(self.name, wait=0, release_nowait=True) as hold:
                tokens.append(hold.token)
        for number in range(50):  # each label has a session of its own
            with self.client.lock(self.name + "/lock", wait=0, label=str(number // 2 % 2), release_nowait=True):
                pass
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_default_and_cooldown_wait(self) -> None:
        default = self.session.acquire_with(self.name + "/default")
        cooling = self.session.acquire_with(self.name, release_nowait=True)
        with frozen_node():
            self.assertRaises(lockd.Deadline, default.release, timeout=0.1)
            self.assertRaises(lockd.Deadline, cooling.release, 600, timeout=0.1)
        cooling.release(timeout=None)
        self.assertRaises(lockd.Resting, self.session.acquire_with, self.name, unless_cooldown=True)

    def test_lock_in_another_session_waits_for_the_release(self) -> None:
        def second() -> None:
            with self.client.lock(self.name, ttl=LONG_TTL, timeout=PATIENCE, wait=0, label="second") as guard:
                tokens.append(guard.token)

        tokens = []
        second()  # leaves an idle session
        guard = self.client.lock(self.name, ttl=LONG_TTL, release_nowait=True)
        thread = threading.Thread(target=second)
        with frozen_node():
            with guard:
                tokens.append(guard.token)
            self.assertTrue(guard._attempt.left.is_done())
            release = guard._attempt.claim.left
            waiting = len(release.wakers)
            thread.start()
            eventually(lambda: len(release.wakers) > waiting)
        thread.join()
        self.assertEqual(len(set(tokens)), 3)
        eventually(lambda: not self.client._backend.pool._releases)

    def test_lock_reports_a_known_loss(self) -> None:
        with self.assertRaises(lockd.LockLost), self.client.lock(self.name, release_nowait=True) as guard:
            lockctl("revoke", "--now", self.name)
            guard.wait_ending()

    def test_hold_does_not_report_a_revocation(self) -> None:
        with self.session.acquire_with(self.name, release_nowait=True) as hold:
            lockctl("revoke", "--now", self.name)
            hold.wait_lost()

    def test_closing_waits(self) -> None:
        for closes_session in True, False:
            with self.subTest(closes_session), lockd.Client() as client:
                session = client.session(LONG_TTL)
                hold = session.acquire_with(self.name, release_nowait=True)
                closing = threading.Thread(target=(session if closes_session else client).close, args=(None,))
                with frozen_node():
                    hold.release()
                    began = time.monotonic()
                    closing.start()
                    closing.join(0.1)
                    self.assertTrue(closing.is_alive() or time.monotonic() - began > 2)
                closing.join()
                self.assert_released()

    def test_exit_waits(self) -> None:
        """Only a daemon thread of the program resumes the node, so the node stays frozen unless the exit waits."""
        node = int(os.environ["LOCKD_NODE_PID"])
        self.addCleanup(os.kill, node, signal.SIGCONT)
        for acquire in f"client.session({LONG_TTL}).acquire_with(name", f"client.lock(name, ttl={LONG_TTL}":
            self.run_program(
                f"""
                import os, signal, sys, threading, lockd
                sys.path.insert(0, {os.path.dirname(__file__)!r})
                from processes import freeze
                client = lockd.Client()
                with {acquire}, release_nowait=True):
                    freeze({node})
                resume = threading.Timer(0.2, os.kill, ({node}, signal.SIGCONT))
                resume.daemon = True
                resume.start()
                """
            )
            self.assertNotIn("State:\tT", pathlib.Path(f"/proc/{node}/status").read_text())
            self.assert_released(acquire)

    def test_asyncio(self) -> None:
        async def program() -> None:
            async with lockd.aio.Client() as client, client.session(LONG_TTL) as session:
                with contextlib.ExitStack() as stack:
                    async with client.lock(self.name, ttl=LONG_TTL, release_nowait=True) as guard:
                        async with session.acquire_with(self.name + "/hold", release_nowait=True):
                            stack.enter_context(frozen_node())
                    self.assertTrue(guard._attempt.left.is_done())
                self.assertEqual(await client.list_locks(self.name), [])
                async with client.lock(self.name, ttl=LONG_TTL, wait=0), session.acquire(self.name + "/hold", wait=0):
                    pass

        asyncio.run(program())


if __name__ == "__main__":
    unittest.main()
