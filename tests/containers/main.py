# SPDX-License-Identifier: Apache-2.0
"""main.py WORK ROOT MANIFESTS CHECK...: runs the checks for run.sh, and prints the logs after a failure."""
import sys
from pathlib import Path

import check_compose
import check_image
import check_kubernetes
from runtime import Runtime


def main() -> None:
    work, root, manifests = map(Path, sys.argv[1:4])
    runtime = Runtime(work, root)
    checks = {"image": lambda: check_image.check(runtime),
              "compose": lambda: check_compose.check(runtime, manifests),
              "kubernetes": lambda: check_kubernetes.check(runtime, manifests)}
    try:
        for name in sys.argv[4:]:
            print(f"== {name}", flush=True)
            checks[name]()
    except Exception:
        for log in sorted(work.glob("*.log"), key=lambda path: path.stat().st_mtime)[-10:]:
            print(f"--- {log.name}", *log.read_text().splitlines()[-10:], sep="\n", file=sys.stderr)
        raise


if __name__ == "__main__":
    main()
