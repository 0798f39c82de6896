# SPDX-License-Identifier: Apache-2.0
"""Builds liblockd and its TLS plug-in into the wheel, by means of sdk/python/CMakeLists.txt."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NoReturn

from setuptools import Distribution, setup  # type: ignore
from setuptools.command.build_ext import build_ext  # type: ignore
from setuptools.command.sdist import sdist  # type: ignore

try:
    from setuptools.command.bdist_wheel import bdist_wheel  # type: ignore
except ImportError:  # before setuptools 70.1
    try:
        from wheel.bdist_wheel import bdist_wheel  # type: ignore
    except ImportError:  # pip runs this file once to learn that it must install `wheel`
        bdist_wheel = object

SOURCE = Path(__file__).resolve().parent
ALTERNATIVES = """
These clients need no C library, and connect to a gateway of the cluster:
  - redis-py (pip install redis) takes locks through lockd-redis;
  - any HTTP client takes locks through lockd-web.
See "macOS, Windows and Alpine" in INSTALL.md."""


def refuse(reason: str) -> NoReturn:
    if sys.platform != "linux":
        remedy = "Run your program in a Linux container, a virtual machine or WSL 2."
    elif platform.libc_ver()[0] != "glibc":
        remedy = "The wheels need glibc 2.34 or later, which Alpine lacks. Use an image such as python:3-slim."
    else:
        remedy = 'Install a wheel of a release, or the packages listed under "Python package" in INSTALL.md.'
    sys.exit(f"cannot build the lockd C library: {reason}.\n{remedy}{ALTERNATIVES}")


def cmake(*arguments: str | Path, stdout: int | None = None) -> str:
    result = subprocess.run(["cmake", *arguments], stdout=stdout, text=True, check=False)
    if result.returncode != 0:
        refuse("the messages above name the error or the missing dependency")
    return result.stdout or ""


def read_version() -> str:
    if sys.platform != "linux":
        refuse("it runs only on Linux")
    if shutil.which("cmake") is None:
        refuse("cmake was not found")
    return cmake("-P", SOURCE / "cmake/BuildVersion.cmake", stdout=subprocess.PIPE).strip()


class BinaryDistribution(Distribution):
    def has_ext_modules(self) -> bool:
        return True


class BuildLibrary(build_ext):
    def run(self) -> None:
        # An editable installation imports the package from the source tree.
        packages = SOURCE / "sdk/python" if self.inplace else Path(self.build_lib).resolve()
        jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
        generator = ["-G", "Ninja"] if shutil.which("ninja") else []
        with TemporaryDirectory() as build:
            cmake("-S", SOURCE / "sdk/python", "-B", build, *generator)
            cmake("--build", build, "--parallel", jobs)
            cmake("--install", build, "--prefix", packages / "lockd")
        (packages / "lockd/version.txt").write_text(self.distribution.get_version() + "\n")


class PlatformWheel(bdist_wheel):
    def get_tag(self) -> tuple[str, str, str]:
        """The library is loaded with ctypes, so the wheel depends on the platform but not on the Python version."""
        return "py3", "none", super().get_tag()[2]


class SourceWithCommit(sdist):
    def make_release_tree(self, base_dir: str, files: list[str]) -> None:
        super().make_release_tree(base_dir, files)
        commit = Path(base_dir, "cmake/commit.txt")
        commit.unlink()  # it may be a hard link to the file in the source tree
        commit.write_text(self.distribution.get_version().partition("+g")[2] + "\n")


commands = {"build_ext": BuildLibrary, "sdist": SourceWithCommit}
if bdist_wheel is not object:
    commands["bdist_wheel"] = PlatformWheel
setup(version=read_version(), distclass=BinaryDistribution, cmdclass=commands)
