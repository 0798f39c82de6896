# SPDX-License-Identifier: Apache-2.0
"""Turns the C library's callbacks into jobs."""

from __future__ import annotations

import functools
import itertools
import sys
import threading
from collections.abc import Callable
from typing import Any

from lockd.errors import Limit
from lockd.library import atomic

Job = Callable[[], object]

numbers = itertools.count(1)
"""Values for the `user` pointer of callbacks."""

receivers: dict[int, Any] = {}
"""Objects with an `engine` attribute, by `user` pointer. A callback for any other number is ignored."""


def callback(prototype: Callable[[Any], Any], make_job: Callable[..., Job]) -> Any:
    """Return a C function that posts the job `make_job(receiver, *arguments)`.

    `make_job` runs inside the callback. It copies the arguments that point to C memory, and has no other effect.
    """
    return prototype(functools.partial(_receive, make_job))


def _receive(make_job: Callable[..., Job], number: int, *arguments: object) -> None:
    receiver = receivers.get(number)
    if receiver is not None:
        if arguments[:1] == (Limit.number,):  # after the callback, a reply to another request can replace the text
            receiver.limit_text = receiver.engine.last_error()
        job = make_job(receiver, *arguments)
        receiver.engine.jobs.put(job)


def dispatch(client: object) -> None:
    """Run the due callbacks of a polled client.

    On the main thread, a signal handler can raise an exception inside a callback, and ctypes would discard both. The
    hook repeats the callback while its arguments are valid, and the exception is raised after the dispatch.
    """
    if threading.current_thread() is not threading.main_thread():
        atomic.lockd_dispatch(client)
        return
    previous = sys.unraisablehook
    errors: list[BaseException] = []

    def repeat(unraisable: Any) -> None:
        frame = unraisable.exc_traceback and unraisable.exc_traceback.tb_frame
        if not frame or frame.f_code is not _receive.__code__:
            previous(unraisable)
            return
        errors.append(unraisable.exc_value)
        variables = frame.f_locals
        if "job" not in variables:  # once the job exists, the next check for signals follows put()
            _receive(variables["make_job"], variables["number"], *variables["arguments"])

    try:
        sys.unraisablehook = repeat
        atomic.lockd_dispatch(client)
    finally:
        sys.unraisablehook = previous
    if errors:
        raise errors[0]
