#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""failed.py DIRECTORY: lists the failed tests from the reports that ctest.bash has collected.

It quotes the lines up to each test's first failure, because CI systems often show only the end of a long output.
"""
import sys
from pathlib import Path
from xml.etree import ElementTree

LINES, COLUMNS = 12, 300

if __name__ == "__main__":
    for report in Path(sys.argv[1]).glob("*.xml"):
        if report.stat().st_size == 0:  # skipped.py reports this
            continue
        for test in ElementTree.parse(report).iterfind("testcase[@status='fail']"):
            lines = test.findtext("system-out", "").splitlines()
            end = next((i + 1 for i, line in enumerate(lines) if "FAILED" in line), len(lines))
            print(f"\n== failed: {test.get('name')} ({report.name.split('.')[0]})",
                  *(line[:COLUMNS] for line in lines[:end][-LINES:]), sep="\n")
