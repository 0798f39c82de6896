# SPDX-License-Identifier: Apache-2.0
"""Tests the measurement of background load, with simulated processes and a real one."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from sidebyside.results import table
from sidebyside.system.background_load import Company, Process, Watch, compare
from sidebyside.results.sample import Key, Sample, Samples
from sidebyside.results.target import Target

RUNNER = 100
INIT = Process(1, 0, 1, "init", 5)
PAIRS = Key("pairs", "64 sessions", "pairs")


def runner(seconds: float) -> Process:
    """Returns the process of the benchmark runner."""
    return Process(RUNNER, 1, 50, "bench", seconds)


class CompareTest(unittest.TestCase):
    """CPU time is counted once, and only for other programs."""

    def test_runner_and_its_descendants_are_excluded(self) -> None:
        node = Process(101, RUNNER, 60, "lockd", 7)
        thread = Process(102, 101, 61, "sh", 7)
        used = compare([INIT, runner(1)], [INIT, runner(3), node, thread], RUNNER)
        self.assertEqual(used, {"init": 0})

    def test_others_count_with_what_they_used_meanwhile(self) -> None:
        before = [INIT, runner(1), Process(200, 1, 10, "cc1", 30)]
        after = [INIT, runner(1), Process(200, 1, 10, "cc1", 31), Process(201, 1, 70, "cc1", 2)]
        self.assertEqual(compare(before, after, RUNNER)["cc1"], 3)

    def test_what_has_ended_counts_from_when_it_was_first_seen(self) -> None:
        shell = Process(200, 1, 10, "sh", 1)
        before = [INIT, runner(1), shell, Process(201, 200, 20, "make", 2), Process(202, 201, 30, "cc1", 30)]
        after = [INIT, runner(1), shell._replace(seconds=1 + 2 + 30 + 4)]  # cc1 and make ended; 4 s are new
        self.assertEqual(compare(before, after, RUNNER)["sh"], 4)

    def test_a_number_that_is_used_again_is_another_process(self) -> None:
        before = [INIT, runner(1), Process(200, 1, 10, "old", 30)]
        after = [INIT._replace(seconds=35), runner(1), Process(200, 1, 70, "new", 2)]
        self.assertEqual(compare(before, after, RUNNER), {"init": 0, "new": 2})


class WatchTest(unittest.TestCase):
    """Uses the real /proc, with two busy shells that have different names."""

    WORK = "i=0; while [ $i -lt 300000 ]; do i=$((i + 1)); done"

    def test_a_stranger_is_named_and_a_child_is_not(self) -> None:
        done, tell_done = os.pipe()
        until, release = os.pipe()
        with tempfile.TemporaryDirectory() as folder:
            child, stranger = Path(folder, "bench-child"), Path(folder, "bench-stranger")
            child.symlink_to("/bin/sh")
            stranger.symlink_to("/bin/sh")
            watch = Watch()
            # This shell is orphaned at once, so it is not a descendant. It runs until it has been measured.
            work = f"{self.WORK}; echo >&{tell_done}; read line <&{until}"
            subprocess.run(["sh", "-c", '"$0" -c "$1" &', stranger, work], check=True, pass_fds=(tell_done, until))
            subprocess.run([child, "-c", self.WORK], check=True)
            os.read(done, 1)
            company = watch.end()
            os.write(release, b"\n")
        for pipe in (done, tell_done, until, release):
            os.close(pipe)
        self.assertIn("bench-stranger", company.programs)
        self.assertNotIn("bench-child", company.programs)


class MarkTest(unittest.TestCase):
    """Results are marked if they were measured under background load."""

    def setUp(self) -> None:
        self.samples = Samples(Sample(PAIRS, "lockd", number, 100, "1/s") for number in (1, 2))
        self.samples.add(Sample(PAIRS, "etcd", 1, 10, "1/s"))

    def test_a_quiet_machine_leaves_no_marks(self) -> None:
        self.assertNotIn(table.MARK, table.figures(self.samples) + table.markdown(self.samples))

    def test_one_disturbed_round_marks_the_figure_of_that_service(self) -> None:
        self.samples.mark("pairs", "lockd", 2)
        self.assertIn("100† (100–100)", table.figures(self.samples))
        self.assertIn("| 100† | 10.0 |", table.markdown(self.samples))

    def test_a_target_that_rests_on_it_is_marked(self) -> None:
        ratio = Target("as much", 8, True, lambda taken: taken.ratio(PAIRS, "lockd", "etcd"))
        self.assertNotIn(table.MARK, table.targets(self.samples, [ratio]))
        self.samples.mark("pairs", "etcd", 1)
        self.assertIn("10.0†", table.targets(self.samples, [ratio]))

    def test_background_load_is_told_by_name(self) -> None:
        company = Company(0.39, {"lockctl": 0.31, "cc1": 0.08})
        self.assertTrue(company.disturbs())
        self.assertEqual(str(company), "0.39 cores (lockctl 0.31, cc1 0.08)")
        self.assertFalse(Company(0.02, {}).disturbs())


if __name__ == "__main__":
    unittest.main()
