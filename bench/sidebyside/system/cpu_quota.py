# SPDX-License-Identifier: Apache-2.0
"""Limits processes to a fraction of a core, using a temporary cgroup."""

import os
from pathlib import Path

from sidebyside.system.process import Failure

# A process that has used its quota is stopped until the period ends, so the period must be much shorter than the
# heartbeat interval.
PERIOD_US = 20_000
LEAST_SHARE = 1000 / PERIOD_US  # The kernel's minimum quota is 1 ms.


def default_parent() -> Path:
    """Returns this process's cgroup (v1) or the root (v2), where no other cgroup has both processes and children."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if "cpu" in controllers.split(","):
            return Path("/sys/fs/cgroup/cpu" + path)
    return Path("/sys/fs/cgroup")


class Quota:
    """A context manager for one cgroup. Its processes must exit before the context does."""

    def __init__(self, parent: Path, name: str) -> None:
        self._folder = parent / f"lockd-bench.{os.getpid()}.{name}"

    def __enter__(self) -> "Quota":
        try:
            self._folder.mkdir()
        except OSError as error:
            raise Failure(f"cannot create {self._folder}: {error.strerror}; "
                          "run as root, or select a writable cgroup with --cgroup") from error
        return self

    def __exit__(self, *_: object) -> None:
        self._folder.rmdir()

    def launcher(self) -> list[str]:
        """Returns the prefix of a command that runs in the cgroup from its start."""
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self._folder / "cgroup.procs")]

    def limit(self, pid: int, share: float) -> None:
        """Adds the process to the cgroup, and limits all threads in it together to `share` cores."""
        quota = round(share * PERIOD_US)
        if (self._folder / "cpu.max").exists():
            (self._folder / "cpu.max").write_text(f"{quota} {PERIOD_US}")
        elif (self._folder / "cpu.cfs_quota_us").exists():
            (self._folder / "cpu.cfs_period_us").write_text(str(PERIOD_US))
            (self._folder / "cpu.cfs_quota_us").write_text(str(quota))
        else:
            raise Failure(f"the cpu controller is not enabled for the children of {self._folder.parent}; "
                          "add it to cgroup.subtree_control, or select another cgroup with --cgroup")
        (self._folder / "cgroup.procs").write_text(str(pid))
