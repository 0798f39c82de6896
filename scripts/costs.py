#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""costs.py DIRECTORY: lists the most expensive tests and builds from the reports that ctest.bash has collected.

A file PRESET.NAME.cpu contains CPU times in the format of the shell's `times`. The total is also given in units of one
test with fixed seeds, which cancels the speed of the machine.
"""
import os
import re
import sys
from collections import defaultdict
from pathlib import Path
from xml.etree import ElementTree

SHOWN = 20
UNIT = "sim.more_seeds (dev)"
BUDGET = 20  # units, for a run that omits the tests of unchanged paths


def cpu_seconds(directory: Path) -> dict[str, float]:
    seconds = {}
    for report in directory.glob("*.cpu"):
        preset, name = report.stem.split(".", 1)
        times = re.findall(r"(\d+)m([\d.]+)s", report.read_text().replace(",", "."))
        seconds[f"{name} ({preset})"] = sum(60 * int(minutes) + float(rest) for minutes, rest in times)
    return seconds


def elapsed_seconds(directory: Path) -> dict[str, float]:
    seconds: dict[str, float] = defaultdict(float)
    for report in directory.glob("*.xml"):
        if report.stat().st_size == 0:  # skipped.py reports this
            continue
        for test in ElementTree.parse(report).iter("testcase"):
            seconds[f"{test.get('name')} ({report.name.split('.')[0]})"] += float(test.get("time", "0"))
    return seconds


def main(directory: Path) -> None:
    cpu, elapsed = cpu_seconds(directory), elapsed_seconds(directory)
    rows = [f"{cpu[name]:7.1f} {f'{elapsed[name]:.1f}' if name in elapsed else '':>9}  {name}"
            for name in sorted(cpu, key=lambda name: -cpu[name])]
    if len(rows) <= SHOWN:
        return
    heading, table = "  CPU s  elapsed s", Path("build/test-costs.txt")
    table.write_text("\n".join([heading, *rows, ""]))
    print(f"\n== the {SHOWN} most expensive tests and builds; {table} lists all", heading, *rows[:SHOWN], sep="\n")
    total = sum(cpu.values())
    print(f"{total:7.0f} {'':9}  total")
    if cpu.get(UNIT):
        units = total / cpu[UNIT]
        print(f"\n== cost: {units:.1f} units; a unit is the CPU time of {UNIT}, {cpu[UNIT]:.0f} s")
        if units > BUDGET and os.environ.get("LOCKD_TEST_SINCE"):
            print(f'warning: the budget of CI is {BUDGET} units; see "Choosing a tier" in docs/internals/DEVELOPING.md')


if __name__ == "__main__":
    main(Path(sys.argv[1]))
