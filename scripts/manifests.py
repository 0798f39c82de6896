#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the plain Kubernetes manifests in `containers` from the chart. It needs helm."""
import argparse
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import]

CONTAINERS = Path(__file__).resolve().parents[1] / "containers"
VALUES = ("image=registry.example.com/lockd:VERSION,redis=true,networkPolicy.enabled=false,"
          r"tls.setup=lockd-setup,initialRules[0]=user:app see\,lock")
HEADER = """# SPDX-License-Identifier: Apache-2.0
# Generated from the chart by scripts/manifests.py. See Without Helm in containers/chart/values.yaml.
"""


def render(*options: str) -> str:
    text = subprocess.check_output(["helm", "template", "lockd", str(CONTAINERS / "chart"), "--no-hooks",
                                    "--set", VALUES, *options], text=True)
    return re.sub(r"^(# Source: .*)?\n", "", text, flags=re.MULTILINE).removeprefix("---\n")


def difference(old: Any, new: Any, field: str = "") -> Any:
    """Returns the strategic merge patch that turns `old` into `new`."""
    if isinstance(old, dict) and isinstance(new, dict):
        return {name: difference(old.get(name), new.get(name), name)
                for name in {**new, **old} if old.get(name) != new.get(name)}
    if field == "containers":
        return [{"name": b["name"], **difference(a, b)} for a, b in zip(old, new) if a != b]
    return new


def patch(value: str) -> str:
    only = "--show-only=templates/statefulset.yaml"
    change = difference(yaml.safe_load(render(only)), yaml.safe_load(render(only, "--set", value)))
    return yaml.safe_dump(change, sort_keys=False, width=120)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if a file is out of date")
    check = parser.parse_args().check
    files = {
        "kubernetes.yaml": "# Three nodes with TLS and both gateways, for any namespace. Replace all image names.\n" +
                           render(),
        "maintenance.yaml": "# With this patch, the pods keep their volumes but run no node.\n" +
                            patch("maintenance=true"),
    }
    for name, text in files.items():
        if not check:
            (CONTAINERS / name).write_text(HEADER + text)
        elif (CONTAINERS / name).read_text() != HEADER + text:
            sys.exit(f"containers/{name} differs from the chart; change only the chart, and run scripts/manifests.py")


if __name__ == "__main__":
    main()
