# SPDX-License-Identifier: Apache-2.0
"""Commands on one connection overlap if their keys differ, and keep the order of each key and of all replies."""
import json
import random
import socket

from fixture import HOUR_MS, RELEASE, SELECTED, Gateway, RedisServer, start_cluster
from links import Links
from processes import eventually, frozen, run_tests
from resp import encode

LOCK = ("NX", "PX", HOUR_MS)


def applied():
    return json.loads(cluster.lockctl("status", "--json"))["nodes"][0]["applied"]


def test_random_pipelines_agree_with_redis():
    server = RedisServer()
    for seed in range(5):
        choose = random.Random(seed)

        def commands():
            key, other, value = f"{seed} {choose.randrange(8)}", f"{seed} {choose.randrange(8)}", choose.choice("ab")
            return choose.choice([[("SET", key, value, *LOCK)], [("EVAL", RELEASE, 1, key, value)], [("GET", key)],
                                  [("DEL", key)], [("PEXPIRE", key, HOUR_MS)]] * 8 +
                                 [[("MGET", key, other)], [("PING", key)], [("SELECT", choose.randrange(2))],
                                  [("MULTI",), ("GET", key), ("DEL", key), ("EXEC",)]])

        pipeline = [words for _ in range(500) for words in commands()]
        with gateway.connect() as ours, server.connect() as theirs:
            assert ours.pipeline(*pipeline) == theirs.pipeline(*pipeline), f"seed {seed}"


def test_acquires_share_commits():
    with gateway.connect() as redis:
        assert redis("SET", "first", "v", *LOCK) == "OK"
        before = applied()
        with frozen(*cluster.nodes):
            redis.socket.sendall(b"".join(encode("SET", f"shared {i}", "v", *LOCK) for i in range(60)))
            gateway.await_idle()
        assert [redis.receive() for _ in range(60)] == ["OK"] * 60
        assert applied() - before < 60


def test_acquires_share_writes():
    with gateway.connect() as redis:
        before = gateway.segments_to_nodes()
        for n in range(20):
            assert redis.pipeline(*(("SET", f"w {n} {i}", "v", "NX", "PX", 60000) for i in range(10))) == ["OK"] * 10
        segments = gateway.segments_to_nodes() - before
        redis.pipeline(*(("DEL", f"w {n} {i}") for n in range(20) for i in range(10)))
        assert 20 <= segments < 120, segments


def test_acquire_for_a_minute_takes_one_commit():
    with gateway.connect() as redis:
        for ttl, commits in (60000, 1), (HOUR_MS, 2):
            before = applied()
            assert redis("SET", f"commits {ttl}", "v", "NX", "PX", ttl) == "OK"
            assert applied() - before == commits, ttl
            assert redis("DEL", f"commits {ttl}") == 1


def test_half_closed_pipeline_releases_its_own_locks():
    keys = [f"own {i}" for i in range(100)]
    with gateway.connect() as redis:
        redis.socket.sendall(b"".join([encode("SET", key, "v", *LOCK) for key in keys] +
                                      [encode("DEL", key) for key in keys]))
        redis.socket.shutdown(socket.SHUT_WR)
        assert redis.input.read() == b"+OK\r\n" * 100 + b":1\r\n" * 100


def test_client_that_exits_releases_its_locks():
    """The gateway's first replies make the client's host reset the connection."""
    keys = [f"exit {i}" for i in range(300)]
    with gateway.connect() as redis:
        assert redis.pipeline(*(("SET", key, "v", *LOCK) for key in keys)) == ["OK"] * 300
        redis.socket.sendall(b"".join(encode("DEL", key) for key in keys))
    eventually(lambda: not json.loads(cluster.lockctl("ls", "redis/0/exit ", "--json"))["locks"], "locks stay held")


def test_polls_share_reads():
    with gateway.connect() as redis, gateway.connect() as holder:
        assert holder("SET", "polled", "holder", *LOCK) == "OK"
        before = links[0].replies
        assert redis.pipeline(*[("SET", "polled", "v", *LOCK)] * 1000) == [None] * 1000
        assert links[0].replies - before < 500


def test_read_is_not_shared_with_a_later_command():
    token = cluster.lockctl("lease", "acquire", "redis/0/later", "v", "--ttl=1h")
    with gateway.connect() as redis:
        replies = links[0].replies
        links[0].delay(0.4)  # of the gateway's connection, but not of lockctl's
        redis.send("GET", "later")
        eventually(lambda: links[0].replies > replies, "the node does not answer the read", interval=0.001)
        cluster.lockctl("lease", "release", "redis/0/later", token)
        redis.send("GET", "later")
        links[0].delay(0)
        assert redis.receive() in (b"v", None) and redis.receive() is None


def test_large_replies_keep_their_order():
    """Each reply exceeds the limit above which only the oldest command of a connection runs."""
    script = "redis.call('get', KEYS[1]) local s = ARGV[1] for i = 1, 8 do s = s .. s end return s"
    texts = [b"%900d" % i for i in range(70)]
    with gateway.connect() as redis:
        assert redis.pipeline(*(("EVAL", script, 1, i, text) for i, text in enumerate(texts))) == \
            [text * 256 for text in texts]


links = Links()
cluster = start_cluster(proxy=links)
with Gateway() as gateway:
    run_tests(globals(), SELECTED)
