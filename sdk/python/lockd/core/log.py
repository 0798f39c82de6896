# SPDX-License-Identifier: Apache-2.0
"""The package's warnings."""

import contextlib
import logging

_log = logging.getLogger("lockd")


def warn(message: str, *arguments: object, stack_info: bool = False) -> None:
    """A handler that fails must not end a campaign, or the code that holds a lock."""
    with contextlib.suppress(Exception):
        _log.warning(message, *arguments, stack_info=stack_info, stacklevel=2)
