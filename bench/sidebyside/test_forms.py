# SPDX-License-Identifier: Apache-2.0
"""Runs each generator of the workloads `forms` and `held` through bench/bench. LOCKD_BUILD is the build directory."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from sidebyside.build import ROOT
from sidebyside.results import forms, held
from sidebyside.workloads.form_programs import INTERPRETER, SOURCES

BUILD = Path(os.environ["LOCKD_BUILD"]).resolve()


def bench(arguments: str) -> dict[str, list[str]]:
    """Returns the rows of the Markdown table by their first cell, and the chart's labels as the row `chart`."""
    with tempfile.TemporaryDirectory() as out:
        command = [ROOT / "bench/bench", "--no-build", "--build", BUILD, "--out", out, "--seconds", "0.01"]
        text = subprocess.check_output([*command, *arguments.split()], text=True)
        rows = [line[2:-2].split(" | ") for line in text.splitlines() if line.startswith("| ")]
        if any(row[0] == forms.ETCD for row in rows) and shutil.which("gnuplot"):
            subprocess.check_call([ROOT / "bench/chart", f"{out}/results.json", f"{out}/chart.svg"])
            rows.append(["chart", *re.findall(r">([\d.]+×)<", Path(out, "chart.svg").read_text(encoding="utf-8"))])
    return {row[0]: row[1:] for row in rows[2:]}


class FormsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        for language in ("go", "java"):
            subprocess.check_call([SOURCES / "build.sh", BUILD, language])
        subprocess.check_call([ROOT / "bench/load/etcd/build-etcd.sh", BUILD / "bench/load/load-etcd"])

    def test_each_form_has_a_rate_relative_to_etcd(self) -> None:
        rows = bench("--forms --https --callers 2 --contended 2 --work 1 --samples 1 --warmup 0.01")
        for form in (*forms.LANGUAGES.values(), forms.SESSION):
            self.assertEqual([cell[-2:] for cell in rows[form]], ["×)", "×)", "µs"], form)
            self.assertGreater(float(rows[f"{form} ÷ unsecured"][0]), 0)
        for form in forms.ETCD_CLIENTS.values():
            self.assertEqual([cell[-2:] for cell in rows[form]], ["×)", "", "µs"], form)
        if "chart" in rows:
            ratios = [cell.partition("(")[2][:-1] for form in forms.LANGUAGES.values() for cell in rows[form][:2]]
            self.assertEqual(rows["chart"][:6], ratios[::2])
            self.assertIn(min(ratios, key=lambda ratio: float(ratio[:-1])), rows["chart"])
        else:
            print("skipped: bench/chart, because gnuplot is not installed")

    def test_a_tunnel_has_a_rate_relative_to_a_direct_connection(self) -> None:
        rows = bench("--forms --languages c,c-tunnel --services lockd-secured --callers 1 --contended 0 --samples 1")
        self.assertGreater(float(rows["Tunnel ÷ direct connection"][0]), 0)

    def test_each_language_holds_its_locks(self) -> None:
        rows = bench(f"--held --locks 3 --share 0 --services lockd,lockd-secured --languages {','.join(held.CASES)}")
        cases = [case + suffix for case in held.CASES.values() for suffix in ("", ", secured")]
        self.assertEqual({case: row[:2] for case, row in rows.items()}, dict.fromkeys(cases, ["3", "0"]))


def is_installed() -> bool:
    probes = ([INTERPRETER, "-B", "-c", "import importlib.util as u; exit(not u.find_spec('etcd3'))"],
              [SOURCES / "npm/install.sh", "--find"], ["test", "-d", "/usr/share/gocode/src/go.etcd.io/etcd"])
    return (all(map(shutil.which, ("etcd", "etcdctl", "go", "javac", "node", INTERPRETER)))
            and all(subprocess.call(probe, stdout=subprocess.DEVNULL) == 0 for probe in probes))


if __name__ == "__main__":
    if not is_installed():
        print("skipped: needs Go, Java, Node.js, etcd and its clients; run scripts/packages.sh variants")
        sys.exit(77)
    unittest.main()
