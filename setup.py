# SPDX-License-Identifier: Apache-2.0
"""Builds the native wheel, with liblockd and its TLS plug-in from sdk/python/CMakeLists.txt, or the pure wheel."""

from __future__ import annotations

import os
import platform
import re
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NoReturn

from setuptools import Distribution, setup  # type: ignore
from setuptools.command.build_ext import build_ext  # type: ignore
from setuptools.command.build_py import build_py  # type: ignore
from setuptools.command.sdist import sdist  # type: ignore

try:
    from setuptools.command.bdist_wheel import bdist_wheel  # type: ignore
except ImportError:  # before setuptools 70.1
    try:
        from wheel.bdist_wheel import bdist_wheel  # type: ignore
    except ImportError:  # pip runs this file once to learn that it must install `wheel`
        bdist_wheel = object

SOURCE = Path(__file__).resolve().parent
GENERATOR = ["-G", "Ninja"] if shutil.which("ninja") else []
REMEDY = """Install a wheel of a release, or the packages listed under "Python package" in INSTALL.md.
To install without the C library and connect through lockd-web, set LOCKD_PURE_WHEEL=1."""


def refuse(reason: str) -> NoReturn:
    sys.exit(f"cannot build the lockd C library: {reason}.\n{REMEDY}")


def cmake(*arguments: str | Path) -> None:
    if shutil.which("cmake") is None:
        refuse("cmake was not found")
    if subprocess.run(["cmake", *arguments], check=False).returncode != 0:
        refuse("the messages above name the error or the missing dependency")


def output_of(*command: str) -> bytes | None:
    """Returns None if the program is missing or fails."""
    try:
        return subprocess.run(command, cwd=SOURCE, capture_output=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError):
        return None


def includes_library() -> bool:
    """With glibc, a missing build dependency is an error, because it must not change the back end of a program."""
    if sys.platform != "linux" or os.environ.get("LOCKD_PURE_WHEEL") == "1":
        return False
    if platform.libc_ver()[0] == "glibc":
        return True
    with TemporaryDirectory() as build:
        return output_of("cmake", "-S", "sdk/python", "-B", build, *GENERATOR) is not None


def read_version() -> str:
    """Follows the rules of cmake/BuildVersion.cmake, without needing CMake."""
    release = re.findall(r"(?m)^project\(lockd VERSION ([\d.]+)", (SOURCE / "CMakeLists.txt").read_text("utf-8"))[0]
    head = output_of("git", "rev-parse", "--verify", "HEAD") if (SOURCE / ".git").exists() else None
    commit = (head or (SOURCE / "cmake/commit.txt").read_bytes()).decode().strip()
    return f"{release}+g{commit[:7]}" if re.fullmatch("[0-9a-f]+", commit) else release


class ModulesWithVersion(build_py):
    def run(self) -> None:
        super().run()
        packages = SOURCE / "sdk/python" if getattr(self, "editable_mode", False) else Path(self.build_lib)
        (packages / "lockd/version.txt").write_text(self.distribution.get_version() + "\n")


class BinaryDistribution(Distribution):
    def has_ext_modules(self) -> bool:
        return True


class BuildLibrary(build_ext):
    def run(self) -> None:
        # An editable installation imports the package from the source tree.
        packages = SOURCE / "sdk/python" if self.inplace else Path(self.build_lib).resolve()
        jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
        with TemporaryDirectory() as build:
            cmake("-S", SOURCE / "sdk/python", "-B", build, *GENERATOR)
            cmake("--build", build, "--parallel", jobs)
            cmake("--install", build, "--prefix", packages / "lockd")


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


commands = {"build_py": ModulesWithVersion, "sdist": SourceWithCommit}
is_native = includes_library()
if is_native:
    commands["build_ext"] = BuildLibrary
    if bdist_wheel is not object:
        commands["bdist_wheel"] = PlatformWheel
setup(version=read_version(), distclass=BinaryDistribution if is_native else Distribution, cmdclass=commands)
