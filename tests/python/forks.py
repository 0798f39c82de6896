# SPDX-License-Identifier: Apache-2.0
"""A client that a forked child inherits. The tests apply to both back ends."""

import textwrap

PROLOGUE = """
import asyncio, gc, lockd, lockd.aio, logging, multiprocessing, os, sys, threading, unittest, warnings
warnings.simplefilter("ignore", DeprecationWarning)
raises = unittest.TestCase().assertRaises
def in_child(work):
    if os.fork() == 0:
        work()
        gc.collect()
        sys.exit()
    assert os.wait()[1] == 0
def use(client, suffix="/child"):
    with client.lock(name + suffix, ttl=600) as guard:
        assert guard.valid and client.holder(name + suffix).token == guard.token
"""


class ReconnectionTests:
    def run_forking(self, source: str) -> None:
        self.run_program(PROLOGUE + textwrap.dedent(source))

    def test_client_reconnects_in_child_and_grandchild(self) -> None:
        self.run_forking("""
            def child():
                raises(lockd.Held, client.lock, name, wait=0)
                assert client.lead(name + "/election", lambda term: term.valid)
                client.acquire_lease(name + "/lease").release()
                with client.observe(name) as events, client.lock(name + "/own", ttl=600) as own:
                    assert events.next_event().token == guard.token
                    if os.fork() == 0:
                        use(client)
                        assert not own.valid
                        sys.exit()
                    assert os.wait()[1] == 0 and own.valid and not guard.valid
            with lockd.Client() as client, client.lock(name, ttl=600) as guard:
                os.environ["LOCKD_ENDPOINTS"] = ","
                in_child(child)
                guard.set_value("after")
                assert client.holder(name).token == guard.token and guard.stop_reason is None
                assert not client.holder(name + "/own")
        """)

    def test_asyncio_client_reconnects(self) -> None:
        self.run_forking("""
            async def work(guard):
                return guard.valid
            async def child():
                async with client.lock(name + "/child") as guard:
                    assert guard.valid and await client.lead(name + "/election", work)
            async def main():
                async with client, client.lock(name, ttl=600) as guard:
                    worker = multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(child()))
                    worker.start()
                    worker.join()
                    await guard.set_value("after")
                    assert worker.exitcode == 0 and (await client.holder(name)).token == guard.token
            client = lockd.aio.Client()
            asyncio.run(main())
        """)

    def test_threads_of_a_child_share_one_connection(self) -> None:
        self.run_forking("""
            from concurrent.futures import ThreadPoolExecutor
            from lockd.core.engine import open_engines
            def race(number):
                barrier.wait()
                use(client, f"/{number}")
            def child():
                with ThreadPoolExecutor(16) as threads:
                    list(threads.map(race, range(16)))
                assert len(open_engines) == 1
            barrier = threading.Barrier(16)
            with lockd.Client() as client:
                in_child(child)
        """)

    def test_fork_while_another_thread_reconnects(self) -> None:
        self.run_forking("""
            def child():
                backend, began, resume = client._first_backend, threading.Event(), threading.Event()
                def reopen():
                    del backend.reopen
                    began.set()
                    resume.wait()
                    return backend.reopen()
                backend.reopen = reopen
                thread = threading.Thread(target=use, args=[client])
                thread.start()
                began.wait()
                in_child(lambda: use(client))
                resume.set()
                thread.join()
            with lockd.Client() as client:
                in_child(child)
        """)

    def test_closed_client_stays_closed(self) -> None:
        self.run_forking("""
            def close(is_used):
                if is_used:
                    use(client)
                client.close()
                raises(lockd.Closed, client.lock, name)
            with lockd.Client() as client:
                in_child(lambda: close(False))
                in_child(lambda: close(True))
                use(client)
            in_child(lambda: raises(lockd.Closed, client.lock, name))
        """)

    def test_child_of_a_leader_does_not_campaign(self) -> None:
        self.run_forking("""
            def work(guard):
                return os.fork() and os.wait()[1]
            parent = os.getpid()
            logging.getLogger("lockd").addHandler(logging.NullHandler())
            with lockd.Client() as client:
                try:
                    assert client.lead(name, work) == 0 and os.getpid() == parent
                except lockd.Forked:
                    assert os.getpid() != parent
        """)

    def test_child_with_the_process_id_of_an_ancestor_reconnects(self) -> None:
        self.run_forking("""
            os.getpid = lambda pid=os.getpid(): pid
            with lockd.Client() as client:
                in_child(lambda: use(client))
        """)

    def test_fork_waits_for_a_thread_that_is_ending(self) -> None:
        """OpenSSL holds a global lock in its thread destructor. Here, two destructors of libc take its place."""
        self.run_forking("""
            import ctypes
            lockd.core.green_threads._TURN_SECONDS = 600
            libc, ending, threads = ctypes.CDLL(None), (ctypes.c_long * 8)(), []
            def add_destructors():
                threads.append(threading.get_native_id())
                for destructor, argument in (libc.sem_post, ending), (libc.usleep, ctypes.c_void_p(300_000)):
                    assert libc.pthread_key_create(ctypes.byref(key := ctypes.c_uint()), destructor) == 0
                    libc.pthread_setspecific(key, argument)
            libc.sem_init(ending, 0, 0)
            with lockd.Client() as client:
                client._engine.post(add_destructors)
            libc.sem_wait(ending)
            if os.fork() == 0:
                os._exit(0)
            assert not os.path.exists(f"/proc/self/task/{threads[0]}") and os.wait()[1] == 0
        """)
