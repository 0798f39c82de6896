# SPDX-License-Identifier: Apache-2.0
"""Runs bench/http-fleet at a small size, and checks its counts. LOCKD_BUILD is the build directory."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from sidebyside.build import ROOT

BUILD = Path(os.environ["LOCKD_BUILD"]).resolve()
CLIENTS, LOCKS = 5, 3
KEPT, LOST = ["0", str(CLIENTS)], [str(CLIENTS * LOCKS), "0"]  # The columns "lost" and "intact clients".


class HttpFleetTest(unittest.TestCase):
    def run_fleet(self, service: str, ttl_s: int, events: str, tunnels: bool = False) -> tuple[list[list[str]], str]:
        """Returns the event, the two counts and the verdict of each row, and the last line."""
        with tempfile.TemporaryDirectory() as folder:
            size = f"{CLIENTS}x1 --tunnels" if tunnels else f"{CLIENTS}x{LOCKS}"
            flags = f"--services {service} --events {events} --size {size} --ttl {ttl_s} --drain 1"
            command = [ROOT / "bench/http-fleet", "--no-build", "--build", BUILD, "--data", folder, "--rounds", "1"]
            lines = subprocess.check_output([*command, *flags.split()], text=True).splitlines()
            self.assertEqual(os.listdir(folder), [])
        rows = [line.split() for line in lines[1:lines.index("")]]
        if not tunnels:
            self.assertGreaterEqual(int(rows[0][7]), CLIENTS, "each client has its own connections")
        return [[row[2], *row[5:7], row[-1]] for row in rows], lines[-1]

    def test_lockd_loses_its_locks_only_in_a_pause_beyond_the_ttl(self) -> None:
        subprocess.check_call([ROOT / "bench/load/forms/build.sh", BUILD, "go"])
        events = ["gateway-pause", "leader-pause", "leader-kill", "gateway-restart"]
        rows, summary = self.run_fleet("lockd", 5, ",".join([*events, "cluster-pause", "gateway-crash"]))
        start = [["start", *KEPT, "met"], ["idle", *KEPT, "met"]]
        self.assertEqual(rows, [*start, *([event, *KEPT, "met"] for event in events),
                                ["cluster-pause", *LOST, "MISSED"], *start, ["gateway-crash", *KEPT, "-"]])
        self.assertEqual(summary, f"Targets missed: cluster-pause of {CLIENTS}x{LOCKS} in run 1")

    def test_tunnels_lose_their_locks_only_in_a_pause_beyond_the_ttl(self) -> None:
        rows, _ = self.run_fleet("lockd", 5, "gateway-restart,cluster-pause", tunnels=True)
        self.assertEqual(rows, [*([event, *KEPT, "met"] for event in ("start", "idle", "gateway-restart")),
                                ["cluster-pause", str(CLIENTS), "0", "MISSED"]])

    @unittest.skipUnless(all(map(shutil.which, ("etcd", "etcdctl")))
                         and Path("/usr/share/gocode/src/go.etcd.io/etcd").exists(), "needs etcd and its Go client")
    def test_etcd_loses_its_locks_in_a_pause_beyond_the_ttl(self) -> None:
        subprocess.check_call([ROOT / "bench/load/etcd/build-etcd.sh", BUILD / "bench/load/load-etcd"])
        rows, _ = self.run_fleet("etcd", 3, "gateway-pause,cluster-pause")
        self.assertEqual(rows, [["start", *KEPT, "-"], ["idle", *KEPT, "-"], ["cluster-pause", *LOST, "-"]])


if __name__ == "__main__":
    if not shutil.which("go"):
        print("skipped: needs Go")
        sys.exit(77)
    unittest.main()
