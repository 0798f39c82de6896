#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""slowest.py DIRECTORY: lists the slowest tests from the reports that ctest.bash has collected."""
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

SHOWN = 20


def durations(directory: Path) -> Iterator[tuple[float, str]]:
    for report in directory.glob("*.xml"):
        if report.stat().st_size == 0:  # skipped.py reports this
            continue
        preset = report.name.split(".")[0]
        for test in ElementTree.parse(report).iter("testcase"):
            yield float(test.get("time", "0")), f"{test.get('name')} ({preset})"


if __name__ == "__main__":
    tests = sorted(durations(Path(sys.argv[1])), reverse=True)
    if len(tests) > SHOWN:
        print(f"\n== the {SHOWN} slowest tests")
        for seconds, name in tests[:SHOWN]:
            print(f"{seconds:5.0f} s  {name}")
