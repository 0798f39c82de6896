# SPDX-License-Identifier: Apache-2.0
"""A context manager whose cleanup an exception from a signal handler cannot skip.

Python checks for signals when it enters a Python function, before any `try` statement in that function applies. A
KeyboardInterrupt at the entry of an ordinary __enter__() or __exit__() would therefore leave a lock held. The methods
here consist of C callables, which check for no signals until the cleanup job has been posted.
"""

from __future__ import annotations

import ctypes
import functools
import operator
import weakref
from collections.abc import Callable
from types import TracebackType
from typing import TYPE_CHECKING, Any, TypeVar

from lockd.core.callbacks import Job
from lockd.core.engine import Engine

_Self = TypeVar("_Self", bound="Scope")


class _Method(property):
    """A method that `bind(instance)` returns. contextlib.ExitStack calls it through the class."""

    def __init__(self, bind: Callable[[Any], Any], doc: str) -> None:
        super().__init__(bind)
        self.__doc__ = doc  # before Python 3.12, a subclass of property ignores the `doc` argument

    def __call__(self, instance: object, *arguments: object) -> Any:
        return self.__get__(instance)(*arguments)


# _call_then_exit(function, scope, kind, error, traceback) calls function() and then scope._exited(error).
# The C function ignores the surplus arguments, and ctypes passes them on to errcheck.
_call_then_exit: Any = ctypes.PYFUNCTYPE(*[ctypes.py_object] * 6)(("PyObject_CallNoArgs", ctypes.pythonapi))
_call_then_exit.errcheck = lambda _result, _function, arguments: arguments[1]._exited(arguments[3])

# The same, but the second argument is a function, which receives the result of function() and the error.
_call_then_leave: Any = ctypes.PYFUNCTYPE(*[ctypes.py_object] * 6)(("PyObject_CallNoArgs", ctypes.pythonapi))
_call_then_leave.errcheck = lambda result, _function, arguments: arguments[1](result, arguments[3])


class Scope:
    """Leaving the `with` block posts `cleanup` and then calls _exited(), which waits for the result."""

    def __init__(self, engine: Engine, cleanup: Job) -> None:
        self._enter: Callable[[], object] = weakref.ref(self)
        self._exit = functools.partial(_call_then_exit, functools.partial(engine.jobs.put, cleanup), self)

    def _exited(self, error: BaseException | None) -> None:
        raise NotImplementedError

    if TYPE_CHECKING:

        def __enter__(self: _Self) -> _Self:
            ...

        def __exit__(
            self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
        ) -> None:
            ...

    else:
        __enter__ = _Method(operator.attrgetter("_enter"), "Enter a `with` block and return this object.")
        __exit__ = _Method(operator.attrgetter("_exit"), "Release or close this object at the end of its `with` block.")


class DirectScope(Scope):
    """Leaving the `with` block calls the C callable `start`, and then `finish` with its result and the block's error.

    Neither may refer to the instance, because each lock would then leave a reference cycle to the garbage collector.
    """

    def __init__(self, start: Callable[[], object], finish: Callable[[Any, BaseException | None], None]) -> None:
        self._exit = functools.partial(_call_then_leave, start, finish)

    if not TYPE_CHECKING:
        # Binds the instance to next(empty, default), an identity function in C. A `with` statement may have no other
        # reference to the instance, so a weak one would not do.
        __enter__ = _Method(functools.partial(functools.partial, next, iter(())), Scope.__enter__.__doc__)
