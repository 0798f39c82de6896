# SPDX-License-Identifier: Apache-2.0
"""Finds the version of this package. Its only source is project() in the top-level CMakeLists.txt."""

from __future__ import annotations

import contextlib
import os
import re

_SOURCES = ("version.txt", r"(\S+)"), ("../../../CMakeLists.txt", r"(?m)^project\(lockd VERSION ([\d.]+)")


def read_version() -> str:
    """The wheel and the Debian package contain version.txt. In a source tree, the result has no commit."""
    package = os.path.dirname(os.path.dirname(os.path.realpath(__file__)))
    for path, pattern in _SOURCES:
        with contextlib.suppress(OSError), open(os.path.join(package, path), encoding="utf-8") as file:
            if found := re.search(pattern, file.read()):
                return found[1]
    return "0+unknown"
