# SPDX-License-Identifier: Apache-2.0
"""Distinguishes a process from the ancestors whose objects it has inherited."""

from __future__ import annotations

import os
import sys

Process = tuple[int, int]

_forks = 0


def current_process() -> Process:
    """A process can get the ID of an ancestor that has exited, and a fork in C code can skip Python's handlers."""
    return os.getpid(), _forks


def _count_fork() -> None:
    global _forks
    _forks += 1


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_count_fork)
