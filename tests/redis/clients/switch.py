# SPDX-License-Identifier: Apache-2.0
"""docs/recipes/switch.md: processes move from Redis to lockd and back. switch_worker.py runs the printed code.

The protected resource is a counter in SQLite, with the fence of examples/fencing and one row of it for each service.
"""
import contextlib
import os
import select
import sqlite3
import subprocess
from pathlib import Path

from driver import REDIS_PYTHON
from fixture import BUILD, FOLDER, HOUR_MS, SELECTED, Gateway, RedisServer, start_cluster
from processes import PATIENCE, eventually, killed, run_tests

HERE = Path(__file__).resolve().parent
SOURCE = HERE.parents[2]
NEIGHBOURS = [("old", "both"), ("both", "old"), ("both", "both"), ("both", "new"), ("new", "both")]
FENCED = "IntegrityError"


class Worker:
    def __init__(self, phase):
        self.phase = phase
        environment = {**os.environ, "LOCK_PHASE": phase, "REDIS_URL": f"redis://127.0.0.1:{redis.port}",
                       "GATEWAY_PORT": str(gateway.port), "PYTHONPATH": str(SOURCE / "sdk/python"),
                       "LD_LIBRARY_PATH": str(BUILD / "client-lib")}
        with (FOLDER / "workers.log").open("a") as log:
            self.process = subprocess.Popen([REDIS_PYTHON[0], "-B", HERE / "switch_worker.py", FOLDER], bufsize=0,
                                            env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def send(self, command):
        self.process.stdin.write(f"{command}\n".encode())

    def has_replied(self):
        return bool(select.select([self.process.stdout], [], [], 0)[0])

    def reply(self):
        eventually(self.has_replied, f"a worker in the phase {self.phase} does not reply", interval=0.002)
        return self.process.stdout.readline().decode().strip()

    def ask(self, command):
        self.send(command)
        return self.reply()

    def do(self, *commands):
        for command in commands:
            reply = self.ask(command)
            assert reply == "ok", f"{command} in the phase {self.phase}: {reply}"

    def jobs(self):
        file = FOLDER / f"jobs.{self.process.pid}"
        return file.stat().st_size if file.exists() else 0

    def await_job(self):
        before = self.jobs()

        def has_worked():
            assert not self.has_replied(), f"a worker in the phase {self.phase} has failed: {self.reply()}"
            return self.jobs() > before

        eventually(has_worked, f"a worker in the phase {self.phase} does no work")

    def stop_serving(self):
        self.process.stdin.close()
        reply = self.reply()
        assert reply == "ok", f"a worker in the phase {self.phase} has failed: {reply}"
        assert self.process.wait(PATIENCE) == 0


def in_redis(*command):
    return redis.connect()(*command)


def counter():
    [(value,)] = database.execute("SELECT value FROM counter")
    return value


def revoke():
    cluster.lockctl("revoke", "--now", "orders")


def assert_free():
    eventually(lambda: not cluster.is_held("orders"), "lockd's lock stays held")
    assert in_redis("EXISTS", "orders") == 0


def start_waiting(worker):
    """Returns once the worker is in lockd's queue, or has asked Redis repeatedly."""
    def is_waiting():
        assert not worker.has_replied(), f"a worker in the phase {worker.phase} does not wait: {worker.reply()}"
        return cluster.waiters("orders") or attempts() >= before + 2

    def attempts():
        statistics = str(in_redis("INFO", "commandstats")).partition("cmdstat_set:calls=")[2]
        return int(statistics.partition(",")[0] or 0)

    before = attempts()
    worker.send("enter")
    eventually(is_waiting, "the worker does not ask for a lock")


def expire(worker):
    """Pauses a holder after its read, and ends its locks."""
    worker.do("enter", "read", "pause")
    if worker.phase != "new":
        assert in_redis("DEL", "orders") == 1
    if worker.phase != "old":
        revoke()


def test_direct_switch_overlaps():
    """The control for the other tests: their checks detect processes that share no lock."""
    with Worker("old") as old, Worker("new") as new:
        for holder, other in (old, new), (new, old):
            holder.do("enter")
            assert other.ask("enter") == "Overlap"
            holder.do("leave")


def test_neighbouring_phases_exclude_each_other():
    for phases in NEIGHBOURS:
        with Worker(phases[0]) as holder, Worker(phases[1]) as waiter:
            holder.do("enter")
            start_waiting(waiter)
            assert cluster.is_held("orders"), "lockd's lock is not taken first"
            holder.do("read", "write", "leave")
            assert waiter.reply() == "ok", phases
            waiter.do("read", "write", "leave")
    assert_free()


def test_rolling_deploy():
    def start(phase):
        workers.append(stack.enter_context(Worker(phase)))
        workers[-1].send("serve")
        return workers[-1]

    before, workers = counter(), []
    with contextlib.ExitStack() as stack:
        running = [start("old") for _ in range(3)]
        for phase in "both", "new", "both", "old":
            for _ in range(3):
                running.append(start(phase))
                running[-1].await_job()
                running[0].await_job()
                running.pop(0).stop_serving()
            running[0].await_job()
        for worker in running:
            worker.stop_serving()
    assert counter() - before == sum(worker.jobs() for worker in workers)
    print(f"{len(workers)} workers have made {counter() - before} increments")
    assert_free()


def test_loss_of_either_lock_stops_the_work():
    with Worker("both") as worker:
        worker.do("enter")
        in_redis("PEXPIRE", "orders", HOUR_MS)
        worker.do("check")
        assert 0 < in_redis("PTTL", "orders") <= 30000, "the check does not restart the TTL"
        in_redis("DEL", "orders")
        assert worker.ask("check") == "LockNotOwnedError"
        worker.do("leave")  # An exception of the release would hide that of the block.
        assert_free()

        worker.do("enter")
        revoke()
        eventually(lambda: worker.ask("check") == "LockLost", "the check ignores the loss of lockd's lock")
        assert worker.ask("leave") == "LockLost"
        assert_free()


def test_threads_and_children():
    for phase in "old", "both", "new":
        with Worker(phase) as worker:
            worker.do("enter", "check_in_thread", "fork", "check", "leave")
    assert_free()


def test_failed_second_acquire_releases_the_first_lock():
    token_counter = in_redis("INCR", "orders:token")
    with killed(redis), Worker("both") as worker:
        assert worker.ask("enter") == "ConnectionError"
        eventually(lambda: not cluster.is_held("orders"), "lockd's lock stays held")
    in_redis("SET", "orders:token", token_counter)


def test_fence_rejects_the_previous_holder():
    # The last two cases are delayed writes from a phase that has ended, as in step 3 of the recipe.
    for first, *later in *NEIGHBOURS, ("old", "both", "new"), ("new", "both", "old"):
        with Worker(first) as paused:
            expire(paused)
            for phase in later:
                with Worker(phase) as successor:
                    successor.do("enter", "read", "write", "leave")
            assert paused.ask("write") == FENCED, (first, later)
    highest = dict(database.execute("SELECT lock, token FROM fence"))
    assert highest["lockd"] > highest["old"], "a single field would have accepted the old tokens again"


def test_gateway():
    services = [(gateway.connect(), redis.connect()), (redis.connect(), gateway.connect())]
    with Worker("both") as worker:
        assert worker.ask("use_gateway") == "step"
        assert [service("SET", "orders", "other", "NX", "PX", HOUR_MS) for service in services[0]] == [None, None]
        assert [worker.ask(""), worker.ask("")] == ["step", "ok"]
        for lost, other in services:
            assert worker.ask("use_gateway") == "step"
            assert lost("DEL", "orders") == 1
            assert worker.ask("") == "LockNotOwnedError"
            assert other("EXISTS", "orders") == 0


cluster, redis = start_cluster(), RedisServer()
database = sqlite3.connect(FOLDER / "resource.db", timeout=PATIENCE)
database.executescript((SOURCE / "examples/fencing/sqlite.sql").read_text() +
                       "CREATE TABLE counter (value INTEGER); INSERT INTO counter VALUES (0);")
with Gateway() as gateway:
    run_tests(globals(), SELECTED)
