# SPDX-License-Identifier: Apache-2.0
"""forms.py ENDPOINTS [LOCKS]: the generator of the workloads `forms` and `held` for threads (bench/README.md)."""

import importlib
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from sampling import report, serve

ACQUIRING_THREADS = 1000


def hold(client: Any, locks: int) -> None:
    with ThreadPoolExecutor(ACQUIRING_THREADS) as threads:
        calls = [threads.submit(client.lock, f"bench/python/{i}") for i in range(locks)]
        guards = []
        for call in calls:
            if error := call.exception():
                print(repr(error), file=sys.stderr)
            else:
                guards.append(call.result())
        report(acquired=len(guards))
        sys.stdin.read()
        report(lost=sum(guard.stop_reason is not None for guard in guards))


def main() -> None:
    with importlib.import_module("lockd").Client(sys.argv[1]) as client:
        if sys.argv[2:]:
            hold(client, int(sys.argv[2]))
        else:
            serve(client.lock)


if __name__ == "__main__":
    main()
