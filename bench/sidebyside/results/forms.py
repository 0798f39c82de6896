# SPDX-License-Identifier: Apache-2.0
"""The results of the workload `forms`, which compares cases with each other instead of services."""

import statistics
from typing import Collection, NamedTuple, Sequence

from sidebyside.results.sample import Key, Samples

WORKLOAD, RATE, CPU = "forms", "pairs", "CPU of client"
CALLERS = (1, 16, 256)
C, PYTHON, ASYNCIO = "C `lockd_run()`", "Python `Client.lock()`", "asyncio `Client.lock()`"
GO, JAVA, NODE = "Go `WithLock`", "Java `withLock`", "Node.js `withLock`"
ETCD, SESSION = "etcd, Go `concurrency.Mutex`", "C session calls"
LANGUAGES = {"c": C, "python": PYTHON, "asyncio": ASYNCIO, "go": GO, "java": JAVA, "node": NODE}
ETCD_PYTHON, ETCD_NODE = "etcd, Python `etcd3`", "etcd, Node.js `etcd3`"
ETCD_CLIENTS = {"python": ETCD_PYTHON, "node": ETCD_NODE}
TUNNEL_LANGUAGE, TUNNEL = "c-tunnel", "C `lockd_run()` through a tunnel"  # It runs only if it is selected.
ROWS = (*LANGUAGES.values(), TUNNEL, ETCD, *ETCD_CLIENTS.values(), SESSION)


class Load(NamedTuple):
    callers: int
    contended: bool = False  # All callers use the same lock.
    work_ms: int = 0  # Each caller sleeps for this time while it holds the lock.

    def __str__(self) -> str:
        return (f"{self.callers} caller{'s' if self.callers > 1 else ''}{', one lock' if self.contended else ''}"
                f"{f', {self.work_ms} ms of work' if self.work_ms else ''}")


def case(form: str, load: Load) -> str:
    return f"{form}, {load}"


def compared(services: Collection[str]) -> tuple[str, str]:
    """The services of the table and the chart. They are either both secured or both unsecured."""
    return ("lockd-secured", "etcd-secured") if "lockd-secured" in services else ("lockd", "etcd")


def _values(samples: Samples, form: str, load: Load, metric: str) -> list[float]:
    key, services = Key(WORKLOAD, case(form, load), metric), compared(samples.services())
    return [sample.value for sample in samples.all if sample.key == key and sample.service in services]


def ratio(samples: Samples, form: str, other: str, load: Load) -> float | None:
    """The median ratio of the rates in the same pass."""
    pairs = list(zip(_values(samples, form, load, RATE), _values(samples, other, load, RATE)))
    return statistics.median(ours / theirs for ours, theirs in pairs) if pairs else None


def _rate(samples: Samples, form: str, load: Load) -> str:
    rates = _values(samples, form, load, RATE)
    if not rates:
        return ""
    relative = None if form == ETCD else ratio(samples, form, ETCD, load)
    return f"{statistics.median(rates):,.0f}" + (f" ({relative:.1f}×)" if relative else "")


def markdown(samples: Samples, loads: Sequence[Load]) -> str:
    """The first table of docs/PERFORMANCE.md. The CPU time is that of the first load."""
    rows = [["Form", *map(str, loads), "Client CPU per pair"], ["---", *["---:"] * (len(loads) + 1)]]
    ratios = {"`lockd_run()` ÷ session calls": [ratio(samples, C, SESSION, load) for load in loads],
              "Tunnel ÷ direct connection": [ratio(samples, TUNNEL, C, load) for load in loads]}
    for form in ROWS:
        if cpu := _values(samples, form, loads[0], CPU):
            rows.append([form, *(_rate(samples, form, load) for load in loads), f"{statistics.median(cpu):,.0f} µs"])
    ours = compared(samples.services())[0]
    for title, service, other in (("unsecured", "lockd-secured", "lockd"), ("other build", ours, f"other-{ours}")):
        for form in ROWS:
            keys = [Key(WORKLOAD, case(form, load), RATE) for load in loads]
            ratios[f"{form} ÷ {title}"] = [samples.ratio(key, service, other) for key in keys]
    for title, values in ratios.items():
        if any(values):
            rows.append([title, *(f"{value:.2f}" if value else "" for value in values), ""])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)
