# SPDX-License-Identifier: Apache-2.0
"""forms_fleet.py GATEWAYS LOCKS CLIENTS TTL_S PREFIX: the generator of bench/http-fleet for Python."""

import importlib
import logging
import os
import ssl
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from sampling import report

first_failure = threading.Lock()


class Holder:
    """The locks of one client."""

    def __init__(self, client: Any, names: list[str], ttl_s: int) -> None:
        self._client, self._names, self._ttl_s = client, names, ttl_s
        self._guards: list[Any] = []  # None stands for a failed acquire

    def acquire_all(self) -> None:
        threads = [threading.Thread(target=self._acquire, args=[name]) for name in self._names[1:]]
        for thread in threads:
            thread.start()
        self._acquire(self._names[0])
        for thread in threads:
            thread.join()

    def _acquire(self, name: str) -> None:
        try:
            self._guards.append(self._client.lock(name, ttl=self._ttl_s))
        except Exception as error:
            if first_failure.acquire(blocking=False):
                print(repr(error), file=sys.stderr)
            self._guards.append(None)

    def count_lost(self) -> int:
        return sum(guard is None or guard.stop_reason is not None for guard in self._guards)


def main(gateways: str, locks: int, clients: int, ttl_s: int, prefix: str) -> None:
    logging.disable()
    package, tls = importlib.import_module("lockd"), ssl.create_default_context(cafile=os.environ["SSL_CERT_FILE"])
    holders = [Holder(package.Client(gateways, ssl_context=tls), [f"{prefix}/{i}/{j}" for j in range(locks)], ttl_s)
               for i in range(clients)]
    report(ready=True)
    threads = ThreadPoolExecutor(int(input()))
    starts = [threads.submit(holder.acquire_all) for holder in holders]
    threads.shutdown(wait=False)
    for line in sys.stdin:
        results = [start.result() for start in starts if start.done()]  # raises if a thread could not be started
        counts = [] if line == "pending\n" else [holder.count_lost() for holder in holders]
        report(pending=clients - len(results), lost=sum(counts), intact=counts.count(0),
               handshakes=tls.session_stats()["connect_good"])
    os._exit(0)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), int(sys.argv[4]), sys.argv[5])
