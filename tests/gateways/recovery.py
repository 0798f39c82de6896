# SPDX-License-Identifier: Apache-2.0
"""The gateways return to normal after a temporary state, and give no final refusal because of one."""
import contextlib
import http.client
import re
import time

from fixture import BUILD, FOLDER, METRICS, PORTS, SELECTED, await_metric, start_redis, start_web
from harness import LONG_TTL_MS
from processes import Cluster, eventually, killed, run_tests
from resp import Connection, Error

LOCK = "v", "NX", "PX", LONG_TTL_MS


def status_of(connection):
    with connection, http.client.HTTPResponse(connection) as response:
        response.begin()
        return response.status


def outcome_of(redis):
    with redis:
        reply = redis.receive()
    return reply.code if isinstance(reply, Error) else reply


def node_metric(index, name):
    port = re.findall(r"metrics\D*127.0.0.1:(\d+)", cluster.nodes[index].log.read_text())[-1]
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int(port))) as connection:
        connection.request("GET", "/metrics")
        return int(re.search(rf"^lockd_{name}\S* (\d+)", connection.getresponse().read().decode(), re.M)[1])


def test_prediction_resumes():
    """After a refusal, only the next acquire reads its key. The gateway's probes are reads too."""
    def reads():
        return sum(node_metric(i, 'requests_total.*verb="show"') for i in range(3))

    with start_redis() as gateway, Connection(gateway.port) as redis:
        assert [redis("SET", "contended", *LOCK) for _ in range(2)] == ["OK", None]
        before = reads()
        assert all(redis("SET", f"free/{i}", *LOCK) == "OK" for i in range(40))
        assert 1 <= reads() - before < 40


def test_streams_return_their_places():
    with start_web() as web:
        for path, limit in ("observe?name=a", "streams"), ("watch", "watches"):
            with web.send(f"GET /v1/{path} HTTP/1.1"):
                await_metric(web, f'limit_used{{limit="{limit}"}}', 1)
            for name in "streams", "watches":
                await_metric(web, f'limit_used{{limit="{name}"}}', 0)


def test_size_check_resumes():
    def refusal():
        return web.post("lease/acquire", 409, name="sized", permits=1, of=5, wait_ms=0)["error"]["message"]

    with start_web() as web:
        token = web.post("lease/acquire", name="sized", ttl_ms=LONG_TTL_MS)["token"]
        assert "has size" not in refusal()
        web.post("lease/release", name="sized", token=token)
        web.post("lease/acquire", name="sized", permits=1, of=3, ttl_ms=LONG_TTL_MS)
        eventually(lambda: "has size 3" in refusal(), "the check stays paused")


def test_poller_leaves_its_idle_interval():
    """A new gateway is idle, and pauses for 1 s after each poll."""
    def has_paused_briefly():
        began, age_ms = time.monotonic(), web.get("nodes")["age_ms"]
        time.sleep(0.5)
        return web.get("nodes")["age_ms"] < 450 and age_ms + 1000 * (time.monotonic() - began) < 950

    with start_web() as web:
        eventually(has_paused_briefly, "the poller stays idle")


def test_start_beside_an_outdated_node():
    """The gateways start without a cluster. Then one node returns, which has missed a permission and the locks."""
    def serve(is_available):
        """Sends the requests that have not succeeded yet. Returns whether none is left."""
        sent = {path: web.begin(path, **body) if body else web.send(f"GET /v1/{path} HTTP/1.1")
                for path, body in routes.items()}
        connections = {words: Connection(redis.port) for words in commands}
        for words, connection in connections.items():
            connection.send(*words)
        for path, connection in sent.items():
            assert (status := status_of(connection)) in (200, 503, 504), (path, status)
            if status == 200 and is_available:
                del routes[path]
        for words, connection in connections.items():
            if (outcome := outcome_of(connection)) not in ("CLUSTERDOWN", "TRYAGAIN", "UNCERTAIN"):
                assert outcome == commands.pop(words), (words, outcome)
        return not routes and not commands

    outdated, *others = cluster.nodes
    held = "redis/0/held"
    cluster.lockctl("rule", "set", "anybody", "all")
    cluster.lockctl("rule", "set", "anybody", "admin", "redis/")
    eventually(lambda: "denied" in cluster.attempt("show", held, "--read=stale", "--node=1").stderr)
    applied = node_metric(0, "raft_applied_index")
    while node_metric(0, "checkpoint_index") < applied:  # the node must still know these rules after its restart
        cluster.lockctl("lock", "filler", "--", "true")
    outdated.kill()
    cluster.lockctl("rule", "set", "anybody", "all", "redis/")
    token = cluster.lockctl("lease", "acquire", held, "v", "--ttl=1h")
    # Each request can be repeated after an unknown outcome.
    routes = {"lease/acquire": {"name": "redis/a", "request_id": "a", "shared": True, "wait_ms": 0},
              "lease/renew": {"name": held, "token": token}, "lease/release": {"name": "redis/b", "request_id": "b"},
              "open": {"label": "a"},
              **dict.fromkeys(f"{path}?name={held}" for path in ("lock", "election", "history", "observe"))}
    commands = {("GET", "held"): b"v", ("PEXPIRE", "held", LONG_TTL_MS): 1, ("SET", "c", "v", "PX", LONG_TTL_MS): "OK"}
    with contextlib.ExitStack() as gateways:
        with killed(*others):
            web, redis = (gateways.enter_context(start("--timeout=1s")) for start in (start_web, start_redis))
            serve(False)
            outdated.start()
            await_metric(web, "cluster_reachable", 1)
            serve(False)
        eventually(lambda: serve(True), lambda: f"not served: {routes} {commands}")


cluster = Cluster(BUILD, FOLDER, PORTS, 3, METRICS, "--checkpoint-log-entries=16")
run_tests(globals(), SELECTED)
