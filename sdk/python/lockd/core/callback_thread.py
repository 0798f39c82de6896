# SPDX-License-Identifier: Apache-2.0
"""The thread for a client's callbacks. It is replaced when one blocks, so that the others still run."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from lockd.core.callbacks import Job
from lockd.core.green_threads import SimpleQueue, new_native_lock, start_thread
from lockd.core.internal_threads import allow_waits

_BLOCKED_SECONDS = 1.0


def _serve(jobs: Any, finished: Any) -> None:
    allow_waits()
    while job := jobs.get():
        job()
        del job  # a callback can refer to the client, which the program may drop
        finished.release()


class CallbackThread:
    def __init__(self) -> None:
        self._mutex = new_native_lock()
        self._thread: tuple[Any, Any] | None = None  # the arguments of _serve()

    def new_runner(self) -> Callable[[Job], None]:
        """Return the function that runs the calls of one callback. They stay in order even if one blocks."""
        calls: list[Job] = []
        running = new_native_lock()

        def run_calls() -> None:
            with running:
                while calls:
                    calls.pop(0)()

        def run(call: Job) -> None:
            calls.append(call)
            try:
                self._run(run_calls)
            except (RuntimeError, MemoryError):  # no thread is available
                run_calls()

        return run

    def _run(self, job: Job) -> None:
        with self._mutex:
            jobs, finished = thread = self._thread or (SimpleQueue(), new_native_lock())
            if self._thread is None:
                finished.acquire()
                start_thread(partial(_serve, jobs, finished))
                self._thread = thread
            jobs.put(job)
            if not finished.acquire(timeout=_BLOCKED_SECONDS):
                self.stop()

    def stop(self) -> None:
        """End the thread after its current callback."""
        thread, self._thread = self._thread, None
        if thread:
            thread[0].put(None)
