# SPDX-License-Identifier: Apache-2.0
"""The longest event loop iterations of a lockd cluster during a period."""

import re
from collections import Counter

from sidebyside.services.lockd import Lockd

BUCKET = re.compile(r'lockd_loop_iteration_seconds_bucket\{le="(.*)"\}')
LONG_READS = re.compile(rb"long event loop iteration.* cpu_ms=(\d+).* work=reads")


class Iterations:
    """The period lasts from the object's creation until end()."""

    def __init__(self, cluster: Lockd) -> None:
        self._cluster = cluster
        self._before = self._buckets()
        self._log_sizes = {log: log.stat().st_size for log in map(cluster.log, cluster.ids())}

    def end(self) -> list[str]:
        """Returns the wall time of the longest iteration, and the CPU time of the longest for reads, in ms."""
        if not self._before:
            return ["-", "-"]
        counts = {bound: count - self._before[bound] for bound, count in self._buckets().items()}
        *bounds, infinite = sorted(counts)
        wall = next((f"≤ {bound:g}" for bound in bounds if counts[bound] == counts[infinite]), f"> {bounds[-1]:g}")
        cpu = [int(ms) for log, size in self._log_sizes.items() for ms in LONG_READS.findall(log.read_bytes(), size)]
        return [wall, str(max(cpu)) if cpu else "none logged"]

    def _buckets(self) -> Counter[float]:
        counts: Counter[float] = Counter()
        for node in self._cluster.ids():
            for name, count in self._cluster.metrics(node).items():
                if bucket := BUCKET.fullmatch(name):
                    counts[1000 * float(bucket[1])] += int(count)
        return counts
