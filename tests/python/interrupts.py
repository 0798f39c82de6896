# SPDX-License-Identifier: Apache-2.0
"""Runs a handler at each point of the package at which a signal handler can run."""

from __future__ import annotations

import dis
import itertools
import os
import sys
from collections.abc import Callable, Iterator
from types import FrameType

import lockd

PACKAGE = os.path.dirname(lockd.__file__)
# An exception at a return instruction is equivalent to one in the caller, before its `with` statement has the result.
RETURNS = {dis.opmap[name] for name in ("RETURN_VALUE", "RETURN_CONST") if name in dis.opmap}


class Interrupt(KeyboardInterrupt):
    pass


def interrupt(*_: object) -> None:
    raise Interrupt


class Tracer:
    """Calls `handler` at the first point of the package that is not in `seen`, and adds that point."""

    def __init__(self, handler: Callable[[], object], seen: set[object], events: tuple[str, ...]) -> None:
        self.handler, self.seen, self.events = handler, seen, events
        self.point: str | None = None

    def __enter__(self) -> Tracer:
        sys._getframe().f_trace_opcodes = True  # Python 3.12 needs this before settrace()
        sys.settrace(self.trace)
        return self

    def __exit__(self, *_: object) -> None:
        sys.settrace(None)

    def trace(self, frame: FrameType, event: str, _argument: object) -> object:
        code = frame.f_code
        if self.point or not code.co_filename.startswith(PACKAGE):
            return None
        frame.f_trace_opcodes = "opcode" in self.events
        if event in self.events and code.co_code[frame.f_lasti] not in RETURNS:
            callers = itertools.takewhile(lambda f: f.f_code.co_filename.startswith(PACKAGE), stack(frame))
            key = event, *((caller.f_code, caller.f_lasti) for caller in callers)
            if key not in self.seen:
                self.seen.add(key)
                self.point = f"{event} at {code.co_filename}:{frame.f_lineno}, offset {frame.f_lasti}"
                self.handler()
        return self.trace


def stack(frame: FrameType | None) -> Iterator[FrameType]:
    while frame:
        yield frame
        frame = frame.f_back


def tracers(handler: Callable[[], object], events: tuple[str, ...] = ("call", "opcode")) -> Iterator[Tracer]:
    """Yield tracers until one of them finds no new point. A point includes its call stack."""
    seen: set[object] = set()
    while True:
        tracer = Tracer(handler, seen, events)
        yield tracer
        if not tracer.point:
            assert len(seen) > 20, "the trace function did not run"
            return
