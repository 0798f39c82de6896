# SPDX-License-Identifier: Apache-2.0
"""Samples, and what is made of them: medians, spread, ratios."""

import statistics
from dataclasses import dataclass
from typing import Iterable, NamedTuple


class Key(NamedTuple):
    """What was measured; every service has samples of its own under it."""

    workload: str
    case: str
    metric: str


@dataclass(frozen=True)
class Sample:
    """One value of one service in one round."""

    key: Key
    service: str
    round: int
    value: float
    unit: str


@dataclass(frozen=True)
class Summary:
    """Samples of one service under one key."""

    median: float
    low: float
    high: float
    count: int
    disturbed: bool = False  # One of them was taken beside other programs.


class Samples:
    """All samples of a run, in the order in which they were taken."""

    def __init__(self, samples: Iterable[Sample] = ()) -> None:
        self.all = list(samples)
        self.paired: set[str] = set()  # The workloads whose samples were taken in pairs.
        self._disturbed: set[tuple[str, str, int]] = set()

    def add(self, sample: Sample) -> None:
        """Appends one."""
        self.all.append(sample)

    def mark(self, workload: str, service: str, number: int) -> None:
        """Says that other programs used the processor while this service was measured in this round."""
        self._disturbed.add((workload, service, number))

    def is_disturbed(self, sample: Sample) -> bool:
        """Whether it was taken then."""
        return (sample.key.workload, sample.service, sample.round) in self._disturbed

    def keys(self) -> list[Key]:
        """In the order in which they first appeared."""
        return list(dict.fromkeys(sample.key for sample in self.all))

    def services(self) -> list[str]:
        """Likewise: the rounds begin with different ones, the first with lockd."""
        return list(dict.fromkeys(sample.service for sample in self.all))

    def unit(self, key: Key) -> str:
        """Of the values under this key."""
        return next(sample.unit for sample in self.all if sample.key == key)

    def summary(self, key: Key, service: str) -> Summary | None:
        """Median and spread; None when this service has no sample there."""
        samples = [sample for sample in self.all if sample.key == key and sample.service == service]
        if not samples:
            return None
        values = [sample.value for sample in samples]
        disturbed = any(self.is_disturbed(sample) for sample in samples)
        return Summary(statistics.median(values), min(values), max(values), len(values), disturbed)

    def median(self, key: Key, service: str) -> float | None:
        """The median alone."""
        summary = self.summary(key, service)
        return summary.median if summary else None

    def pair_ratios(self, key: Key, service: str, other: str) -> list[float]:
        """Divides the n-th sample of one service in each round by the n-th sample of the other."""
        values: dict[tuple[str, int], list[float]] = {}
        for sample in self.all:
            if sample.key == key:
                values.setdefault((sample.service, sample.round), []).append(sample.value)
        rounds = [number for name, number in values if name == service]
        pairs = [pair for number in rounds for pair in zip(values[service, number], values.get((other, number), []))]
        return [ours / theirs for ours, theirs in pairs if theirs]

    def ratio(self, key: Key, service: str, other: str) -> float | None:
        """The ratio of the medians, or the median ratio of paired samples; None if there is nothing to divide."""
        if key.workload in self.paired:
            ratios = self.pair_ratios(key, service, other)
            return statistics.median(ratios) if ratios else None
        ours, theirs = self.median(key, service), self.median(key, other)
        return ours / theirs if ours is not None and theirs else None
