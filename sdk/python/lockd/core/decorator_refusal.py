# SPDX-License-Identifier: Apache-2.0
"""Refuses `@client.lock(...)`, which would acquire the lock once, at the definition of the function."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NoReturn


class NoDecorator:
    """A base class for the context managers of locks."""

    def _release_unused(self: Any, error: TypeError) -> None:
        """The blocking API already holds the lock. With asyncio, only entering the block would acquire it."""
        if hasattr(self, "__enter__"):
            self.__enter__()
            self.__exit__(TypeError, error, None)

    if not TYPE_CHECKING:  # a type checker must still report the mistake

        def __call__(self, _function: object) -> NoReturn:
            statement = "with" if hasattr(self, "__enter__") else "async with"
            error = TypeError(f"a lock cannot be a decorator; write `{statement} client.lock(...):` in the function")
            self._release_unused(error)
            raise error
