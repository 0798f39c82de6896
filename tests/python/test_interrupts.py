# SPDX-License-Identifier: Apache-2.0
"""Tests signal handlers at every point of a call. A trace function acts as the handler before each bytecode in turn."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import random
import signal
import sys
import unittest
import warnings
from collections.abc import Callable
from types import FrameType
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster
from lockd.core import claim, claim_with_options
from interrupts import PACKAGE, Interrupt, Tracer, interrupt, stack, tracers
from processes import eventually


class Exceptions(Cluster):
    def setUp(self) -> None:
        super().setUp()
        self.victim = self.enterContext(self.client.session(LONG_TTL))

    def sweep(self, program: Callable[[], object], events: tuple[str, ...] = ("call", "opcode")) -> None:
        for tracer in tracers(interrupt, events):
            raised = False
            try:
                with tracer:
                    program()
            except Interrupt:
                raised = True
            self.assertEqual(raised, bool(tracer.point), tracer.point)
            self.assert_released(tracer.point)

    def test_acquire(self) -> None:
        def program() -> None:
            with self.victim.campaign(self.name, "value"):
                pass

        self.sweep(program)

    def test_acquire_with(self) -> None:
        def program() -> None:
            with self.victim.acquire_with(self.name, cache=True):
                pass
            with self.victim.acquire_with(self.name, cache=True) as hold:
                hold.release()

        self.sweep(program, ("call", "line"))

    def test_direct_calls_whose_results_come_later(self) -> None:
        def without_wait(new_call):
            call = new_call()
            call.timeout_ms = 0
            return functools.partial(type(call).from_buffer_copy, bytes(call))

        def program() -> None:
            with self.victim.acquire(self.name):
                pass
            with self.victim.acquire_with(self.name) as hold:
                hold.release()

        acquire, release = "_new_acquire_call", "_new_release_call"
        for module, name in (claim, acquire), (claim, release), (claim_with_options, acquire):
            self.enterContext(mock.patch.object(module, name, without_wait(getattr(module, name))))
        self.sweep(program, ("call", "line"))

    def test_lock_and_lead(self) -> None:
        def program() -> None:
            with self.client.lock(self.name, ttl=LONG_TTL) as guard:
                guard.wait_stop(0)
            self.client.lead(self.name, lambda _guard: None, ttl=LONG_TTL)

        self.sweep(program, ("call", "line"))

    def test_lock_loses_no_idle_session(self) -> None:
        def use_pool() -> None:
            with self.client.lock(self.name, ttl=LONG_TTL):
                pass

        def is_idle() -> bool:
            self.client._engine.post(pool.collect)
            sessions = {part for part in list(self.client._engine.parts) if part.pooled}
            offers = set(pool._idle).intersection(list(pool._by_key.get((LONG_TTL, None), ())))
            return sessions == {offer.session for offer in offers} and not any(s.claims for s in sessions)

        pool = self.client._backend.pool
        for tracer in tracers(interrupt, ("call", "line")):
            use_pool()
            with contextlib.suppress(Interrupt), tracer:
                use_pool()
            self.assert_released(tracer.point)
            eventually(is_idle, tracer.point, interval=0.001)

    def test_timeout_that_races_with_the_grant(self) -> None:
        def program() -> None:
            with contextlib.suppress(lockd.Deadline), self.victim.acquire(self.name, timeout=0):
                pass

        self.sweep(program, ("call", "line"))

    def test_session(self) -> None:
        def program() -> None:
            with self.client.session(LONG_TTL) as session:
                session.acquire(self.name)

        self.sweep(program, ("call", "line"))
        eventually(lambda: len(self.client._engine.parts) == 2)

    @unittest.skipIf(sys.version_info < (3, 11), "older versions handle signals at return instructions")
    def test_real_signals(self) -> None:
        """The seed selects the delays. Each round ends with a burst of up to three signals."""
        delays = random.Random(22)
        self.addCleanup(signal.signal, signal.SIGALRM, signal.getsignal(signal.SIGALRM))
        remaining = 0

        def on_alarm(_number: int, frame: FrameType) -> None:
            nonlocal remaining
            if remaining and any(caller.f_code.co_filename.startswith(PACKAGE) for caller in stack(frame)):
                remaining -= 1
                raise Interrupt

        signal.signal(signal.SIGALRM, on_alarm)
        for number in range(200):
            remaining = delays.randint(1, 3)
            signal.setitimer(signal.ITIMER_REAL, delays.uniform(0.0001, 0.002), 0.0001)
            with contextlib.suppress(Interrupt):
                # Python discards an exception that is raised in a finalizer, so the loop cannot rely on Interrupt.
                while remaining:
                    with self.victim.acquire_with(self.name, cache=number % 2 == 0):
                        pass
            signal.setitimer(signal.ITIMER_REAL, 0)
            self.assert_released(number)


class Reentry(Cluster):
    def test_handler_closes_the_session(self) -> None:
        for tracer in tracers(lambda: self.assertTrue(session.close()), ("line",)):
            with self.client.session(LONG_TTL) as session, contextlib.suppress(lockd.Closed), tracer:
                with session.acquire_with(self.name) as hold:
                    hold.share()
                    self.assertIn(hold.recall, (None, lockd.Recall.TAKEN))
                session.close()
            self.assert_released(tracer.point)

    def test_handler_closes_the_client(self) -> None:
        for number, tracer in enumerate(tracers(lambda: client.close(None), ("call",))):
            with lockd.Client() as client, contextlib.suppress(lockd.Closed), tracer:
                with client.session(LONG_TTL) as session, client.watch(self.name), \
                        session.acquire(f"{self.name}/{number}"):
                    client.holder(self.name)

    def test_handler_never_gets_the_session_of_a_held_lock(self) -> None:
        def lock(suffix: str) -> lockd.Guard:
            return self.client.lock(self.name + suffix, ttl=LONG_TTL)

        for tracer in tracers(lambda: inner.append(lock("/handler")), ("line",)):
            inner = []
            with lock(""):
                pass
            with tracer, lock("") as outer:
                self.assertNotIn(outer._attempt.session, [guard._attempt.session for guard in inner])
            for guard in inner:
                with guard, lock("") as later:
                    self.assertIsNot(later._attempt.session, guard._attempt.session, tracer.point)

    def test_handler_acquires_a_lock(self) -> None:
        for tracer in tracers(lambda: self.session.acquire(self.name + "/handler").release(), ("line",)):
            with tracer, self.session.acquire(self.name):
                pass


class EventLoop(Cluster):
    def test_exception_reaches_the_program_and_closing_releases_the_lock(self) -> None:
        client = lockd.aio.Client()
        self.enterContext(warnings.catch_warnings())
        warnings.filterwarnings("ignore", "coroutine .* was never awaited")

        async def program(tracer: Tracer) -> None:
            async with client.session(LONG_TTL) as session:
                with tracer:
                    async with session.acquire_with(self.name):
                        pass

        for tracer in tracers(interrupt, ("call",)):
            with self.assertRaises(Interrupt):
                asyncio.run(program(tracer))
                if not tracer.point:
                    raise Interrupt
            self.assert_released(tracer.point)
        asyncio.run(client.close())


if __name__ == "__main__":
    unittest.main()
