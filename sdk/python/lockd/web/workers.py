# SPDX-License-Identifier: Apache-2.0
"""The threads for a client's name lookups and file reads, which can block."""

from __future__ import annotations

import contextlib

from lockd.core.callbacks import Job
from lockd.core.green_threads import SimpleQueue, start_thread, thread_state


class Workers:
    """Each job gets a new thread, or else runs on a spare one.

    Python 3.12.0 to 3.12.2 start no thread once the main thread has finished, and a process can reach its thread limit.
    """

    def __init__(self) -> None:
        self._jobs = SimpleQueue()

    def start_spare(self) -> None:
        start_thread(self._serve)

    def stop_spare(self) -> None:
        self._jobs.put(None)

    def run(self, job: Job) -> None:
        try:
            start_thread(job)
        except RuntimeError:
            self._jobs.put(job)

    def _serve(self) -> None:
        while job := self._jobs.get():
            with contextlib.suppress(MemoryError):
                job()
            thread_state.is_internal = True  # the job may have called allow_waits()
