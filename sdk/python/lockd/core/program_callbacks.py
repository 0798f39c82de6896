# SPDX-License-Identifier: Apache-2.0
"""Calls the program's callbacks, which may be plain functions or coroutine functions."""

from __future__ import annotations

import contextvars
import inspect
import sys
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import asyncio

Callback = Callable[[Any], object]

_NEEDS_LOOP = "no event loop can run the async callback {!r}; pass a plain function, or use lockd.aio"

_tasks: set[asyncio.Task[object]] = set()  # an event loop keeps only weak references to its tasks


def check_callable(callback: Callback) -> None:
    if not callable(callback):
        raise TypeError(f"a callback must be a function or None, not {type(callback).__name__}")


def call_on_loop(loop: asyncio.AbstractEventLoop, callback: Callback, argument: object) -> None:
    """Call `callback` from the running `loop`. If it returns a coroutine, run that as a task."""
    result = callback(argument)
    if isinstance(result, Coroutine):
        _start_task(loop, result)


def bind_to_running_loop(callback: Callback) -> Callable[[Any], None]:
    """Return a function for any thread that calls `callback`, and passes a coroutine to the loop that is running now.

    Without a loop, a coroutine function is refused at once. Other functions that return a coroutine fail when called.
    """
    module = sys.modules.get("asyncio")
    loop = module._get_running_loop() if module else None
    if loop is None and any(map(inspect.iscoroutinefunction, (callback, type(callback).__call__))):
        raise TypeError(_NEEDS_LOOP.format(callback))
    context = contextvars.copy_context()

    def call(argument: object) -> None:
        result = callback(argument)
        if not isinstance(result, Coroutine):
            return
        if loop is None or loop.is_closed():
            result.close()
            raise TypeError(_NEEDS_LOOP.format(callback))
        loop.call_soon_threadsafe(_start_task, loop, result, context=context.copy())

    return call


def _start_task(loop: asyncio.AbstractEventLoop, coroutine: Coroutine[Any, Any, object]) -> None:
    task = loop.create_task(coroutine)
    _tasks.add(task)
    task.add_done_callback(_report_error)


def _report_error(task: asyncio.Task[object]) -> None:
    _tasks.discard(task)
    if not task.cancelled() and (error := task.exception()):
        task.get_loop().call_exception_handler({"message": "Exception in a lockd callback", "exception": error})
