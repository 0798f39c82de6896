# SPDX-License-Identifier: Apache-2.0
"""Computes the time without grants from the times at which locks were granted."""

from dataclasses import dataclass
from typing import Iterable

# Slow but steady service has shorter intervals than this between its grants.
OUTAGE_S = 1.0


@dataclass(frozen=True)
class Outage:
    """The grants in a period, and the intervals between them."""

    grants: int
    total_s: float  # of all intervals longer than OUTAGE_S
    longest_s: float


def measure(grants_s: Iterable[float], begin_s: float, end_s: float) -> Outage:
    """The intervals before the first grant and after the last one count too."""
    times = [begin_s, *sorted(at for at in grants_s if begin_s <= at <= end_s), end_s]
    intervals = [later - earlier for earlier, later in zip(times, times[1:])]
    return Outage(len(times) - 2, sum(interval for interval in intervals if interval > OUTAGE_S), max(intervals))
