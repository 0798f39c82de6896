# SPDX-License-Identifier: Apache-2.0
"""Tests that run whole programs: interpreter exit, fork and green threads."""

import os
import subprocess
import sys
import unittest
from unittest import mock

from fixtures import Cluster, lockctl
from forks import ReconnectionTests

# work() cannot wait for a release that must not happen. A slow machine can only make it miss a fault.
WORK_AT_EXIT = """
import os, subprocess, time, warnings
warnings.simplefilter("ignore", DeprecationWarning)
def work():
    time.sleep(0.5)
    lockctl = os.environ["LOCKCTL"]
    if subprocess.run([lockctl, "lock", name, "--try", "-q", "--", "true"]).returncode == 75:
        subprocess.run([lockctl, "lease", "acquire", name + "/worked", "--ttl", "1m"], capture_output=True)
"""
ACQUIRE_FOR_LIFE = "lockd.Client().session(60).acquire(name)"


class Exit(Cluster):
    def test_releases_the_locks(self) -> None:
        self.run_program("import lockd; lockd.Client().session(60).acquire(name)")
        self.assertIsNone(self.client.holder(self.name))

    def test_releases_the_locks_of_a_closed_event_loop(self) -> None:
        self.run_program("""
            import asyncio, lockd.aio
            async def main():
                await (await lockd.aio.Client().session(60)).acquire_with(name)
            asyncio.run(main())
        """)
        self.assertIsNone(self.client.holder(self.name))

    def check_held_during(self, before: str, after: str) -> None:
        """Run the code before and after `import lockd`. It must arrange for work() to run while the program exits."""
        self.run_program("\n".join([WORK_AT_EXIT, before, "import lockd", ACQUIRE_FOR_LIFE, after]))
        self.assertIsNone(self.client.holder(self.name))
        self.assertIsNotNone(self.client.holder(self.name + "/worked"))
        lockctl("revoke", "--now", self.name + "/worked")

    def test_keeps_the_locks_until_children_have_ended(self) -> None:
        start = "import multiprocessing; multiprocessing.get_context('fork').Process(target=work).start()"
        for before in ("", "import multiprocessing.util", "import concurrent.futures.process"):
            with self.subTest(before):
                self.check_held_during(before, start)

    def test_keeps_the_locks_until_threads_and_executors_have_ended(self) -> None:
        for after in (
            "import threading; threading.Thread(target=work).start()",
            "pool = futures.ThreadPoolExecutor(); pool.submit(work)",
            "pool = futures.ProcessPoolExecutor(1, multiprocessing.get_context('fork')); pool.submit(work)",
        ):
            with self.subTest(after):
                self.check_held_during("import multiprocessing.util; from concurrent import futures", after)

    def test_keeps_the_locks_until_exit_handlers_have_ended(self) -> None:
        register = "import atexit; atexit.register(work)"
        self.check_held_during(register, "")
        self.check_held_during("", register)
        self.check_held_during("import weakref; weakref.finalize(work, work)", "")

    def test_earlier_exit_handlers_can_use_the_clients(self) -> None:
        self.run_program("""
            import asyncio, atexit
            atexit.register(lambda: session.acquire(name + "/blocking").release())
            atexit.register(lambda: asyncio.run(finish()))
            import lockd, lockd.aio
            async def start():
                session = await lockd.aio.Client().session(60)
                return session, await session.acquire(name)
            async def finish():
                await async_session.acquire(name + "/async")
                assert lock.recall is None
            session = lockd.Client().session(60)
            async_session, lock = asyncio.run(start())
        """)
        self.assertIsNone(self.client.holder(self.name))

    def test_keeps_the_locks_if_the_wait_for_workers_is_interrupted(self) -> None:
        for worker in ("threading.Thread", "multiprocessing.get_context('fork').Process"):
            with self.subTest(worker):
                self.name += "/next"
                self.run_program(f"""
                    import lockd, multiprocessing, os, signal, sys, threading, time, traceback, warnings
                    warnings.simplefilter("ignore", DeprecationWarning)
                    lockd.Client().session(60).acquire(name)
                    def work(parent=os.getpid()):
                        while os.getpid() == parent or os.getppid() == parent:
                            time.sleep(0.01)
                    def interrupt(_number, frame):
                        if any(each.name in ("_shutdown", "join") for each in traceback.extract_stack(frame)):
                            signal.setitimer(signal.ITIMER_REAL, 0)
                            sys.stderr = open(os.devnull, "w")
                            raise KeyboardInterrupt
                    {worker}(target=work).start()
                    signal.signal(signal.SIGALRM, interrupt)
                    signal.setitimer(signal.ITIMER_REAL, 0.2, 0.2)
                """)
                self.assertIsNotNone(self.client.holder(self.name))

    def test_keeps_the_lock_of_a_running_daemon_thread(self) -> None:
        self.run_program("""
            import lockd, threading
            session, acquired = lockd.Client().session(60), threading.Event()
            def work():
                with session.acquire(name):
                    acquired.set()
                    threading.Event().wait()
            threading.Thread(target=work, daemon=True).start()
            acquired.wait()
        """)
        self.assertIsNotNone(self.client.holder(self.name))

    def test_keeps_the_lock_of_a_daemon_thread_that_leads(self) -> None:
        self.run_program("""
            import lockd, threading
            elected = threading.Event()
            work = lambda guard: (elected.set(), guard.wait_stop())
            threading.Thread(target=lambda: lockd.Client().lead(name, work, ttl=60), daemon=True).start()
            elected.wait()
        """)
        self.assertIsNotNone(self.client.holder(self.name))

    def test_daemon_thread_that_campaigns_in_an_outage_ends_silently(self) -> None:
        self.run_program("""
            import atexit
            atexit.register(lambda: thread.join())
            import lockd, threading
            thread = threading.Thread(target=lockd.Client("127.0.0.1:1").lead, args=(name, print), daemon=True)
            thread.start()
        """)

    def test_daemon_threads_that_wait_end_silently(self) -> None:
        self.session.acquire(self.name)
        self.run_program("""
            import atexit
            atexit.register(lambda: [thread.join() for thread in threads])  # runs after the handler of lockd
            import asyncio, lockd, lockd.aio, threading, time
            client = lockd.Client()
            def nested():
                with lockd.Client().session(60) as session, session.acquire(name + "/outer"):
                    session.acquire_with(name)
            async def main():
                await (await lockd.aio.Client().session()).acquire(name)
            waits = lambda: client.session().acquire(name), nested, lambda: asyncio.run(main())
            waits += (lambda: client.lead(name, print),)
            threads = [threading.Thread(target=wait, daemon=True) for wait in waits]
            for thread in threads:
                thread.start()
            while client.holder(name).waiting < len(threads):
                time.sleep(0.01)
        """)


class Fork(ReconnectionTests, Cluster):
    def test_child_neither_hangs_nor_releases_the_locks_of_its_parent(self) -> None:
        self.run_program("""
            import asyncio, lockd, lockd.aio, os, sys, unittest, warnings
            warnings.simplefilter("ignore", DeprecationWarning)
            raises = unittest.TestCase().assertRaises
            async_client = lockd.aio.Client()
            async_session = asyncio.run(async_client.session().__aenter__())
            with lockd.Client() as client, client.session() as session, client.watch(name) as watch:
                with session.acquire(name) as lock, session.acquire_with(name + "/hold") as hold:
                    if os.fork() == 0:
                        for call in (watch.next_event, lock.wait_lost, hold.share, hold.release):
                            raises(lockd.Forked, call)
                        raises(lockd.Forked, asyncio.run, async_session.acquire(name))
                        assert (session.state, session.remaining) == (lockd.SessionState.EXPIRED, 0)
                        assert lock.recall == hold.recall == lockd.Recall.TAKEN
                        lockd.Client().session(60).acquire(name + "/child")
                        sys.exit()
                    assert os.wait()[1] == 0
                    assert client.holder(name).token == lock.token and not client.holder(name + "/child")
        """)

    def test_child_does_not_inherit_a_guard(self) -> None:
        self.run_program("""
            import lockd, os, sys, unittest, warnings
            warnings.simplefilter("ignore", DeprecationWarning)
            raises = unittest.TestCase().assertRaises
            with lockd.Client() as client, client.lock(name) as guard:
                if os.fork() == 0:
                    assert (guard.valid, guard.stop_reason) == (False, lockd.StopReason.LOST)
                    raises(lockd.Forked, guard.wait_stop)
                    with lockd.Client().lock(name + "/child"):
                        sys.exit()
                assert os.wait()[1] == 0
                assert client.holder(name).token == guard.token and guard.stop_reason is None
        """)


class Parallelism(Cluster):
    def test_handles_are_queried_while_they_are_freed(self) -> None:
        """This needs no mutex with the GIL; see tests/platforms/python_free_threaded.sh."""
        with mock.patch.dict(os.environ, MALLOC_PERTURB_="165"):  # makes glibc overwrite freed memory
            self.run_program("""
                import lockd, threading
                def query(session, hold):
                    while session.state != lockd.SessionState.EXPIRED:
                        session.remaining, hold.recall
                for _ in range(20):
                    with lockd.Client() as client, client.session() as session, session.acquire_with(name) as hold:
                        threads = [threading.Thread(target=query, args=(session, hold)) for _ in range(6)]
                        for thread in threads:
                            thread.start()
                    for thread in threads:
                        thread.join()
            """)


GREEN_PROGRAM = """
import lockd, os, signal, subprocess, threading, time
client = lockd.Client()
session = client.session()

# The holder can release only if the waiters yield to it.
inside = []
def work():
    with session.acquire(name), session.acquire_with(name + "/inner") as hold:
        inside.append(client.holder(name + "/inner").token == hold.token)
        time.sleep(0.001)
threads = [threading.Thread(target=work) for _ in range(50)]
with client.watch(name) as watch:
    for thread in threads:
        thread.start()
    assert watch.next_event().kind == lockd.NewsKind.GRANTED
for thread in threads:
    thread.join()
assert inside == [True] * 50

callers, called = [], threading.Event()
with session.acquire(name, on_recall=lambda _: (callers.append(threading.get_native_id()), called.set())) as lock:
    try:
        with green.Timeout(0.02):
            session.acquire(name)
    except green.Timeout:
        assert client.holder(name).waiting == 0
    # The recall comes while the program waits for nothing but the callback.
    os.system(f'(sleep 0.2; "$LOCKCTL" recall {name}) >/dev/null 2>&1 &')
    assert called.wait() and lock.wait_recalled() and callers == [os.getpid()]

# A leader is recalled, and then cancelled while another green thread waits for the lock.
cancellation, reasons = lockd.Cancellation(), []
def lead(guard):
    if reasons:
        try:
            with green.Timeout(0.02):
                client.lock(name)
        except green.Timeout:
            threading.Timer(0.02, cancellation.cancel).start()
    else:
        os.system(f'"$LOCKCTL" recall {name} >/dev/null 2>&1 &')
    reasons.append(guard.wait_stop().name)
client.lead(name, lead, ttl=600, cancellation=cancellation)
assert reasons == ["RECALLED", "CANCELLED"]

closed = []
lock = session.acquire(name)
signal.signal(signal.SIGALRM, lambda *_: closed.append(session.close()))
signal.setitimer(signal.ITIMER_REAL, 0.02)
assert lock.wait_lost()
while not closed:
    time.sleep(0.01)
assert closed == [True]
client.session(60).acquire(name)
"""
# Without this, a lost wake-up would only delay the program.
NO_POLLING = "import lockd.core.engine; lockd.core.engine._SLEEP_MAX = 1000\n"


class GreenThreads(Cluster):
    def check(self, module: str, patch: str) -> None:
        is_missing = f"import importlib.util, sys; sys.exit(not importlib.util.find_spec({module!r}))"
        for python in (sys.executable, "/usr/bin/python3"):
            if subprocess.run([python, "-c", is_missing]).returncode == 0:
                break
        else:
            print(f"skipped: {module} is not installed")
            self.skipTest(module)
        patch = f"import warnings; warnings.simplefilter('ignore'); import {module} as green; {patch}\n"
        for prologue in (patch + NO_POLLING, NO_POLLING + patch):
            self.run_program(prologue + GREEN_PROGRAM, python)
            self.assertIsNone(self.client.holder(self.name))

    def test_gevent(self) -> None:
        self.check("gevent", "import gevent.monkey; gevent.monkey.patch_all()")

    def test_eventlet(self) -> None:
        self.check("eventlet", "green.monkey_patch()")


if __name__ == "__main__":
    unittest.main()
