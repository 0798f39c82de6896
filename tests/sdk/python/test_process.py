# SPDX-License-Identifier: Apache-2.0
"""A client over HTTP and its process: exit, fork, signals, system sleep and green threads."""
import os
import subprocess
import sys
from unittest import mock

from finalizers import FinalizerTests
from forks import ReconnectionTests
from gateway_fixture import LONG_TTL, GatewayTest, plain
from interrupts import Interrupt, interrupt, tracers
from suspend import HeldLockTests


class Exit(GatewayTest):
    def test_releases_the_locks_after_threads_and_handlers(self):
        self.run_program("""
            import asyncio, atexit, threading, time
            def work():
                time.sleep(0.3)
                assert client.holder(name).token == guard.token and guard.valid
                client.lock(name + "/late", ttl=600, shared=True)
            atexit.register(work)
            import lockd, lockd.aio
            client = lockd.Client()
            guard = client.lock(name, ttl=600)
            client.acquire_lease(name + "/lease", ttl=600)
            asyncio.run(lockd.aio.Client().lock(name + "/async", ttl=600).__aenter__())
            threading.Thread(target=work).start()
        """, LOCKD_ENDPOINTS=f"http://localhost:{plain.port}")
        self.assertEqual([suffix for suffix in ("", "/late", "/async", "/lease") if self.holder(suffix)], ["/lease"])

    def test_keeps_the_lock_of_a_daemon_thread_and_ends_the_waiters(self):
        self.run_program("""
            import atexit
            atexit.register(lambda: [thread.join() for thread in waiters])
            import lockd, threading, time
            def start(client, work):
                thread = threading.Thread(target=lambda: client.lead(name, work, ttl=600), daemon=True)
                thread.start()
                return thread
            client, elected = lockd.Client(), threading.Event()
            start(client, lambda guard: (elected.set(), time.sleep(600)))
            elected.wait()
            waiters = [start(client, print)]
            while not client.holder(name).waiting:
                time.sleep(0.01)
            waiters.append(start(lockd.Client("http://127.0.0.1:1"), print))
        """)
        self.assertEqual(self.holder().waiting, 0)

    def test_ends_in_an_outage(self):
        proxy = self.proxy(release=lambda x: x.hang())
        self.run_program("import lockd; lockd.Client().lock(name)", LOCKD_ENDPOINTS=proxy.url)
        self.assertTrue(proxy.received(self.name, "release"))

    def test_ends_a_task_that_starts_in_any_iteration_of_the_shutdown(self):
        """A window of handshakes, for example, starts its next task from a timer."""
        self.run_program("""
            import asyncio, lockd
            from processes import eventually
            def start_after(iterations):
                if iterations:
                    loop.call_soon(start_after, iterations - 1)
                else:
                    tasks.append(loop.create_task(asyncio.sleep(600)))
            tasks = []
            for iterations in range(20):
                engine = (client := lockd.Client())._engine
                loop = engine.loop
                engine.post(lambda: (engine.close(), start_after(iterations)))
                eventually(loop.is_closed)
            assert 0 < len(tasks) < 20 and all(task.cancelled() for task in tasks), tasks
        """)

    def test_closed_and_dropped_clients_leave_no_thread_or_descriptor(self):
        self.run_program("""
            import gc, lockd, os, time
            count = lambda: [len(os.listdir(f"/proc/self/{kind}")) for kind in ("task", "fd")]
            before = count()
            with warnings.catch_warnings(record=True) as caught:
                warnings.simplefilter("always", ResourceWarning)
                for closes in True, False:
                    client = lockd.Client()
                    with client.lock(name):
                        client.observe(name).next_event()
                    if closes:
                        client.close()
                    del client
                    while gc.collect() or count() != before:
                        time.sleep(0.01)
            assert [str(x.message)[:21] for x in caught] == ["unclosed lockd client"], [x.message for x in caught]
        """)


class Fork(ReconnectionTests, GatewayTest):
    def test_child_keeps_the_credentials_that_it_cannot_read(self):
        self.run_forking("""
            import shutil, tempfile
            with tempfile.TemporaryDirectory() as directory:
                with open(directory + "/token", "w") as file:
                    file.write(os.environ.pop("LOCKD_BEARER_TOKEN"))
                ca_file = shutil.copy(os.environ.pop("LOCKD_TLS_CA"), directory)
                client = lockd.Client(bearer_token_file=file.name, ca_file=ca_file)
            with client:
                in_child(lambda: use(client))
        """)

    def test_fork_waits_for_each_use_of_openssl(self):
        self.run_forking("""
            import ssl, time
            lockd.core.green_threads._TURN_SECONDS = 600
            def slow(call):
                def wrapper(*arguments, **options):
                    inside.append(call.__name__)
                    seen.add(call.__name__)
                    time.sleep(0.02)
                    inside.pop()
                    return call(*arguments, **options)
                return wrapper
            def work():
                with lockd.Client() as client:
                    client.holder(name)
            inside, seen = [], set()
            ssl.create_default_context = slow(ssl.create_default_context)
            for method in "do_handshake", "read", "write":
                setattr(ssl.SSLObject, method, slow(getattr(ssl.SSLObject, method)))
            (thread := threading.Thread(target=work)).start()
            while thread.is_alive():
                in_child(lambda: os._exit(len(inside)))
            assert len(seen) == 4, seen
        """)

    def test_fork_does_not_wait_for_the_network(self):
        self.run_forking("""
            import socket
            lockd.core.green_threads._TURN_SECONDS = 600
            with socket.create_server(("127.0.0.1", 0)) as server:
                with lockd.Client(f"https://127.0.0.1:{server.getsockname()[1]}") as client:
                    thread = threading.Thread(target=raises, args=[lockd.Closed, client.lock, name])
                    thread.start()
                    with server.accept()[0] as connection:
                        assert connection.recv(1 << 16)
                        in_child(lambda: os._exit(0))
                        raises(BlockingIOError, connection.recv, 1, socket.MSG_DONTWAIT)  # the handshake continues
            thread.join()
        """)

    def test_fork_handler_of_the_program_can_use_the_client(self):
        self.run_program("""
            import os
            os.register_at_fork(before=lambda: client.holder(name))  # runs after the package's handler
            import lockd
            with lockd.Client() as client:
                if os.fork() == 0:
                    os._exit(0)
                assert os.wait()[1] == 0
        """)

    def test_child_does_not_affect_its_parent(self):
        self.run_program("""
            import gc, lockd, os, sys, unittest
            raises = unittest.TestCase().assertRaises
            with lockd.Client() as client, client.lock(name, ttl=600) as guard, client.observe(name) as events:
                with client.acquire_lease(name + "/lease", ttl=600) as lease:
                    events.next_event()
                    if os.fork() == 0:
                        assert (guard.valid, guard.stop_reason) == (False, lockd.StopReason.LOST)
                        for call in guard.wait_stop, events.next_event, lease.renew:
                            raises(lockd.Forked, call)
                        with lockd.Client() as own, own.lock(name + "/child"):
                            assert f"pid {os.getpid()} " in own.holder(name + "/child").label
                        gc.collect()
                        sys.exit()
                    assert os.wait()[1] == 0
                    guard.set_value("after")
                    assert events.next_event().value == "after" and guard.valid
        """)

    def test_parent_and_child_renew_their_own_lists(self):
        self.run_program("""
            import lockd, os, sys, time
            with lockd.Client() as client, client.lock([name + "/a", name + "/b"], ttl=3) as guard:
                if os.fork() == 0:
                    with lockd.Client() as own, own.lock([name + "/c", name + "/d"], ttl=3):
                        time.sleep(3)
                    sys.exit()
                assert os.wait()[1] == 0 and guard.valid
            lockd.Client().lock([name + "/a", name + "/b"], ttl=3)
            time.sleep(0.6)  # the process exits at about the time of a list
        """)
        self.assertEqual([suffix for suffix in ("/a", "/b", "/c", "/d") if self.holder(suffix)], [])


class Signals(GatewayTest):
    def test_ctrl_c_withdraws_a_request_and_releases_a_lock(self):
        self.enter(self.client.lock(self.name, ttl=LONG_TTL))
        for call in "blocking(client.lock)", "blocking(client.acquire_lease)", "asyncio.run(main())":
            self.run_program(f"""
                import asyncio, lockd, lockd.aio, os, signal, threading, time, unittest
                def press():
                    while not client.holder(name).waiting:
                        time.sleep(0.01)
                    os.kill(os.getpid(), signal.SIGINT)
                def blocking(acquire):
                    with client.lock(name + "/outer", ttl=600):
                        acquire(name, ttl=600)
                async def main():
                    async with lockd.aio.Client() as own, own.lock(name + "/outer", ttl=600), own.lock(name):
                        pass
                signal.signal(signal.SIGINT, signal.default_int_handler)
                client = lockd.Client()
                threading.Thread(target=press).start()
                unittest.TestCase().assertRaises(KeyboardInterrupt, lambda: {call})
            """)
            self.assertEqual((self.holder().waiting, self.holder("/outer")), (0, None), call)

    def test_an_interrupt_at_any_line_leaves_nothing_held(self):
        for tracer in tracers(interrupt, ("call", "line")):
            try:
                with tracer, self.client.lock(self.name, ttl=LONG_TTL):
                    pass
                self.assertIsNone(tracer.point)
            except Interrupt:
                self.await_release(tracer.point)

    def test_a_handler_in_any_function_may_call_the_client(self):
        def handler():
            with self.client.lock(self.name + "/handler", ttl=LONG_TTL):
                pass

        for tracer in tracers(handler, ("call",)):
            with tracer, self.client.lock(self.name, ttl=LONG_TTL):
                pass


class Finalizers(FinalizerTests, GatewayTest):
    pass


class HeldLocks(HeldLockTests, GatewayTest):
    def ended_leases(self):
        return mock.patch("lockd.web.renewed_lease.RenewedLease.until_margin", lambda _: 0)


class Clock(GatewayTest):
    def test_system_sleep_ends_the_lease(self):
        """Only the clock that counts sleep on that system advances."""
        for system, clock in ("linux", "CLOCK_BOOTTIME"), ("darwin", "CLOCK_MONOTONIC_RAW"):
            self.run_program(f"""
                import asyncio, ctypes, ssl, sys, time, unittest
                slept, read, sys.platform = 0, time.clock_gettime, {system!r}
                time.clock_gettime = lambda clock: read(clock) + slept * (clock == time.{clock})
                if sys.platform == "darwin":
                    del time.CLOCK_BOOTTIME
                import lockd
                with lockd.Client() as client, unittest.TestCase().assertRaisesRegex(lockd.LockLost, "did not run"):
                    with client.lock(name, ttl=600, shared=True) as guard:
                        slept = 600
                        assert (guard.valid, guard.stop_reason) == (False, lockd.StopReason.LOST)
            """)

    def test_an_extension_that_holds_the_gil_loses_the_lock_and_is_told(self):
        if "t" in sys.abiflags:
            self.skipTest("there is no GIL")
        self.run_program("""
            import ctypes, lockd, unittest
            with lockd.Client() as client, unittest.TestCase().assertRaisesRegex(lockd.LockLost, "GIL"):
                with client.lock(name, ttl=3):
                    ctypes.PyDLL(None).sleep(3)
        """)


GREEN_PROGRAM = """
import ctypes, lockd, threading, time
client, inside = lockd.Client(), []
def work():
    with client.lock(name, ttl=600) as guard:
        time.sleep(0.001)  # the holder can continue only if the waiters yield to it
        inside.append(client.holder(name).token == guard.token)
with client.observe(name) as events:
    assert events.next_event().kind == lockd.EventKind.VACANT
    threads = [threading.Thread(target=work) for _ in range(20)]
    for thread in threads:
        thread.start()
    assert events.next_event().kind == lockd.EventKind.LEADER
for thread in threads:
    thread.join()
assert inside == [True] * 20
with client.lock([name, name + "/listed"]) as guard:
    try:
        with green.Timeout(0.05):
            client.lock(name, ttl=600)
    except green.Timeout:
        pass
    end = time.monotonic() + guard.remaining
    while time.monotonic() + guard.remaining < end + 1:  # never yields until a renewal has succeeded
        ctypes.CDLL(None).usleep(10_000)
client.lock(name, ttl=600)
"""


class GreenThreads(GatewayTest):
    def check(self, module, patch):
        for python in sys.executable, "/usr/bin/python3":
            if subprocess.run([python, "-c", f"import {module}"], capture_output=True).returncode == 0:
                break
        else:
            print(f"skipped: {module} is not installed")
            self.skipTest(module)
        patch = f"import warnings; warnings.simplefilter('ignore'); import {module} as green; {patch}\n"
        for first, url in (patch, f"http://localhost:{plain.port}"), (f"import lockd; {patch}", None), (patch, None):
            self.run_program(GREEN_PROGRAM, python, first, LOCKD_ENDPOINTS=url or os.environ["LOCKD_ENDPOINTS"])
            self.assertIsNone(self.holder())

    def test_gevent(self):
        self.check("gevent", "import gevent.monkey; gevent.monkey.patch_all()")

    def test_eventlet(self):
        self.check("eventlet", "green.monkey_patch()")
