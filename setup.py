# SPDX-License-Identifier: Apache-2.0
"""Builds liblockd and its TLS plug-in into the wheel, by means of sdk/python/CMakeLists.txt."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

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
REMEDY = 'install the packages listed under "Python package" in docs/INSTALL.md'


def cmake(*arguments: str | Path) -> None:
    if subprocess.run(["cmake", *arguments], check=False).returncode != 0:
        sys.exit(f"cannot build the lockd C library; if the messages above name a missing dependency, {REMEDY}")


def read_version() -> str:
    if shutil.which("cmake") is None:
        sys.exit(f"cannot build the lockd C library: cmake was not found; {REMEDY}")
    return subprocess.check_output(["cmake", "-P", SOURCE / "cmake/BuildVersion.cmake"], text=True).strip()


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
