# SPDX-License-Identifier: Apache-2.0
"""switch_worker.py DIRECTORY: an application around the code of docs/recipes/switch.md; see switch.py.

Each line of the input names a method of Application. The reply is "ok", or the class of its exception.
"""
import contextlib
import fcntl
import os
import random
import re
import select
import sqlite3
import sys
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PAGE = Path(__file__).resolve().parents[3] / "docs/recipes/switch.md"
MODULE, WITH_GATEWAY = re.findall(r"^```\w*\n(.*?)^```", PAGE.read_text(), re.M | re.S)
FENCE = "INSERT INTO fence VALUES (?, ?) ON CONFLICT (lock) DO UPDATE SET token = excluded.token"


class Overlap(Exception):
    """Another process is working."""


class Application:
    def __init__(self, directory):
        self.directory = directory
        self.recipe = {}
        exec(MODULE, self.recipe)
        self.database = sqlite3.connect(directory / "resource.db", timeout=60)
        self.database.execute("PRAGMA synchronous = OFF")

    @contextlib.contextmanager
    def working(self):
        """Detects overlapping work with a lock of the kernel, which depends on neither service."""
        with (self.directory / "working").open("w") as self.marker:
            try:
                fcntl.flock(self.marker, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise Overlap from None
            yield

    def enter(self):
        with contextlib.ExitStack() as stack:
            self.check_locks = stack.enter_context(self.recipe["locked"]("orders"))
            stack.enter_context(self.working())
            self.block = stack.pop_all()

    def check(self):
        self.check_locks()

    def read(self):
        # A counter stands for the old service's tokens. The check after it shows that the lock was held meanwhile.
        old_token = self.recipe["old"].incr("orders:token") if self.recipe["PHASE"] != "new" else None
        self.tokens = {"old": old_token, "lockd": self.check_locks()}
        [(self.counter,)] = self.database.execute("SELECT value FROM counter")

    def write(self):
        with self.database:
            self.database.executemany(FENCE, [item for item in self.tokens.items() if item[1] is not None])
            self.database.execute("UPDATE counter SET value = ?", [self.counter + 1])

    def pause(self):
        """Stands for a process that is paused beyond its leases: it does no work, but may still write."""
        self.marker.close()

    def leave(self):
        self.block.close()

    def serve(self):
        """Increments the counter until the input ends, and appends a byte to a file for each increment."""
        idle_seconds = 0
        while not select.select([sys.stdin], [], [], idle_seconds)[0]:
            self.enter()
            began = time.monotonic()
            with self.block:
                self.read()
                time.sleep(0.005)
                self.write()
            with (self.directory / f"jobs.{os.getpid()}").open("a") as jobs:
                jobs.write(".")
            # redis-py polls, so its lock must sometimes be free, however slow the machine is.
            idle_seconds = random.uniform(0, 12) * min(time.monotonic() - began, 0.25)

    def check_in_thread(self):
        with ThreadPoolExecutor(1) as pool:
            pool.submit(self.check_locks).result()

    def fork(self):
        """A child leaves its parent's block, and takes another lock."""
        if (child := os.fork()) == 0:
            status = 1
            try:
                self.leave()
                with self.recipe["locked"]("child"):
                    status = 0
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(status)
        assert os.waitpid(child, 0)[1] == 0

    def use_gateway(self):
        """Runs two steps, each of which lasts until the next line of the input."""
        def step():
            print("step", flush=True)
            sys.stdin.readline()

        gateway = self.recipe["redis"].Redis(host="127.0.0.1", port=int(os.environ["GATEWAY_PORT"]))
        exec(WITH_GATEWAY, {"gateway": gateway, "old": self.recipe["old"], "steps": [step, step]})


application = Application(Path(sys.argv[1]))
for line in sys.stdin:
    try:
        getattr(application, line.strip())()
        print("ok", flush=True)
    except Exception as error:
        traceback.print_exc()
        print(type(error).__name__, flush=True)
