# SPDX-License-Identifier: Apache-2.0
"""The interpreter and the package for the generators in Python."""

from pathlib import Path

from sidebyside.build import source_tree
from sidebyside.system.process import Failure

INTERPRETER = "/usr/bin/python3"  # bench/packages.sh installs redis-py for this one
PACKAGE_DIRECTORIES = ("sdk/python", "python")  # the second is that of older versions


def find_package(build: Path) -> Path:
    """Returns the directory that contains the package of a build."""
    source = source_tree(build)
    for directory in PACKAGE_DIRECTORIES:
        if (source / directory / "lockd/__init__.py").exists():
            return source / directory
    raise Failure(f"{source} has no Python package; restore it, or omit this workload")
