# SPDX-License-Identifier: Apache-2.0
"""Runs bench/mistakes at a small size, and checks its counts but not its times. LOCKD_BUILD is the build directory."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from sidebyside.build import ROOT
from sidebyside.results.iterations import Iterations
from sidebyside.workloads.python_package import INTERPRETER

BUILD = Path(os.environ["LOCKD_BUILD"]).resolve()


def counted(service: str, build: Path) -> dict[str, str]:
    """Returns the table's last column by mistake."""
    small = "--no-build --scale 0.001 --seconds 1 --connections 384".split()
    command = [ROOT / "bench/mistakes", *small, "--build", build, "--data", tempfile.gettempdir()]
    text = subprocess.check_output([*command, "--services", service], text=True)
    print(text)
    rows = [line[2:-2].split(" | ") for line in text.splitlines() if line.startswith("| ")]
    return {row[0]: row[-1] for row in rows[2:]}


class MistakesTest(unittest.TestCase):
    def test_lockd_gets_every_mistake(self) -> None:
        rows = counted("lockd", BUILD)
        self.assertEqual(len(rows), 11)
        self.assertEqual(rows["watches"], "50 watches; 50 notified")
        self.assertEqual(rows["observers"], "50 observers; 50 notified")

    @unittest.skipUnless(all(map(shutil.which, ("etcd", "etcdctl", "go")))
                         and Path("/usr/share/gocode/src/go.etcd.io/etcd").exists(), "needs etcd and its Go client")
    def test_etcd_gets_those_of_its_operations(self) -> None:
        with tempfile.TemporaryDirectory() as build:
            subprocess.check_call([ROOT / "bench/load/etcd/build-etcd.sh", f"{build}/bench/load/load-etcd"])
            rows = counted("etcd", Path(build))
        self.assertEqual(list(rows), ["none", "reads", "watches", "observers", "lists"])
        self.assertEqual(rows["watches"], "50 watches; 50 notified")

    def test_only_iterations_of_the_period_count(self) -> None:
        names = [f'lockd_loop_iteration_seconds_bucket{{le="{bound}"}}' for bound in ("0.025", "0.05", "0.1", "+Inf")]
        scrapes = [dict(zip(names, counts)) for counts in ((5, 5, 5, 6), (7, 9, 9, 10))]
        line = "long event loop iteration: cpu_ms={0} wall_ms={0} work={1}\n".format
        with tempfile.NamedTemporaryFile("w", buffering=1) as log:
            log.write(line(500, "reads"))
            cluster = mock.Mock(ids=lambda: [1], log=lambda _: Path(log.name), metrics=lambda _: scrapes.pop(0))
            iterations = Iterations(cluster)
            log.write(line(30, "reads") + line(40, "writes"))
            self.assertEqual(iterations.end(), ["≤ 50", "30"])


if __name__ == "__main__":
    if not (all((BUILD / file).exists() for file in ("web/lockd-web", "gateways/redis/lockd-redis"))
            and shutil.which(INTERPRETER) and subprocess.call([INTERPRETER, "-B", "-c", "import redis"]) == 0):
        print("skipped: needs both gateways and redis-py; run scripts/packages.sh")
        sys.exit(77)
    unittest.main()
