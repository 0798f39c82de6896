# SPDX-License-Identifier: Apache-2.0
"""Tests the limit on direct calls that wait for the GIL. Each program has its own, because it is per process."""

import textwrap
import unittest

from fixtures import LONG_TTL, Cluster
from lockd.library import HAS_GIL

# Leaves as many threads in relock() as it admits. Python 3.14 does this to daemon threads at exit.
HANG_IN_RELOCK = f"""
import ctypes, lockd, os, threading, time, warnings
from lockd.core import claim
from lockd.library import library
warnings.simplefilter("ignore", DeprecationWarning)
session, entered = lockd.Client().session({LONG_TTL}), threading.Semaphore(0)
unlock = ctypes.CFUNCTYPE(ctypes.c_void_p)(lambda: None)
relock = ctypes.CFUNCTYPE(None, ctypes.c_void_p)(lambda _: (entered.release(), threading.Event().wait()))
def hang():
    call = claim._new_release_call()
    call.unlock, call.relock = (ctypes.cast(function, ctypes.c_void_p) for function in (unlock, relock))
    library.lockd_direct_release(session._lease.handle, name.encode(), 1, call)
for _ in range(16):
    threading.Thread(target=hang, daemon=True).start()
    entered.acquire()
"""


@unittest.skipUnless(HAS_GIL, "direct calls need the GIL")
class Relock(Cluster):
    def run_after_hang(self, source: str) -> None:
        self.run_program(HANG_IN_RELOCK + textwrap.dedent(source))

    def test_further_call_waits_but_does_not_hang(self) -> None:
        self.run_after_hang("""
            began = time.monotonic()
            with session.acquire(name):
                assert time.monotonic() - began > 0.09
        """)

    def test_child_of_a_fork_is_not_blocked(self) -> None:
        """If each call waited for the time limit, the child would exceed the patience of the test."""
        self.run_after_hang(f"""
            if os.fork() == 0:
                with lockd.Client() as client, client.session({LONG_TTL}) as own:
                    for _ in range(400):
                        own.acquire_with(name, cache=True).release()
                os._exit(0)
            assert os.wait()[1] == 0
        """)

    def test_forks_while_many_threads_lock(self) -> None:
        """Each child inherits a queue of threads that it does not have, and possibly a locked mutex."""
        self.run_program("""
            import lockd, os, threading, warnings
            from concurrent.futures import ThreadPoolExecutor
            warnings.simplefilter("ignore", DeprecationWarning)
            stop, has_locked = threading.Event(), threading.Semaphore(0)
            def work(client, name, rounds):
                while rounds and not stop.is_set():
                    with client.lock(name, ttl=60):
                        has_locked.release()
                    rounds -= 1
            def run(prefix, rounds, meanwhile):
                with lockd.Client() as client, ThreadPoolExecutor(40) as threads:
                    calls = [threads.submit(work, client, f"{prefix}/{i}", rounds) for i in range(40)]
                    meanwhile()
                    for call in calls:
                        call.result()
            def fork():
                global has_locked
                try:
                    for child in range(3):
                        for _ in range(200):
                            has_locked.acquire()
                        if os.fork() == 0:
                            has_locked = threading.Semaphore(0)
                            run(f"{name}/child{child}", 5, lambda: None)
                            os._exit(0)
                        assert os.wait()[1] == 0
                finally:
                    stop.set()
            run(name, -1, fork)
        """)

    def test_exit_while_many_daemon_threads_lock(self) -> None:
        self.run_program("""
            import contextlib, lockd, threading
            client, has_locked = lockd.Client(), threading.Semaphore(0)
            def work(name):
                while True:
                    with contextlib.suppress(lockd.Error), client.lock(name):
                        has_locked.release()
            for number in range(64):
                threading.Thread(target=work, args=(f"{name}/{number}",), daemon=True).start()
            for _ in range(500):
                has_locked.acquire()
        """)


if __name__ == "__main__":
    unittest.main()
