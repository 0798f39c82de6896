# SPDX-License-Identifier: Apache-2.0
"""A share of a core for one process, by a cgroup that is made for it and removed again."""

import os
from pathlib import Path

from sidebyside.process import Failure

# Who has used its share stands still for the rest of a period: that must be short beside a heartbeat.
PERIOD_US = 20_000
LEAST_SHARE = 1000 / PERIOD_US  # The kernel takes no quota below 1 ms.


def default_parent() -> Path:
    """In version 1 the cgroup of this process. In version 2 the root: no other has both processes and children."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if "cpu" in controllers.split(","):
            return Path("/sys/fs/cgroup/cpu" + path)
    return Path("/sys/fs/cgroup")


class Quota:
    """A context manager; the process must have ended before it is left."""

    def __init__(self, parent: Path, name: str) -> None:
        self._folder = parent / f"lockd-bench.{os.getpid()}.{name}"

    def __enter__(self) -> "Quota":
        try:
            self._folder.mkdir()
        except OSError as error:
            raise Failure(f"cannot make {self._folder}: {error.strerror}; run as root, or give --cgroup") from error
        return self

    def __exit__(self, *_: object) -> None:
        self._folder.rmdir()

    def limit(self, pid: int, share: float) -> None:
        """From now on all threads of the process together get no more."""
        quota = round(share * PERIOD_US)
        if (self._folder / "cpu.max").exists():
            (self._folder / "cpu.max").write_text(f"{quota} {PERIOD_US}")
        elif (self._folder / "cpu.cfs_quota_us").exists():
            (self._folder / "cpu.cfs_period_us").write_text(str(PERIOD_US))
            (self._folder / "cpu.cfs_quota_us").write_text(str(quota))
        else:
            raise Failure(f"{self._folder.parent} does not let its children be limited in processor time")
        (self._folder / "cgroup.procs").write_text(str(pid))
