# SPDX-License-Identifier: Apache-2.0
"""Measures the CPU use of programs other than the runner and its descendants during a benchmark."""

import os
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Iterable, NamedTuple

# Results are marked if other processes used more CPU than this. For scale, 82 idle clients that kept reconnecting
# used 0.39 cores and reduced throughput by a quarter.
DISTURBING_CORES = 0.1
NAMED_CORES = 0.01  # Programs that use less are not listed by name.
SHOWN = 3  # Number of programs in the one-line summary.
KERNEL_THREAD = 0x00200000  # PF_KTHREAD. Excluded, because they also do the benchmark's disk I/O.
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


class Process(NamedTuple):
    """A snapshot of one process. `seconds` is its CPU time plus that of the children that it has reaped."""

    pid: int
    parent: int
    began: int
    name: str
    seconds: float


@dataclass(frozen=True)
class Company:
    """The average number of cores used by other programs: in total, and by name with the busiest first."""

    cores: float
    programs: dict[str, float]

    def disturbs(self) -> bool:
        """Whether the load was high enough to make a measurement unreliable."""
        return self.cores > DISTURBING_CORES

    def __str__(self) -> str:
        names = ", ".join(f"{name} {cores:.2f}" for name, cores in list(self.programs.items())[:SHOWN])
        return f"{self.cores:.2f} cores" + (f" ({names})" if names else "")


class Watch:
    """Measures the background load from its creation until end()."""

    def __init__(self) -> None:
        self._began = time.monotonic()
        self._before = list(_processes())
        self._stolen = _stolen_seconds()

    def end(self) -> Company:
        """Returns the load of other programs since the start."""
        elapsed = time.monotonic() - self._began
        used = compare(self._before, list(_processes()), os.getpid())
        used["other virtual machines"] = _stolen_seconds() - self._stolen
        cores = {name: seconds / elapsed for name, seconds in used.items()}
        busiest = sorted(cores, key=lambda name: cores[name], reverse=True)
        return Company(sum(cores.values()), {name: cores[name] for name in busiest if cores[name] >= NAMED_CORES})


def compare(before: list[Process], after: list[Process], runner: int) -> dict[str, float]:
    """Returns the CPU seconds used between two snapshots by name, excluding the runner and its descendants."""
    used = {process.pid: process.seconds for process in after}
    alive = {(process.pid, process.began) for process in after}
    parents = {process.pid: process.parent for process in before}
    for process in before:
        # The CPU time of an exited process is now included in that of the ancestor that reaped it.
        pid = process.pid
        if (pid, process.began) not in alive:
            pid = parents.get(pid, 0)
            while pid in parents and pid not in used:
                pid = parents[pid]
        if pid in used:
            used[pid] -= process.seconds
    ours = _family(after, runner) | _family(before, runner)
    by_name: dict[str, float] = {}
    for process in after:
        if process.pid not in ours:
            by_name[process.name] = by_name.get(process.name, 0) + max(0, used[process.pid])
    return by_name


def _family(processes: Iterable[Process], head: int) -> set[int]:
    """Returns the PIDs of a process and its descendants."""
    children: dict[int, list[int]] = {}
    for process in processes:
        children.setdefault(process.parent, []).append(process.pid)
    family, new = set(), [head]
    while new:
        pid = new.pop()
        family.add(pid)
        new += children.get(pid, [])
    return family


def _processes() -> Iterable[Process]:
    """Yields all visible processes except kernel threads."""
    for folder in Path("/proc").iterdir():
        if not folder.name.isdigit():
            continue
        try:
            head, _, rest = (folder / "stat").read_text(errors="replace").rpartition(")")
        except OSError:
            continue  # The process has exited.
        fields = rest.split()
        if not int(fields[6]) & KERNEL_THREAD:
            ticks = sum(int(field) for field in fields[11:15])
            name = head.partition("(")[2]
            yield Process(int(folder.name), int(fields[1]), int(fields[19]), name, ticks / TICKS_PER_SECOND)


def _stolen_seconds() -> float:
    """Returns the steal time of all cores, or 0 if the hypervisor does not report it."""
    fields = Path("/proc/stat").read_text().split("\n", 1)[0].split()
    return int(fields[8]) / TICKS_PER_SECOND
