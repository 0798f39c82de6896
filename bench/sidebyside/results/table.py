# SPDX-License-Identifier: Apache-2.0
"""Aligned text of what was measured."""

import statistics
from typing import Sequence

from sidebyside.results.forms import compared
from sidebyside.results.sample import Key, Samples, Summary
from sidebyside.results.target import Target

OURS = "lockd"
MARK = "†"  # Behind figures that were taken while other programs used the processor.


def number(value: float) -> str:
    """Three significant digits at least, with commas: 0.125, 12.5, 1,250."""
    if value == 0:
        return "0"
    digits = 0 if abs(value) >= 100 else 1 if abs(value) >= 10 else 2 if abs(value) >= 1 else 3
    return f"{value:,.{digits}f}"


def with_spread(summary: Summary | None) -> str:
    """`median (low–high)`; the median alone where there is only one sample."""
    if summary is None:
        return "-"
    spread = f" ({number(summary.low)}–{number(summary.high)})" if summary.count > 1 else ""
    return marked(summary) + spread


def marked(summary: Summary) -> str:
    """The median, with a mark where it says less than it seems to."""
    return number(summary.median) + (MARK if summary.disturbed else "")


def align(rows: Sequence[Sequence[str]], left: int) -> str:
    """Columns as wide as their widest cell; the first `left` begin where they begin, the others end where they end."""
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    lines = []
    for row in rows:
        cells = [
            cell.ljust(width) if column < left else cell.rjust(width)
            for column, (cell, width) in enumerate(zip(row, widths))
        ]
        lines.append("  ".join(cells).rstrip())
    return "\n".join(lines)


def figures(samples: Samples) -> str:
    """A table per workload."""
    workloads = dict.fromkeys(key.workload for key in samples.keys())
    return "\n\n".join(_of_workload(samples, workload) for workload in workloads)


def _of_workload(samples: Samples, workload: str) -> str:
    """A row per figure, a column per service that took part, and lockd's ratio to each of the others."""
    keys = [key for key in samples.keys() if key.workload == workload]
    services = [service for service in samples.services() if any(samples.summary(key, service) for key in keys)]
    ours = compared(services)[0]
    peers = [service for service in services if service != ours] if ours in services else []
    rows = [[workload, "figure", "unit", *services, *(f"{ours}:{peer}" for peer in peers)]]
    for key in keys:
        cells = [with_spread(samples.summary(key, service)) for service in services]
        ratios = [_ratio(samples, key, ours, peer) for peer in peers]
        rows.append([key.case, key.metric, samples.unit(key), *cells, *ratios])
    return align(rows, left=3)


def _ratio(samples: Samples, key: Key, ours: str, peer: str) -> str:
    """lockd's ratio to a peer, followed by the quartiles if the samples are paired."""
    ratio = samples.ratio(key, ours, peer)
    if ratio is None:
        return "-"
    ratios = samples.pair_ratios(key, ours, peer) if key.workload in samples.paired else []
    if len(ratios) < 2:
        return f"{number(ratio)}×"
    low, _, high = statistics.quantiles(ratios, method="inclusive")
    return f"{number(ratio)}× [{number(low)}–{number(high)}]"


def markdown(samples: Samples) -> str:
    """All medians as a Markdown table: a column per service; where lockd takes no part comes last."""
    ours = {sample.key.workload for sample in samples.all if sample.service == OURS}
    keys = sorted(samples.keys(), key=lambda key: key.workload not in ours)
    services = list(dict.fromkeys(name for key in keys for name in samples.services() if samples.summary(key, name)))
    rows = [["", "figure", *services], ["---", "---", *("---:" for _ in services)]]
    workload = None
    for key in keys:
        if key.workload != workload:
            workload = key.workload
            rows.append([f"**{workload}**", "", *("" for _ in services)])
        summaries = [samples.summary(key, service) for service in services]
        cells = ["" if summary is None else marked(summary) for summary in summaries]
        rows.append([key.case, f"{key.metric}, {samples.unit(key)}", *cells])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def bound(target: Target) -> str:
    """`≥ 8`, `≤ 2,000,000`; `-` where there is none."""
    return "-" if target.bound is None else f"{'≥' if target.at_least else '≤'} {target.bound:,}"


def targets(samples: Samples, wanted: Sequence[Target]) -> str:
    """A row per target: what was wanted, what came out, whether it is met."""
    undisturbed = Samples(sample for sample in samples.all if not samples.is_disturbed(sample))
    undisturbed.paired = samples.paired
    rows = [["target", "wanted", "measured", ""]]
    for target in wanted:
        value, verdict = target.verdict(samples)
        mark = "" if value == target.value(undisturbed) else MARK
        rows.append([target.text, bound(target), "-" if value is None else number(value) + mark, verdict])
    return align(rows, left=1)
