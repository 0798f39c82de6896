# SPDX-License-Identifier: Apache-2.0
"""All client libraries increment one counter under one lock, also while gateways and the Raft leader are killed."""
import contextlib
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from driver import COMMANDS, all_drivers
from fixture import SELECTED, RedisServer, SecuredGateway, start_secured_cluster, take_port
from processes import PATIENCE, eventually, killed, run_tests

TTL = 3  # seconds; a kill can leave the lock without a living holder for this long


class Counter:
    """An increment is a read, a pause and a write, so two holders at once lose an update."""

    def __init__(self):
        self.value, self.increments = 0, dict.fromkeys(COMMANDS, 0)
        self._writing = threading.Lock()

    def increment(self, library, lock_expiry):
        value = self.value
        time.sleep(0.02)
        # A holder that a busy machine has delayed beyond its TTL must not write.
        with self._writing:
            if time.monotonic() < lock_expiry:
                self.value = value + 1
                self.increments[library] += 1

    def lost_updates(self):
        with self._writing:
            return sum(self.increments.values()) - self.value


@contextlib.contextmanager
def counting(servers):
    """Yields the counter, and a function that waits until every library has made further increments."""
    counter, stop = Counter(), threading.Event()

    def work(driver):
        while not stop.wait(random.uniform(0.02, 0.1)):
            lock_expiry = time.monotonic() + TTL
            if driver.acquire("worker", "counter", TTL) == "yes":
                counter.increment(driver.library, lock_expiry)
                driver("release", "worker")

    def await_progress():
        def has_progressed():
            for worker in workers:
                assert not worker.done(), worker.result()
            return all(counter.increments[library] >= before[library] + 3 for library in COMMANDS)

        before = dict(counter.increments)
        try:
            eventually(has_progressed, "a library makes no progress", 2 * PATIENCE)
        finally:
            print(f"counter {counter.value}, increments {counter.increments}")

    with all_drivers(servers) as drivers, ThreadPoolExecutor(len(drivers)) as pool:
        workers = [pool.submit(work, driver) for driver in drivers]
        try:
            yield counter, await_progress
        finally:
            stop.set()
        for worker in workers:
            worker.result()


def test_on_redis():
    """Also shows that the counter detects two holders: they arise when Redis forgets the lock."""
    redis = RedisServer()
    with counting([redis]) as (counter, await_progress), redis.connect() as connection:
        await_progress()
        assert counter.lost_updates() == 0
        eventually(lambda: connection("FLUSHALL") and counter.lost_updates() > 0, "the counter loses no update")


def test_on_lockd():
    """The clients use the first living gateway, so each kill hits the one in use."""
    cluster = start_secured_cluster()
    gateways = [SecuredGateway(cluster, f"--listen=127.0.0.1:{take_port()}", serves_tls=False) for _ in range(3)]
    with gateways[2], counting(gateways) as (counter, await_progress):
        await_progress()
        gateways[0].process.kill()
        await_progress()
        with killed(cluster.leader()):
            await_progress()
        cluster.await_health()
        with killed(cluster.leader()):
            gateways[1].process.kill()
            await_progress()
    assert counter.lost_updates() == 0, f"{counter.lost_updates()} updates were lost"


run_tests(globals(), SELECTED)
