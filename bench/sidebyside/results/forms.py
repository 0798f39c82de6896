# SPDX-License-Identifier: Apache-2.0
"""The results of the workload `forms`, which compares cases with each other instead of services."""

import statistics

from sidebyside.results.sample import Key, Samples

WORKLOAD, RATE, CPU = "forms", "pairs", "CPU of client"
CALLERS = (1, 16, 256)
C, PYTHON = "C `lockd_run()`", "Python `Client.lock()`"
GO, JAVA, NODE = "Go `WithLock`", "Java `withLock`", "Node.js `withLock`"
ETCD, SESSION = "etcd, Go `concurrency.Mutex`", "C session calls"


def case(form: str, callers: int) -> str:
    return f"{form}, {callers} at a time"


def _values(samples: Samples, form: str, callers: int, metric: str) -> list[float]:
    wanted = Key(WORKLOAD, case(form, callers), metric), "etcd" if form == ETCD else "lockd"
    return [sample.value for sample in samples.all if (sample.key, sample.service) == wanted]


def ratio(samples: Samples, form: str, other: str, callers: int) -> float | None:
    """The median ratio of the rates in the same pass."""
    pairs = list(zip(_values(samples, form, callers, RATE), _values(samples, other, callers, RATE)))
    return statistics.median(ours / theirs for ours, theirs in pairs) if pairs else None


def _rate(samples: Samples, form: str, callers: int) -> str:
    rates = _values(samples, form, callers, RATE)
    if not rates:
        return ""
    relative = None if form == ETCD else ratio(samples, form, ETCD, callers)
    return f"{statistics.median(rates):,.0f}" + (f" ({relative:.1f}×)" if relative else "")


def markdown(samples: Samples) -> str:
    """The first table of docs/PERFORMANCE.md."""
    rows = [["Form", "1 caller", *(f"{n} callers" for n in CALLERS[1:]), "Client CPU per pair"],
            ["---", *["---:"] * (len(CALLERS) + 1)]]
    for form in (C, PYTHON, GO, JAVA, NODE, ETCD, SESSION):
        if cpu := _values(samples, form, 1, CPU):
            rows.append([form, *(_rate(samples, form, n) for n in CALLERS), f"{statistics.median(cpu):,.0f} µs"])
    ratios = [ratio(samples, C, SESSION, n) for n in CALLERS]
    rows.append(["`lockd_run()` ÷ session calls", *(f"{value:.2f}" if value else "" for value in ratios), ""])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)
