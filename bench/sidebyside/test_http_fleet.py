# SPDX-License-Identifier: Apache-2.0
"""Runs bench/http-fleet at a small size, and checks its counts. LOCKD_BUILD is the build directory."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from sidebyside.build import ROOT
from sidebyside.system.cpu_quota import LEAST_SHARE, default_parent

BUILD = Path(os.environ["LOCKD_BUILD"]).resolve()
CLIENTS, LOCKS = 5, 3
KEPT, LOST = ["0", str(CLIENTS)], [str(CLIENTS * LOCKS), "0"]  # The columns "lost" and "intact".
START = [["start", *KEPT, "met"], ["idle", *KEPT, "met"]]
TOOLS = {"java": "javac", "node": "node", "python": "python3"}

Row = dict[str, str]  # by column


def run_fleet(flags: str) -> tuple[list[Row], str]:
    """Returns the rows and the last line. `flags` override the defaults of this test."""
    defaults = f"--no-build --rounds 1 --services lockd --size {CLIENTS}x{LOCKS} --ttl 5 --drain 1 --settle 1"
    with tempfile.TemporaryDirectory() as folder:
        command = [str(ROOT / "bench/http-fleet"), "--build", str(BUILD), "--data", folder]
        lines = subprocess.check_output([*command, *defaults.split(), *flags.split()], text=True).splitlines()
        assert not os.listdir(folder)
    columns, *rows = (re.split(r"  +", line) for line in lines[:lines.index("")])
    return [dict(zip(columns, row)) for row in rows], lines[-1]


def outcomes(rows: list[Row]) -> list[list[str]]:
    return [[row[column] for column in ("event", "lost", "intact", "target")] for row in rows]


class HttpFleetTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        subprocess.check_call([ROOT / "bench/load/forms/build.sh", BUILD, "go"])

    def test_lockd_loses_its_locks_only_in_a_pause_beyond_the_ttl(self) -> None:
        events = ["gateway-pause", "leader-pause", "leader-kill", "gateway-restart", "gateway-crash"]
        rows, summary = run_fleet(f"--events {','.join(events)},cluster-pause,start")
        kept = [[event, *KEPT, "met"] for event in (*events[:-1], "idle", "gateway-crash")]
        self.assertEqual(outcomes(rows), [*START, *kept, ["cluster-pause", *LOST, "MISSED"], *START])
        self.assertEqual(summary, f"Targets missed: cluster-pause of {CLIENTS}x{LOCKS} in run 1")
        self.assertGreaterEqual(int(rows[0]["handshakes"]), CLIENTS, "each client has its own connections")
        if rows[0]["dials"] != "-":
            self.assertGreaterEqual(int(rows[0]["dials"]), CLIENTS)

    def test_tunnels_lose_their_locks_only_in_a_pause_beyond_the_ttl(self) -> None:
        rows, _ = run_fleet(f"--tunnels --size {CLIENTS}x1 --events gateway-restart,cluster-pause")
        self.assertEqual(outcomes(rows),
                         [*START, ["gateway-restart", *KEPT, "met"], ["cluster-pause", str(CLIENTS), "0", "MISSED"]])

    def test_other_languages_count_their_losses(self) -> None:
        languages = [name for name, tool in TOOLS.items() if shutil.which(tool)]
        if "java" in languages:
            subprocess.check_call([ROOT / "bench/load/forms/build.sh", BUILD, "java"])
        with ThreadPoolExecutor() as threads:
            runs = {name: threads.submit(run_fleet, f"--language {name} --events cluster-pause") for name in languages}
        for language, run in runs.items():
            with self.subTest(language):
                self.assertEqual(outcomes(run.result()[0]), [*START, ["cluster-pause", *LOST, "MISSED"]])

    @unittest.skipUnless(os.access(default_parent(), os.W_OK), "needs a writable cgroup")
    def test_all_processes_share_the_limit(self) -> None:
        cgroups = set(default_parent().glob("lockd-bench.*.all"))
        rows, _ = run_fleet(f"--events start --cores {LEAST_SHARE}")
        used_s = sum(float(part) for name, cell in rows[0].items() if "CPU" in name for part in cell.split("+"))
        self.assertLess(used_s, 2 * LEAST_SHARE * float(rows[0]["took, s"].lstrip(">")))
        self.assertLessEqual(set(default_parent().glob("lockd-bench.*.all")), cgroups)

    @unittest.skipUnless(all(map(shutil.which, ("etcd", "etcdctl")))
                         and Path("/usr/share/gocode/src/go.etcd.io/etcd").exists(), "needs etcd and its Go client")
    def test_etcd_loses_its_locks_in_a_pause_beyond_the_ttl(self) -> None:
        subprocess.check_call([ROOT / "bench/load/etcd/build-etcd.sh", BUILD / "bench/load/load-etcd"])
        rows, _ = run_fleet("--services etcd --ttl 3 --events gateway-pause,cluster-pause")
        self.assertEqual(outcomes(rows), [["start", *KEPT, "-"], ["idle", *KEPT, "-"], ["cluster-pause", *LOST, "-"]])


if __name__ == "__main__":
    if not shutil.which("go"):
        print("skipped: needs Go")
        sys.exit(77)
    unittest.main()
