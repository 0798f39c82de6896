# SPDX-License-Identifier: Apache-2.0
"""Mutual exclusion through two gateways, while the lock moves between Raft groups and nodes are killed."""
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

from fixture import EXTEND, HOUR_MS, RELEASE, SELECTED, SecuredGateway, start_secured_cluster
from processes import eventually, killed, run_tests
from resp import Error

LOCK = ("NX", "PX", HOUR_MS)


def test_keys_in_several_groups():
    keys = [b"key%d" % i for i in range(30)]
    with SecuredGateway(cluster) as gateway, gateway.connect() as redis:
        assert redis.pipeline(*(("SET", key, key, *LOCK) for key in keys[::2])) == ["OK"] * 15
        assert redis("MGET", *keys) == [None if i % 2 else key for i, key in enumerate(keys)]


def test_exclusion():
    inside, stop, tokens = threading.Lock(), threading.Event(), []

    def work(gateway, value):
        with gateway.connect() as redis:
            while not stop.wait(0.002):
                reply = redis("SET", "busy", value, *LOCK)
                if reply is None or isinstance(reply, Error):
                    continue
                assert reply == "OK", reply
                assert inside.acquire(blocking=False), "the lock has two holders"
                tokens.append(int(redis("LOCKD.TOKEN", "busy", value)))
                assert redis("EVAL", EXTEND, 1, "busy", value, HOUR_MS + len(tokens)) == 1
                inside.release()
                assert redis("EVAL", RELEASE, 1, "busy", value) == 1

    def await_progress():
        wanted = len(tokens) + 5
        eventually(lambda: [worker.result() for worker in workers if worker.done()] or len(tokens) >= wanted,
                   "the lock is not granted")

    with SecuredGateway(cluster) as first, SecuredGateway(cluster) as second, ThreadPoolExecutor(4) as pool:
        workers = [pool.submit(work, gateway, i) for i, gateway in enumerate([first, second] * 2)]
        try:
            for group, node in zip((2, 3, 1), cluster.nodes):
                cluster.lockctl("cluster", "move", "redis/0/busy", f"--to={group}")
                await_progress()
                with killed(node):
                    await_progress()
                cluster.await_health()
        finally:
            stop.set()
        for worker in workers:
            worker.result()
    assert all(a < b for a, b in itertools.pairwise(tokens)), tokens


cluster = start_secured_cluster("--groups=3")
run_tests(globals(), SELECTED)
