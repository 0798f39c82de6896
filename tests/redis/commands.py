# SPDX-License-Identifier: Apache-2.0
"""What lockd-redis adds to the commands of Redis, and what it refuses. differential.py tests the rest."""
import time

from fixture import EXTEND, HOUR_MS, RELEASE, SELECTED, Gateway, start_cluster
from processes import eventually, run_tests
from resp import refused

LOCK = ("NX", "PX", HOUR_MS)


def test_wire_format():
    for protocol, null in (2, b"$-1\r\n"), (3, b"_\r\n"):
        with gateway.connect() as redis:
            hello = redis("HELLO", protocol)
            assert (hello if protocol == 3 else dict(zip(hello[::2], hello[1::2])))[b"proto"] == protocol
            for byte in b"*2\r\n$3\r\nGET\r\n$4\r\nfree\r\n\r\n*0\r\n  mget\tfree \nPING hi\r\nQUIT\r\n":
                redis.socket.sendall(bytes([byte]))
            assert redis.input.read() == null + b"*1\r\n" + null + b"$2\r\nhi\r\n+OK\r\n"


def test_connection_commands():
    assert redis("CLIENT", "SETINFO", "lib-name", "test") == "OK"
    assert redis("ROLE") == [b"master", 0, []]
    assert b"\r\nrole:master\r\n" in redis("INFO", "replication")
    refused(redis("HELLO", 4), "NOPROTO")
    refused(redis("HELLO", 3, "SETNAME"), "does not support 'SETNAME'")
    refused(redis("CLIENT", "KILL", "x"), "does not support 'KILL'")
    refused(redis("CLIENT", "SETNAME", "n" * 257), "at most 256 bytes")
    refused(redis("AUTH", "secret"), "has no users")


def test_pipeline_keeps_its_order():
    commands, replies = [], []
    for i in range(40):
        commands += [("SET", "piped", i, *LOCK), ("PING", i), ("SET", "piped", "x", *LOCK), ("GET", "piped"),
                     ("EVAL", RELEASE, 1, "piped", i)]
        replies += ["OK", b"%d" % i, None, b"%d" % i, 1]
    assert redis.pipeline(*commands) == replies


def test_wrong_predictions_are_corrected():
    """After an acquire, a connection assumes that it still holds that lock, and that its next lock is free."""
    with gateway.connect() as first, gateway.connect() as second:
        assert first("SET", "predicted", "first", *LOCK) == "OK"
        assert second("DEL", "predicted") == 1 and second("SET", "predicted", "second", *LOCK) == "OK"
        assert first("EVAL", RELEASE, 1, "predicted", "first") == 0
        assert first("SET", "other", "first", *LOCK) == "OK"
        assert first("SET", "predicted", "first", *LOCK) is None
        assert second("EVAL", "local ms = redis.call('pttl', KEYS[1]) redis.call('del', KEYS[1]) return ms", 1,
                      "predicted") > 60000
        assert first("DEL", "other") == 1


def test_refusals_change_nothing():
    assert redis("SET", "held", "v", *LOCK) == "OK"
    for words, text in [
        (("SET", "free", "v", "NX"), "needs a TTL"),
        (("SETNX", "free", "v"), "needs a TTL"),
        (("SET", "held", "v"), "needs a TTL"),
        (("SET", "held", "other", "PX", 5000), "cannot change the value"),
        (("SETEX", "held", 5, "other"), "cannot change the value"),
        (("SET", "held", "v", "KEEPTTL"), "does not support 'KEEPTTL'"),
        (("SET", "free", "v", "PX", 5000, "GET"), "does not support 'GET'"),
        (("SET", "free", "v", "EX", 20 * 3600), "at most 19 hours"),
        (("SET", "free", "v", "EX", 2**62), "at most 19 hours"),
        (("EXPIRE", "held", 20 * 3600), "at most 19 hours"),
        (("EXPIRE", "held", 5, "GT"), "does not support 'GT'"),
        (("SET", "free", "v" * 4097, *LOCK), "value is too long"),
        (("SET", "free", b"\0" * 1366, *LOCK), "value is too long"),
        (("SET", "k" * 505, "v", *LOCK), "key is too long"),
        (("DEL", "held", "free"), "only one key"),
        (("MGET", *range(65)), "at most 64 keys"),
        (("HSET", "free", "f", "v"), "Redisson"),
        (("ZADD", "free", 1, "v"), "semaphore"),
        (("WATCH", "held"), "use a script"),
        (("PERSIST", "held"), "use PEXPIRE"),
        (("WAIT", 1, 0), "omit WAIT"),
        (("KEYS", "*"), "lockctl ls"),
        (("CLUSTER", "SLOTS"), "single server"),
        (("FLUSHALL",), "send other commands to Redis"),
        (("SUBSCRIBE", "released"), "a lock that polls"),
        (("SCRIPT", "FLUSH"), "does not support 'FLUSH'"),
        ((b"a\r\n+OK",), "unknown command 'a%0D%0A+OK'"),
    ]:
        refused(redis(*words), text)
        assert redis("MGET", "free", "held") == [None, b"v"] and redis("PTTL", "held") > HOUR_MS / 2, words


def test_largest_arguments():
    assert redis("SET", "k" * 504, "v" * 4096, "NX", "EX", 19 * 3600) == "OK"
    assert redis("MGET", *range(63), "k" * 504) == [None] * 63 + [b"v" * 4096]


def test_multi_runs_nothing():
    _, queued, end, after = redis.pipeline(("MULTI",), ("SET", "multi", "v", *LOCK), ("EXEC",), ("EXISTS", "multi"))
    refused(queued, "does not support MULTI")
    refused(end, "EXECABORT")
    assert after == 0
    assert redis.pipeline(("MULTI",), ("DISCARD",), ("PING",)) == ["OK", "OK", "PONG"]


def test_binary_keys_and_values():
    texts = [b"", b"\0", b"%00", b"%2500", b"%", b"/", b"a//b/", b" ", b"*", b"{a}", "é😀\u2028\u0085".encode(),
             b"\xc3", b"\xed\xa0\x80", b"\r\n", bytes(range(128)), bytes(range(128, 256))]
    assert redis.pipeline(*(("SET", text, text, *LOCK) for text in texts)) == ["OK"] * len(texts)
    assert redis("MGET", *texts) == texts
    assert cluster.show("redis/0/%2500")["value"] == "%2500"
    assert redis.pipeline(*(("EVAL", RELEASE, 1, text, text) for text in texts)) == [1] * len(texts)


def test_databases_and_prefixes():
    with gateway.connect() as last, Gateway("--prefix=app:") as other, other.connect() as prefixed:
        refused(last("SELECT", 65536), "0 to 65535")
        assert last("SELECT", 65535) == "OK"
        for connection, name in (redis, "redis/0/same"), (last, "redis/65535/same"), (prefixed, "app:0/same"):
            assert connection("SET", "same", name, *LOCK) == "OK"
            assert cluster.show(name)["value"] == name


def test_locks_outlast_their_gateway():
    with Gateway() as other, other.connect() as first:
        assert first("SET", "lasting", "v", *LOCK) == "OK"
    assert redis("EVAL", EXTEND, 1, "lasting", "v", HOUR_MS) == 1


def test_fencing_token():
    tokens = []
    for value in "a", "b":
        assert redis("LOCKD.TOKEN", "fenced", value) is None
        assert redis("SET", "fenced", value, *LOCK) == "OK"
        token = redis("LOCKD.TOKEN", "fenced", value)
        assert redis("LOCKD.TOKEN", "fenced", "other") is None
        assert redis("PEXPIRE", "fenced", 2 * HOUR_MS) == 1
        assert redis("EVAL", "return redis.call('lockd.token', KEYS[1], ARGV[1])", 1, "fenced", value) == token
        cluster.lockctl("check", "redis/0/fenced", token.decode())
        assert redis("DEL", "fenced") == 1
        tokens.append(int(token))
    assert tokens[0] < tokens[1]
    refused(redis("EVAL", "redis.call('psetex', 'fenced', 5000, 'v') return redis.call('lockd.token', 'fenced', 'v')",
                  0), "no fencing token until")


def test_lease_outlasts_the_ttl():
    """A client whose clock is 10% slow relies on its lock for longer than the TTL."""
    began = time.monotonic()
    assert redis("SET", "short", "v", "NX", "PX", 3000) == "OK"
    assert redis("SET", "shortened", "v", *LOCK) == "OK"
    assert redis("SET", "shortened", "v", "XX", "PX", 3000) == "OK"
    eventually(lambda: redis("EXISTS", "short", "shortened") < 2, "no lock expires")
    assert time.monotonic() - began > 3 * 1.1 / 0.9
    eventually(lambda: redis("EXISTS", "short", "shortened") == 0, "a lock does not expire")


def test_sentinel():
    port = b"%d" % gateway.port
    assert redis("SENTINEL", "get-master-addr-by-name", "any") == [b"127.0.0.1", port]
    assert redis("SENTINEL", "masters")[0][:8] == [b"name", b"mymaster", b"ip", b"127.0.0.1", b"port", port, b"flags",
                                                   b"master"]
    assert [redis("SENTINEL", what, "any") for what in ("sentinels", "replicas", "slaves")] == [[], [], []]
    refused(redis("SENTINEL", "failover", "any"), "does not support 'failover'")
    with Gateway("--announce=locks.example:1", "--master-name=locks") as other, other.connect() as sentinel:
        assert sentinel("SENTINEL", "get-master-addr-by-name", "locks") == [b"locks.example", b"1"]
        assert sentinel("SUBSCRIBE", "+switch-master") == [b"subscribe", b"+switch-master", 1]
        assert sentinel("PING") == [b"pong", b""]
        assert sentinel("UNSUBSCRIBE", "+switch-master") == [b"unsubscribe", b"+switch-master", 0]
        sentinel("HELLO", 3)
        assert sentinel("SENTINEL", "masters")[0][b"name"] == b"locks"


cluster = start_cluster()
with Gateway() as gateway, gateway.connect() as redis:
    run_tests(globals(), SELECTED)
