# SPDX-License-Identifier: Apache-2.0
"""Tests of listing, the version, async callbacks and dropped clients."""

import asyncio
import contextlib
import dataclasses
import functools
import gc
import os
import pickle
import subprocess
import threading
import unittest
import warnings
from unittest import mock

import lockd
import lockd.aio
from fixtures import LONG_TTL, Cluster, frozen_node, lockctl
from lockd.core.engine import open_engines
from processes import eventually


def without_revisions(locks):
    """A lock's revision changes when its slot moves to another group."""
    return [dataclasses.replace(lock, revision=0) for lock in locks]


class Backend(Cluster):
    def test_only_a_url_as_the_endpoint_selects_http(self):
        self.run_program("""
            import lockd, os, sys, unittest
            raises = unittest.TestCase().assertRaisesRegex
            os.environ.update(LOCKD_GATEWAYS="http://127.0.0.1:1", LOCKD_BEARER_TOKEN="unused")
            lockd.Client().session().acquire(name)
            raises(lockd.Misuse, "only to lockd-web", lockd.Client, bearer_token="unused")
            assert "lockd.web" not in sys.modules
            raises(lockd.Misuse, "over HTTP", lockd.Client(os.environ["LOCKD_GATEWAYS"]).session)
            del os.environ["LOCKD_ENDPOINTS"]  # lockctl.conf or the default then applies
            assert lockd.backend._find_gateways(None) is None
        """)


class Listing(Cluster):
    def test_locks_and_sessions(self):
        names = [f"{self.name}/{number:04}" for number in range(1280)]
        session = self.enterContext(self.client.session(600, label=self.name))
        for first in range(0, len(names), 64):
            session.acquire_with(*names[first:first + 64], value="é")
        self.session.acquire(self.name + "-other")
        locks = self.client.list_locks(self.name + "/")
        self.assertEqual([lock.name for lock in locks], names)
        self.assertEqual(without_revisions(locks[-1:]), without_revisions([self.client.holder(names[-1])]))
        self.assertEqual(self.client.list_locks(self.name + "/none"), [])
        found, = [each for each in self.client.list_sessions() if each.id == session.id]
        self.assertEqual((found.label, found.pid, found.ttl, found.held), (self.name, os.getpid(), 600, len(names)))

        async def main():
            async with lockd.aio.Client() as client:
                self.assertEqual(without_revisions(await client.list_locks(self.name + "/")), without_revisions(locks))
                self.assertIn(found, await client.list_sessions())

        asyncio.run(main())

    def test_errors(self):
        self.assertRaisesRegex(lockd.Misuse, "512 bytes", self.client.list_locks, "x" * 513)
        with frozen_node():
            for call in self.client.list_locks, self.client.list_sessions:
                self.assertRaises((lockd.Deadline, lockd.Unreachable), call, timeout=0.05)


class Names(Cluster):
    def test_version_is_that_of_the_programs(self):
        version = subprocess.check_output([os.environ["LOCKCTL"], "--version"], text=True).split()[1]
        self.assertEqual(lockd.__version__, version.partition("+")[0])

    def test_every_error_class_is_public(self):
        for kind in vars(lockd.errors).values():
            if isinstance(kind, type) and issubclass(kind, lockd.Error):
                self.assertIn(kind.__name__, lockd.__all__)
                self.assertIs(type(pickle.loads(pickle.dumps(kind("doing")))), getattr(lockd, kind.__name__))

    def test_lease_acquire_in_an_outage_raises_a_public_class(self):
        with frozen_node(), mock.patch("lockd.core.claim._ANSWER_MIN", 0):
            self.assertRaises(lockd.WaitDeadline, self.client.acquire_lease, self.name, wait=0.01)


class AsyncCallbacks(Cluster):
    def test_run_as_tasks_and_may_call_the_client(self):
        async def main():
            seen = asyncio.Queue()

            async def callback(argument):
                await client.holder(self.name)
                await seen.put(argument)

            async with lockd.aio.Client() as client, client.session(on_state=callback) as session:
                await session.acquire(self.name, on_recall=callback)
                await session.acquire_with(self.name + "/hold", on_recall=lambda recall: callback(recall))
                for name in self.name, self.name + "/hold":
                    lockctl("recall", name)
                    self.assertIs(await seen.get(), lockd.Recall.WANTED)
                lockctl("session", "end", "--now", session.id)
                while await seen.get() is not lockd.SessionState.EXPIRED:
                    pass

        asyncio.run(main())

    def test_of_the_blocking_client_run_on_the_loop_of_the_caller(self):
        async def main():
            loop = asyncio.get_running_loop()
            reported = loop.create_future()
            loop.set_exception_handler(lambda _, context: reported.set_result(context["exception"]))

            async def callback(_recall):
                raise KeyError(self.client.holder(self.name).token)

            with self.session.acquire(self.name, on_recall=callback) as lock:
                lockctl("recall", self.name)
                self.assertEqual((await reported).args, (lock.token,))

        asyncio.run(main())

    def test_are_refused_without_a_loop(self):
        async def callback(_argument):
            pass

        class Callable:
            async def __call__(self, _argument):
                pass

        for function in callback, functools.partial(callback), Callable():
            for call in self.session.acquire, self.session.acquire_with:
                self.assertRaisesRegex(TypeError, "use lockd.aio", call, self.name, on_recall=function)
            self.assertRaisesRegex(TypeError, "use lockd.aio", self.client.session, on_state=function)
        self.assertRaisesRegex(TypeError, "must be a function", self.client.session, on_state="callback")
        with mock.patch("sys.excepthook") as report, self.session.acquire(self.name, on_recall=lambda _: callback(0)):
            lockctl("recall", self.name)
            eventually(lambda: report.called)
        self.assertIn("use lockd.aio", str(report.call_args.args[1]))

    def test_thread_that_a_callback_starts_may_block(self):
        holders = []
        thread = threading.Thread(target=lambda: holders.append(self.client.holder(self.name)))
        with self.session.acquire(self.name, on_recall=lambda _: thread.start()):
            lockctl("recall", self.name)
            eventually(lambda: thread.ident and not thread.is_alive())
        self.assertEqual(len(holders), 1)


class DroppedClients(Cluster):
    def setUp(self):
        super().setUp()
        gc.collect()
        self.engines = set(open_engines)

    @contextlib.contextmanager
    def expect_warnings(self, count):
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            yield
            eventually(lambda: gc.collect() is None or len(caught) >= count)
        self.assertEqual([warning.category for warning in caught], [ResourceWarning] * count)

    def await_close(self):
        eventually(lambda: set(open_engines) <= self.engines)

    def test_is_closed_with_its_sessions(self):
        self.client.holder(self.name)
        before = set(os.listdir("/proc/self/task"))
        with self.expect_warnings(3):
            lockd.Client().session(600, label=self.name).acquire(self.name).release()
            lockd.Client().watch(self.name)
            with lockd.Client().lock(self.name, ttl=600, label=self.name):
                pass
        self.await_close()
        eventually(lambda: set(os.listdir("/proc/self/task")) <= before)
        eventually(lambda: self.name not in [session.label for session in self.client.list_sessions()])

    def test_closed_client_causes_no_warning(self):
        with self.expect_warnings(0):
            lockd.Client().close()
            asyncio.run(lockd.aio.Client().close())

    def test_stays_open_while_the_program_has_one_of_its_objects(self):
        with self.expect_warnings(0):
            session, watch = lockd.Client().session(), lockd.Client().watch(self.name)
            lease, guard = lockd.Client().acquire_lease(self.name + "/lease"), lockd.Client().lock(self.name + "/guard")
        with guard, lease, session.acquire(self.name):
            self.assertIsNotNone(watch.next_event())
        with self.expect_warnings(4):
            del session, watch, lease, guard
        self.await_close()

    def test_keeps_a_lock_until_it_is_lost(self):
        for end in ("revoke", "--now"), ("session", "end", "--now"):
            with self.expect_warnings(1):
                lockd.Client().session(LONG_TTL).acquire(self.name)
            self.assertRaises(lockd.WaitExpired, self.session.acquire, self.name, wait=0.3)
            lockctl(*end, self.name if "revoke" in end else self.client.holder(self.name).session)
            self.await_close()

    def test_asyncio_client_is_closed_with_or_without_its_loop(self):
        async def use():
            async with lockd.aio.Client().lock(self.name):
                gc.collect()

        async def main():
            with self.expect_warnings(1):
                await use()
            await asyncio.to_thread(self.await_close)

        asyncio.run(main())
        with self.expect_warnings(2):
            clients = [lockd.aio.Client(), lockd.aio.Client()]
            asyncio.run(clients[0].holder(self.name))
            clients.clear()
        self.await_close()


if __name__ == "__main__":
    unittest.main()
