# SPDX-License-Identifier: Apache-2.0
"""Concurrent clients with pooled connections and reused values work through two gateways, while gateways pause,
leaders change and links lag. The history of each key must fit model.py. SEEDS=FROM..TO selects the seeds, which
determine the commands and the faults, but not their timing."""
import collections
import itertools
import os
import random
import ssl
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from fixture import EXTEND, RELEASE, SELECTED, RedisServer, SecuredGateway, start_secured_cluster
from links import Links
from model import NO_REPLY, Operation, find_violation, without_deadline_for_unanswered
from processes import PATIENCE, eventually, frozen, killed, run_tests
from resp import Error

CLIENTS, KEYS = 6, 2
IMPATIENCE = 0.3  # seconds after which a client gives up, at most twice per phase, which keeps the check fast
CLOSING_MS = 100  # a busy kernel can take a while to deliver the end of a connection
KINDS = ["acquire"] * 4 + ["release", "add"] * 3 + ["delete", "pttl"] * 2 + ["get", "reenter", "extend", "watch"]
TTLS = [1, 20000, 20000, 50000, 50000, 600000]  # the last one takes two commits

OWNS = "redis.call('get', KEYS[1]) == ARGV[1]"
SCRIPTS = {
    "release": RELEASE,
    "extend": EXTEND,
    "acquire": "return redis.call('set', KEYS[1], ARGV[1], 'nx', 'px', ARGV[2]) and 1 or 0",
    "reenter": f"if redis.call('exists', KEYS[1]) == 1 and not ({OWNS}) then return 0 end "
               "redis.call('set', KEYS[1], ARGV[1], 'px', ARGV[2]) return 1",
    "add": f"if not ({OWNS}) then return -2 end local left = redis.call('pttl', KEYS[1]) "
           "redis.call('pexpire', KEYS[1], left + ARGV[2]) return left",
}
NO_EFFECT = "no effect"


def now_ms():
    return time.monotonic() * 1000


def release_by_watching(connection, key, value):
    watched, held = connection.pipeline(("WATCH", key), ("GET", key))
    if watched != "OK" or held != value:
        connection("UNWATCH")
        return NO_EFFECT
    result = connection.pipeline(("MULTI",), ("DEL", key), ("EXEC",))[-1]
    if isinstance(result, Error):
        connection.close()  # as the gateway does
    if result is None or "can watch only a key that exists" in result:
        return NO_EFFECT
    return result if isinstance(result, Error) else result[0]


def send(connection, database, kind, key, value, ttl):
    """The keys are in database 0, which a script selects if its connection uses another."""
    if database != 0:
        return connection("EVAL", "redis.pcall('select', 0) " + SCRIPTS[kind], 1, key, value, ttl)
    if kind == "watch":
        return release_by_watching(connection, key, value)
    if kind == "acquire":
        reply = connection("SET", key, value, "NX", "PX", ttl)
        return reply if isinstance(reply, Error) else reply == "OK"
    if kind in SCRIPTS:
        return connection("EVAL", SCRIPTS[kind], 1, key, value, ttl)
    return connection({"delete": "DEL"}.get(kind, kind), key)


class Workload:
    """One phase, with its own keys. As a context manager, it runs the clients."""

    def __init__(self, name, servers):
        self.name, self.servers = name, servers
        self.histories = {f"{name} {i}": [] for i in range(KEYS)}
        self.pools = collections.defaultdict(collections.deque)
        self.stop, self.threads = threading.Event(), ThreadPoolExecutor(CLIENTS)

    def __enter__(self):
        self.clients = [self.threads.submit(self._work, random.Random(f"{self.name} {i}")) for i in range(CLIENTS)]
        self.await_progress()
        return self

    def __exit__(self, failure, *_):
        try:
            if not failure:
                self.await_progress()
        finally:
            self.stop.set()
        for client in self.clients:
            client.result()
        for connection in itertools.chain(*self.pools.values()):
            connection.close()

    def await_progress(self, operations=100):
        def count():
            for client in self.clients:
                assert not client.done(), client.result()
            return sum(map(len, self.histories.values()))

        wanted = count() + operations
        eventually(lambda: count() >= wanted, f"the clients make no progress in '{self.name}'")

    def _connect(self, server, database):
        try:
            return self.pools[server, database].popleft()
        except IndexError:
            connection = server.connect()
            if database != 0:
                assert connection("SELECT", database) == "OK"
            return connection

    def perform(self, choose, kind, server, timeout):
        """Returns whether a reply has arrived."""
        key, value = choose.choice(list(self.histories)), choose.choice([b"a", b"a", b"b"])
        ttl, database = 20000 if kind == "add" else choose.choice(TTLS), int(kind in SCRIPTS and choose.random() < 0.1)
        connection, answered = self._connect(server, database), True
        connection.socket.settimeout(timeout)
        began = now_ms()
        try:
            reply = send(connection, database, kind, key, value, ttl)
        except (TimeoutError, EOFError, ConnectionError, ssl.SSLEOFError) as error:
            assert timeout < PATIENCE or not isinstance(error, TimeoutError), f"{kind} gets no reply"
            connection.close()
            reply, answered = NO_REPLY, False
        ended = now_ms() + (0 if answered else CLOSING_MS)
        if not connection.input.closed:
            self.pools[server, database].append(connection)
        if isinstance(reply, Error):
            errors[reply.code] += 1
            assert reply.code in ("UNCERTAIN", "TRYAGAIN", "CLUSTERDOWN"), f"{kind}: {reply}"
            reply = NO_REPLY if reply.code == "UNCERTAIN" else NO_EFFECT
        if reply is not NO_EFFECT and not (reply is NO_REPLY and kind in ("get", "pttl")):
            self.histories[key].append(Operation({"watch": "release"}.get(kind, kind), value, ttl, began, ended, reply))
            outcomes[kind, reply if reply is NO_REPLY else reply not in (None, 0, -2)] += 1
        return answered

    def _work(self, choose):
        """After a timeout, a client fails over to the other server."""
        servers, timeouts = self.servers, [IMPATIENCE, IMPATIENCE]
        while not self.stop.wait(choose.random() / 200):
            server = choose.choice(servers)
            if not self.perform(choose, choose.choice(KINDS), server, timeouts[0] if timeouts else PATIENCE):
                servers, timeouts = [other for other in self.servers if other is not server] or servers, timeouts[1:]


def check(name, history):
    violation = find_violation(history)
    if violation:
        for operation in sorted(history, key=lambda operation: operation.began):
            if operation.began <= violation.ended and (operation.ended > violation.began - 200 or
                                                       operation.reply is NO_REPLY):
                print(f"{operation.began - violation.began:9.1f} {operation.ended - violation.began:9.1f}",
                      *operation[:3], "->", operation.reply, "<<<" if operation is violation else "")
    assert not violation, f"one Redis server could not have given the marked reply for the key '{name}'"


def check_coverage():
    print(f"{sum(outcomes.values())} operations; errors: {dict(errors)}")
    assert all(outcomes[kind, True] for kind in KINDS) and any(result is NO_REPLY for _, result in outcomes), outcomes
    outcomes.clear()


def seeds():
    first, last = map(int, os.environ.get("SEEDS", "1..1").split(".."))
    return range(first, last + 1)


def test_model_rejects_wrong_histories():
    def history(*rows):
        return [Operation(kind, b"a", 60000, began, ended, reply) for kind, began, ended, reply in rows]

    held = ("acquire", 0, 1, True)
    late_release = [held, ("delete", 2, 3, NO_REPLY), ("delete", 4, 5, 1), ("acquire", 6, 7, True)]
    for right, wrong in [
        ([*late_release, ("get", 8, 9, b"a")], [*late_release, ("get", 8, 9, None)]),
        ([held, ("pttl", 2, 3, 59998)], [held, ("pttl", 2, 3, 0)]),
        ([held, ("add", 2, 5, 59998), ("add", 3, 6, 119997)], [held, ("add", 2, 5, 59998), ("add", 3, 6, 59998)]),
        ([held, ("acquire", 60000, 60001, True)], [held, ("acquire", 2, 3, True)]),
        ([held, ("delete", 2, 5, 1), ("release", 3, 4, 0)], [held, ("delete", 2, 5, 1), ("release", 3, 4, 1)]),
        ([("acquire", 0, 1, NO_REPLY), ("get", 2, 3, None), ("get", 4, 5, b"a")],
         [("acquire", 0, 1, NO_REPLY), ("get", 2, 3, b"a"), ("get", 4, 5, None)]),
        ([held, ("delete", 2, 3, 1), ("get", 4, 5, None)], [held, ("delete", 2, 3, 1), ("get", 4, 5, b"a")]),
    ]:
        assert not find_violation(history(*right)), right
        assert find_violation(history(*wrong)), wrong


def test_redis_fits_the_model():
    server = RedisServer()
    for seed in seeds():
        with Workload(f"seed {seed}", [server]) as workload:
            workload.await_progress(1000)
            with frozen(server):
                time.sleep(3 * IMPATIENCE)
        for key, history in workload.histories.items():
            check(key, without_deadline_for_unanswered(history))
    check_coverage()


class Faults:
    """Each public method disturbs a running workload, and ends when the fault is over."""

    def __init__(self, cluster, links, gateways):
        self._cluster, self._links, self._gateways = cluster, links, gateways

    def _move(self, workload, group):
        self._cluster.attempt("cluster", "move", *(f"redis/0/{key}" for key in workload.histories), f"--to={group}")

    def pause_gateway(self, choose, workload):
        gateway = choose.choice(self._gateways)
        # A frozen gateway completes no handshake. Each client can use up two connections during the pause.
        workload.pools[gateway, 0].extend([gateway.connect() for _ in range(4 + 2 * CLIENTS)])
        with frozen(gateway):
            for _ in range(4):
                workload.perform(choose, "delete", gateway, 0.01)
            time.sleep(choose.uniform(0.6, 1.2))

    def pause_leader(self, choose, _):
        with frozen(self._cluster.leader()):
            time.sleep(choose.uniform(0.5, 2))

    def kill_leader(self, _, workload):
        with killed(self._cluster.leader()):
            workload.await_progress()

    def move_keys(self, choose, workload):
        for group in choose.sample([1, 2], 2):
            self._move(workload, group)
            workload.await_progress()

    def delay_requests(self, *_):
        """The gateways give up these connections and repeat their requests, before the first copies arrive."""
        for link in self._links:
            link.delay(2.5)
        time.sleep(3)
        for link in self._links:
            link.delay(0)

    def delay_news_of_leaders(self, choose, workload):
        """The gateways hear from one follower about leaders that have been replaced since."""
        self._move(workload, 1)  # a transfer concerns only group 1
        slow, *others = choose.sample(range(3), 3)
        self._cluster.attempt("cluster", "transfer", str(others[0] + 1))
        self._links[slow].delay(1)
        for node in others[::-1] * 5:
            self._cluster.attempt("cluster", "transfer", str(node + 1), "--timeout=2s")
            time.sleep(0.15)
        time.sleep(1)
        self._links[slow].delay(0)

    def lose_replies(self, choose, _):
        """Each unknown outcome can double the time of the check, so their number is limited."""
        limit = errors["UNCERTAIN"] + 8
        for link in self._links:
            link.loses_reply = lambda: choose.random() < 0.05 and errors["UNCERTAIN"] < limit
        time.sleep(2)
        for link in self._links:
            link.loses_reply = lambda: False


def test_gateways_fit_the_model():
    links = Links()
    cluster = start_secured_cluster("--groups=2", proxy=links)
    with SecuredGateway(cluster) as first, SecuredGateway(cluster) as second:
        faults = Faults(cluster, links, [first, second])
        for seed in seeds():
            choose = random.Random(seed)
            names = [name for name in vars(Faults) if not name.startswith("_")] + ["pause_gateway"] * 2
            for number, name in enumerate(choose.sample(names, len(names))):
                print(f"seed {seed}: {name}", flush=True)
                with Workload(f"seed {seed} phase {number} {name}", [first, second]) as workload:
                    getattr(faults, name)(random.Random(f"{seed} {number}"), workload)
                for key, history in workload.histories.items():
                    check(key, history)
                cluster.await_health()
    check_coverage()


outcomes, errors = collections.Counter(), collections.Counter()
run_tests(globals(), SELECTED)
