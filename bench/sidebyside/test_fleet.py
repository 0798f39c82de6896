# SPDX-License-Identifier: Apache-2.0
"""Runs bench/fleet at a small size, and checks its counts but not its times. LOCKD_BUILD is the build directory."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

from sidebyside.build import ROOT

BUILD = Path(os.environ["LOCKD_BUILD"]).resolve()
CLIENTS, NODES = 30, 3


class FleetTest(unittest.TestCase):
    def run_fleet(self, *flags: str | Path) -> list[dict[str, Any]]:
        with tempfile.TemporaryDirectory() as folder:
            results = Path(folder, "results.json")
            subprocess.check_call([ROOT / "bench/fleet", "--no-build", "--nodes", BUILD, "--clients", str(CLIENTS),
                                   "--data", folder, "--json", results, *flags])
            self.assertEqual(list(Path(folder).iterdir()), [results])
            return json.loads(results.read_text())["rows"]

    def check_long_outage(self, *flags: str | Path) -> None:
        rows = self.run_fleet("--ttl", "4", "--steps", "outage:6,idle:0", *flags)
        self.assertEqual([row["step"] for row in rows], ["start", "outage:6", "start", "idle:0"])
        self.assertGreaterEqual(rows[0]["handshakes"], CLIENTS * NODES)
        self.assertEqual(rows[1]["lost"], CLIENTS)
        self.assertIsNone(rows[1]["renewed_s"])
        self.assertIsNotNone(rows[3]["renewed_s"])

    def test_lockd_keeps_its_locks_in_every_step(self) -> None:
        steps = "outage:1,kill,freeze,rolling,reload"
        rows = {row["step"]: row for row in self.run_fleet("--build", BUILD, "--services", "lockd", "--steps", steps)}
        self.assertEqual(list(rows), ["start", "outage:1", "kill", "restart", "freeze", "resume", "rolling", "reload"])
        for step, row in rows.items():
            with self.subTest(step):
                self.assertEqual(row["lost"], 0)
                self.assertGreater(row["least_left_s"], 0)
                self.assertEqual(row["connected_s"] is None, step in ("kill", "freeze"))
                self.assertGreaterEqual(min(row["nodes_cpu_s"]), 0)
                self.assertGreaterEqual(row["elections"], step in ("kill", "freeze", "rolling"))
        self.assertGreaterEqual(rows["restart"]["handshakes"], CLIENTS)

    def test_clients_renew_through_a_proxy_while_their_link_to_the_leader_is_cut(self) -> None:
        _, cut = self.run_fleet("--build", BUILD, "--services", "lockd", "--steps", "cut:11")
        self.assertEqual(cut["lost"], 0)
        self.assertGreaterEqual(cut["handshakes"], CLIENTS)

    def test_lockd_loses_its_locks_in_an_outage_beyond_the_ttl(self) -> None:
        self.check_long_outage("--services", "lockd", "--library", BUILD)

    @unittest.skipUnless(all(map(shutil.which, ("etcd", "etcdctl", "go")))
                         and Path("/usr/share/gocode/src/go.etcd.io/etcd").exists(), "needs etcd and its Go client")
    def test_etcd_loses_its_locks_in_an_outage_beyond_the_ttl(self) -> None:
        with tempfile.TemporaryDirectory() as build:
            subprocess.check_call([ROOT / "bench/load/etcd/build-etcd.sh", f"{build}/bench/load/load-etcd"])
            self.check_long_outage("--services", "etcd", "--build", build)


if __name__ == "__main__":
    if (not all(map(shutil.which, ("unshare", "ip", "nft")))
            or subprocess.call(["unshare", "--net", "nft", "list tables"]) != 0):
        print("skipped: needs root, network namespaces, iproute2 and nftables")
        sys.exit(77)
    unittest.main()
