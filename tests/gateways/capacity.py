# SPDX-License-Identifier: Apache-2.0
"""Thousands of observers, and locks and scripts that must not take a whole gateway."""
import contextlib
import http.client
import re
import resource
import select
import socket
import time

from fixture import BUILD, FOLDER, PORTS, SELECTED, await_metric, scrape, start_cluster, start_redis, start_web
from harness import LONG_TTL_MS, Instance, read_to_end, read_until, receive
from processes import eventually, run_tests
from resp import Connection

FILES_MAX = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (FILES_MAX, FILES_MAX))
# It uses the whole time limit, because each comparison takes about a millisecond.
SLOW = "local s = 'x\\0' for i = 1, 16 do s = s .. s end local t = s .. 'x' while s < t do end"


def observe(web: Instance, query: str) -> socket.socket:
    return web.send(f"GET /v1/observe?name={query} HTTP/1.0")


def events(stream: socket.socket, last: str) -> list[tuple[str, str, str]]:
    """Reads up to the event with the value `last`. Returns the ID, the kind and the value of each event."""
    text = read_until(stream, f'"value":"{last}"'.encode()).decode()
    return re.findall(r'id: (\d+)\nevent: (\w+)\ndata: .*?"value":(?:null|"(.*?)")', text)


def lead(web: Instance, name: str, value: str) -> str:
    return web.post("lease/acquire", name=name, value=value, ttl_ms=LONG_TTL_MS)["token"]


def node_bytes_sent() -> int:
    connection = http.client.HTTPConnection("127.0.0.1", NODE_METRICS_PORT)
    connection.request("GET", "/metrics")
    return sum(map(int, re.findall(r"^lockd_\w*sent_bytes_total\S* (\d+)", connection.getresponse().read().decode(),
                                   re.M)))


def test_5000_observers() -> None:
    """A copy of each long value for each observer would make the node close the gateway's connection."""
    if FILES_MAX < 17408:
        print("skipped: 5000 observers need a limit of 17408 open files")
        return
    with start_web() as web:
        streams = []
        for i in range(10):  # the revision of the vacancy differs between these batches
            lead(web, f"unrelated/{i}", "")
            batch = [observe(web, "crowd") for _ in range(500)]
            assert all(b"event: vacant" in read_until(stream, b'"value"') for stream in batch)
            streams += batch
        for letter in "ab":
            began, value = time.monotonic(), letter * 4096
            token = lead(web, "crowd", value)
            seen = [events(stream, value) for stream in streams]
            print(f"all observers know the leader after {time.monotonic() - began:.2f} s")
            assert all(each == seen[0] for each in seen) and seen[0][-1][1] == "leader"
            web.post("lease/release", name="crowd", token=token)
        assert [kind for _, kind, _ in seen[0]] == ["vacant", "leader"]
        assert 0 < node_bytes_sent() < 5000 * 4096
        for stream in streams:
            stream.close()


def test_observers_at_different_revisions() -> None:
    with start_web() as web:
        first = observe(web, "shared")
        read_until(first, b"event: vacant")
        history = []
        for value in "a", "b":
            token = lead(web, "shared", value)
            history += events(first, value)
            if value == "a":
                web.post("lease/release", name="shared", token=token)
        history = history[-3:]
        assert [each[1:] for each in history] == [("leader", "a"), ("vacant", ""), ("leader", "b")]
        fresh, behind = observe(web, "shared"), observe(web, f"shared&since={history[0][0]}")
        current = observe(web, f"shared&since={history[2][0]}")
        assert (events(fresh, "b"), events(behind, "b")) == (history[2:], history[1:])
        first.close()
        web.post("lease/release", name="shared", token=token)
        lead(web, "shared", "c")
        for stream in fresh, behind, current:
            assert [each[1:] for each in events(stream, "c")] == [("vacant", ""), ("leader", "c")]


def test_watch_beyond_the_limit_of_the_node() -> None:
    with contextlib.ExitStack() as stack:
        for i in range(4):
            web = stack.enter_context(Instance(str(BUILD), FOLDER / f"watching{i}.log"))
            for _ in range(256):
                stream = stack.enter_context(web.send("GET /v1/watch?prefix=none HTTP/1.0"))
                read_until(stream, b"id: ")
        web = stack.enter_context(start_web())
        assert b": error: the cluster's limit on watches" in read_to_end(web.send("GET /v1/watch HTTP/1.0"))
        web.await_log("reached the limit on node_watches")


def test_stuck_locks_leave_room() -> None:
    """The gateway has 64 places for waiters. The second lock is one of several names in each request."""
    with start_web(files=256) as web:
        session = web.post("open", ttl_ms=LONG_TTL_MS)["session"]
        tokens = [lead(web, name, "") for name in ("stuck/1", "stuck/2")]
        waiting = [web.begin("lease/acquire", name="stuck/1", wait_ms=LONG_TTL_MS) for _ in range(70)]
        await_metric(web, 'limit_reached_total{limit="waiters_per_lock"}', 70 - 43)
        status, document, _ = receive(select.select(waiting, [], [])[0][0])
        assert (status, document["error"]["status"]) == (503, "BUSY") and "stuck/1" in document["error"]["message"]
        web.await_log("reached the limit on waiters_per_lock for stuck/1")
        waiting += [web.begin("acquire", session=session, names=[f"own/{i}", "stuck/2"]) for i in range(30)]
        eventually(lambda: scrape(web)['limit_reached_total{limit="waiters_per_lock"}'] > 70 - 43)
        lead(web, "free", "")
        web.post("close", session=session)
        for connection in waiting:
            connection.close()
        await_metric(web, 'limit_used{limit="waiters"}', 0)
        web.post("lease/release", name="stuck/1", token=tokens[0])
        lead(web, "stuck/1", "")


def test_slow_scripts_let_others_pass() -> None:
    """Counts the slow scripts that finish first, which does not depend on the speed of the machine."""
    with start_redis() as gateway, Connection(gateway.port) as redis:
        hogs = [Connection(gateway.port) for _ in range(40)]
        for i, hog in enumerate(hogs):
            hog.send("EVAL", f"{SLOW} -- {i % 20}", 0)
        began = time.monotonic()
        assert redis("EVAL", "return 1", 0) == 1
        print(f"a quick script took {time.monotonic() - began:.2f} s")
        assert len(select.select([hog.socket for hog in hogs], [], [], 0)[0]) < 30
        assert all(hog.receive().code in ("REFUSED", "TRYAGAIN") for hog in hogs)


def test_slow_scripts_keep_their_order_and_effect() -> None:
    spin = "for i = 1, 5000 do end "
    take = f"local r = redis.call('set', KEYS[1], 'v', 'nx', 'px', {LONG_TTL_MS}) "
    with start_redis() as gateway, Connection(gateway.port) as redis:
        for script in spin + take + "return r", take + spin + "return r":
            acquire = "EVAL", script, 1, "slow"
            replies = redis.pipeline(("GET", "slow"), acquire, acquire, ("DEL", "slow"), ("MULTI",), acquire,
                                     ("EXEC",), ("GETDEL", "slow"))
            assert replies == [None, "OK", None, 1, "OK", "QUEUED", ["OK"], b"v"], replies


def test_slow_scripts_time_out() -> None:
    with start_redis("--timeout=100ms") as gateway:
        hogs = [Connection(gateway.port) for _ in range(30)]
        for hog in hogs:
            hog.send("EVAL", SLOW, 0)
        assert "TRYAGAIN" in [hog.receive().code for hog in hogs]
        gateway.await_log("reached the limit on slow_scripts")


def test_scripts_of_a_transaction_share_the_time_limit() -> None:
    script = SLOW.replace("while s < t do end", "for i = 1, ARGV[1] do local less = s < t end")
    with start_redis() as gateway, Connection(gateway.port) as redis:
        refused = next(2 ** i for i in range(16) if redis("EVAL", script, 0, 2 ** i) is not None)
        replies = redis.pipeline(("MULTI",), *[("EVAL", script, 0, max(refused // 4, 1))] * 16, ("EXEC",))
        assert "50 ms of CPU time" in replies[-1], replies[-1]


NODE_METRICS_PORT = PORTS.pop()
start_cluster(f"--listen-metrics=127.0.0.1:{NODE_METRICS_PORT}")
run_tests(globals(), SELECTED)
