#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""skipped.py DIRECTORY: lists the skipped tests, with reasons, from the reports that ctest.bash has collected.

A test that omits some or all of its checks prints "skipped: REASON". If a test exits with status 77 without such a
line, its last line of output is the reason. The checks of unchanged paths are listed apart, from the lines
"omitted: WHAT".
"""
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree


def reasons(output: str) -> Iterator[str]:
    """Yields the reasons in a test's output, each prefixed with the name of its cmocka case, if any."""
    case, explained = "", False
    for line in output.splitlines():
        if line.startswith("[ RUN      ] "):
            case, explained = line.split()[-1] + ": ", False
        elif line.startswith("skipped: "):
            explained = True
            yield case + line.removeprefix("skipped: ")
        elif line + ": " == "[  SKIPPED ] " + case and not explained:
            explained = True
            yield case + "no reason given"


def omissions(output: str) -> list[str]:
    return [line.removeprefix("omitted: ") for line in output.splitlines() if line.startswith("omitted: ")]


def omitted(directory: Path) -> set[str]:
    return {f"{test.get('name')}: {what}"
            for report in directory.glob("*.xml") if report.stat().st_size > 0
            for test in ElementTree.parse(report).iter("testcase")
            for what in omissions(test.findtext("system-out", ""))}


def skipped(directory: Path) -> Iterator[str]:
    for log in directory.glob("*.log"):
        yield from (f"{log.stem}: {reason}" for reason in reasons(log.read_text(errors="replace")))
    for report in directory.glob("*.xml"):
        preset = report.name.split(".")[0]
        if report.stat().st_size == 0:
            yield f"unknown ({preset}): ctest ended without a report"
            continue
        for test in ElementTree.parse(report).iter("testcase"):
            output = test.findtext("system-out", "").strip()
            found = list(reasons(output))
            if not found and test.get("status") in ("notrun", "disabled") and not omissions(output):
                found = output.splitlines()[-1:] or ["no reason given"]
            yield from (f"{test.get('name')} ({preset}): {reason}" for reason in found)


if __name__ == "__main__":
    if lines := sorted(omitted(Path(sys.argv[1]))):
        print(f"\n== omitted as unchanged since {os.environ['LOCKD_TEST_SINCE']}", *lines, sep="\n")
    lines = sorted(skipped(Path(sys.argv[1])))
    print(f"\n== skipped: {len(lines) or 'nothing'}", *lines, sep="\n")
