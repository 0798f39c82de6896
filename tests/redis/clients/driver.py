# SPDX-License-Identifier: Apache-2.0
"""Controls the programs in drivers/, which call the unmodified client libraries.

A driver's arguments are LIBRARY PASSWORD PORT... One port is a server, and several are Sentinels. The driver reads
these commands, with times in seconds, and answers each with a line: "yes", "no", or "error" and a message.

    acquire HOLDER NAME TTL WAIT
    extend HOLDER
    release HOLDER
"""
import contextlib
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

DRIVERS = Path(__file__).resolve().parent / "drivers"
PYTHON = [os.environ["CLIENT_PYTHON"], "-B", "-E", "-W", "ignore"]
REDIS_PYTHON = [os.environ.get("LOCKD_TEST_REDIS_PYTHON", PYTHON[0]), *PYTHON[1:]]
_NODE_DRIVER = ["node", DRIVERS / "driver.js"]
_PHP_DRIVER = ["php", "-d", "display_errors=stderr", "-d", "error_reporting=E_ALL&~E_DEPRECATED",
               DRIVERS / "driver.php"]
COMMANDS = {"redis-py": [*REDIS_PYTHON, DRIVERS / "driver.py"], "tooz": [*PYTHON, DRIVERS / "driver.py"],
            "redlock4": _NODE_DRIVER, "redlock5": _NODE_DRIVER, "redis-semaphore": _NODE_DRIVER,
            "laravel-phpredis": _PHP_DRIVER, "laravel-predis": _PHP_DRIVER}
WITHOUT_SENTINEL = "laravel-phpredis"

_TOOZ_PREFIX = "b'_tooz'_"


def key_of(name):
    """tooz and redis-semaphore add fixed text to a name. Keys of this form can be reached from every library."""
    return f"{_TOOZ_PREFIX}mutex:{name}_lock"


class Driver:
    def __init__(self, library, ports, password):
        self.library = library
        ports = ports[-1:] if library == WITHOUT_SENTINEL else ports
        prefix = _TOOZ_PREFIX if library == "redis-semaphore" else ""
        self.process = subprocess.Popen([*COMMANDS[library], library, password, *map(str, ports)], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        env={**os.environ, "KEY_PREFIX": prefix})

    def __call__(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline().strip()
        assert answer in ("yes", "no") or answer.startswith("error "), f"{self.library} answers {answer!r} to {words}"
        return answer

    def acquire(self, holder, name, ttl, wait=0):
        name = {"tooz": f"mutex:{name}", "redis-semaphore": f"{name}_lock"}.get(self.library, key_of(name))
        return self("acquire", holder, name, ttl, wait)


@contextlib.contextmanager
def all_drivers(servers):
    """Yields a driver for each library. The library without Sentinel support uses the last server."""
    drivers = [Driver(library, [server.port for server in servers], servers[0].password) for library in COMMANDS]
    try:
        yield drivers
    finally:
        for driver in drivers:
            driver.process.kill()
            driver.process.wait()


def run_each(function, drivers):
    """Calls the function with every driver, in parallel."""
    with ThreadPoolExecutor(len(drivers)) as pool:
        list(pool.map(function, drivers))
